/* The input is a file to upload. In each format it is either read or refused with a reason, and the rows of a
 * CSV file become valid JSON. */
#include "base/json_text.h"
#include "records/sheet.h"
#include "records/upload.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void sheet_try(struct slice text)
{
    struct strbuf row = {0};
    struct slice json;
    struct sheet s;
    int rc = sheet_init(&s, text, 0, 0, &row);
    for (int i = 0; i < s.columns_n; i++) s.columns[i].takes = (unsigned)(text.n + (size_t)i) % 8;
    while (rc == 0 && sheet_next(&s, &row)) ASSERT(json_text_valid(strbuf_slice(&row), &json));
    sheet_fini(&s);
    strbuf_fini(&row);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct slice text = n ? slice_of(data, n) : KP_EMPTY;
    for (enum upload_format format = UPLOAD_AUTO; format <= UPLOAD_WHOLE; format++) {
        struct upload u = {.rules = {.keep_partitions = true, .keep_timestamps = true}, .format = format};
        struct outbox to = {.topic = "t", .partitions_n = 2};
        struct strbuf why = {0};
        int rc = upload_decode(&u, text, &why);
        if (rc == 0) rc = upload_check(&u, &to, &why);
        ASSERT(!rc == !why.n);
        upload_fini(&u);
        strbuf_fini(&why);
    }
    sheet_try(text);
    return 0;
}

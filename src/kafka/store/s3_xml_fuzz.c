#include "store/s3_xml.h"
#include "aws/aws_error.h"
#include "aws/aws_xml.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct store_listing listing = {0};
    struct strbuf text = {0};
    if (s3_xml_page(slice_of(data, n), "p/", &listing, &text) == 0)
        for (size_t i = 0; i < listing.n; i++) ASSERT(listing.v[i].bytes >= 0);
    if (aws_xml_text(slice_of(data, n), "Message", &text)) ASSERT(text.n <= 2 * n);
    struct http_request failed = {.status = 400};
    strbuf_add_slice(&failed.response, slice_of(data, n));
    ASSERT(aws_error_of(&failed, &text).rc);
    strbuf_fini(&failed.response);
    store_listing_fini(&listing);
    strbuf_fini(&text);
    return 0;
}

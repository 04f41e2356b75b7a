/* Writes the records of a file to a topic. */
#ifndef MOLDAU_UPLOAD_H
#define MOLDAU_UPLOAD_H

#include "records/record_line.h"

#define UPLOAD_BYTES_MAX (1 << 30)
#define UPLOAD_SAMPLES 3
#define UPLOAD_SAMPLE_BYTES 300

enum upload_format {
    UPLOAD_AUTO,
    UPLOAD_RECORDS, /* JSON objects as in a download, one after another or in an array */
    UPLOAD_JSON,    /* the same, but each is a value */
    UPLOAD_CSV,
    UPLOAD_LINES, /* each line is a value */
    UPLOAD_WHOLE, /* the file is one value */
};
#define UPLOAD_FORMAT_NAMES "auto, records, json, csv, lines, whole"
bool upload_format_parse(const char *name, enum upload_format *out);

/* Zero it, then set the first group of members. */
struct upload {
    struct record_line_rules rules; /* without the topic and the subjects */
    enum upload_format format;
    const char *file;     /* its name; may be NULL */
    const char *encoding; /* as for text_decode */
    char separator;       /* of CSV; 0: the file must leave no doubt */
    /* Asked before each record; may be NULL. */
    bool (*interrupted)(void *arg, int64_t written);
    void *arg;

    int64_t count;
    struct slice text;             /* in the file, or in `converted` */
    struct strbuf converted;       /* from another encoding */
    struct strbuf notes, warnings; /* sentences, one on each line */
    struct strbuf
        samples[UPLOAD_SAMPLES]; /* the beginnings of the first records, before a schema encodes them */
    struct arena arena;
};
/* Finds the file's text. The file is borrowed until upload_fini. */
int upload_decode(struct upload *u, struct slice file, struct strbuf *why) MUST_USE;
/* Checks all records of the text. */
int upload_check(struct upload *u, struct outbox *to, struct strbuf *why) MUST_USE;
/* Writes what has passed upload_check. */
int upload_write(struct upload *u, struct outbox *to, struct strbuf *why) MUST_USE;
/* As schema_list_messages, for the topic's schema of keys or values, after upload_check. */
int upload_messages(struct upload *u, struct record_line_schema *s, struct strbuf *out);
void upload_fini(struct upload *u);

#endif

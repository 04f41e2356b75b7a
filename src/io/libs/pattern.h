/* Regular expressions in the dialects of the programs that moldau follows. Each is translated for PCRE2.
 * Every match is bounded, so its result may be unknown.
 * A compiled pattern never changes, and threads may share it. */
#ifndef MOLDAU_PATTERN_H
#define MOLDAU_PATTERN_H

#include "base/err.h"
#include "base/strbuf.h"

enum pattern_dialect {
    PATTERN_RE2,         /* as in Kafka's brokers and in Burrow */
    PATTERN_JAVA,        /* as in Kafka's tools, and with POSIX's classes such as [[:digit:]] */
    PATTERN_JSON_SCHEMA, /* see pattern_schema.c; it always searches */
    PATTERN_PCRE,
    PATTERN_LITERAL, /* plain text; it always searches */
};
enum {
    PATTERN_SEARCH = 1,    /* it matches anywhere; otherwise only the whole text matches */
    PATTERN_UNTRUSTED = 2, /* it comes from a client, so it gets tighter bounds */
    PATTERN_TOPICS = 4,    /* the texts are names of topics, so \< and \> are mistakes */
    PATTERN_LENIENT = 8,   /* RE2: any repetition is accepted */
    PATTERN_BYTES = 16,    /* each byte is a character */
    /* These two are for PATTERN_PCRE and PATTERN_LITERAL. */
    PATTERN_CASELESS = 32,
    PATTERN_BULK = 64, /* it becomes machine code, and searches the valid parts of invalid UTF-8 */
};
/* A guard must not take PATTERN_TOO_COMPLEX for PATTERN_NO. */
enum pattern_result { PATTERN_NO, PATTERN_YES, PATTERN_TOO_COMPLEX };

struct pattern;
/* Returns ERR_INVALID_REGULAR_EXPRESSION and adds the reason to why, which may be NULL. */
int pattern_compile(struct slice text, enum pattern_dialect dialect, unsigned flags, struct pattern **out,
                    struct strbuf *why) MUST_USE;
/* The same for a setting or an option. On an error it returns NULL, and why names the pattern. */
struct pattern *pattern_of_setting(const char *text, enum pattern_dialect dialect, unsigned flags,
                                   struct strbuf *why);
/* Compiles a client's RE2 pattern for whole names. */
int pattern_new(struct slice text, struct pattern **out) MUST_USE;
/* Compiles a tool's pattern for whole names of topics. */
int pattern_new_for_topics(struct slice text, enum pattern_dialect dialect, struct pattern **out) MUST_USE;
void pattern_free(struct pattern *p);

/* A text that is not UTF-8 is matched byte by byte. */
enum pattern_result pattern_match(const struct pattern *p, struct slice text) MUST_USE;
/* Finds the first match that is not empty, from the byte `from` on. */
enum pattern_result pattern_find(const struct pattern *p, struct slice text, size_t from,
                                 struct slice *out) MUST_USE;

/* ---- Java's replacements: $1 and ${name} are groups, and \x is x ---- */
/* On PATTERN_YES, adds the text with its first or every match replaced. An unknown name is an error. */
enum pattern_result pattern_replace(const struct pattern *p, struct slice text, const char *with, bool every,
                                    struct strbuf *out) MUST_USE;
/* Whether each $ refers to a group of p. */
bool pattern_replacement_is_valid(const struct pattern *p, const char *with);
/* Changes the text from the byte `from` on to upper or lower case, by PCRE2's tables of Unicode. */
int pattern_change_case(struct strbuf *text, size_t from, bool upper) MUST_USE;

/* ---- PATTERN_JSON_SCHEMA ---- */
/* Returns the number of characters up to which a text can be matched, or -1 if no text can. */
int64_t pattern_characters_max(const struct pattern *p);
size_t pattern_bytes(const struct pattern *p);
/* Reports the cost of each step in bytes, and gives up when spend returns false. */
enum pattern_result pattern_match_metered(const struct pattern *p, struct slice text, void *arg,
                                          bool (*spend)(void *arg, size_t bytes)) MUST_USE;

/* ---- librdkafka ---- */
/* Adds a POSIX expression that matches the same names of topics as a valid pattern of Java's. Returns
 * ERR_INVALID_REGULAR_EXPRESSION, with a reason, if POSIX cannot express it. */
int pattern_to_posix(struct slice text, unsigned flags, struct strbuf *out, struct strbuf *why) MUST_USE;

#endif

/* From the settings of a listener to what protects it: a TLS context, and who may log in. */
#ifndef MOLDAU_SECURE_H
#define MOLDAU_SECURE_H

#include "conf/conf.h"
#include "net/net.h"

/* Describes a start at which some of the settings that were stored at run time cannot be used. The file's
 * values must not simply take their place, since that would bring back removed users and authorities. */
struct secure_damage {
    const struct conf *file;  /* the settings without the stored ones; NULL if nothing is damaged */
    struct strbuf unresolved; /* conf_resolve's errors */
};
/* Whether one of conf_resolve's errors is about a setting of this family that applies to the listener. Such a
 * setting may still hold its placeholder, which must not become a password. */
bool secure_is_unresolved(struct slice errors, const char *listener, const char *family);

/* Reads the files that the settings name; blocks. *rules: NULL if nobody logs in. why: one sentence. Unless
 * `damaged` is NULL, a part that cannot be loaded is logged and admits nobody, and the others work. */
int secure_open(struct os *os, const struct conf *c, const struct secure_damage *damaged,
                enum conf_security security, struct net_listener *l, struct sasl_rules **rules,
                struct strbuf *why) MUST_USE;
/* Loads a listener's certificates and logins as secure_open does with `damaged`. Each pointer may be NULL. */
void secure_close(struct os *os, const struct conf *c, const struct secure_damage *damaged,
                  const char *listener, struct tls_context **tls, struct sasl_rules **rules);
/* The context alone, of the listener named l. key_from, unless NULL, replaces its key store. Blocks. */
int secure_tls(struct os *os, const struct conf *c, const char *l, const struct tls_context *key_from,
               struct tls_context **out, struct strbuf *why) MUST_USE;
/* Who may log in at the listener l, held once for the caller. before: what held until now. Blocks. */
int secure_sasl(struct os *os, const struct conf *c, const char *l, const struct sasl_rules *before,
                struct sasl_rules **out, struct strbuf *why) MUST_USE;

/* Loads the node's AWS identities, or sets *out to NULL if it has none; the caller releases them even after
 * an error. A fault is an error only if a listener accepts them, and otherwise a line in faults, which may be
 * NULL. Blocks. */
int secure_iam(struct os *os, const struct conf *c, struct iam **out, struct strbuf *faults,
               struct strbuf *why) MUST_USE;
/* iam_load with the node's settings. */
struct iam *secure_iam_load(struct os *os, const struct conf *c, const struct iam *before,
                            struct strbuf *faults);
/* How often files are checked. A removal has to close connections within ten seconds. */
#define SECURE_RELOAD_MS 3000

/* Checks regularly whether the files of key and trust stores, of access keys and of policies have
 * changed, and at once when a setting of the broker is written (kafka-configs --alter with the same file
 * name, as for Apache Kafka). New connections get the new certificates, new logins the new users, and every
 * request of an identity of AWS the new policies. A part that cannot be read stays as it was, and is
 * retried. Placeholders are resolved again each time, and the node's outgoing connections get the same
 * settings. */
struct reload;
struct node;
/* Changes with a listener's TLS settings and files. Take it before reading them. */
uint64_t reload_stamp(struct os *os, const struct conf *c, const char *listener);
/* On shard 0; returns NULL if the node uses neither TLS nor SASL. c: what the listeners were opened with,
 * and `damaged` says that they lack parts of it. */
struct reload *reload_new(struct shard *s, const struct conf *c, bool damaged, const struct node *node,
                          struct net_listener *l, const uint64_t *stamps, int n);
/* Goes on with these settings. forced: the certificates are read even if their files look the same. */
void reload_now(struct reload *r, const struct conf *c, bool forced);
/* After the loop and the pool have ended. */
/* For a node that learns stored settings only after its start, as with a new disk. Calls `then` once those
 * of c are in use, so that no client meets the outdated ones. A part that fails to load admits nobody. r may
 * be NULL. */
void reload_catch_up(struct reload *r, const struct conf *c, const struct conf *outdated,
                     void (*then)(void *arg), void *arg);
void reload_free(struct reload *r);

#endif

#include "rk/iam.h"
#include "rk/login.h"
#include "auth/aws_login.h"
#include "auth/jaas.h"
#include "os/blocking.h"

#include <stdlib.h>

#define LIFE_MS 900000

/* jaas: sasl.jaas.config, "" for none; server: one of Amazon's says the region in its name. */
static int sign(const struct openssl *o, const char *jaas, const char *server, struct strbuf *token,
                bool *expires, struct strbuf *why)
{
    struct jaas options = {0};
    struct aws_wish w = {0};
    struct aws_key k;
    int rc = *jaas ? jaas_read(slice_cstr(jaas), &options, why) : 0;
    if (rc == 0 && !aws_wish_read(&options, &w, why)) rc = ERR_INVALID_CONFIG;
    char *region = rc ? NULL : aws_region_find(NULL, server, w.profile);
    if (rc == 0 && !region) {
        strbuf_add_cstr(why, "AWS_MSK_IAM needs a region: set AWS_REGION");
        rc = ERR_INVALID_CONFIG;
    }
    if (rc == 0) rc = aws_credentials_find(NULL, &w, &k, why);
    jaas_fini(&options);
    if (rc) {
        free(region);
        return rc;
    }
    *expires = k.expires_ms > 0;
    aws_token_make(o, &k, region, os_now_wall_ms(), token);
    aws_credentials_fini(&k);
    free(region);
    return 0;
}
static void first_server(const rd_kafka_conf_t *conf, char out[512])
{
    size_t n = 512;
    *out = 0;
    if (rd_kafka_conf_get(conf, "bootstrap.servers", out, &n) != RD_KAFKA_CONF_OK) *out = 0;
    out[strcspn(out, ",")] = 0;
}
static void token_set(rd_kafka_t *rk, const char *jaas, bool *expires, struct strbuf *why)
{
    struct openssl o;
    struct strbuf token = {0};
    char error[256] = "", server[512];
    int rc = openssl_load(&o, why);
    first_server(rd_kafka_conf(rk), server);
    if (rc == 0) rc = sign(&o, jaas ? jaas : "", server, &token, expires, why);
    if (rc == 0 && rd_kafka_oauthbearer_set_token(rk, strbuf_cstr(&token), os_now_wall_ms() + LIFE_MS,
                                                  "moldau", NULL, 0, error, sizeof error))
        strbuf_add_cstr(why, error);
    strbuf_fini(&token);
}

static void refresh(rd_kafka_t *rk, const char *config, void *opaque)
{
    struct strbuf why = {0};
    bool expires;
    (void)opaque;
    token_set(rk, config, &expires, &why);
    if (why.n) rk_token_delay(rk, strbuf_cstr(&why));
    strbuf_fini(&why);
}

void rk_iam_renew(rd_kafka_t *rk, const char *jaas, bool *expires)
{
    struct strbuf why = {0};
    token_set(rk, jaas, expires, &why);
    strbuf_fini(&why);
}

int rk_iam_set(rd_kafka_conf_t *conf, const char *jaas, const char *server, struct strbuf *why)
{
    struct openssl o;
    struct strbuf token;
    char error[256];
    bool expires;
    strbuf_init(&token);
    int rc = openssl_load(&o, why);
    if (rc == 0)
        rc = sign(&o, jaas ? jaas : "", server ? server : "", &token, &expires,
                  why); /* what is missing is told before anything is dialled */
    strbuf_fini(&token);
    if (rc == AWS_PASSING) { /* the library calls refresh until it succeeds, and reports each failure */
        strbuf_reset(why);
        rc = 0;
    }
    /* The library hands its oauthbearer.config to refresh: the options. */
    if (rc == 0 &&
        (rd_kafka_conf_set(conf, "sasl.mechanism", "OAUTHBEARER", error, sizeof error) ||
         (jaas && rd_kafka_conf_set(conf, "sasl.oauthbearer.config", jaas, error, sizeof error)))) {
        strbuf_add_cstr(why, error);
        rc = ERR_INVALID_CONFIG;
    }
    if (rc == 0) rd_kafka_conf_set_oauthbearer_token_refresh_cb(conf, refresh);
    return rc;
}

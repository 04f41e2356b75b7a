#include "server/machine.h"

/* Any will do: there is nothing here that one would steal. */
static void give_token(void *arg, struct web_request *q)
{
    (void)arg;
    web_reply_header(q, "X-aws-ec2-metadata-token-ttl-seconds", "21600");
    strbuf_add_cstr(&q->text, "moldau");
    web_reply(q);
}

void machine_routes(const char *arn, struct web_route routes[MACHINE_ROUTES])
{
    static struct web_page identity = {.content_type = "application/json"};
    struct strbuf b;
    const char *part[2] = {"", ""};
    size_t n[2] = {0};
    for (int i = 0; i < 5; i++) { /* arn:aws:kafka:REGION:ACCOUNT: */
        if (i >= 3) part[i - 3] = arn, n[i - 3] = strcspn(arn, ":");
        arn += strcspn(arn, ":");
        arn += *arn == ':';
    }
    strbuf_init(&b);
    strbuf_add_cstr(&b, "{\"region\":");
    strbuf_add_json(&b, slice_of(part[0], n[0]));
    strbuf_add_cstr(&b, ",\"accountId\":");
    strbuf_add_json(&b, slice_of(part[1], n[1]));
    strbuf_add_char(&b, '}');
    identity.bytes = slice_own(strbuf_slice(&b));
    strbuf_fini(&b);
    routes[0] = (struct web_route){"PUT", "/latest/api/token", 0, give_token, NULL};
    routes[1] =
        (struct web_route){"GET", "/latest/dynamic/instance-identity/document", 0, web_page, &identity};
}

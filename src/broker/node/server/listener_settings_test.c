#include "server/listener_settings.h"
#include "auth/sasl.h"
#include "base/test.h"
#include "conf/conf_guard.h"

TEST_MAIN

TEST(every_mechanism_can_stand_in_the_prefix_of_a_setting)
{
    static struct conf c;
    struct strbuf name = {0}, why = {0};
    conf_init(&c);
    CHECK_INT(conf_finish(&c, &why), 0);
    for (int m = 0; m < SASL_MECHANISMS_N; m++) {
        strbuf_reset(&name);
        listener_setting_name(&name, "PLAINTEXT", sasl_mechanism_name((enum sasl_mechanism)m),
                              CONF_SASL_JAAS_CONFIG);
        CHECK(!conf_prefix_is_ignored(&c, strbuf_slice(&name), &why));
    }
    conf_fini(&c);
    strbuf_fini(&name);
    strbuf_fini(&why);
}

/* The examples of KIP-371, and what it says of rules that do not fit. */
#include "auth/names.h"
#include "base/test.h"

TEST_MAIN

static const char *name_of(const char *rules, const char *dn)
{
    static char name[200];
    struct name_rules *r;
    struct strbuf b;
    strbuf_init(&b);
    if (name_rules_new(rules, &r, &b)) {
        strbuf_fini(&b);
        return "bad rules";
    }
    bool fits = name_rules_apply(r, dn, &b);
    snprintf(name, sizeof name, "%s", fits ? strbuf_cstr(&b) : "nobody");
    name_rules_free(r);
    strbuf_fini(&b);
    return name;
}

TEST(the_first_rule_that_fits_names_the_client)
{
    static const char rules[] = "RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/, "
                                "RULE:^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?),ST=(.*?),C=(.*?)$/$1@$2/L, "
                                "RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/L, DEFAULT";
    CHECK_STR(name_of(rules, "CN=serviceuser,OU=ServiceUsers,O=Unknown,L=Unknown,ST=Unknown,C=Unknown"),
              "serviceuser");
    CHECK_STR(name_of(rules, "CN=adminUser,OU=Admin,O=Unknown,L=Unknown,ST=Unknown,C=Unknown"),
              "adminuser@admin");
    CHECK_STR(name_of(rules, "O=x,cn=Bob.B,L=y"), "bob.b");
    CHECK_STR(name_of(rules, "O=nobody"), "O=nobody");
}
TEST(a_rule_fits_the_whole_name_or_not)
{
    CHECK_STR(name_of("RULE:CN=(\\w+)/$1/", "CN=alice"), "alice");
    CHECK_STR(name_of("RULE:CN=(\\w+)/$1/", "CN=alice,O=x"), "nobody");
    CHECK_STR(name_of("RULE:CN=(\\w+)/$1/", "O=x,CN=alice"), "nobody");
    CHECK_STR(name_of("RULE:CN=(\\w+)\\/(\\w+)/$2\\/$1/U", "CN=a/b"), "B/A");
    CHECK_STR(name_of("DEFAULT", "CN=alice"), "CN=alice");
}
TEST(named_groups_and_other_alphabets_work_as_in_java)
{
    CHECK_STR(name_of("RULE:^CN=(?<cn>.*?),.*$/${cn}/L", "CN=ÖZİL ΟΣΟΣ,O=x"), "özi\u0307l οσος");
    CHECK_STR(name_of("RULE:CN=(\\p{L}+)/$1/U", "CN=größıж"), "GRÖSSIЖ");
    CHECK_STR(name_of("RULE:(?i)cn=kafka/admin/", "CN=\u212aafka"), "nobody");
}
TEST(latin_1_works)
{
    CHECK_STR(name_of("RULE:CN=(.*)/$1/L", "CN=\xd6Z"), "\xd6z");
}
TEST(a_rule_that_fails_does_not_pass_the_name_on)
{
    CHECK_STR(name_of("RULE:CN=(.*)/${cn}/, DEFAULT", "CN=ann"), "nobody");
    CHECK_STR(
        name_of("RULE:(a|aa)+|.*b/guest/, DEFAULT", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaab"),
        "nobody");
}
TEST(rules_that_are_none_are_refused)
{
    CHECK_STR(name_of("RULE:CN=(.*/$1/", "CN=a"), "bad rules");
    CHECK_STR(name_of("RULE:CN=(.*)/$1", "CN=a"), "bad rules");
    CHECK_STR(name_of("CN=(.*)/$1/", "CN=a"), "bad rules");
    CHECK_STR(name_of("RULE:CN={(?P<the_name>.*)}/$1/, DEFAULT", "CN={ann}"), "bad rules");
    CHECK_STR(name_of("RULE:(?U)CN=(.*),.*/$1/, DEFAULT", "CN=a,O=b,C=c"), "bad rules");
}

#include "tls/pem.h"
#include "base/test.h"

TEST_MAIN

static const char tidy[] = "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n";

TEST(texts_as_people_paste_them)
{
    static const char *const texts[] = {
        "    -----BEGIN CERTIFICATE-----\n    MI\n    IB\n    -----END CERTIFICATE-----\n",
        "-----BEGIN CERTIFICATE-----\rMIIB\r-----END CERTIFICATE-----\r",
        "-----BEGIN CERTIFICATE-----\r\nMIIB\r\n\r\n-----END CERTIFICATE-----",
        "-----BEGIN CERTIFICATE----- MI IB -----END CERTIFICATE-----",
        "\xef\xbb\xbfsubject=x\n\n-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\nmore\n",
    };
    for (size_t i = 0; i < NELEMS(texts); i++) {
        struct strbuf out = {0};
        CHECK_INT(pem_tidy(slice_cstr(texts[i]), &out), 1);
        CHECK_STR(strbuf_cstr(&out), tidy);
        strbuf_fini(&out);
    }
}

TEST(an_encrypted_key_keeps_its_own_lines)
{
    static const char key[] =
        "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-256-CBC,00\n"
        "\nAAAA\nBBBB\n-----END RSA PRIVATE KEY-----\n";
    struct strbuf out = {0};
    CHECK_INT(pem_tidy(slice_cstr(key), &out), 0);
    CHECK_STR(strbuf_cstr(&out), key);
    strbuf_fini(&out);
}

TEST(what_is_cut_off_is_counted_and_left_out)
{
    struct strbuf out = {0};
    char text[200];
    snprintf(text, sizeof text, "%s-----BEGIN CERTIFICATE-----\nMI", tidy);
    CHECK_INT(pem_tidy(slice_cstr(text), &out), 2);
    CHECK_STR(out.s, tidy);
    CHECK_INT(pem_tidy(slice_cstr(""), &out), 0);
    CHECK_INT(pem_tidy(slice_cstr("-----BEGIN "), &out), 0);
    strbuf_fini(&out);
}

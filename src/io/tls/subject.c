#include "tls/subject.h"

#include <openssl/x509.h>

static const struct {
    const char *oid, *name;
} names[] = {{"2.5.4.3", "CN"},
             {"2.5.4.6", "C"},
             {"2.5.4.7", "L"},
             {"2.5.4.8", "ST"},
             {"2.5.4.9", "STREET"},
             {"2.5.4.10", "O"},
             {"2.5.4.11", "OU"},
             {"0.9.2342.19200300.100.1.25", "DC"},
             {"0.9.2342.19200300.100.1.1", "UID"}};

/* What Java takes for text; a number or a visible string is none to it. */
static bool is_text(int type)
{
    return type == V_ASN1_PRINTABLESTRING || type == V_ASN1_UTF8STRING || type == V_ASN1_T61STRING ||
           type == V_ASN1_IA5STRING || type == V_ASN1_GENERALSTRING || type == V_ASN1_BMPSTRING ||
           type == V_ASN1_UNIVERSALSTRING;
}

static void add_hex(struct strbuf *out, const uint8_t *p, size_t n)
{
    for (size_t i = 0; i < n; i++) strbuf_printf(out, "%02x", p[i]);
}
/* The value with its type and length, as it stands in the certificate. */
static void add_bytes(const struct openssl *o, const ASN1_STRING *v, struct strbuf *out)
{
    int type = o->ASN1_STRING_type(v);
    size_t n = (size_t)o->ASN1_STRING_length(v), at = sizeof(size_t);
    uint8_t length[1 + sizeof(size_t)];
    strbuf_add_char(out, '#');
    if (type > 0 && type < 31 && type != V_ASN1_SEQUENCE && type != V_ASN1_SET) { /* those have it in them */
        uint8_t tag = (uint8_t)type;
        add_hex(out, &tag, 1);
        for (size_t left = n; n > 127 && left; left >>= 8) length[at--] = (uint8_t)left;
        length[at] = (uint8_t)(n > 127 ? 0x80 | (sizeof(size_t) - at) : n);
        add_hex(out, length + at, n > 127 ? sizeof(size_t) + 1 - at : 1);
    }
    add_hex(out, o->ASN1_STRING_get0_data(v), n);
}

static bool is_gap(char c)
{
    return c == ' ' || c == '\r';
}
static void add_text(struct slice s, struct strbuf *out)
{
    size_t first = 0, end = s.n;
    while (first < end && is_gap((char)s.p[first])) first++;
    while (end > first && is_gap((char)s.p[end - 1])) end--;
    for (size_t i = 0; i < s.n; i++) {
        char c = (char)s.p[i];
        if (!c) {
            strbuf_add_cstr(out, "\\00");
            continue;
        }
        if (i < first || i >= end || strchr(",=+<>#;\"\\", c)) strbuf_add_char(out, '\\');
        strbuf_add_char(out, c);
    }
}

static void add_entry(const struct openssl *o, const X509_NAME_ENTRY *e, struct strbuf *out)
{
    char oid[128];
    const char *name = NULL;
    const ASN1_STRING *v = o->X509_NAME_ENTRY_get_data(e);
    unsigned char *text = NULL;
    o->OBJ_obj2txt(oid, sizeof oid, o->X509_NAME_ENTRY_get_object(e), 1);
    for (size_t i = 0; i < NELEMS(names) && !name; i++)
        if (strcmp(names[i].oid, oid) == 0) name = names[i].name;
    strbuf_printf(out, "%s=", name ? name : oid);
    int type = o->ASN1_STRING_type(v), n = name && is_text(type) ? o->ASN1_STRING_to_UTF8(&text, v) : -1;
    if (n >= 0) add_text(slice_of(text, (size_t)n), out);
    else if (name && type == V_ASN1_GENERALSTRING)
        add_text(slice_of(o->ASN1_STRING_get0_data(v), (size_t)o->ASN1_STRING_length(v)), out);
    else add_bytes(o, v, out);
    if (text) o->CRYPTO_free(text, "", 0);
}

/* The last part comes first; what one part has of several attributes keeps its order. */
void subject_name(const struct openssl *o, X509 *x, struct strbuf *out)
{
    const X509_NAME *subject = o->X509_get_subject_name(x);
    for (int end = o->X509_NAME_entry_count(subject), at; end > 0; end = at) {
        int set = o->X509_NAME_ENTRY_set(o->X509_NAME_get_entry(subject, end - 1));
        for (at = end - 1; at > 0 && o->X509_NAME_ENTRY_set(o->X509_NAME_get_entry(subject, at - 1)) == set;)
            at--;
        for (int i = at; i < end; i++) {
            if (out->n) strbuf_add_char(out, i == at ? ',' : '+');
            add_entry(o, o->X509_NAME_get_entry(subject, i), out);
        }
    }
}

void subject_old_name(const struct openssl *o, X509 *x, struct strbuf *out)
{
    BIO *b = o->BIO_new(o->BIO_s_mem());
    char *p = NULL;
    o->X509_NAME_print_ex(b, o->X509_get_subject_name(x), 0,
                          XN_FLAG_RFC2253 & ~(unsigned long)ASN1_STRFLGS_ESC_MSB);
    long n = o->BIO_ctrl(b, BIO_CTRL_INFO, 0, &p);
    /* OpenSSL leaves "=" in a value unescaped, where a rule could take it for the start of an attribute. */
    int equals_n = 0;
    for (long i = 0; i < n; i++) equals_n += p[i] == '=';
    if (equals_n > o->X509_NAME_entry_count(o->X509_get_subject_name(x))) subject_name(o, x, out);
    else if (n > 0) strbuf_add(out, p, (size_t)n);
    o->BIO_free(b);
}

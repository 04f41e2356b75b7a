#include "store/s3_xml.h"
#include "base/test.h"

TEST_MAIN

/* Returns "KEY=SIZE," for each object and then the cursor, or "refused". */
static const char *page(const char *xml)
{
    static char result[200];
    struct store_listing listing = {0};
    struct strbuf text = {0}, cursor = {0};
    int rc = s3_xml_page(slice_cstr(xml), "p/", &listing, &cursor);
    for (size_t i = 0; i < listing.n; i++)
        strbuf_printf(&text, "%s=%lld,", listing.v[i].key, (long long)listing.v[i].bytes);
    snprintf(result, sizeof result, "%s%s", rc ? "refused" : strbuf_cstr(&text), strbuf_cstr(&cursor));
    store_listing_fini(&listing);
    strbuf_fini(&text);
    strbuf_fini(&cursor);
    return result;
}
#define LISTING(inner) "<ListBucketResult xmlns='urn:s3'>" inner "</ListBucketResult>"
#define OBJECT "<Contents><Key>p/a</Key><Size>1</Size></Contents>"

TEST(a_listing_is_read_however_its_xml_is_written)
{
    CHECK_STR(page(LISTING(OBJECT "<IsTruncated>false</IsTruncated>")), "a=1,");
    CHECK_STR(page(LISTING("<Contents xmlns='urn:s3'>\n<Size "
                           ">2</Size>\n<Key><![CDATA[p/<b>]]>&amp;&#xe9;</Key></Contents>")),
              "<b>&\xc3\xa9=2,");
    CHECK_STR(page(LISTING("<!-- " OBJECT " -->")), "");
    CHECK_STR(page(LISTING(
                  OBJECT "<IsTruncated >true</IsTruncated><NextContinuationToken>t</NextContinuationToken>")),
              "a=1,t");
    CHECK_STR(page("<ListBucketResult/>"), "");
}

TEST(anything_but_a_whole_listing_is_refused)
{
    CHECK_STR(page(""), "refused");
    CHECK_STR(page("<ListBucketResult>" OBJECT), "refused");
    CHECK_STR(page("<html>" LISTING(OBJECT) "</html>"), "refused");
    CHECK_STR(page("<!DOCTYPE x [<!ENTITY e 'p/a'>]>" LISTING(OBJECT)), "refused");
    CHECK_STR(page(LISTING(OBJECT "<Contents><Key>p/b</Key></Contents>")), "refused");
    CHECK_STR(page(LISTING("<Contents><Key>q/a</Key><Size>1</Size></Contents>")), "refused");
    CHECK_STR(page(LISTING("<IsTruncated>true</IsTruncated>")), "refused");
}

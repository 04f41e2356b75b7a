/* The parts of a URL, SCHEME://LOGIN@HOST:PORT/REST (RFC 3986), or of an address that has only some of them.
 */
#ifndef MOLDAU_URL_H
#define MOLDAU_URL_H

#include "base/strbuf.h"

/* The slices point into the text. A part that is missing has no pointer. */
struct url {
    struct slice scheme, login;
    struct slice server; /* HOST:PORT as it is written */
    struct slice host;   /* without the brackets of an IPv6 address */
    struct slice port;
    struct slice rest; /* from the first /, ? or # behind the server; it always has a pointer */
};
/* Any text can be split; the caller checks the parts that it needs. */
struct url url_split(struct slice text);
/* Returns the port, or -1 if it is missing or no number from 0 to 65535. */
int32_t url_port(const struct url *u);

/* Schemes are compared in any letter case. */
bool url_has_scheme(const char *url, const char *scheme);
bool url_is_web(const char *url);
/* Returns the path of a store's directory, on the heap. It is given as such or as a file: URL. Returns NULL
 * for any other URL. */
char *url_directory(const char *url);

#endif

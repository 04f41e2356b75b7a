/* Whether a request may be the doing of a web page from elsewhere, which a browser on this machine or near it
 * has open: browsers send forms to any address, and a page whose name leads to this server reads answers,
 * too.
 *
 * Sources: Fetch Metadata Request Headers (W3C), The Web Origin Concept (RFC 6454); the order in which the
 * headers are believed is that of Go's http.CrossOriginProtection. */
#ifndef MOLDAU_FOREIGN_H
#define MOLDAU_FOREIGN_H

#include "base/base.h"

struct web_asked { /* headers: NULL where they were not sent */
    const char *method, *host, *origin, *fetch_site;
};
/* It would change something, and its page is not this server's own. Programs send neither Origin nor
 * Sec-Fetch-Site, and are let in. */
bool foreign_write(const struct web_asked *q);
/* It was sent to a name that this server does not have: not an address, not localhost, none that only a local
 * network knows, none of names, between which there are commas ("*" is all of them). */
bool foreign_host(const char *host, const char *names);
/* Whether each of these names could match a request. FOREIGN_NAMES_RULE follows the setting's name in the
 * refusal. */
bool foreign_names_are_valid(const char *names);
#define FOREIGN_NAMES_RULE "takes whole host names without a scheme or port, or * alone for any name"
/* Whether other machines may reach a listener on this host; "" stands for every address. */
bool foreign_can_reach(const char *host);

#endif

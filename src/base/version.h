/* Which build this is. */
#ifndef MOLDAU_VERSION_H
#define MOLDAU_VERSION_H

extern const char version_number[];
/* Eight hex digits, with "-modified" if the sources differ from that commit; or "unknown". */
extern const char version_commit[];
/* "moldau NUMBER (commit COMMIT)" */
extern const char version_text[];
/* For the User-Agent header. */
extern const char version_agent[], version_listen_agent[];

#endif

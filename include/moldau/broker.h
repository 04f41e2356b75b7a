/* libmoldau: a Kafka broker on threads of the calling process. See docs/FIXTURES.md.
 *
 * Any number of brokers can run side by side, each a cluster of its own. Functions can be called from any
 * thread. The library installs no signal handlers and starts no processes. */
#ifndef MOLDAU_PUBLIC_BROKER_H
#define MOLDAU_PUBLIC_BROKER_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#if defined(MOLDAU_BUILD) && defined(__GNUC__)
#define MOLDAU_API __attribute__((visibility("default")))
#else
#define MOLDAU_API
#endif

struct moldau_broker;

/* Starts a broker and returns once it accepts clients. properties is the text of a server.properties, or
 * NULL. Unless it says otherwise, the broker listens on a free port of 127.0.0.1 and keeps its data in a
 * temporary directory. On failure, returns NULL and writes the reason to error. */
MOLDAU_API struct moldau_broker *moldau_broker_start(const char *properties, char *error, size_t error_bytes);

/* The bootstrap address, "host:port". Valid until the broker is stopped. */
MOLDAU_API const char *moldau_broker_address(const struct moldau_broker *b);

/* Sets the broker's date, in milliseconds since 1970, from where it runs on. This affects append times and
 * the age of records, but not timeouts. Returns 0, or -1 if the date is not between 1970 and 9999. */
MOLDAU_API int moldau_broker_set_clock(struct moldau_broker *b, int64_t unix_ms);

/* Lets time pass at once: the date moves on, and the timeouts that become due have fired when the call
 * returns. Returns 0, or -1 if ms is negative or the total would exceed 50 years. */
MOLDAU_API int moldau_broker_advance_clock(struct moldau_broker *b, int64_t ms);

/* Closes all connections, syncs the data or removes the temporary directory, and frees the broker. No other
 * call on b may be under way. Returns 0, or -1 if not everything could be written. b may be NULL. */
MOLDAU_API int moldau_broker_stop(struct moldau_broker *b);

/* Passes the log lines of all brokers to sink, on their threads. Each ends with a newline and is not
 * zero-terminated. Call it while no broker runs. By default, and with NULL, nothing is logged. */
MOLDAU_API void moldau_broker_log(void (*sink)(const char *line, size_t bytes));

#ifdef __cplusplus
}
#endif

#endif

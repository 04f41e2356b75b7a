#include <moldau/broker.h>

struct moldau_broker *moldau_broker_start(const char *properties, char *error, size_t error_bytes);
const char *moldau_broker_address(const struct moldau_broker *b);
int moldau_broker_set_clock(struct moldau_broker *b, int64_t unix_ms);
int moldau_broker_advance_clock(struct moldau_broker *b, int64_t ms);
int moldau_broker_stop(struct moldau_broker *b);
void moldau_broker_log(void (*sink)(const char *line, size_t bytes));


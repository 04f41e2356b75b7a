/* Converts the OpenTelemetry metrics that clients push (KIP-714) to Prometheus' text format. */
#ifndef MOLDAU_OTLP_H
#define MOLDAU_OTLP_H

#include "base/err.h"
#include "base/strbuf.h"

#define OTLP_TEXT_BYTES_MAX (1 << 20)

struct otlp_source {
    struct uuid instance_id;
    struct slice client_id;
    const struct slice *prefixes; /* of the metrics to keep; "*" keeps all */
    int prefixes_n;
};
/* Appends one line for each data point of the gauges and sums in a MetricsData message. The lines are
 * well-formed whatever the input is. ERR_FORMAT: malformed. ERR_MESSAGE_TOO_LARGE: the text passed
 * OTLP_TEXT_BYTES_MAX. */
int otlp_to_text(struct slice message, const struct otlp_source *from, struct strbuf *out) MUST_USE;

#endif

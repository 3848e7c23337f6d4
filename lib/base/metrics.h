/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Metrics in the text format of Prometheus 0.0.4
 * (https://prometheus.io/docs/instrumenting/exposition_formats/), and histograms of durations. Only
 * metrics_append_labelled() escapes text. */

#include <stdint.h>

#include "lib/base/buf.h"

/* Buckets per histogram: seven with an upper bound, from 1 ms to 10 s, and one for the rest. */
enum { METRICS_BUCKETS = 8 };

/* A histogram of durations; zeroed is empty. 72 bytes. */
typedef struct MetricsHistogram {
        uint64_t counts[METRICS_BUCKETS]; /* per bucket, not cumulative */
        uint64_t sum_us;
} MetricsHistogram;

/* Count one duration. */
void metrics_observe(MetricsHistogram *histogram, uint64_t duration_us);

/* A sample. Only the first sample of a metric family carries `kind` and `help`. */
typedef struct MetricsSample {
        const char *family;
        const char *labels; /* in braces, or empty */
        const char *kind;   /* "counter" or "gauge"; NULL in a family's later samples */
        const char *help;
        double value;
} MetricsSample;

/* Append samples. Errors as buf_append(). */
[[nodiscard]] int metrics_append(Buf *out, const MetricsSample *samples, size_t n_samples);

/* A metric family with one label, whose values may be any text. Printed only if it has samples. */
typedef struct MetricsFamily {
        const char *name, *label, *kind, *help;
        size_t n_samples; /* appended so far */
} MetricsFamily;

/* Append a sample of the family, with `text` as the label's value. Errors as buf_append(). */
[[nodiscard]] int metrics_append_labelled(Buf *out, MetricsFamily *family, const char *text,
                                          double value);

/* Append a histogram in seconds. `label` is NAME="VALUE", without braces, or empty; `help` is NULL
 * for all but the first of a family. Errors as buf_append(). */
[[nodiscard]] int metrics_append_histogram(Buf *out, const char *family, const char *label,
                                           const char *help, const MetricsHistogram *histogram);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Exports a rollout as an OpenTelemetry trace: OTLP as JSON over HTTP (docs/traces.md). The times are
 * those of the cluster's history. A failure is only a warning, so it changes no exit code. */

#include "fleetctl/cli.h"
#include "fleetctl/rollout/rollout.h"

/* Where a rollout began. Owns nothing. */
typedef struct TraceStart {
        uint64_t at_ms;    /* by our clock; 0 = no trace is wanted, or possible */
        uint64_t since_ms; /* a time before it, by the leader's clock */
        uint64_t revision; /* of the store */
} TraceStart;

/* Call before the first request. Does nothing without --trace. */
TraceStart trace_begin(const Cli *cli);

/* Call when it is over. */
void trace_export(const Cli *cli, const TraceStart *start, const Rollout *rollout, bool has_failed);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Metrics of the daemon's parts in the text format of Prometheus 0.0.4 (section 9 of
 * tests/compatibility.md). The API adds those that it knows itself. */

#include "agent/agent.h"
#include "engine/engine.h"
#include "lib/base/buf.h"
#include "lib/http/server.h"

/* The parts that supply the numbers; all borrowed. */
typedef struct MetricsSources {
        const Agent *agent;
        const Engine *engine;
        const HttpServer *http;
        const HttpServer *https; /* or NULL */
        uint64_t started_us;     /* env_wall_us() when the daemon was started */
} MetricsSources;

/* Append the families about this machine's units. Errors as buf_append(). */
int daemon_metrics_append_units(const Agent *agent, const Host *host, Buf *out);

/* Append the families of these parts, and of the process. Errors as buf_append(). */
int daemon_metrics_append(const MetricsSources *sources, Buf *out);

/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetd/log/flow.h"

#include <stdio.h>

/* Returns how long the next line may wait. */
static uint64_t flow_timeout_us(LogFlow *flow, uint64_t now_us) {
        const uint64_t line_us = LOG_FLOW_LINE_MS * US_PER_MS,
                       all_us = LOG_FLOW_WAIT_MS * US_PER_MS;

        if (now_us - flow->period_us >= (uint64_t)LOG_FLOW_PERIOD_MS * US_PER_MS) {
                flow->period_us = now_us;
                flow->waited_us = 0;
        }
        if (flow->n_lost > 0 || flow->waited_us >= all_us)
                return 0;
        return all_us - flow->waited_us < line_us ? all_us - flow->waited_us : line_us;
}

static bool flow_offer(LogFlow *flow, int priority, const LogSubject *subject, const char *text) {
        const uint64_t began_us = env_now_us(flow->env);
        const uint64_t until_us = began_us + flow_timeout_us(flow, began_us);
        const bool is_taken = flow->write(priority, subject, text, until_us, flow->userdata);

        flow->waited_us += env_now_us(flow->env) - began_us;
        return is_taken;
}

void log_flow_report_lost(LogFlow *flow) {
        static const LogSubject nothing;
        char text[128];

        if (flow->n_lost == 0)
                return;

        (void)snprintf(text, sizeof(text), "%llu %s lost while %s did not take any",
                       (unsigned long long)flow->n_lost,
                       flow->n_lost == 1 ? "line was" : "lines were", flow->target);
        if (flow_offer(flow, LOG_WARNING, &nothing, text))
                flow->n_lost = 0;
}

void log_flow_write(LogFlow *flow, int priority, const LogSubject *subject, const char *text) {
        log_flow_report_lost(flow);
        if (flow->n_lost > 0 || !flow_offer(flow, priority, subject, text))
                flow->n_lost++;
}

/* SPDX-License-Identifier: Apache-2.0 */

/* The metrics of this machine's units. Only units in trouble are named, and only so many: each name is
 * a series that the monitor has to keep. */

#include "fleetd/metrics.h"
#include "lib/base/metrics.h"

enum { NAMED_UNITS_MAX = 100 /* per family */ };

/* systemd's ActiveState; but a unit that could not even be started has failed, too. */
static const char *state_of(const DumpUnit *unit) {
        if (!unit->has_state)
                return "";
        return unit->state.why ? "failed" : unit->state.active;
}

static int append_states(const DumpUnit *units, size_t n_units, Buf *out) {
        static const char *const states[] = { "active", "reloading",  "inactive",
                                              "failed", "activating", "deactivating" };
        MetricsFamily family = { "fleet_units", "state", "gauge",
                                 "Units on this machine, by state." };
        int r = 0;

        for (size_t i = 0; r == 0 && i < ELEMENTSOF(states); i++) {
                double n = 0;

                for (size_t j = 0; j < n_units; j++)
                        n += streq(state_of(&units[j]), states[i]);
                r = metrics_append_labelled(out, &family, states[i], n);
        }
        return r;
}

static int append_failed(const DumpUnit *units, size_t n_units, Buf *out) {
        MetricsFamily family = { "fleet_unit_failed", "unit", "gauge",
                                 "1 for a unit that has failed on this machine." };
        int r = 0;

        for (size_t i = 0; r == 0 && i < n_units && family.n_samples < NAMED_UNITS_MAX; i++)
                if (streq(state_of(&units[i]), "failed"))
                        r = metrics_append_labelled(out, &family, units[i].name, 1);
        return r;
}

static int append_restarts(const Host *host, const DumpUnit *units, size_t n_units, Buf *out) {
        const MetricsSample all = { "fleet_restarts_total", "", "counter",
                                    "Times that systemd started a unit again by itself.",
                                    (double)host_count_falls(host) };
        MetricsFamily family = { "fleet_unit_restarts_total", "unit", "counter",
                                 "Times that systemd started this unit again by itself." };
        int r = metrics_append(out, &all, 1);

        for (size_t i = 0; r == 0 && i < n_units && family.n_samples < NAMED_UNITS_MAX; i++) {
                const HostUnit *unit = host_find(host, units[i].name);

                if (unit && unit->n_falls > 0)
                        r = metrics_append_labelled(out, &family, unit->name, unit->n_falls);
        }
        return r;
}

int daemon_metrics_append_units(const Agent *agent, const Host *host, Buf *out) {
        _cleanup_(freep) DumpUnit *units = NULL;
        size_t n_units = 0;
        int r = agent_dump(agent, &units, &n_units);

        if (r == 0)
                r = append_states(units, n_units, out);
        if (r == 0)
                r = append_failed(units, n_units, out);
        return r < 0 ? r : append_restarts(host, units, n_units, out);
}

/* SPDX-License-Identifier: Apache-2.0 */

/* The metrics of this machine's units. Only units in trouble are named, and only so many: each name is
 * a series that the monitor has to keep. */

#include "fleetd/status/metrics.h"
#include "lib/base/metrics.h"
#include "lib/model/health.h"

enum { NAMED_UNITS_MAX = 100 /* per family */ };

static Health health_of(const DumpUnit *unit) {
        StateRecord state = unit->state; /* borrows */

        if (!unit->has_state)
                return HEALTH_IDLE;
        state.waits = NULL; /* a unit that was stopped in order to wait is still down */
        return health_judge(&state, streq_optional(unit->target, "launched") ? EXPECT_START
                                                                             : EXPECT_NOTHING)
                .health;
}

/* systemd's ActiveState; but a unit that could not even be started has failed, too. */
static const char *state_of(const DumpUnit *unit) {
        if (!unit->has_state)
                return "";
        if (health_of(unit) == HEALTH_FAILED)
                return "failed";
        return streq(unit->state.active, "refreshing") ? "reloading" : unit->state.active;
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

static double has_failed(const DumpUnit *unit, const HostUnit *host_unit) {
        (void)host_unit;
        return health_of(unit) == HEALTH_FAILED;
}

/* A plain kill(1) is not a failure for systemd. Jobs never were active, so they do not count. */
static double has_ended(const DumpUnit *unit, const HostUnit *host_unit) {
        return health_of(unit) == HEALTH_ENDED && host_unit && host_unit->was_active;
}

static double count_restarts(const DumpUnit *unit, const HostUnit *host_unit) {
        (void)unit;
        return host_unit ? host_unit->n_auto_restarts : 0;
}

/* A family that names the units whose value is not 0. */
typedef struct Trouble {
        MetricsFamily family;
        double (*value)(const DumpUnit *unit, const HostUnit *host_unit);
} Trouble;

static const Trouble troubles[] = {
        { { "fleet_unit_failed", "unit", "gauge", "1 for a unit that has failed on this machine." },
          has_failed },
        { { "fleet_unit_ended", "unit", "gauge",
            "1 for a unit that should run, and has ended without a failure." },
          has_ended },
        { { "fleet_unit_restarts_total", "unit", "counter",
            "Times that systemd started this unit again by itself." },
          count_restarts },
};

static int append_trouble(const Trouble *trouble, const Host *host, const DumpUnit *units,
                          size_t n_units, Buf *out) {
        MetricsFamily family = trouble->family;
        int r = 0;

        for (size_t i = 0; r == 0 && i < n_units && family.n_samples < NAMED_UNITS_MAX; i++) {
                double value = trouble->value(&units[i], host_find(host, units[i].name));

                if (value > 0)
                        r = metrics_append_labelled(out, &family, units[i].name, value);
        }
        return r;
}

int daemon_metrics_append_units(const Agent *agent, const Host *host, Buf *out) {
        const MetricsSample restarts = { "fleet_restarts_total", "", "counter",
                                         "Times that systemd started a unit again by itself.",
                                         (double)host_count_auto_restarts(host) };
        _cleanup_(freep) DumpUnit *units = NULL;
        size_t n_units = 0;
        int r = agent_dump(agent, &units, &n_units);

        if (r == 0)
                r = append_states(units, n_units, out);
        for (size_t i = 0; r == 0 && i < ELEMENTSOF(troubles); i++)
                r = append_trouble(&troubles[i], host, units, n_units, out);
        return r < 0 ? r : metrics_append(out, &restarts, 1);
}

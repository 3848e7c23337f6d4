/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/live/meter.h"

#include "lib/base/macro.h"

enum {
        /* So one watcher causes at most 10 writes and about 10 kB a second. */
        INTERVAL_MS = 5000,
        INTERVAL_PER_MACHINE_MS = 100,
        INTERVAL_PER_UNIT_MS = 10,
        SECOND_SOONER = 4, /* CPU use is known only from the second measurement on */
        KEPT_INTERVALS = 3,
        PERMILLE = 1000,
};

void meter_done(Meter *meter) {
        usages_done(&meter->latest);
        usages_done(&meter->before);
        meter->latest = meter->before = (Usages){ 0 };
        meter->measured_ms = 0;
}

uint64_t meter_interval_ms(size_t n_machines, size_t n_units) {
        return INTERVAL_MS + (uint64_t)INTERVAL_PER_MACHINE_MS * n_machines +
               (uint64_t)INTERVAL_PER_UNIT_MS * n_units;
}

/* If the clock is set back, the differences here and below wrap around, and the time counts as up. */
bool meter_is_due(const Meter *meter, uint64_t interval_ms, uint64_t now_ms) {
        if (meter->latest.n_items > 0 && meter->before.n_items == 0 && !*meter->trouble.message)
                interval_ms /= SECOND_SOONER;
        return now_ms < meter->wanted_until_ms && now_ms - meter->tried_ms >= interval_ms;
}

void meter_take(Meter *meter, Usages *usages, uint64_t now_ms) {
        usages_done(&meter->before);
        meter->before = meter->latest;
        meter->latest = *usages;
        *usages = (Usages){ 0 };
        meter->measured_ms = meter->tried_ms = now_ms;
}

bool meter_expire(Meter *meter, uint64_t interval_ms, uint64_t now_ms) {
        if (meter->measured_ms == 0 || now_ms - meter->measured_ms < KEPT_INTERVALS * interval_ms)
                return false;
        meter_done(meter);
        return true;
}

static const Usage *entry_of(const Usages *usages, const char *unit, const char *machine) {
        static const Usage none;

        return usages_find(usages, unit, machine).items ?: &none;
}

Use meter_read(const Meter *meter, const char *unit, const char *machine) {
        const Usage *now = entry_of(&meter->latest, unit, machine);
        const Usage *was = entry_of(&meter->before, unit, machine);
        const uint64_t to_ms = entry_of(&meter->latest, NULL, machine)->uptime_ms;
        const uint64_t from_ms = entry_of(&meter->before, NULL, machine)->uptime_ms;
        Use use = { now->used_mib, now->total_mib };

        /* A restart or a reboot resets the count. */
        use.has_cpu = was->cpu_ms > 0 && now->cpu_ms >= was->cpu_ms && from_ms > 0 &&
                      to_ms > from_ms;
        if (use.has_cpu)
                use.cpu_permille = (now->cpu_ms - was->cpu_ms) * PERMILLE / (to_ms - from_ms) /
                                   (now->n_cpus ?: 1);
        return use;
}

/* SPDX-License-Identifier: Apache-2.0 */

/* As in systemd, the last assignment counts, and an empty one restores the default. */

#include "lib/unit/options/update.h"

#include "lib/base/env.h"
#include "lib/base/macro.h"
#include "lib/base/number.h"
#include "lib/base/timespan.h"
#include "lib/unit/data/data.h"
#include "lib/unit/options/domain.h"
#include "lib/unit/options/exclusive.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/value.h"

enum {
        PARALLEL_MAX = 1000000,
        SYSTEMD_TIMEOUT_MS = 90 * 1000, /* DefaultTimeoutStartSec= and DefaultTimeoutStopSec= */
        PULL_MS = 30 * 60 * 1000,
        MARGIN_MS = 60 * 1000, /* so that systemd times out first, and reports the reason */
        /* Time for clients to notice: other machines' watches, the DNS TTL, a balancer's query. */
        STOP_DELAY_MS = 3000,
        STOP_DELAY_START_FIRST_MS = 25 * 1000, /* that time, and a request of 20 s */
        STOP_DELAY_MAX_MS = 60 * 60 * 1000,
};

/* The unit's timeout `name`, or systemd's default if it is unset, invalid or unlimited. */
static uint64_t own_timeout_ms(const UnitFile *file, const char *name) {
        static const char sections[][8] = { "Service", "Socket", "Mount", "Swap" };
        const char *value = unit_file_get_last(file, sections[0], name);
        char room[UNIT_VALUE_BYTES];
        uint64_t us;

        for (size_t i = 1; !value && i < ELEMENTSOF(sections); i++)
                value = unit_file_get_last(file, sections[i], "TimeoutSec");
        value = unit_value_join(value, room);
        if (!value || timespan_parse(value, &us) < 0 || us == 0 || us == UINT64_MAX)
                return SYSTEMD_TIMEOUT_MS;
        return us / US_PER_MS;
}

uint64_t unit_start_timeout_ms(const UnitFile *file) {
        const char *value = unit_file_get_last(file, "Service", "TimeoutStartSec")
                                    ?: unit_file_get_last(file, "Service", "TimeoutSec");
        char room[UNIT_VALUE_BYTES];
        uint64_t us;

        value = unit_value_join(value, room);
        if (value && timespan_parse(value, &us) == 0)
                return us == UINT64_MAX ? 0 : us / US_PER_MS;
        return streq_optional(unit_file_get_last(file, "Service", "Type"), "oneshot")
                       ? 0
                       : SYSTEMD_TIMEOUT_MS;
}

static uint64_t default_timeout_ms(const UnitFile *file) {
        uint64_t ms = own_timeout_ms(file, "TimeoutStopSec") +
                      own_timeout_ms(file, "TimeoutStartSec") + MARGIN_MS;
        const StopDelay delay = stop_delay_read(file);

        if (delay.is_set)
                ms += delay.ms;
        if (unit_file_has_section(file, "Container") || unit_file_has_section(file, "Image"))
                ms += PULL_MS;
        return ms > UPDATE_TIMEOUT_DEFAULT_MS ? ms : UPDATE_TIMEOUT_DEFAULT_MS;
}

static int read_healthy(const UnitFile *file, UpdateOptions *options, Diag *diag) {
        const char *value = unit_file_get_last(file, "X-Fleet", "HealthyFor");
        uint64_t us;

        if (!value)
                return 0;
        if (timespan_parse(value, &us) < 0 || us / US_PER_MS > UPDATE_HEALTHY_MAX_MS)
                return diag_set(diag, -EINVAL,
                                "HealthyFor= must be a time span of at most a day, such as 30s");
        options->healthy_ms = (uint32_t)(us / US_PER_MS);
        options->has_healthy = true;
        return 0;
}

static int read_timeout(const UnitFile *file, UpdateOptions *options, Diag *diag) {
        const char *value = unit_file_get_last(file, "X-Fleet", "UpdateTimeout");
        uint64_t us;

        if (!value)
                return 0;
        if (timespan_parse(value, &us) < 0)
                return diag_set(diag, -EINVAL,
                                "UpdateTimeout= must be a time span such as 20min, or infinity");
        options->timeout_ms = us == UINT64_MAX ? 0 : (us + US_PER_MS - 1) / US_PER_MS;
        return 0;
}

/* The copies of such a unit may form a quorum, or serve a whole machine each. */
static bool goes_one_by_one(const UnitFile *file) {
        return unit_file_is_true(file, "X-Fleet", "Global") ||
               unit_file_is_true(file, "X-Fleet", "Exclusive") || unit_data_is_local(file);
}

size_t update_count_parallel(size_t n_parallel, size_t n_copies) {
        return n_parallel ?: n_copies / 4 ?: 1;
}

static int read_parallel(const UnitFile *file, UpdateOptions *options, Diag *diag) {
        const char *value = unit_file_get_last(file, "X-Fleet", "UpdateParallel");
        uint64_t n;

        if (!value)
                return 0;
        if (number_parse_within(value, 1, PARALLEL_MAX, &n) < 0)
                return diag_set(diag, -EINVAL, "UpdateParallel= must be a number from 1 to %d",
                                PARALLEL_MAX);
        options->n_parallel = (uint32_t)n;
        return 0;
}

static int read_order(const UnitFile *file, UpdateOptions *options, Diag *diag) {
        const char *value = unit_file_get_last(file, "X-Fleet", "UpdateOrder") ?: "stop-first";

        options->starts_first = streq(value, "start-first");
        if (!options->starts_first && !streq(value, "stop-first"))
                return diag_set(diag, -EINVAL, "UpdateOrder= must be start-first or stop-first");
        return 0;
}

int update_options_read(const UnitFile *file, UpdateOptions *ret_options, Diag *diag) {
        int (*const readers[])(const UnitFile *, UpdateOptions *,
                               Diag *) = { read_healthy, read_timeout, read_parallel, read_order };
        int r = 0;

        *ret_options = (UpdateOptions){ .healthy_ms = UPDATE_HEALTHY_DEFAULT_MS,
                                        .n_parallel = goes_one_by_one(file) ? 1 : 0,
                                        .timeout_ms = default_timeout_ms(file) };
        for (size_t i = 0; i < ELEMENTSOF(readers); i++)
                if (readers[i](file, ret_options, r < 0 ? NULL : diag) < 0)
                        r = -EINVAL;
        ret_options->needs_period = (endpoint_has_ports(file) && endpoint_checks_ports(file)) ||
                                    quadlet_checks_health(file) || quadlet_takes_image_check(file);
        if (ret_options->needs_period && ret_options->healthy_ms == 0) {
                ret_options->healthy_ms = 1;
                ret_options->has_healthy = false; /* so that a first start has none */
        }
        return r;
}

StopDelay stop_delay_read(const UnitFile *file) {
        const char *value = unit_file_get_last(file, "X-Fleet", "StopDelay");
        UpdateOptions options;
        uint64_t us;

        if (value && timespan_parse(value, &us) >= 0 && us / US_PER_MS <= STOP_DELAY_MAX_MS)
                return (StopDelay){ (uint32_t)(us / US_PER_MS), (uint32_t)(us / US_PER_MS), true };
        (void)read_order(file, &options, NULL);
        if (options.starts_first && domain_is_used(file))
                return (StopDelay){ STOP_DELAY_START_FIRST_MS, STOP_DELAY_MS };
        return (StopDelay){ STOP_DELAY_MS, STOP_DELAY_MS };
}

/* In a network with Span=true, a unit is announced even without Port=. */
static bool names_network(const UnitFile *file) {
        FOREACH_OPTION (option, file, NULL, "Network")
                if (strstr(option->value, ".network"))
                        return true;
        return false;
}

int stop_delay_check(const UnitFile *file, Diag *diag) {
        if (!unit_file_get_last(file, "X-Fleet", "StopDelay"))
                return 0;
        if (!stop_delay_read(file).is_set)
                return diag_set(diag, -EINVAL,
                                "StopDelay= must be a time span of at most an hour, such as 30s");
        if (!endpoint_has_ports(file) && !names_network(file))
                return diag_set(diag, -EINVAL,
                                "StopDelay= is only for units that are announced: add Port=");
        return 0;
}

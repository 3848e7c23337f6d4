/* SPDX-License-Identifier: Apache-2.0 */

/* option_change() lists the options that can change without a restart; any other needs a restart. */

#include "lib/unit/change.h"

#include "lib/base/macro.h"
#include "lib/unit/options/attached.h"
#include "lib/unit/options/forward.h"
#include "lib/unit/options/health-check.h"
#include "lib/unit/options/names.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/options/secret.h"

/* The limits of a unit's control group (systemd.resource-control(5)). systemd writes them to the
 * kernel again whenever it has read its unit files. */
static const char *const limits[] = {
        "CPUQuota",
        "CPUQuotaPeriodSec",
        "CPUShares",
        "CPUWeight",
        "IOWeight",
        "MemoryHigh",
        "MemoryLimit",
        "MemoryLow",
        "MemoryMax",
        "MemoryMin",
        "MemorySwapMax",
        "MemoryZSwapMax",
        "StartupCPUShares",
        "StartupCPUWeight",
        "StartupIOWeight",
        "StartupMemoryHigh",
        "StartupMemoryLow",
        "StartupMemoryMax",
        "StartupMemorySwapMax",
        "StartupMemoryZSwapMax",
        "TasksMax",
};

/* Limits that a reload sets and changes, but does not lift: systemd writes only those that the file
 * still has, so the kernel keeps a removed one until the control group is created again. */
static const char *const cpuset_limits[] = {
        "AllowedCPUs",
        "AllowedMemoryNodes",
        "StartupAllowedCPUs",
        "StartupAllowedMemoryNodes",
};

/* Per-device limits, which a reload does not lift either. Their values are "DEVICE LIMIT". */
static const char *const device_limits[] = {
        "IODeviceLatencyTargetSec", "IODeviceWeight", "IOReadBandwidthMax", "IOReadIOPSMax",
        "IOWriteBandwidthMax",      "IOWriteIOPSMax",
};

static bool is_device_limit(const UnitOption *option) {
        return streq_any(option->name, device_limits, ELEMENTSOF(device_limits));
}

static bool outlasts_reload(const UnitOption *option) {
        return streq_any(option->name, cpuset_limits, ELEMENTSOF(cpuset_limits)) ||
               is_device_limit(option);
}

static UnitChange option_change(const UnitOption *option, const StrList *reload_on) {
        /* The running process has read the attached file's old content. */
        if (attached_is_option(option))
                return reload_on_covers(reload_on, option) ? UNIT_CHANGE_RELOAD_UNIT
                                                           : UNIT_CHANGE_RESTART;
        if (secret_is_option(option) || unit_option_is(option, "X-Fleet", "ImageRevision"))
                return UNIT_CHANGE_RESTART;
        /* Neither fleet's own section nor [Install] affects a running unit. */
        if (STREQ_ANY(option->section, "X-Fleet", "Install"))
                return UNIT_CHANGE_NOTHING;
        if (streq(option->section, "Unit") &&
            STREQ_ANY(option->name, "Description", "Documentation"))
                return UNIT_CHANGE_NOTHING;
        if (streq_any(option->name, limits, ELEMENTSOF(limits)) || outlasts_reload(option))
                return UNIT_CHANGE_RELOAD;
        return UNIT_CHANGE_RESTART;
}

/* Which options a comparison looks at. */
typedef struct Filter {
        bool (*counts)(const UnitOption *option, const struct Filter *filter);
        UnitChange least;         /* for costs_enough() */
        StrList reload_on;        /* for costs_enough() */
        const UnitFile *new_file; /* for costs_enough() */
} Filter;

static bool costs_enough(const UnitOption *option, const Filter *filter) {
        /* A registry login is used only by the next image pull, so changing it needs no restart. */
        if (secret_pins_login(filter->new_file, option))
                return filter->least <= UNIT_CHANGE_RELOAD;
        return option_change(option, &filter->reload_on) >= filter->least;
}

static bool is_for_placement(const UnitOption *option, const Filter *) {
        return streq(option->section, "X-Fleet") && requirements_key_can_move(option->name);
}

/* Returns the next option from index `*i` on that the filter selects, or NULL. */
static const UnitOption *next_option(const UnitFile *file, const Filter *filter, size_t *i) {
        while (*i < file->n_options) {
                const UnitOption *option = &file->options[(*i)++];

                if (filter->counts(option, filter))
                        return option;
        }
        return NULL;
}

/* Do the files differ in the options that the filter selects? */
static bool differs(const UnitFile *a, const UnitFile *b, const Filter *filter) {
        size_t i = 0, j = 0;

        for (;;) {
                const UnitOption *x = next_option(a, filter, &i), *y = next_option(b, filter, &j);

                if (!x || !y)
                        return x || y;
                if (!unit_option_is(x, y->section, y->name) || !streq(x->value, y->value))
                        return true;
        }
}

/* The length of the device in a limit's value, 0 if it has none. A quoted path may contain blanks. */
static size_t device_bytes(const UnitOption *limit) {
        size_t n = is_device_limit(limit) ? strlen(limit->value) : 0;

        while (n > 0 && !strchr(" \t", limit->value[n - 1]))
                n--;
        return n;
}

/* Does the file set this limit, for the same device, to any value? */
static bool sets_limit(const UnitFile *file, const UnitOption *limit) {
        size_t n = device_bytes(limit);

        FOREACH_OPTION_IN_FORCE (option, file, limit->section, limit->name)
                if (device_bytes(option) == n && memcmp(option->value, limit->value, n) == 0)
                        return true;
        return false;
}

/* Would a reload leave a limit in force that the new file does not have? */
static bool leaves_limit(const UnitFile *old_file, const UnitFile *new_file) {
        FOREACH_OPTION (limit, old_file, NULL, NULL)
                if (outlasts_reload(limit) &&
                    option_change(limit, &(StrList){ 0 }) != UNIT_CHANGE_NOTHING &&
                    sets_limit(old_file, limit) && !sets_limit(new_file, limit))
                        return true;
        return false;
}

UnitChange unit_file_change(const UnitFile *old_file, const UnitFile *new_file) {
        Filter filter = { costs_enough, UNIT_CHANGE_RESTART, .new_file = new_file };

        if (leaves_limit(old_file, new_file) || health_check_differs(old_file, new_file))
                return UNIT_CHANGE_RESTART;
        /* A unit gets its resolver and forwarded ports, and records its address, when it starts. */
        if (names_are_given(old_file) != names_are_given(new_file) ||
            names_need_address(old_file) != names_need_address(new_file) ||
            forwards_need_restart(old_file, new_file))
                return UNIT_CHANGE_RESTART;
        /* If ReloadOn= cannot be read, ignore it: a restart applies any changed file. */
        if (reload_on_read(new_file, &filter.reload_on, NULL) < 0)
                strlist_done(&filter.reload_on);
        while (filter.least > UNIT_CHANGE_NOTHING && !differs(old_file, new_file, &filter))
                filter.least--;
        strlist_done(&filter.reload_on);
        return filter.least;
}

bool unit_file_may_move(const UnitFile *old_file, const UnitFile *new_file) {
        return differs(old_file, new_file, &(Filter){ is_for_placement });
}

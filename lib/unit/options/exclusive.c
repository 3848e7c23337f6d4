/* SPDX-License-Identifier: Apache-2.0 */

/* Computes how long systemd may take to stop a unit: the sum over the stages of a stop, each with a
 * timeout of its own. A table holds the options of the two unit types that run commands; a unit of a
 * type that runs nothing stops at once.
 *
 * As in systemd, the last of several assignments counts, an empty one drops the commands before it, and
 * a time of 0 means no limit. Two rules err on the safe side, and must stay because all versions of
 * fleet must compute the same time: a bad assignment is refused even if a later one overrides it, and
 * the abort stages are added if any assignment asks for them, even an overridden one. */

#include "lib/unit/options/exclusive.h"

#include "lib/base/env.h"
#include "lib/base/macro.h"
#include "lib/base/text.h"
#include "lib/base/timespan.h"

enum {
        SIGNAL_STAGES = 4, /* SIGTERM and SIGKILL, and both again after ExecStopPost= */
        ABORT_STAGES = 2,  /* a SIGABRT before each SIGKILL */
};

enum { GENERATED_COMMANDS = 2 /* podman's generator adds an ExecStop= and an ExecStopPost= */ };

/* The names of the options that control the stop of one unit type. */
typedef struct StopType {
        const char *section;
        const char *stop;    /* the option with the stop commands */
        const char *timeout; /* the timeout option; it and TimeoutSec= override each other */
} StopType;

static const StopType types[] = {
        { "Service", "ExecStop", "TimeoutStopSec" },
        { "Socket", "ExecStopPre", "TimeoutSec" },
};

/* Unit types without a bounded stop time: they run something, or end by other means. */
static const char *const sections_without[] = { "Mount", "Automount", "Swap", "Scope" };

/* What a section says about stopping. */
typedef struct Stop {
        uint64_t timeout_us;
        uint64_t abort_us; /* 0 = as timeout_us */
        size_t n_stop_commands, n_post_commands;
        bool aborts;
} Stop;

/* A line may hold several commands, separated by semicolons that stand alone. */
static size_t count_commands(const char *value) {
        static const char blanks[] = " \t\n\\";
        size_t n = 1;

        for (value += strspn(value, blanks); *value; value += strspn(value, blanks)) {
                size_t n_bytes = strcspn(value, blanks);

                n += n_bytes == 1 && *value == ';';
                value += n_bytes;
        }
        return n;
}

static int read_time(const UnitOption *option, uint64_t *ret_us, Diag *diag) {
        int r = timespan_parse(option->value, ret_us);

        if (r < 0)
                return diag_set(diag, r, "%s= is not a time span", option->name);
        if (*ret_us == 0 || *ret_us == UINT64_MAX)
                return diag_set(
                        diag, -EINVAL,
                        "Exclusive needs a time within which the unit stops, and %s= sets none",
                        option->name);
        return 0;
}

/* Refuses options that may leave processes running after the unit has stopped. */
static int check_kill(const UnitOption *option, Diag *diag) {
        bool leaves = (streq(option->name, "KillMode") &&
                       STREQ_ANY(option->value, "none", "process")) ||
                      (streq(option->name, "SendSIGKILL") && boolean_parse(option->value) == 0);

        if (!leaves)
                return 0;
        return diag_set(
                diag, -EINVAL,
                "Exclusive cannot be used with this %s=, which may leave processes of the unit running",
                option->name);
}

static int read_option(const StopType *type, const UnitOption *option, Stop *stop, Diag *diag) {
        if (STREQ_ANY(option->name, type->stop, "ExecStopPost")) {
                size_t *n = streq(option->name, type->stop) ? &stop->n_stop_commands
                                                            : &stop->n_post_commands;

                *n = *option->value ? *n + count_commands(option->value) : 0;
                return 0;
        }
        if (STREQ_ANY(option->name, type->timeout, "TimeoutSec"))
                return read_time(option, &stop->timeout_us, diag);
        stop->aborts |= streq(option->name, "WatchdogSec") ||
                        (streq(option->name, "TimeoutStopFailureMode") &&
                         streq(option->value, "abort"));
        if (streq(option->name, "TimeoutAbortSec")) {
                stop->aborts = true;
                return *option->value ? read_time(option, &stop->abort_us, diag) : 0;
        }
        return check_kill(option, diag);
}

/* Is it a container or pod? podman's generator makes it a service, and adds stop commands. */
static bool is_generated(const StopType *type, const UnitFile *file) {
        return streq(type->section, "Service") &&
               (unit_file_has_section(file, "Container") || unit_file_has_section(file, "Pod"));
}

static int read_stop(const StopType *type, const UnitFile *file, Stop *ret_stop, Diag *diag) {
        int r = 0;

        *ret_stop = (Stop){ .timeout_us = EXCLUSIVE_STOP_DEFAULT_S * (uint64_t)US_PER_S };
        FOREACH_OPTION (option, file, type->section, NULL)
                if (r == 0)
                        r = read_option(type, option, ret_stop, diag);
        ret_stop->n_stop_commands += is_generated(type, file) ? GENERATED_COMMANDS : 0;
        return r;
}

/* Computes in double, which no sum of the timeouts can overflow. */
static double stop_seconds(const Stop *stop) {
        uint64_t abort_us = stop->abort_us ? stop->abort_us : stop->timeout_us;
        size_t n_stages = stop->n_stop_commands + stop->n_post_commands + SIGNAL_STAGES;
        double us = (double)n_stages * (double)stop->timeout_us;

        return (us + (stop->aborts ? ABORT_STAGES * (double)abort_us : 0)) / (double)US_PER_S;
}

int exclusive_stop_time(const UnitFile *file, uint32_t *ret_s, Diag *diag) {
        double seconds = 0;

        for (size_t i = 0; i < ELEMENTSOF(sections_without); i++)
                if (unit_file_has_section(file, sections_without[i]))
                        return diag_set(
                                diag, -EINVAL,
                                "Exclusive cannot be used with [%s]: there is no time within which such a unit surely stops",
                                sections_without[i]);
        for (size_t i = 0; i < ELEMENTSOF(types); i++) {
                Stop stop;
                int r;

                if (!unit_file_has_section(file, types[i].section) &&
                    !is_generated(&types[i], file))
                        continue;
                r = read_stop(&types[i], file, &stop, diag);
                if (r < 0)
                        return r;
                seconds += stop_seconds(&stop);
        }
        if (seconds > EXCLUSIVE_STOP_MAX_S)
                return diag_set(
                        diag, -EINVAL,
                        "Exclusive needs a time within which the unit stops: this one may take %.0f s, more than the maximum of %d",
                        seconds, EXCLUSIVE_STOP_MAX_S);

        *ret_s = (uint32_t)seconds;
        if (*ret_s < seconds || *ret_s == 0)
                (*ret_s)++;
        return 0;
}

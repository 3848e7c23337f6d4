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

#include <ctype.h>

#include "lib/base/env.h"
#include "lib/base/macro.h"
#include "lib/base/text.h"

enum {
        SIGNAL_STAGES = 4, /* SIGTERM and SIGKILL, and both again after ExecStopPost= */
        ABORT_STAGES = 2,  /* a SIGABRT before each SIGKILL */
};

/* Time spans */

/* Seconds must come first: unused names in the other rows are "", too, and "" means seconds. */
static const struct {
        uint64_t us;
        char names[5][8];
} units[] = {
        { 1000000, { "", "s", "sec", "second", "seconds" } },
        { 1, { "us", "usec", "µs" } },
        { 1000, { "ms", "msec" } },
        { 60000000, { "m", "min", "minute", "minutes" } },
        { 3600000000, { "h", "hr", "hour", "hours" } },
        { 86400000000, { "d", "day", "days" } },
        { 604800000000, { "w", "week", "weeks" } },
        { 2629800000000, { "M", "month", "months" } },
        { 31557600000000, { "y", "year", "years" } },
};

/* Returns the microseconds in the time unit of this name, or 0 if there is no such unit. */
static uint64_t unit_us(const char *name, size_t n_bytes) {
        for (size_t i = 0; i < ELEMENTSOF(units); i++)
                for (size_t k = 0; k < ELEMENTSOF(units[i].names); k++)
                        if (strlen(units[i].names[k]) == n_bytes &&
                            memcmp(units[i].names[k], name, n_bytes) == 0)
                                return units[i].us;
        return 0;
}

static int read_term(const char **text, double *ret_us) {
        static const char blanks[] = " \t";
        const char *number = *text, *name;
        size_t n_name;
        uint64_t us;
        char *end;

        if (!isdigit((unsigned char)*number) && *number != '.')
                return -EINVAL;
        name = number + strspn(number, "0123456789.");
        *ret_us = strtod(number, &end);
        if (end != name)
                return -EINVAL;

        name += strspn(name, blanks);
        n_name = strcspn(name, " \t.0123456789");
        us = unit_us(name, n_name);
        if (us == 0)
                return -EINVAL;
        *ret_us *= (double)us;
        *text = name + n_name + strspn(name + n_name, blanks);
        return 0;
}

int timespan_parse(const char *text, uint64_t *ret_us) {
        static const double most_us = 9e18;
        double sum_us = 0;

        if (streq(text, "infinity")) {
                *ret_us = UINT64_MAX;
                return 0;
        }

        do {
                double term_us;
                int r = read_term(&text, &term_us);

                if (r < 0)
                        return r;
                sum_us += term_us;
        } while (*text);

        *ret_us = sum_us >= most_us ? UINT64_MAX : (uint64_t)sum_us;
        return 0;
}

/* The stages of a stop */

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

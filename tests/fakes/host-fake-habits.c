/* SPDX-License-Identifier: Apache-2.0 */

/* Reads from the content of a unit how it behaves on a fake machine. */

#include <errno.h>

#include "lib/unit/options/requirements.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/unit-file.h"
#include "tests/fakes/host-fake-private.h"

enum {
        FAKE_JOB_US = 5 * US_PER_MS,     /* how long a job takes if the unit does not say */
        FAKE_DELAY_MAX_MS = 3600 * 1000, /* longest delay that a unit may ask for */
};

/* The content */

static uint64_t habit_delay_us(const UnitFile *file, const char *name) {
        const char *value = unit_file_get(file, "X-Fake", name);
        unsigned long delay_ms = value ? strtoul(value, NULL, 10) : 0;

        if (!value)
                return FAKE_JOB_US;
        return (delay_ms < FAKE_DELAY_MAX_MS ? delay_ms : FAKE_DELAY_MAX_MS) * US_PER_MS;
}

static bool habit_is_on(const UnitFile *file, const char *name) {
        const char *value = unit_file_get(file, "X-Fake", name);

        return value && streq(value, "yes");
}

static FakeRole role_of(const char *name) {
        const char *suffix = strrchr(name, '.') ?: "";

        if (streq(suffix, ".socket"))
                return FAKE_ROLE_SOCKET;
        if (streq(suffix, ".timer"))
                return FAKE_ROLE_TIMER;
        return streq(suffix, ".pod") ? FAKE_ROLE_POD : FAKE_ROLE_NONE;
}

static unsigned program_of(const UnitFile *file) {
        const char *image = unit_file_get(file, "Container", "Image") ?: "";
        const char *tag = begins_with(image, "builds.example/") ? strchr(image, ':') + 1 : "0";

        return (unsigned)(strtoul(unit_file_get(file, "X-Fake", "Program") ?: "0", NULL, 10) +
                          strtoul(tag, NULL, 10));
}

static FakeHabits habits_of(const UnitFile *file, const char *name) {
        return (FakeHabits){
                .program = program_of(file),
                .secret = secret_pinned(file, "key"),
                .role = role_of(name),
                .queue_us = unit_file_get(file, "X-Fake", "QueueMs")
                                    ? habit_delay_us(file, "QueueMs")
                                    : 0,
                .start_us = habit_delay_us(file, "StartDelayMs"),
                .stop_us = habit_delay_us(file, "StopDelayMs"),
                .period_us = unit_is_persistent_timer(file) ||
                                             unit_file_get(file, "X-Fake", "PeriodMs")
                                     ? habit_delay_us(file, "PeriodMs")
                                     : 0,
                .fails = habit_is_on(file, "Fail") || habit_is_on(file, "TimesOut"),
                .times_out = habit_is_on(file, "TimesOut"),
                .is_oneshot = habit_is_on(file, "Oneshot") || unit_runs_once(file),
                .has_check = unit_file_get_last(file, "X-Fleet", "HealthCheck"),
                .hangs = habit_is_on(file, "Hang"),
                .has_late_result = habit_is_on(file, "LateResult"),
                .is_bad = habit_is_on(file, "Bad"),
                .stays = habit_is_on(file, "Stay"),
                .dies = habit_is_on(file, "Dies"),
                .returns = habit_is_on(file, "Returns"),
        };
}

int host_fake_habits_read(const char *name, const char *text, size_t n_bytes,
                          FakeHabits *ret_habits, UnitNeeds *ret_needs) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        int r;

        r = unit_file_parse(text, n_bytes, &file, NULL);
        if (r == -ENOMEM)
                return r;
        if (r < 0) {
                *ret_habits = (FakeHabits){ .is_bad = true };
                return 0;
        }

        *ret_habits = habits_of(file, name);
        r = requirements_new(&requirements, file, NULL);
        if (r == 0)
                ret_habits->is_exclusive = requirements->exclusive;
        return r < 0 ? r : unit_needs(file, name, ret_needs);
}

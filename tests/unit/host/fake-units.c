/* SPDX-License-Identifier: Apache-2.0 */

/* The fake manager's units. Loaded content is stored apart from the file, so that a test can tell
 * whether a unit runs the right content. Jobs run in the turn after they were requested. */

#include <check.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>

#include "tests/unit/host/fake-private.h"

bool fake_unit_is_in(const FakeUnit *unit, const char *folders) {
        char pattern[PATH_MAX];
        glob_t found;

        (void)snprintf(pattern, sizeof(pattern), "%s/systemd/user/%s/%s", getenv("XDG_RUNTIME_DIR"),
                       folders, unit->name);
        if (glob(pattern, GLOB_NOESCAPE, NULL, &found) != 0)
                return false;
        globfree(&found);
        return true;
}

/* Notices links that the host has removed by itself. */
static FakeUnit *unit_look(FakeUnit *unit) {
        if (unit->link && unit->has_real_link && !fake_unit_is_in(unit, "."))
                free(TAKE(unit->link));
        if (unit->is_enabled && unit->has_real_link)
                unit->is_enabled = fake_unit_is_in(unit, "*.wants");
        return unit;
}

FakeUnit *fake_unit_find(const FakeSystemd *systemd, const char *name) {
        HashNode *node = hash_map_get(&systemd->units, name);

        return node ? unit_look(container_of(node, FakeUnit, node)) : NULL;
}

FakeUnit *fake_unit_get(FakeSystemd *systemd, const char *name) {
        FakeUnit *unit = fake_unit_find(systemd, name);

        if (unit)
                return unit;
        unit = calloc(1, sizeof(FakeUnit));
        ck_assert_ptr_nonnull(unit);
        unit->systemd = systemd;
        unit->name = strdup(name);
        unit->load = unit->active = unit->sub = "";
        unit->result = "success";
        ck_assert_int_eq(hash_map_put(&systemd->units, &unit->node, unit->name), 0);
        return unit;
}

void fake_unit_free(FakeUnit *unit) {
        free(unit->name);
        free(unit->link);
        free(unit->text);
        free(unit->ran);
        free(unit);
}

char *fake_file_read(const char *path) {
        FILE *file = fopen(path, "re");
        char *text = NULL;

        if (!file)
                return NULL;
        text = calloc(1, FAKE_FILE_MAX_BYTES);
        ck_assert_ptr_nonnull(text);
        ck_assert_uint_lt(fread(text, 1, FAKE_FILE_MAX_BYTES - 1, file), FAKE_FILE_MAX_BYTES - 1);
        (void)fclose(file);
        return text;
}

bool fake_text_says(const char *text, const char *what) {
        return text && strstr(text, what);
}

void fake_unit_read(FakeUnit *unit) {
        free(unit->text);
        unit->text = unit_look(unit)->link ? fake_file_read(unit->link) : NULL;
        if (!unit->text)
                unit->load = unit->own.path ? "loaded" : "not-found";
        else
                unit->load = fake_text_says(unit->text, "Bad=yes") ? "bad-setting" : "loaded";
}

void fake_unit_load(FakeUnit *unit) {
        if (!unit->is_known) {
                unit->active = "inactive";
                unit->sub = "dead";
                unit->n_limited = 0;
        }
        if (!unit->is_known || streq(unit->load, "not-found"))
                fake_unit_read(unit);
        unit->is_known = true;
}

static void unit_collect(FakeUnit *unit) {
        if (unit->is_pinned || unit->job > 0 || !streq(unit->active, "inactive"))
                return;
        unit->is_known = false;
        free(unit->text);
        unit->text = NULL;
}

void fake_units_collect(FakeSystemd *systemd) {
        for (HashNode *node = hash_map_first(&systemd->units); node;
             node = hash_map_next(&systemd->units, node))
                unit_collect(container_of(node, FakeUnit, node));
}

/* Signals */

char *fake_unit_path(const char *name) {
        char *path = NULL;

        ck_assert_int_ge(sd_bus_path_encode("/org/freedesktop/systemd1/unit", name, &path), 0);
        return path;
}

static void tell_states(FakeSystemd *systemd, const char *name, const char *active, const char *sub,
                        uint32_t job) {
        _cleanup_(freep) char *path = fake_unit_path(name);

        if (!systemd->bus)
                return;
        /* The signal of the service interface comes first, and the host must take no state from it. */
        fake_sent(sd_bus_emit_signal(systemd->bus, path, "org.freedesktop.DBus.Properties",
                                     "PropertiesChanged", "sa{sv}as",
                                     "org.freedesktop.systemd1.Service", 1, "ActiveState", "s",
                                     "nonsense", 0));
        fake_sent(sd_bus_emit_signal(systemd->bus, path, "org.freedesktop.DBus.Properties",
                                     "PropertiesChanged", "sa{sv}as",
                                     "org.freedesktop.systemd1.Unit", 4, "StateChangeTimestamp",
                                     "t", (uint64_t)1, "ActiveState", "s", active, "SubState", "s",
                                     sub, "Job", "(uo)", job, "/", 0));
}

void fake_tell_states(FakeSystemd *systemd, const char *name, const char *active, const char *sub) {
        tell_states(systemd, name, active, sub, 0);
}

void fake_unit_set_state(FakeUnit *unit, const char *active, const char *sub) {
        bool is_down = streq(active, "inactive") || streq(active, "failed");

        unit->n_stops += is_down;
        unit->active = active;
        unit->sub = sub;
        tell_states(unit->systemd, unit->name, active, sub, unit->job);
}

/* Jobs */

static void job_path(uint32_t id, char path[64]) {
        (void)snprintf(path, 64, "/org/freedesktop/systemd1/job/%u", id);
}

void fake_job_end(FakeUnit *unit, const char *result) {
        uint32_t id = unit->job;
        char path[64];

        unit->job = 0;
        job_path(id, path);
        if (unit->systemd->bus)
                fake_sent(sd_bus_emit_signal(unit->systemd->bus, fake_manager_path,
                                             fake_manager_interface, "JobRemoved", "uoss", id, path,
                                             unit->name, result));
}

static void job_fail(FakeUnit *unit, const char *result) {
        unit->result = result;
        fake_unit_set_state(unit, "failed", "failed");
        fake_job_end(unit, "failed");
}

/* Was the unit started more often than StartLimitBurst= allows? Without this line, there is no
 * limit. */
static bool is_over_limit(FakeUnit *unit) {
        static const char setting[] = "StartLimitBurst=";
        const char *line = unit->text ? strstr(unit->text, setting) : NULL;

        return line && ++unit->n_limited > strtoul(line + sizeof(setting) - 1, NULL, 10);
}

static const char *failure_of(const FakeUnit *unit) {
        static const char *const lines[] = { "Result=signal", "Result=core-dump", "Result=timeout",
                                             "Result=novel" };

        for (size_t i = 0; i < ELEMENTSOF(lines); i++)
                if (fake_text_says(unit->text, lines[i]))
                        return lines[i] + strlen("Result=");
        return "exit-code";
}

static void job_start(FakeUnit *unit) {
        bool is_oneshot = fake_text_says(unit->text, "Oneshot=yes");

        if (streq(unit->active, "active")) {
                fake_job_end(unit, "done");
                return;
        }
        if (!streq(unit->load, "loaded")) {
                fake_job_end(unit, "invalid");
                return;
        }
        if (fake_text_says(unit->text, "Hang=yes")) {
                fake_unit_set_state(unit, "activating", "start");
                return;
        }
        if (is_over_limit(unit)) {
                job_fail(unit, "start-limit-hit");
                return;
        }

        free(unit->ran);
        unit->ran = unit->text ? strdup(unit->text) : NULL;
        if (fake_text_says(unit->text, "Fail=yes")) {
                job_fail(unit, failure_of(unit));
                return;
        }
        unit->n_starts++;
        fake_unit_set_state(unit, is_oneshot ? "inactive" : "active",
                            is_oneshot ? "dead" : "running");
        fake_job_end(unit, "done");
        if (fake_text_says(unit->text, "Falls=yes")) {
                bool restarts = fake_text_says(unit->text, "Restart=always");

                unit->result = "exit-code";
                fake_unit_set_state(unit, restarts ? "activating" : "failed",
                                    restarts ? "auto-restart" : "failed");
        }
}

static void job_run(FakeUnit *unit) {
        if (unit->job_kind == FAKE_JOB_RESTART && !streq(unit->active, "inactive")) {
                /* The job continues as a start. */
                fake_unit_set_state(unit, "inactive", "dead");
                unit->job_kind = FAKE_JOB_START;
                loop_defer(unit->systemd->loop, &unit->systemd->run_jobs);
        } else if (unit->job_kind == FAKE_JOB_STOP) {
                fake_unit_set_state(unit, "inactive", "dead");
                fake_job_end(unit, "done");
        } else {
                job_start(unit);
        }
}

void fake_on_run_jobs(LoopDeferred *deferred) {
        FakeSystemd *systemd = container_of(deferred, FakeSystemd, run_jobs);

        for (HashNode *node = hash_map_first(&systemd->units); node;
             node = hash_map_next(&systemd->units, node)) {
                FakeUnit *unit = container_of(node, FakeUnit, node);

                if (unit->job > 0 && !systemd->are_jobs_held)
                        job_run(unit);
        }
        fake_units_collect(systemd);
}

void fake_job_begin(FakeUnit *unit, sd_bus_message *call, FakeJob kind) {
        FakeSystemd *systemd = unit->systemd;
        char path[64];

        if (unit->job > 0)
                fake_job_end(unit, "canceled");
        unit->job = ++systemd->n_jobs;
        unit->job_kind = kind;
        job_path(unit->job, path);
        if (systemd->is_job_first)
                job_run(unit);
        fake_answer(systemd, call, "o", path);
        if (!systemd->is_job_first)
                loop_defer(systemd->loop, &systemd->run_jobs);
}

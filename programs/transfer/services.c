/* SPDX-License-Identifier: Apache-2.0 */

/* Freezes, stops and holds the units that use the data of a transfer. Their commands, from
 * `fleetctl exec` and `fleetctl run`, can write to it too, and so are frozen and stopped with them. */

#include <fcntl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/retry.h"
#include "lib/base/system/state.h"
#include "lib/base/timespan.h"
#include "lib/host/files/data.h"
#include "lib/unit/options/exclusive.h"
#include "programs/exec/files.h"
#include "programs/transfer/checks.h"
#include "programs/transfer/job.h"

enum {
        FREEZE_POLL_MS = 2,
        WATCHDOG_DIVISOR = 3, /* a service pings after half of its time */
        STOP_POLL_MS = 20,
        START_POLL_MS = 200,
        SYSTEMCTL_NOT_LOADED = 5, /* its exit status */
        LIST_MAX_BYTES = 1024 * 1024,
};
constexpr uint64_t FREEZE_MAX_US = 60 * US_PER_S;
constexpr uint64_t START_WAIT_US = 30 * US_PER_S;

static bool uses_data(const Job *job, const DataRecord *record) {
        if (!streq(record->machine, job->identity.machine) || !record->has_unit)
                return false;
        FOREACH_IN_ARRAY (const TransferPart, part, job->record.parts, job->record.n_parts)
                if (unit_data_shares_files(&part->names, &record->names))
                        return true;
        return false;
}

/* The processes that write to a pod's volumes are in the services of its containers. */
static int list_services(const Job *job, StrList *ret_services, Diag *diag) {
        int r = 0;

        FOREACH_IN_ARRAY (const DataRecord, record, job->data.items, job->data.n_items) {
                QuadletName room;
                const char *service = quadlet_service(record->unit, &room);

                if (r < 0 || !uses_data(job, record))
                        continue;
                need(strlist_add_once(ret_services, service));
                if (quadlet_kind(record->unit) == QUADLET_POD)
                        r = run_show_words(service, "BoundBy", ret_services, diag);
        }
        return r;
}

/* Freezing. It goes past systemd, which refuses to stop or restart a unit that it has frozen. This way
 * a stop only waits for the thaw, and the SIGKILL that ends an Exclusive unit works at once. */

static Path frozen_list_path(const char *id) {
        return path_of(RUNTIME_DIRECTORY "/frozen-%s", id);
}

/* A command has no health check, and nobody would remove its excuse. */
static void excuse(const char *service, uint64_t until_us) {
        if (!begins_with(service, COMMAND_PREFIX))
                checks_excuse(service, until_us);
}

static int set_frozen(const char *cgroup, bool is_frozen) {
        _cleanup_(fd_closep)
                const int fd = open(path_of("%s/cgroup.freeze", cgroup).text, O_WRONLY | O_CLOEXEC);

        if (fd < 0)
                return -errno;
        return file_write_all(fd, is_frozen ? "1" : "0", 1);
}

/* Appends the service and its cgroup to `lines`, if it has processes. */
static int find_cgroup(const char *service, StrList *lines, uint64_t *limit_us, Diag *diag) {
        const char *root = access("/sys/fs/cgroup/cgroup.controllers", F_OK) == 0
                                   ? "/sys/fs/cgroup"
                                   : "/sys/fs/cgroup/unified";
        _cleanup_(freep) char *cgroup = NULL, *watchdog = NULL;
        uint64_t watchdog_us;
        int r = run_show(service, "ControlGroup", &cgroup, diag)
                        ?: run_show(service, "WatchdogUSec", &watchdog, diag);

        if (r != 0 || strlen(cgroup) <= 1)
                return r;
        if (timespan_parse(watchdog, &watchdog_us) >= 0 && watchdog_us > 0)
                *limit_us = MIN(*limit_us, watchdog_us / WATCHDOG_DIVISOR);
        words_add(lines, service, path_of("%s%s", root, cgroup).text, NULL);
        return 0;
}

static int freeze(const char *service, const char *cgroup, uint64_t deadline_us, Diag *diag) {
        const Retry retry = { deadline_us, FREEZE_POLL_MS };
        int r;

        excuse(service, deadline_us);
        r = set_frozen(cgroup, true);
        while (r == 0) {
                _cleanup_(freep) char *events = NULL;

                r = file_read(path_of("%s/cgroup.events", cgroup).text, PATH_MAX, &events, NULL);
                if (r == 0 && strstr(events, "frozen 1"))
                        return 0;
                if (r == 0 && !retry_pause(&retry))
                        r = -ETIME;
        }
        /* A command may end at any moment. */
        if (begins_with(service, COMMAND_PREFIX) && access(cgroup, F_OK) < 0)
                return 0;
        return diag_set(diag, r,
                        "cannot pause %s by %s/cgroup.freeze: %s; BackupCommand= needs no pause",
                        service, cgroup, strerror(-r));
}

int services_freeze(const Job *job, uint64_t *ret_deadline_us, Diag *diag) {
        _cleanup_(strlist_done) StrList services = { 0 }, lines = { 0 };
        _cleanup_(freep) char *text = NULL;
        uint64_t limit_us = FREEZE_MAX_US;
        int r = list_services(job, &services, diag);

        for (size_t i = 0, n = services.n_items; i < n; i++)
                need(commands_list(services.items[i], &services));
        for (size_t i = 0; r == 0 && i < services.n_items; i++)
                r = find_cgroup(services.items[i], &lines, &limit_us, diag);
        if (r < 0)
                return r;
        text = need_pointer(strlist_join(&lines, "\n"));
        r = file_write(frozen_list_path(job->id).text, text, strlen(text), 0600);
        if (r < 0)
                return diag_set(diag, r, "cannot write to " RUNTIME_DIRECTORY ": %s", strerror(-r));

        *ret_deadline_us = lines.n_items > 0 ? env_system_us() + limit_us : 0;
        for (size_t i = 0; r == 0 && i < lines.n_items; i += 2)
                r = freeze(lines.items[i], lines.items[i + 1], *ret_deadline_us, diag);
        return r;
}

void services_thaw(const char *id) {
        _cleanup_(freep) char *text = NULL;

        (void)file_read(frozen_list_path(id).text, LIST_MAX_BYTES, &text, NULL);
        for (char *rest = text; rest;) {
                const char *service = strsep(&rest, "\n"), *cgroup = strsep(&rest, "\n");

                if (!cgroup)
                        break;
                (void)set_frozen(cgroup, false);
                excuse(service, env_system_us());
        }
        (void)unlink(frozen_list_path(id).text);
}

pid_t services_thaw_at(const char *id, uint64_t deadline_us) {
        const Retry retry = { deadline_us, STOP_POLL_MS };
        const pid_t pid = run_fork();

        if (pid > 0)
                return pid;
        while (retry_pause(&retry))
                continue;
        services_thaw(id);
        _exit(EXIT_SUCCESS);
}

/* Holds. fleet-data, which every start of a unit with data waits for, obeys them. */

/* Writes the job's holds into the directory, or removes them if `text` is NULL. */
static int set_holds(const Job *job, const char *directory, const char *text, Diag *diag) {
        json_t *id;
        size_t i;

        json_array_foreach (job->holds, i, id) {
                char path[PATH_MAX];
                int r;

                (void)data_hold_path(directory, (uint32_t)json_integer_value(id), path);
                r = text ? job_write(path, text, diag) : durable_remove(path);
                if (r < 0 && !text)
                        return diag_set(diag, r, "cannot remove %s: %s", path, strerror(-r));
                if (r < 0)
                        return r;
        }
        return 0;
}

/* The hold of a stale copy is not this job's to release. */
static void add_hold(Job *job, uint32_t id) {
        char path[PATH_MAX];

        if (access(data_hold_path(state_path(STATE_DATA).text, id, path), F_OK) < 0)
                need(json_array_append_new(job->holds, json_integer(id)));
}

static void add_new_copy(Job *job, const TransferPart *part) {
        const DataRecord *data = data_list_find(&job->data, part->unit);

        add_hold(job, part->new_id);
        for (size_t i = 0; data && i < data->n_left; i++)
                if (streq(data->left[i].machine, job->identity.machine))
                        need(json_array_append_new(job->stale, json_integer(data->left[i].id)));
}

int services_hold(Job *job, Diag *diag) {
        for (size_t i = 0; !job_is_source(job) && i < job->record.n_parts; i++)
                add_new_copy(job, &job->record.parts[i]);
        job->phase = JOB_IN_DOUBT;
        return job_save(job, diag) ?: set_holds(job, state_path(STATE_DATA).text, "", diag);
}

int services_release(const Job *job, Diag *diag) {
        return set_holds(job, state_path(STATE_DATA).text, NULL, diag)
                       ?: set_holds(job, DATA_DIRECTORY, NULL, diag);
}

int services_retire(const Job *job, Diag *diag) {
        char why[256];

        FOREACH_IN_ARRAY (const TransferPart, part, job->record.parts, job->record.n_parts) {
                QuadletName room;
                const char *service = quadlet_service(part->unit, &room);
                DataExpectation expected;

                if (data_expectation_read(DATA_DIRECTORY, service, &expected) == 0 &&
                    expected.id == part->id)
                        (void)run_words(NULL, NULL, "systemctl", "stop", "--no-block", "--",
                                        service, NULL);
        }
        /* A store that has gone back to a backup no longer knows where the data went. */
        (void)snprintf(
                why, sizeof(why),
                "has stale data on this machine, since its data was moved to machine %s, and perhaps on from there; a restored store does not know that",
                job->record.machine);
        (void)set_holds(job, state_path(STATE_DATA).text, why, NULL);
        return set_holds(job, DATA_DIRECTORY, NULL, diag);
}

/* Stopping. It is a restart whose second half waits for the hold. So systemd itself starts the unit
 * again when the hold ends, with the units that had to stop with it. */

static int check_obeys_hold(const DataRecord *record, Diag *diag) {
        _cleanup_(strlist_done) StrList required = { 0 };
        _cleanup_(freep) char *load = NULL;
        DataExpectation expected = { 0 };
        QuadletName room;
        const char *service = quadlet_service(record->unit, &room);
        int r = run_show(service, "LoadState", &load, diag)
                        ?: run_show_words(service, "Requires", &required, diag);

        if (r != 0 || !streq(load, "loaded"))
                return r;
        (void)data_expectation_read(DATA_DIRECTORY, service, &expected);
        if (expected.id == record->id &&
            strlist_has(&required, path_of("fleet-data@%s", service).text))
                return 0;
        return diag_set(
                diag, -EBUSY,
                "fleet does not check the data of %s before a start, so it cannot keep the unit stopped; first run: fleetctl unload %s",
                record->unit, record->unit);
}

/* Older versions of systemd ignore try-restart while a unit starts. A job may finish its run. */
static int interrupt_start(const Job *job, const char *service, Diag *diag) {
        _cleanup_(freep) char *type = NULL;
        const int r = run_show(service, "Type", &type, diag);

        if (r != 0 || (streq(type, "oneshot") && !job->record.is_down))
                return r;
        return run_words(NULL, diag, "systemctl", "restart", "--no-block", "--", service, NULL);
}

/* systemd limits the time of a stop, but not that of a job's run. That has until `until_us`. */
static int await_down(Job *job, const char *service, uint64_t until_us, Diag *diag) {
        for (bool has_interrupted = false;;) {
                _cleanup_(freep) char *state = NULL;
                int r = run_show(service, "SubState", &state, diag) ?: job_tick(job, diag);
                const bool is_starting = r == 0 && STREQ_ANY(state, "condition", "start-pre",
                                                             "start", "start-post");

                if (is_starting && has_interrupted && env_system_us() > until_us)
                        return diag_set(
                                diag, -EBUSY,
                                "%s is still at work, and keeps the other units of its data down; try again when it has ended",
                                service);
                if (is_starting && !has_interrupted) {
                        has_interrupted = true;
                        r = interrupt_start(job, service, diag);
                }
                if (r < 0 ||
                    STREQ_ANY(state, "dead", "failed", "auto-restart", "auto-restart-queued"))
                        return r;
                (void)poll(NULL, 0, STOP_POLL_MS);
        }
}

/* This precedes the stop of the units, since the end of a `run` lets a waiting start go ahead. systemd
 * kills a command after a few seconds, and the hold bars new ones. */
static int end_commands(Job *job, const StrList *services, Diag *diag) {
        _cleanup_(run_done) Run stop = { .tick = job_tick, .userdata = job };
        size_t n_words;
        int r;

        words_add(&stop.words, "systemctl", "stop", "--", NULL);
        n_words = stop.words.n_items;
        for (size_t i = 0; i < services->n_items; i++)
                need(commands_list(services->items[i], &stop.words));
        if (stop.words.n_items == n_words)
                return 0;
        job_note(job, "Ended the commands of fleetctl exec and run that used the data of %s",
                 job->record.parts[0].unit);
        r = run_program(&stop, diag);
        return r == -ECHILD && stop.status == SYSTEMCTL_NOT_LOADED ? 0 : r;
}

int services_stop(Job *job, Diag *diag) {
        _cleanup_(strlist_done) StrList services = { 0 };
        _cleanup_(run_done) Run restart = { 0 };
        uint64_t until_us;
        int r;

        if (job->has_stopped)
                return 0;
        job->has_stopped = true;
        r = list_services(job, &services, diag);
        words_add(&restart.words, "systemctl", "try-restart", "--no-block", "--", NULL);
        FOREACH_IN_ARRAY (const DataRecord, record, job->data.items, job->data.n_items) {
                QuadletName room;

                if (r < 0 || !uses_data(job, record))
                        continue;
                if (job_is_source(job) && !transfer_find_part(&job->record, record->unit))
                        return diag_set(diag, -EBUSY,
                                        "%s uses the same data, and would stay behind",
                                        record->unit);
                r = check_obeys_hold(record, diag);
                add_hold(job, record->id);
                words_add(&restart.words, quadlet_service(record->unit, &room), NULL);
        }
        if (r < 0 || services.n_items == 0)
                return r;

        r = job_save(job, diag) ?: set_holds(job, DATA_DIRECTORY, "", diag);
        r = r ?: end_commands(job, &services, diag);
        r = r ?: run_program(&restart, diag);
        if (r == -ECHILD && restart.status == SYSTEMCTL_NOT_LOADED)
                r = 0;
        until_us = services.n_items > 1 ? env_system_us() + (uint64_t)STALL_LIMIT_S * US_PER_S
                                        : UINT64_MAX;
        for (size_t i = 0; r == 0 && i < services.n_items; i++)
                r = await_down(job, services.items[i], until_us, diag);
        job->holds_down = true;
        return r;
}

int services_stop_durably(Job *job, Diag *diag) {
        return services_stop(job, diag) ?: set_holds(job, state_path(STATE_DATA).text, "", diag);
}

void services_revive(const Job *job) {
        FOREACH_IN_ARRAY (const TransferPart, part, job->record.parts, job->record.n_parts) {
                _cleanup_(unit_done) Unit unit = { 0 };
                QuadletName room;
                const char *service = quadlet_service(part->unit, &room);

                if (run_words(NULL, NULL, "systemctl", "is-failed", "--", service, NULL) < 0 ||
                    unit_fetch(part->unit, &unit, &(Diag){ 0 }) != 0 ||
                    !streq_optional(unit.desired_state, "launched") || unit_runs_once(unit.options))
                        continue;
                (void)run_words(NULL, NULL, "systemctl", "reset-failed", "--", service, NULL);
                (void)run_words(NULL, NULL, "systemctl", "start", "--no-block", "--", service,
                                NULL);
        }
}

int services_await_start(const Job *job, Diag *diag) {
        const Retry retry = retry_for(START_WAIT_US, START_POLL_MS);

        FOREACH_IN_ARRAY (const TransferPart, part, job->record.parts, job->record.n_parts) {
                QuadletName room;
                const char *service = quadlet_service(part->unit, &room);
                bool had_job = false;

                do {
                        _cleanup_(freep) char *number = NULL;

                        if (run_show(service, "Job", &number, NULL) != 0 || !*number)
                                break;
                        had_job = true;
                } while (retry_pause(&retry));
                if (had_job &&
                    run_words(NULL, NULL, "systemctl", "is-failed", "--", service, NULL) == 0)
                        return diag_set(
                                diag, -EIO,
                                "the data is restored, but %s fails to start; see: fleetctl why %s",
                                part->unit, part->unit);
        }
        return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */

/* Runs whenever data_wake_transfers() was called, and when a backup is due. It keeps no state: the
 * times of backups are in the records of data, so they outlast reboots and moves. A machine makes its
 * scheduled backups one after another, since each needs room for a copy. */

#include <inttypes.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/retry.h"
#include "lib/base/system/state.h"
#include "lib/host/files/data.h"
#include "lib/unit/data/backup.h"
#include "programs/transfer/repository/restic.h"

#define TIMER_NAME "fleet-next-backup"

enum {
        FAILED_RETRY_S = 3600,
        BUSY_RETRY_S = 60,
        ROUND_PAUSE_MS = 1000,
};
constexpr uint64_t ROUNDS_US = 300 * US_PER_S; /* after that, systemd starts us again */

typedef struct Plan {
        Identity identity;
        DataList data;
        bool is_busy;           /* a job runs here, and wakes us at its end */
        const DataRecord *next; /* whose backup comes next, or NULL */
        uint64_t next_s;
} Plan;

static void plan_done(Plan *plan) {
        identity_done(&plan->identity);
        data_list_done(&plan->data);
}

/* Jobs */

/* The mode "fail" never cancels a shutdown. */
static int start_job(const char *id, Diag *diag) {
        return run_words(NULL, diag, "systemctl", "start", "--no-block", "--job-mode=fail",
                         path_of("fleet-transfer@%s.service", id).text, NULL);
}

static int resume_jobs(Diag *diag) {
        _cleanup_(directory_closep) DIR *stream = opendir(state_path(STATE_TRANSFERS).text);
        const struct dirent *item;
        int r = 0;

        while (stream && (item = readdir(stream)))
                if (transfer_id_is_valid(item->d_name))
                        r = start_job(item->d_name, diag) ?: r;
        return r;
}

static int start_asked_jobs(Plan *plan, Diag *diag) {
        _cleanup_(transfer_list_done) TransferList list = { 0 };
        int r = daemon_get("transfers", &transfer_list_schema, &list, 0, diag);

        FOREACH_IN_ARRAY (const TransferRecord, transfer, list.items, list.n_items) {
                const bool needs_source = transfer->stage > TRANSFER_ASKED &&
                                          transfer->stage < TRANSFER_SWITCHED;

                if (!streq(transfer->machine, plan->identity.machine) &&
                    !(needs_source && streq_optional(transfer->source, plan->identity.machine)))
                        continue;
                plan->is_busy |= transfer->verb == TRANSFER_BACKUP;
                r = start_job(transfer->id, diag) ?: r;
        }
        return r;
}

/* Backups */

/* The first time after `after_s`. Returns -EINVAL if there is none. */
static int next_elapse(const char *calendar, uint64_t after_s, uint64_t *ret_s, Diag *diag) {
        _cleanup_(freep) char *output = NULL;
        struct tm parts = { 0 };
        const char *line = NULL;
        const int r = run_words(&output, diag, "systemd-analyze", "calendar",
                                path_of("--base-time=@%" PRIu64, after_s).text, "--", calendar,
                                NULL);

        if (r < 0 && r != -ECHILD)
                return r;
        if (output)
                line = strstr(output, "(in UTC):") ?: strstr(output, "Next elapse:");
        if (!line || !strptime(strchr(line, ':'), ": %a %Y-%m-%d %H:%M:%S", &parts))
                return diag_set(diag, -EINVAL,
                                "Backup=%s names no time in the future; see systemd.time(7)",
                                calendar);
        *ret_s = (uint64_t)timegm(&parts);
        return 0;
}

static int plan_calendar(Plan *plan, const DataRecord *data, const char *calendar, Diag *diag) {
        DataBackup times = data->backup;
        uint64_t start_s, upcoming_s = 0;
        Diag fault = { 0 };

        if (!streq_optional(times.calendar, calendar)) {
                times.calendar = calendar;
                times.due_s = 0;
                times.fault = NULL;
        }
        if (calendar && next_elapse(calendar, env_system_wall_s(), &upcoming_s, &fault) < 0)
                times.fault = fault.message;
        /* A time beyond the upcoming one is from a clock that was wrong. */
        if (times.due_s <= times.made_s || times.due_s > upcoming_s)
                times.due_s = upcoming_s;

        start_s = times.due_s;
        if (start_s > 0 && times.fault && times.tried_s >= start_s &&
            next_elapse(calendar, times.tried_s, &start_s, NULL) == 0)
                start_s = MIN(start_s, times.tried_s + FAILED_RETRY_S);
        if (start_s > 0 && (!plan->next || start_s < plan->next_s)) {
                plan->next = data;
                plan->next_s = start_s;
        }
        return records_store_backup(data, &times, diag);
}

/* A unit that cannot be read must not keep the others from their backups. */
static int plan_unit(Plan *plan, const DataRecord *data, Diag *diag) {
        _cleanup_(unit_done) Unit unit = { 0 };
        const char *calendar = NULL;

        if (data->has_unit && !data->is_forgotten) {
                const int r = unit_fetch(data->unit, &unit, diag);

                if (r != 0)
                        return r == -EAGAIN ? r : 0;
                if (!streq_optional(unit.desired_state, "inactive"))
                        calendar = backup_calendar(unit.options);
        }
        return plan_calendar(plan, data, calendar, diag);
}

static int request_backup(const Plan *plan, Diag *diag) {
        TransferPart part = { plan->next->unit, plan->next->names, plan->next->id };
        const TransferRecord request = { TRANSFER_BACKUP, .machine = plan->identity.machine,
                                         .parts = &part, .n_parts = 1, .is_scheduled = true };
        _cleanup_(freep) char *json = NULL;
        char id[TRANSFER_ID_BYTES];

        transfer_id_make(id);
        need(transfer_record_encode(&request, &json));
        return daemon_put(path_of("transfers/%s", id).text, json, 0, diag) ?: start_job(id, diag);
}

static int set_timer(uint64_t at_s, Diag *diag) {
        const uint64_t now_s = env_system_wall_s();

        return run_words(
                NULL, diag, "systemd-run", "--quiet", "--collect", "--unit=" TIMER_NAME,
                "--description=fleet: the next backup of a unit's data",
                path_of("--on-calendar=@%" PRIu64, at_s).text,
                /* A calendar time that has passed by the timer's start would never come. */
                path_of("--on-active=%" PRIu64, MAX(at_s, now_s) - now_s + 2).text,
                "--timer-property=AccuracySec=1s", "--timer-property=IgnoreOnIsolate=yes", "touch",
                DATA_DIRECTORY DATA_WAKE_SUFFIX, NULL);
}

static int plan_backups(Plan *plan, Diag *diag) {
        int r = daemon_get("data", &data_list_schema, &plan->data, 0, diag);

        FOREACH_IN_ARRAY (const DataRecord, data, plan->data.items, plan->data.n_items)
                if (r == 0 && streq(data->machine, plan->identity.machine))
                        r = plan_unit(plan, data, diag);
        if (r < 0)
                return r;
        (void)run_words(NULL, NULL, "systemctl", "stop", TIMER_NAME ".timer", NULL);
        if (!plan->next || plan->is_busy)
                return 0;
        if (plan->next_s > env_system_wall_s())
                return set_timer(plan->next_s, diag);
        r = request_backup(plan, diag);
        return r == -EBUSY ? set_timer(env_system_wall_s() + BUSY_RETRY_S, diag) : r;
}

static int run_round(Diag *diag) {
        _cleanup_(plan_done) Plan plan = { 0 };
        int r;

        (void)unlink(DATA_DIRECTORY DATA_WAKE_SUFFIX);
        r = resume_jobs(diag) ?: identity_read(&plan.identity, "", diag);
        return r ?: start_asked_jobs(&plan, diag) ?: plan_backups(&plan, diag);
}

int plan_run(Diag *diag) {
        const Retry retry = retry_for(ROUNDS_US, ROUND_PAUSE_MS);
        int r;

        do
                r = run_round(diag);
        while (r < 0 && retry_pause(&retry));
        return r;
}

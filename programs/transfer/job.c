/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/transfer/job.h"

#include <sys/param.h>
#include <unistd.h>

#include "lib/base/retry.h"
#include "lib/base/system/state.h"
#include "lib/base/text.h"
#include "programs/admin/pki/local.h"
#include "programs/data/reserve.h"

enum {
        POLL_MS = 50,             /* while the units are stopped */
        SLOW_POLL_MS = 250,       /* while they run */
        REPORT_PAUSE_FACTOR = 20, /* measuring the progress takes at most this part of the time */
        REPORT_ATTEMPTS = 16,
};
constexpr uint64_t REPORT_PAUSE_US = 2 * US_PER_S;
constexpr uint64_t TELL_PAUSE_US = 10 * US_PER_S;

Path path_of(const char *format, ...) {
        va_list args;
        Path path;

        va_start(args, format);
        if (vsnprintf(path.text, sizeof(path.text), format, args) >= (int)sizeof(path.text))
                *path.text = '\0';
        va_end(args);
        return path;
}

void job_done(Job *job) {
        identity_done(&job->identity);
        transfer_record_done(&job->record);
        transfer_record_done(&job->news);
        data_list_done(&job->data);
        for (size_t i = 0; i < TRANSFER_PARTS_MAX; i++)
                unit_done(&job->units[i]);
        FOREACH_IN_ARRAY (Place, place, job->places, job->n_places) {
                tree_done(&place->first);
                tree_done(&place->last);
                json_decref(place->volumes);
                strlist_done(&place->volume_names);
        }
        free(job->places);
        json_decref(job->stages);
        json_decref(job->holds);
        json_decref(job->names);
        json_decref(job->stale);
}

bool job_is_source(const Job *job) {
        return streq_optional(job->record.source, job->identity.machine);
}

int after_decoding(int result) {
        json_set_alloc_funcs(malloc, free);
        return result;
}

int daemon_get(const char *path, const Schema *schema, void *ret_value, uint64_t retry_us,
               Diag *diag) {
        return after_decoding(local_get(path, schema, ret_value, retry_us, diag));
}

int daemon_put(const char *path, const char *json, uint64_t retry_us, Diag *diag) {
        return after_decoding(local_send("PUT", path, json, retry_us, NULL, diag));
}

int unit_fetch(const char *name, Unit *ret_unit, Diag *diag) {
        _cleanup_(buf_done) Buf path = buf_make(PATH_MAX);
        int r;

        need(buf_append_string(&path, "units/") ?: buf_append_encoded(&path, name, "-_.@"));
        r = daemon_get(path.data, &unit_schema, ret_unit, API_RETRY_US, diag);
        if (r == 0 && !ret_unit->options)
                r = diag_set(diag, -EBADMSG, "it has no content");
        return r < 0 ? diag_wrap(diag, r, "cannot read the unit %s", name) : 0;
}

/* The record */

int job_read(Job *job, uint64_t retry_us, Diag *diag) {
        TransferRecord record = { 0 };
        const int r = daemon_get(path_of("transfers/%s", job->id).text, &transfer_record_schema,
                                 &record, retry_us, diag);

        if (r < 0)
                return r;
        transfer_record_done(&job->record);
        job->record = record;
        return 0;
}

static int check_not_failed(const Job *job, Diag *diag) {
        if (job->record.stage == TRANSFER_FAILED)
                return diag_set(diag, -ECANCELED, "%s",
                                job->record.why ?: "the transfer has failed");
        return 0;
}

static int check_alive(const Job *job, Diag *diag) {
        if (job->record.source && job->record.stage < TRANSFER_SWITCHED &&
            job->record.lacks_machine)
                return diag_set(diag, -EHOSTDOWN, "one of the two machines has left the cluster");
        return check_not_failed(job, diag);
}

static int send_report(const Job *job, TransferStage stage, uint64_t retry_us, Diag *diag) {
        const TransferRecord *news = &job->news;
        _cleanup_(freep) char *json = NULL;
        TransferRecord next = job->record;

        for (size_t i = 0; job->is_partial && i < next.n_parts; i++)
                next.parts[i].made_s = 0;
        next.stage = stage;
        next.why = news->why;
        next.key = news->key ?: next.key;
        next.source_key = news->source_key ?: next.source_key;
        next.done_bytes = news->done_bytes ?: next.done_bytes;
        next.total_bytes = news->total_bytes ?: next.total_bytes;
        next.is_waiting = news->is_waiting;
        next.check = news->check;
        next.repository = news->repository.id ? news->repository : next.repository;
        next.notes = news->notes;
        next.snapshots = news->snapshots;
        next.n_snapshots = news->n_snapshots;
        need(transfer_record_encode(&next, &json));
        return daemon_put(path_of("transfer-reports/%s", job->id).text, json, retry_us, diag);
}

int job_report(Job *job, TransferStage stage, Diag *diag) {
        int r = -EBUSY;

        for (unsigned i = 0; r == -EBUSY && i < REPORT_ATTEMPTS; i++) {
                r = job_read(job, API_RETRY_US, diag) ?: check_not_failed(job, diag);
                if (r < 0)
                        return r;
                if (stage == TRANSFER_FAILED && !transfer_may_reach(&job->record, stage))
                        return -EALREADY;
                if (job->record.stage > stage || transfer_has_ended(&job->record))
                        return 0;
                /* They may be the other machine's, or from before a reboot. */
                for (size_t k = 0; k < job->record.notes.n_items; k++)
                        need(strlist_add_once(&job->news.notes, job->record.notes.items[k]));
                r = send_report(job, stage, API_RETRY_US, diag);
        }
        if (r == 0)
                job->record.stage = stage;
        return r;
}

/* Each write of the record is progress, too. */
static int check_progress(Job *job, Diag *diag) {
        if (!job->holds_down)
                return 0;
        stall_look(&job->stall, job->record.revision, env_system_us());
        if (!stall_is_final(&job->stall))
                return 0;
        return diag_set(
                diag, -ETIMEDOUT,
                "the copy has made no progress for over %d s while the unit was stopped, so the data stays as it was; check the target's disk and network",
                STALL_LIMIT_S);
}

/* The source cannot see what only the target works at. */
static void tell_progress(Job *job) {
        if (!job->record.source || job_is_source(job) ||
            !(job->record.stage == TRANSFER_STOPPED || job->is_way_back))
                return;
        stall_look(&job->stall, 0, env_system_us());
        job->told_us = job->told_us ?: job->stall.progress_us;
        if (job->stall.progress_us < job->told_us + TELL_PAUSE_US)
                return;
        job->told_us = job->stall.progress_us;
        (void)job_report(job, job->record.stage, &(Diag){ 0 });
}

int job_await(Job *job, TransferStage stage, uint64_t patience_us, Diag *diag) {
        const Retry untaken = retry_for((uint64_t)TRANSFER_TAKE_S * US_PER_S, 0);

        for (;;) {
                int r = job_read(job, patience_us, diag) ?: check_alive(job, diag);

                if (r == 0 && job_is_source(job))
                        r = places_check_space(job, diag);
                if (r < 0 || job->record.stage >= stage)
                        return r;
                r = check_progress(job, diag);
                if (r < 0)
                        return r;
                if (!job->record.source_key && !retry_pause(&untaken))
                        return diag_set(
                                diag, -ETIMEDOUT,
                                "the machine with the data does not answer; see there: systemctl status fleet-transfers");
                (void)poll(NULL, 0, stage > TRANSFER_COPIED ? POLL_MS : SLOW_POLL_MS);
        }
}

void job_note(Job *job, const char *format, ...) {
        _cleanup_(freep) char *text = NULL;
        va_list args;

        va_start(args, format);
        text = need_pointer(text_vformat(format, args));
        va_end(args);
        (void)fprintf(stderr, "%s\n", text);
        need(strlist_add_once(&job->news.notes, text));
}

static uint64_t count_staged_bytes(const Job *job) {
        uint64_t bytes = 0;

        FOREACH_IN_ARRAY (const Place, place, job->places, job->n_places) {
                _cleanup_(tree_done) Tree tree = { 0 };

                if (place->is_staged &&
                    tree_scan(place_stage_path(place).text, NULL, &tree, NULL) == 0)
                        bytes += tree.bytes;
        }
        return MIN(bytes, job->news.total_bytes);
}

/* A copy continues without the store. */
int job_tick(void *userdata, Diag *diag) {
        const uint64_t now_us = env_system_us();
        Job *job = userdata;
        int r = places_check_space(job, diag) ?: check_progress(job, diag);

        tell_progress(job);
        if (r < 0 || now_us - job->reported_us < MAX(job->report_pause_us, REPORT_PAUSE_US))
                return r;
        if (job_read(job, 0, &(Diag){ 0 }) == 0)
                r = check_alive(job, diag);
        if (r == 0 && transfer_switches(&job->record) && job->record.stage < TRANSFER_COPIED) {
                job->news.done_bytes = count_staged_bytes(job);
                if (job->news.done_bytes != job->record.done_bytes)
                        (void)send_report(job, job->record.stage, 0, &(Diag){ 0 });
        }
        job->reported_us = env_system_us();
        job->report_pause_us = (job->reported_us - now_us) * REPORT_PAUSE_FACTOR;
        return r;
}

/* The journal */

static Path journal_path(const Job *job) {
        return path_of("%s/%s", state_path(STATE_TRANSFERS).text, job->id);
}

int job_write(const char *path, const char *text, Diag *diag) {
        int r;

        do
                r = durable_write(path, text, strlen(text), 0600);
        while (r == -ENOSPC && reserve_spend(state_path(STATE_DATA).text));
        return r < 0 ? diag_set(diag, r, "cannot write %s: %s", path, strerror(-r)) : 0;
}

int job_save(const Job *job, Diag *diag) {
        _cleanup_(freep) char *record = NULL, *text = NULL;
        json_auto_t *journal = NULL;

        need(transfer_record_encode(&job->record, &record));
        journal = json_pack("{s:i,s:s,s:O,s:O,s:O,s:O}", "phase", (int)job->phase, "record", record,
                            "stages", job->stages, "holds", job->holds, "names", job->names,
                            "stale", job->stale);
        text = need_pointer(json_dumps(journal, 0));
        return job_write(journal_path(job).text, text, diag);
}

int job_load(Job *job, Diag *diag) {
        const Path path = journal_path(job);
        json_auto_t *journal = json_load_file(path.text, 0, NULL);
        const char *record;
        int phase;

        if (!journal && access(path.text, F_OK) < 0 && errno == ENOENT) {
                job->stages = need_pointer(json_array());
                job->holds = need_pointer(json_array());
                job->stale = need_pointer(json_array());
                job->names = need_pointer(json_object());
                return -ENOENT;
        }
        if (json_unpack(journal, "{s:i,s:s,s:O,s:O,s:O,s:O}", "phase", &phase, "record", &record,
                        "stages", &job->stages, "holds", &job->holds, "names", &job->names, "stale",
                        &job->stale) < 0)
                return diag_set(diag, -EBADMSG, "%s is damaged", path.text);
        job->phase = (JobPhase)phase;
        return after_decoding(transfer_record_decode(record, strlen(record), &job->record, diag));
}

void job_forget(const Job *job) {
        (void)durable_remove(journal_path(job).text);
}

/* SPDX-License-Identifier: Apache-2.0 */

/* The end of a move on its target: wait until the units that ran on the source run here, and otherwise
 * ask for a move back. That is a move like any other, so whatever they have written comes along. It has
 * no `starts`, so it is never answered by a third one. */

#include "lib/base/retry.h"
#include "lib/base/text.h"
#include "lib/model/entity/start-watch.h"
#include "lib/model/machine-name.h"
#include "programs/transfer/job.h"

enum {
        POLL_MS = 200,
        POLLS_PER_DATA = 10, /* the list of data can be long */
};

/* Returns -ESTALE if the data has been moved, restored or forgotten since, or its unit destroyed. */
static int check_data_here(const Job *job, Diag *diag) {
        _cleanup_(data_list_done) DataList list = { 0 };
        const int r = daemon_get("data", &data_list_schema, &list, API_RETRY_US, diag);

        if (r < 0)
                return r;
        FOREACH_IN_ARRAY (const TransferPart, part, job->record.parts, job->record.n_parts) {
                const DataRecord *data = data_list_find(&list, part->unit);

                if (!data || data->id != part->new_id || data->is_forgotten || !data->has_unit ||
                    !strlist_equals(&data->names, &part->names))
                        return -ESTALE;
        }
        return 0;
}

/* `ret_verdict` is that of start_watch(). */
static int look_at(const Job *job, const char *name, StartWatch *watch, int *ret_verdict,
                   Diag *diag) {
        _cleanup_(buf_done) Buf path = buf_make(PATH_MAX);
        _cleanup_(page_done) Page page = { 0 };
        _cleanup_(unit_done) Unit unit = { 0 };
        int r = unit_fetch(name, &unit, diag);

        *ret_verdict = 0;
        if (r < 0)
                return r == -EREMOTEIO ? 0 : r; /* it has been destroyed */
        need(buf_printf(&path, "state?facts=true&machineID=%s&unitName=", job->identity.machine)
                     ?: buf_append_encoded(&path, name, "-_.@"));
        r = daemon_get(path.data, &page_schema, &page, API_RETRY_US, diag);
        if (r == 0)
                *ret_verdict = start_watch(watch, &unit, page.n_states > 0 ? page.states : NULL,
                                           env_system_us() / US_PER_MS, diag);
        return r;
}

/* If a unit fails, `ret_failed` gets its name, and `diag` the reason. */
static int await_units(const Job *job, Path *ret_failed, Diag *diag) {
        const StrList *names = &job->record.starts;
        const Retry retry = { UINT64_MAX, POLL_MS }; /* start_watch() has the limit */
        _cleanup_(freep)
                StartWatch *watches = need_pointer(calloc(names->n_items, sizeof(StartWatch)));

        for (unsigned n_polls = 1;; n_polls++) {
                int r = n_polls % POLLS_PER_DATA == 0 ? check_data_here(job, diag) : 0;
                bool waits = false;

                for (size_t i = 0; r == 0 && i < names->n_items; i++) {
                        int verdict;

                        watches[i].has_failed = job->record.stage == TRANSFER_DONE;
                        r = look_at(job, names->items[i], &watches[i], &verdict, diag);
                        if (verdict == -EIO) {
                                *ret_failed = path_of("%s", names->items[i]);
                                return 0;
                        }
                        waits |= verdict < 0;
                }
                if (r < 0 || !waits || !retry_pause(&retry))
                        return r;
        }
}

/* If only a unit without data has failed, the first attempt lets the others run during the copy. The
 * later ones stop them at once, which needs less room. */
static bool counts_as_down(const Job *job, const char *id, const char *failed) {
        char first[TRANSFER_ID_BYTES];

        start_way_back_id(job->id, 0, first);
        return transfer_find_part(&job->record, failed) || !streq(id, first);
}

static int request_back(const Job *job, const char *id, const char *failed, Diag *diag) {
        const TransferRecord *forth = &job->record;
        TransferPart parts[TRANSFER_PARTS_MAX];
        const TransferRecord back = { TRANSFER_MOVE,
                                      .machine = forth->source,
                                      .source = forth->machine,
                                      .parts = parts,
                                      .n_parts = forth->n_parts,
                                      .is_down = counts_as_down(job, id, failed) };
        _cleanup_(freep) char *json = NULL;

        for (size_t i = 0; i < forth->n_parts; i++)
                parts[i] = (TransferPart){ forth->parts[i].unit, forth->parts[i].names,
                                           forth->parts[i].new_id };
        need(transfer_record_encode(&back, &json));
        return daemon_put(path_of("transfers/%s", id).text, json, API_RETRY_US, diag)
                       ?: diag_set(diag, -EINPROGRESS, "the units are moving back");
}

/* Returns 0 with the ID of the next attempt, -EINPROGRESS during one, or -ESTALE after the last. */
static int find_attempt(const Job *job, char ret_id[static TRANSFER_ID_BYTES], Diag *diag) {
        for (unsigned i = 0; i < START_BACK_ATTEMPTS; i++) {
                _cleanup_(transfer_record_done) TransferRecord back = { 0 };
                int r;

                start_way_back_id(job->id, i, ret_id);
                r = daemon_get(path_of("transfers/%s", ret_id).text, &transfer_record_schema, &back,
                               API_RETRY_US, diag);
                if (r < 0)
                        return r == -ESTALE ? 0 : r;
                /* Repeating the request reminds the machine whose turn it is. */
                if (back.stage <= TRANSFER_TAKEN && !back.lacks_machine)
                        return request_back(job, ret_id, "", diag);
                if (!transfer_has_ended(&back))
                        return diag_set(diag, -EINPROGRESS, "the units are moving back");
        }
        return -ESTALE;
}

int arrival_conclude(Job *job, Diag *diag) {
        char id[TRANSFER_ID_BYTES];
        Path failed = { 0 };
        int r = job_read(job, API_RETRY_US, diag);

        if (r < 0 && r != -ESTALE)
                return r;
        if (job->record.stage == TRANSFER_DONE && !job->record.why)
                return 0;
        r = check_data_here(job, diag) ?: find_attempt(job, id, diag) ?: await_units(job, &failed, diag);
        if (r < 0 && r != -ESTALE)
                return r;

        free_text(TAKE(job->news.why));
        if (*failed.text)
                job->news.why = need_pointer(text_format(
                        "%s has failed on machine %s: %s", failed.text,
                        machine_name(job->identity.machine, job->identity.hostname, false).text,
                        diag->message));
        r = job_report(job, TRANSFER_DONE, diag);
        if (r < 0 && r != -ESTALE && r != -ECANCELED)
                return r;
        return *failed.text ? request_back(job, id, failed.text, diag) : 0;
}

/* SPDX-License-Identifier: Apache-2.0 */

/* The end of a move on its target: wait until the units that ran on the source run here, and otherwise
 * ask for a move to one of the record's `fallbacks`. That is a move like any other, so whatever they
 * have written comes along.
 *
 * The move back to the first fallback has no `starts`, and so is the last: a unit that fails where it
 * has run before would fail anywhere. A move to another one has the remaining fallbacks.
 *
 * The first attempts follow each other at once, and the client can find them. If they all fail, the job
 * retries with growing pauses while a unit is down, since a full disk or a cut cable may pass. */

#include <sys/param.h>

#include "lib/base/retry.h"
#include "lib/base/text.h"
#include "lib/model/entity/start-watch.h"
#include "lib/model/machine-name.h"
#include "programs/admin/pki/local.h"
#include "programs/transfer/job.h"

enum {
        POLL_MS = 200,
        POLLS_PER_DATA = 10, /* the list of data can be long */
};
constexpr uint64_t RETRY_FIRST_US = 30 * US_PER_S;
constexpr uint64_t RETRY_MAX_US = 600 * US_PER_S;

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

/* `ret_verdict` is that of start_watch(), or of start_check() if `watch` is NULL. */
static int look_at(const Job *job, const char *name, StartWatch *watch, int *ret_verdict,
                   Diag *diag) {
        _cleanup_(buf_done) Buf path = buf_make(PATH_MAX);
        _cleanup_(page_done) Page page = { 0 };
        _cleanup_(unit_done) Unit unit = { 0 };
        const UnitState *state;
        int r = unit_fetch(name, &unit, diag);

        *ret_verdict = 0;
        if (r < 0)
                return r == -EREMOTEIO ? 0 : r; /* it has been destroyed */
        need(buf_printf(&path, "state?facts=true&machineID=%s&unitName=", job->identity.machine)
                     ?: buf_append_encoded(&path, name, "-_.@"));
        r = daemon_get(path.data, &page_schema, &page, API_RETRY_US, diag);
        if (r < 0)
                return r;
        state = page.n_states > 0 ? page.states : NULL;
        *ret_verdict = watch ? start_watch(watch, &unit, state, env_system_us() / US_PER_MS, diag)
                             : start_check(&unit, state, diag);
        return 0;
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

static const char *machine_of(const Job *job, unsigned attempt) {
        return job->record.fallbacks.items[attempt / START_BACK_ATTEMPTS];
}

static Path path_of_attempt(const Job *job, unsigned attempt) {
        char id[TRANSFER_ID_BYTES];

        start_way_back_id(job->id, attempt, id);
        return path_of("transfers/%s", id);
}

static int say_moving(Diag *diag) {
        return diag_set(diag, -EINPROGRESS, "the units are moving to another machine");
}

/* `next` has the machine and the flags. Returns -EINPROGRESS on success. */
static int request_move(const Job *job, const char *path, TransferRecord next, Diag *diag) {
        const TransferRecord *forth = &job->record;
        TransferPart parts[TRANSFER_PARTS_MAX];
        _cleanup_(strlist_done) StrList others = { 0 };
        _cleanup_(freep) char *json = NULL;

        next.source = forth->machine;
        next.parts = parts;
        next.n_parts = forth->n_parts;
        for (size_t i = 0; i < forth->n_parts; i++)
                parts[i] = (TransferPart){ forth->parts[i].unit, forth->parts[i].names,
                                           forth->parts[i].new_id };
        if (!streq(next.machine, forth->fallbacks.items[0])) {
                need(strlist_copy(&forth->fallbacks, &others));
                strlist_remove(&others, next.machine);
                next.fallbacks = others;
                next.starts = forth->starts;
        }
        need(transfer_record_encode(&next, &json));
        return daemon_put(path, json, API_RETRY_US, diag) ?: say_moving(diag);
}

/* If only a unit without data has failed, the first attempt lets the others run during the copy. The
 * later ones stop them at once, which needs less room. */
static int request_attempt(const Job *job, unsigned attempt, const char *failed, Diag *diag) {
        const TransferRecord next = { TRANSFER_MOVE, .machine = machine_of(job, attempt),
                                      .is_down = attempt > 0 ||
                                                 transfer_find_part(&job->record, failed) };

        return request_move(job, path_of_attempt(job, attempt).text, next, diag);
}

/* Returns -EINPROGRESS during this move, or -ESTALE if it was never asked for. */
static int check_move_over(const Job *job, const char *path, Diag *diag) {
        _cleanup_(transfer_record_done) TransferRecord move = { 0 };
        const int r = daemon_get(path, &transfer_record_schema, &move, API_RETRY_US, diag);

        /* The next request ends one that is stuck. */
        if (r < 0 || transfer_has_ended(&move) || move.lacks_machine ||
            transfer_is_void(&move, env_system_wall_s()))
                return r;
        /* Repeating the request reminds the machine whose turn it is. */
        if (move.stage <= TRANSFER_TAKEN)
                return request_move(job, path,
                                    (TransferRecord){ TRANSFER_MOVE, .machine = move.machine },
                                    diag);
        return say_moving(diag);
}

/* Notes which attempts have been made. Returns -EINPROGRESS during one, or during a retry. */
static int read_attempts(const Job *job, bool ret_made[static START_ATTEMPTS_MAX], Diag *diag) {
        int r = *job->retries.id
                        ? check_move_over(job, path_of("transfers/%s", job->retries.id).text, diag)
                        : 0;

        for (unsigned i = 0; (r == 0 || r == -ESTALE) && i < start_count_attempts(&job->record);
             i++) {
                r = check_move_over(job, path_of_attempt(job, i).text, diag);
                ret_made[i] = r == 0;
        }
        return r == -ESTALE ? 0 : r;
}

/* Lists the fallbacks that take units now. The first may be drained: the move may be for that. */
static int list_open(const StrList *fallbacks, StrList *ret_ids, Diag *diag) {
        _cleanup_(machine_walk_done) MachineWalk walk = { API_RETRY_US };

        for (const Machine *machine; (machine = machine_walk_next(&walk, diag));)
                if (machine->id && strlist_has(fallbacks, machine->id) &&
                    (machine_takes_units(machine) ||
                     (streq(machine->id, fallbacks->items[0]) && machine->missing_since_s == 0)))
                        need(strlist_add(ret_ids, machine->id));
        return after_decoding(walk.error);
}

/* A retry may well fail again. So it stops no unit with data that runs or is still starting, until the
 * copy has found room. */
static int request_retry(Job *job, const char *machine, Diag *diag) {
        TransferRecord next = { TRANSFER_MOVE, .machine = machine, .is_down = true,
                                .is_scheduled = true };

        FOREACH_IN_ARRAY (const TransferPart, part, job->record.parts, job->record.n_parts) {
                int verdict;
                const int r = look_at(job, part->unit, NULL, &verdict, diag);

                if (r < 0)
                        return r;
                next.is_down &= verdict == -EIO || !strlist_has(&job->record.starts, part->unit);
        }
        transfer_id_make(job->retries.id);
        return request_move(job, path_of("transfers/%s", job->retries.id).text, next, diag);
}

/* Each round begins with a pause, and then tries each of the `open` fallbacks once. */
static int retry(Job *job, const StrList *open, Diag *diag) {
        const StrList *fallbacks = &job->record.fallbacks;
        MoveRetries *retries = &job->retries;

        if (retries->n_left == 0) {
                retries->n_left = fallbacks->n_items;
                retries->pause_us = MIN(2 * retries->pause_us, RETRY_MAX_US) ?: RETRY_FIRST_US;
                retries->due_us = env_system_us() + retries->pause_us;
        }
        while (retries->n_left > 0 && env_system_us() >= retries->due_us) {
                const char *machine = fallbacks->items[fallbacks->n_items - retries->n_left--];

                if (strlist_has(open, machine))
                        return request_retry(job, machine, diag);
        }
        return diag_set(diag, -EAGAIN, "no other machine has taken the units; trying again later");
}

static int request_next(Job *job, const bool *made, const char *failed, Diag *diag) {
        _cleanup_(strlist_done) StrList open = { 0 };
        const int r = list_open(&job->record.fallbacks, &open, diag);

        for (unsigned i = 0; r == 0 && i < start_count_attempts(&job->record); i++)
                if (!made[i] && strlist_has(&open, machine_of(job, i)))
                        return request_attempt(job, i, failed, diag);
        if (r < 0 || job->record.fallbacks.n_items == 0)
                return r;
        if (open.n_items == 0)
                return diag_set(diag, -EHOSTDOWN,
                                "the machines that could take the units are away or drained");
        return retry(job, &open, diag);
}

int arrival_conclude(Job *job, Diag *diag) {
        bool made[START_ATTEMPTS_MAX] = { 0 };
        Path failed = { 0 };
        int r = job_read(job, API_RETRY_US, diag);

        if (r < 0 && r != -ESTALE)
                return r;
        if (job->record.stage == TRANSFER_DONE && !job->record.why)
                return 0;
        r = check_data_here(job, diag) ?: read_attempts(job, made, diag) ?: await_units(job, &failed, diag);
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
        return *failed.text ? request_next(job, made, failed.text, diag) : 0;
}

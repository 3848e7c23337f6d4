/* SPDX-License-Identifier: Apache-2.0 */

/* The requests of a rollout.
 *
 * Each write of apply names the content that it replaces, so the later of two writes to one unit is
 * refused. But instances are changed one by one, so before each next instance, the finished ones are
 * read again. Of two concurrent applies, the later one continues, and the earlier one stops at once. */

#include <stdio.h>
#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/deadline.h"
#include "fleetctl/rollout/run/private.h"
#include "fleetctl/units/plan.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/quadlet.h"

enum {
        /* The most units per request for which the cluster keeps versions (docs/reference/api.md). */
        SEND_MAX_UNITS = 1024,
        /* How long to retry a revert: the lost machine may have been the store's leader. */
        REVERT_RETRY_MS = 10 * 1000,
};

/* --- concurrent applies --- */

/* Detects a concurrent update. In each service that the requests continue, the units that are
 * already done must still have the content that this rollout gave them. */
static int check_concurrent(const Run *run, const Requests *requests, Diag *diag) {
        const Rollout *rollout = &run->rollout;
        _cleanup_(freep) bool *continues = xcalloc(rollout->n_services, sizeof(bool));
        _cleanup_(freep) const char **hashes = xcalloc(rollout->n_steps, sizeof(*hashes));
        _cleanup_(freep) Unit *units = xcalloc(rollout->n_steps, sizeof(*units));
        _cleanup_(strlist_done) StrList names = { 0 };
        int r;

        for (size_t i = 0; i < requests->n_items; i++)
                if (requests->items[i].kind == REQUEST_CHANGE)
                        continues[requests->items[i].step->service - rollout->services] = true;
        FOREACH_STEP (step, rollout) {
                if (step->state != STEP_DONE || !step->change->file || step->change->is_global ||
                    step->request == STEP_REQUEST_PENDING ||
                    !continues[step->service - rollout->services])
                        continue;
                hashes[names.n_items] = step->change->becomes;
                xstrlist_add(&names, step->change->name);
        }

        r = client_get_units(run->cli->client, &names, units, diag);
        for (size_t i = 0; i < names.n_items; i++) {
                char hash[UNIT_HASH_BYTES] = "none";

                if (units[i].options)
                        must(unit_file_hash(units[i].options, hash));
                if (r == 0 && !streq(hash, hashes[i]))
                        r = diag_set(diag, -ESTALE,
                                     "another command has changed %s and is rolling it out",
                                     names.items[i]);
                unit_done(&units[i]);
        }
        return r;
}

/* --- the stored update --- */

/* Returns whether the item is new. */
static bool add_progress(StrList *list, const char *item) {
        const bool is_new = !strlist_has(list, item);

        xstrlist_add_once(list, item);
        return is_new;
}

/* Has the step failed only because the new content of a unit in its turn has? Its own may have upgraded
 * its data, so the way back of a deployment must be free to return to it. */
static bool has_lost_follower(const Rollout *rollout, const Step *step) {
        const Step *lost = step->lost_dependent ? rollout_find_step(rollout, step->lost_dependent)
                                                : NULL;

        return rollout->policy->on_failure == FAILURE_REVERTS_ALL && lost &&
               step_follows(lost, step) && lost->failure != WAIT_END_NONE;
}

/* Failures are saved before the revert, or a process that takes the update over would retry the failed
 * version. A revert is more urgent than this write, and the next heartbeat repeats it. So the only
 * error is -ECANCELED: the update was lost. */
static int save_failures(const Run *run, Diag *diag) {
        UpdateRecord *update = run->rollout.policy->update;
        bool has_news = false;
        Diag why = { 0 };

        /* The lists say whose new version has failed. */
        if (!update || run->rollout.policy->is_take_back)
                return 0;
        FOREACH_STEP (step, &run->rollout) {
                const Service *service = step->service;

                if (service->has_failed || step->gave_way_to)
                        has_news |= add_progress(&update->progress.failed, service->name);
                if (service->is_blameless || (step->gave_way_to && !service->has_failed) ||
                    has_lost_follower(&run->rollout, step))
                        has_news |= add_progress(&update->progress.blameless, service->name);
        }
        if (has_news && updates_put(run->cli->client, update, &why) == -ECANCELED)
                return diag_set(diag, -ECANCELED, "%s", why.message);
        return 0;
}

/* Records that the new units exist, so that a unit that is missing later counts as destroyed. */
static void save_creation(const Run *run) {
        UpdateRecord *update = run->rollout.policy->update;

        if (update->progress.has_created || changes_count(run->rollout.changes, CHANGE_CREATE) == 0)
                return;
        update->progress.has_created = true;
        (void)updates_put(run->cli->client, update, &(Diag){ 0 });
}

/* --- printing --- */

static void print_stored(const Change *change) {
        const char *note = "";

        if (change->current && quadlet_kind(change->name) == QUADLET_IMAGE)
                note = "; containers that name it get it when they are restarted";
        else if (change->current && quadlet_is_resource(quadlet_kind(change->name)))
                note = "; on machines that have it already, podman leaves it as it is";
        else if (change->workload == WORKLOAD_JOB)
                note = "; the job is not run";
        (void)printf("Unit %s stored%s\n", change->name, note);
}

static void print_accepted(const Run *run, const Request *request) {
        const Change *change = request->step->change;

        if (request->kind == REQUEST_REVERT && request->unit.options)
                (void)printf("Unit %s gets its former content back\n", change->name);
        if (request->kind != REQUEST_CHANGE)
                return;
        if (change->news)
                (void)printf("Unit %s %s\n", change->name, change->news);
        else if (!run->rollout.policy->words && change_brings_content(change) &&
                 request->step->state == STEP_DONE)
                print_stored(change);
}

/* --- sending --- */

/* How many of the next requests can go together? A request may contain each name only once. */
static size_t count_distinct(const Request *requests, size_t n_requests) {
        _cleanup_(freep) HashNode *nodes = xcalloc(n_requests, sizeof(*nodes));
        _cleanup_(hash_map_done) HashMap names = { 0 };
        size_t n = 0;

        while (n < n_requests && xhash_map_add(&names, &nodes[n], requests[n].unit.name))
                n++;
        return n;
}

/* Retries only reverts, which name the content that they replace, and so are safe to repeat. */
static int set_units(const Run *run, const Request *requests, const Unit *units, size_t n_units,
                     Diag *diag) {
        const Deadline deadline = deadline_begin(REVERT_RETRY_MS);
        bool are_reverts = true;
        int r;

        for (size_t i = 0; i < n_units; i++)
                are_reverts &= requests[i].step->state == STEP_REVERTING && units[i].replaces;
        do {
                *diag = (Diag){ 0 };
                r = client_set_units(run->cli->client, units, n_units, diag);
        } while (are_reverts && deadline_retries(&deadline, r));
        return r;
}

static int send_together(Run *run, const Request *requests, size_t n_requests, size_t *n_sent,
                         Diag *diag) {
        const bool may_split = run->rollout.policy->order == ROLLOUT_BY_DEPENDENCIES;
        _cleanup_(freep) Unit *units = xcalloc(n_requests, sizeof(*units));
        int r = -E2BIG;

        for (size_t i = 0; i < n_requests; i++) {
                units[i] = requests[i].unit;
                if (streq(units[i].name, requests[i].step->change->name))
                        units[i].left_down = left_down_to_store(requests[i].step);
        }
        if (!may_split || n_requests <= SEND_MAX_UNITS)
                r = set_units(run, requests, units, n_requests, diag);
        if (r == -E2BIG && may_split && n_requests > 1) {
                *diag = (Diag){ 0 };
                r = send_together(run, requests, n_requests / 2, n_sent, diag);
                return r < 0 ? r
                             : send_together(run, requests + n_requests / 2,
                                             n_requests - n_requests / 2, n_sent, diag);
        }
        if (r < 0)
                return r;

        for (size_t i = 0; i < n_requests; i++) {
                step_note_accepted(requests[i].step);
                print_accepted(run, &requests[i]);
        }
        run->result.has_asked = true;
        *n_sent += n_requests;
        return 0;
}

int run_send(Run *run, const Requests *requests, size_t *ret_n_sent, Diag *diag) {
        const bool is_stored = run->rollout.policy->update;
        int r;

        *ret_n_sent = 0;
        r = save_failures(run, diag);
        if (r == 0 && requests->n_items > 0 && run->rollout.policy->is_update)
                r = check_concurrent(run, requests, diag);

        while (r == 0 && *ret_n_sent < requests->n_items) {
                const Request *next = requests->items + *ret_n_sent;
                const size_t n = count_distinct(
                        next, MIN(requests->n_items - *ret_n_sent, PLAN_MAX_UNITS));

                r = send_together(run, next, n, ret_n_sent, diag);
        }
        if (r == 0 && is_stored && requests->n_items > 0)
                save_creation(run);
        return r;
}

/* --- verdicts --- */

/* An error does not stop the rollout. If another process has taken the update over, that process
 * records the verdicts. */
static void put_verdicts(const Run *run, const StrList *names, const VersionVerdict *verdicts) {
        Client *client = run->cli->client;
        Diag diag = { 0 };
        int r = client->owner.is_lost ? 0 : client_put_verdicts(client, names, verdicts, &diag);

        if (r < 0)
                (void)cli_fail_because("Cannot record in the history how the update has ended", r,
                                       &diag);
}

/* Does the change replace content that only some machines got? A rollback must not spread it. */
static bool leaves_partial_version(const Change *change) {
        return change->kind == CHANGE_CONTENT && change->current->former &&
               change->current->options &&
               !secret_equals_unpinned(change->current->options, change->file);
}

void run_mark_bad_versions(Run *run) {
        _cleanup_(freep)
                VersionVerdict *verdicts = xcalloc(run->rollout.n_steps, sizeof(*verdicts));
        _cleanup_(strlist_done) StrList names = { 0 };

        FOREACH_STEP (step, &run->rollout) {
                if (step->change->is_marked || step->change->is_begun ||
                    !(change_leaves_bad_version(step->change) ||
                      leaves_partial_version(step->change)))
                        continue;
                memcpy(verdicts[names.n_items].hash, step->change->replaces, UNIT_HASH_BYTES);
                verdicts[names.n_items].has_failed = true;
                xstrlist_add(&names, step->change->name);
        }
        put_verdicts(run, &names, verdicts);
}

void run_send_verdicts(Run *run, bool is_final) {
        _cleanup_(freep)
                VersionVerdict *verdicts = xcalloc(run->rollout.n_steps, sizeof(*verdicts));
        _cleanup_(strlist_done) StrList names = { 0 };

        FOREACH_STEP (step, &run->rollout) {
                const StepVerdict verdict = rollout_verdict(&run->rollout, step, is_final);

                if (verdict == VERDICT_NONE || step->report == REPORT_VERDICT)
                        continue;
                step->report = REPORT_VERDICT;
                /* Restarts of a global unit's copies are adjacent steps; send one verdict for them. */
                if (names.n_items > 0 && streq(names.items[names.n_items - 1], step->change->name))
                        continue;
                memcpy(verdicts[names.n_items].hash, step->change->becomes, UNIT_HASH_BYTES);
                verdicts[names.n_items].has_failed = verdict == VERDICT_FAILED;
                verdicts[names.n_items].has_started = left_down_is_over(step);
                xstrlist_add(&names, step->change->name);
        }
        put_verdicts(run, &names, verdicts);
}

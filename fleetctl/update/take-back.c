/* SPDX-License-Identifier: Apache-2.0 */

/* A rollout reverts a service as soon as it fails, but knows only the copies that it has replaced. The
 * rest is found by reading the cluster again, so that it does not matter who has changed a unit. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/deadline.h"
#include "fleetctl/client/secrets.h"
#include "fleetctl/release/deployment.h"
#include "fleetctl/release/rollback.h"
#include "fleetctl/rollout/left-down.h"
#include "fleetctl/rollout/passed.h"
#include "fleetctl/update/update.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/options/secret.h"

void take_back_mark(const Update *update, const Changes *changes) {
        _cleanup_(freep) VersionVerdict *verdicts = xcalloc(changes->n_items, sizeof(*verdicts));
        _cleanup_(strlist_done) StrList names = { 0 };

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items) {
                if (change->kind != CHANGE_CONTENT || streq(change->replaces, change->becomes) ||
                    deployment_leads_to_newer(&update->record, change->name))
                        continue;
                memcpy(verdicts[names.n_items].hash, change->replaces, UNIT_HASH_BYTES);
                verdicts[names.n_items].has_failed = true;
                xstrlist_add(&names, change->name);
        }
        (void)client_put_verdicts(update->cli->client, &names, verdicts, &(Diag){ 0 });
}

void take_back_spare_jobs(const Changes *changes) {
        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items)
                change->repeated_job = NULL;
}

static bool has_failed_in(const Update *update, const char *unit) {
        return strlist_has(&update->record.progress.failed, service_name(unit).text);
}

/* Has a service its former content, but does not run with it? It may have lacked another unit that has
 * returned since. A global unit may have been failing on a machine all along. */
static bool is_left_down(const Update *update, const Change *change) {
        const bool was_left = strlist_has(&update->result.down, service_name(change->name).text);

        if (change_has_left_down(change))
                return true;
        /* Each connection starts it again, so it may look up or idle for a moment. */
        if (change->workload == WORKLOAD_ON_DEMAND)
                return was_left || (change->is_marked && change->health != HEALTH_IDLE);
        if (change->workload != WORKLOAD_SERVICE || change->desired != JOB_STATE_LAUNCHED ||
            change_is_skipped_oneshot(change))
                return false;
        if (health_is_failing(change->health) || change->is_stopped)
                return true;
        return (was_left || change->is_marked) &&
               (change_has_failed(change) ||
                (change->health != HEALTH_UP && change->health != HEALTH_WAITING));
}

bool take_back_concerns(const Update *update, const Change *change) {
        const UpdateRecord *record = &update->record;

        return strlist_has(&record->progress.pending, service_name(change->name).text) ||
               (record->kind == UPDATE_DEPLOY && !update_is_retried(record) &&
                change->current->update == record->number);
}

/* A deployment also finishes what its former owner has begun to take back. For other updates, a global
 * unit with two contents has canaries, and must stay so. */
static bool is_due(const Update *update, const Change *change) {
        if (!streq(change->replaces, change->becomes) && !update_is_retried(&update->record))
                return true;
        return take_back_concerns(update, change) &&
               (change->kind == CHANGE_CONTENT || change->is_unconfirmed ||
                is_left_down(update, change));
}

/* Has an on-demand service run since the deployment began? It may have upgraded its data. */
static bool has_run_newer(const Update *update, const Page *all, const Change *change) {
        size_t n_states;
        const UnitState *states = states_of_unit(all, change->name, &n_states);

        if (update->deployed_s == 0 || change->workload != WORKLOAD_ON_DEMAND ||
            change->kind != CHANGE_CONTENT)
                return false;
        FOREACH_IN_ARRAY (const UnitState, state, states, n_states)
                if (state->facts.ended_s >= update->deployed_s)
                        return true;
        return false;
}

/* Leaves out the services that are back already, and keeps jobs from running. */
static void adapt(const Update *update, Changes *changes) {
        _cleanup_(strlist_done) StrList services = { 0 };

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (is_due(update, change))
                        xstrlist_add_once(&services, service_name(change->name).text);
        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items) {
                const bool is_down = take_back_concerns(update, change) &&
                                     is_left_down(update, change);

                if (!strlist_has(&services, service_name(change->name).text))
                        change->kind = CHANGE_NONE;
                else if (!change_needs_request(change) && is_down)
                        change->kind = CHANGE_STATE;
                change->is_by_machine |= change->kind == CHANGE_STATE &&
                                         change_has_left_down(change);
                change->seen_generation = change->current->generation;
                change->is_tried = is_down || has_run_newer(update, changes->states, change);
                change_set_has_run(change, change->workload == WORKLOAD_JOB);
                if (change_has_run(change) &&
                    (has_failed_in(update, change->name) || change->health == HEALTH_WAITING))
                        change->run = JOB_RUN_ENDED;
        }
}

/* The update keeps the result of its failure, unless another owner must try again. */
static int note_error(Update *update, int error, const Diag *diag) {
        if (is_transient(error)) {
                update->result.error = error;
                update->result.why = *diag;
        }
        return error;
}

static int fail(Update *update, int error, const Diag *diag) {
        (void)cli_fail_because("Cannot take the update back", error, diag);
        return note_error(update, error, diag);
}

int take_back(Update *update, Intent *intent, bool is_repeated) {
        _cleanup_(rollout_result_done) RolloutResult result = { 0 };
        RolloutPolicy policy = update_policy(update);
        Diag diag = { 0 };
        const int r = intent_find_changes(intent, (ChangesOptions){ .leaves_jobs = true }, &diag);

        if (r < 0)
                return fail(update, r, &diag);
        adapt(update, &intent->changes);
        strlist_done(&update->result.down);
        strlist_done(&update->result.users);
        if (changes_are_none(&intent->changes))
                return 0;

        take_back_spare_jobs(&intent->changes);
        if (is_repeated)
                (void)puts("Trying again with the units that have not returned, or do not run.");
        else {
                (void)puts("Returning to the versions that have passed:");
                intent_print(update->cli, intent);
        }
        policy.is_take_back = policy.is_proven = true;
        policy.runs = RUNS_ARE_LEFT;
        policy.n_canaries = 0;
        /* Undoing this rollout would bring back what has failed. */
        policy.on_failure = FAILURE_STOPS_SERVICE;
        (void)rollout_run(update->cli, &intent->changes, &intent->cluster, &policy, &result);
        must(strlist_copy(&result.down, &update->result.down));
        must(strlist_copy(&result.users, &update->result.users));
        if (!update->cli->client->owner.is_lost)
                take_back_mark(update, &intent->changes);
        return note_error(update, result.error, &result.why)
                       ?: (int)changes_count(&intent->changes, CHANGE_CONTENT);
}

/* --- after an apply or a rollback --- */

/* The search for what a failed rollout has left. */
typedef struct Rest {
        Update *update;
        const Intent *failed;
        Folder complete; /* the contents of the set's last complete release, if a job has failed */
        Intent back;
} Rest;

static void rest_done(Rest *rest) {
        folder_done(&rest->complete);
        intent_done(&rest->back);
}

static bool is_failed_job(const Update *update, const Change *change) {
        return update->record.kind == UPDATE_APPLY && update->record.set &&
               change->kind != CHANGE_LATER && change->workload == WORKLOAD_JOB &&
               has_failed_in(update, change->name);
}

/* Did an earlier update wait for the verdict on this copy when this one took its place? */
static bool is_inherited(const Update *update, const Change *change) {
        return change->is_unconfirmed && change->kind != CHANGE_LATER &&
               change->kind != CHANGE_PRUNE && change->current->update > 0 &&
               change->current->update < update->record.number;
}

static int read_complete(Rest *rest, Diag *diag) {
        _cleanup_(releases_record_done) ReleasesRecord record = { 0 };
        Client *client = rest->update->cli->client;
        const char *set = rest->update->record.set;
        const int r = releases_get(client, set, 0, &record, diag);
        const Release *complete = releases_complete(&record, 0);

        return complete ? contents_read(client, set, complete->number, &rest->complete, diag) : r;
}

/* Is the machine loading the job, or starting the units that come before it? */
static bool is_about_to_run(const UnitState *state) {
        if (!state->why)
                return !state->hash || !*state->hash;
        return state->wait_cause == WAIT_CAUSE_OTHER && !state->is_differing;
}

/* A machine that has just booted, or taken the job over, begins the run before it reports that. */
static bool may_be_running(const Snapshot *cluster, const char *job) {
        const Unit *unit = snapshot_unit(cluster, job);
        size_t n_states;
        const UnitState *states = states_of_unit(&cluster->states, job, &n_states);

        FOREACH_IN_ARRAY (const UnitState, state, states, n_states)
                if (unit_state_health(state, EXPECT_FINISH).health == HEALTH_STARTING ||
                    is_about_to_run(state))
                        return true;
        return n_states == 0 && unit && unit->machine_id &&
               unit_desired(unit) == JOB_STATE_LAUNCHED;
}

/* Has its run succeeded after the deadline? Then the next apply must not repeat it. */
static bool has_finished(const Rest *rest, const FolderUnit *job) {
        const Change *change = changes_get(&rest->failed->changes, job->name);
        size_t n_states;
        const UnitState *states = states_of_unit(&rest->back.cluster.states, job->name, &n_states);

        FOREACH_IN_ARRAY (const UnitState, state, states, n_states)
                if (unit_state_health(state, EXPECT_FINISH).health != HEALTH_FINISHED ||
                    state->is_stopped || !streq_optional(state->hash, change->becomes))
                        return false;
        return n_states > 0 && job->desired == JOB_STATE_LAUNCHED;
}

/* Unlike a deployment, an apply has a user who can decide on a run that is late. */
static int return_job(const Rest *rest, FolderUnit *job, Diag *diag) {
        _cleanup_(pins_done) Pins pins = { .client = rest->update->cli->client };
        _cleanup_(unit_file_freep) UnitFile *present = NULL;
        const UnitFile *complete = contents_get_job(&rest->complete, job->name);

        if (!complete || secret_equals_unpinned(complete, job->file) ||
            may_be_running(&rest->back.cluster, job->name) || has_finished(rest, job))
                return 0;
        present = TAKE(job->file);
        job->desired = JOB_STATE_LAUNCHED;
        must(unit_file_copy(complete, &job->file));
        return pins_keep(&pins, job->file, present, diag);
}

static void set_content(FolderUnit *unit, const UnitFile *file) {
        unit_file_free(TAKE(unit->file));
        must(unit_file_copy(file, &unit->file));
}

static int return_untried(const Rest *rest, const Unit *unit, FolderUnit *wanted, Diag *diag) {
        _cleanup_(unit_versions_done) UnitVersions versions = { 0 };
        Client *client = rest->update->cli->client;
        const int r = client_get_versions(client, unit->name, &versions, diag);
        const UnitFile *passed = NULL;

        if (r == 0 && unit->update < rest->update->record.number && passed_is_open(&versions, unit))
                passed = passed_content(client, &versions, unit, true);
        if (passed)
                set_content(wanted, passed);
        return r;
}

/* Keeps a template and its instances alike, since `scale` would start either as it is. */
static void align_with_template(const Rest *rest, const Change *change, FolderUnit *instance) {
        const Folder *folder = &rest->back.folder;
        const FolderUnit *template = folder_find(folder, service_name(change->name).text);

        if (!template || template == instance)
                return;
        if (change->kind == CHANGE_CREATE && instance->desired < change->desired &&
            rest->complete.n_units > 0 &&
            streq(changes_get(&rest->failed->changes, template->name)->becomes, change->becomes))
                set_content(instance, template->file);
        else if (is_inherited(rest->update, change) && change->current->options &&
                 unit_file_equals(change->current->options, template->file))
                set_content(&folder->units[template - folder->units], instance->file);
}

static int find_rest(Rest *rest, Diag *diag) {
        const Changes *changes = &rest->failed->changes;
        const Snapshot *cluster = &rest->back.cluster;
        Folder *folder = &rest->back.folder;
        int r = scope_read(rest->update->cli->client, &rest->failed->folder, &(StrList){ 0 }, NULL,
                           &rest->back.cluster, diag);

        FOREACH_IN_ARRAY (const Unit, unit, cluster->units.units, cluster->units.n_units) {
                const Change *change = changes_get(changes, unit->name);
                FolderUnit *wanted;

                if (r < 0 || !change || !change->file || !unit->options)
                        continue;
                rollback_want(&rest->back, unit, unit->options);
                wanted = &folder->units[folder->n_units - 1];
                if (is_failed_job(rest->update, change) &&
                    unit_file_equals(unit->options, change->file))
                        r = return_job(rest, wanted, diag);
                else if (is_inherited(rest->update, change))
                        r = return_untried(rest, unit, wanted, diag);
        }
        FOREACH_IN_ARRAY (FolderUnit, unit, folder->units, folder->n_units)
                align_with_template(rest, changes_get(changes, unit->name), unit);
        return r;
}

void take_back_rest(Update *update, const Intent *intent) {
        _cleanup_(rest_done) Rest rest = { update, intent };
        bool has_jobs = false, has_inherited = update->record.progress.untried.n_items > 0;
        Diag diag = { 0 };
        int r;

        FOREACH_IN_ARRAY (const Change, change, intent->changes.items, intent->changes.n_items) {
                has_jobs |= is_failed_job(update, change);
                has_inherited |= is_inherited(update, change);
        }
        if (!has_jobs && !has_inherited)
                return;
        update_beat_while_reading(update, true);
        r = has_jobs ? read_complete(&rest, &diag) : 0;
        r = r ?: find_rest(&rest, &diag);
        update_beat_while_reading(update, false);
        if (r == 0 && take_back(update, &rest.back, false) >= 0)
                r = secret_take_back(update, &diag);
        if (r < 0)
                (void)fail(update, r, &diag);
}

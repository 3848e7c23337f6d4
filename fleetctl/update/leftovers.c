/* SPDX-License-Identifier: Apache-2.0 */

/* What a failed apply or rollback has left, after its rollout has reverted the failed services. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/secrets.h"
#include "fleetctl/release/rollback.h"
#include "fleetctl/rollout/passed.h"
#include "fleetctl/update/goal.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/options/secret.h"

/* The search for what a failed rollout has left. */
typedef struct Rest {
        Update *update;
        const Intent *failed;
        Folder complete; /* the contents of the set's last complete release, if a job has failed */
        Intent *back;
} Rest;

static bool is_failed_job(const Update *update, const Change *change) {
        return update->record.kind == UPDATE_APPLY && update->record.set &&
               change->kind != CHANGE_LATER && change->workload == WORKLOAD_JOB &&
               strlist_has(&update->record.progress.failed, service_name(change->name).text);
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
        const UnitState *states = states_of_unit(&rest->back->cluster.states, job->name, &n_states);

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
            may_be_running(&rest->back->cluster, job->name) || has_finished(rest, job))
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
        const Folder *folder = &rest->back->folder;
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
        const Snapshot *cluster = &rest->back->cluster;
        Folder *folder = &rest->back->folder;
        int r = scope_read(rest->update->cli->client, &rest->failed->folder, &(StrList){ 0 }, NULL,
                           &rest->back->cluster, diag);

        FOREACH_IN_ARRAY (const Unit, unit, cluster->units.units, cluster->units.n_units) {
                const Change *change = changes_get(changes, unit->name);
                FolderUnit *wanted;

                if (r < 0 || !change || !change->file || !unit->options)
                        continue;
                rollback_want(rest->back, unit, unit->options);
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

int leftovers_find(Goal *goal, Intent *ret_intent, Diag *diag) {
        const Changes *changes = &goal->planned->changes;
        Rest rest = { goal->update, goal->planned, .back = ret_intent };
        bool has_jobs = false, has_inherited = false;
        int r;

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items) {
                has_jobs |= is_failed_job(goal->update, change);
                has_inherited |= is_inherited(goal->update, change);
        }
        /* After an error, another request may have the units. */
        if ((!has_jobs && !has_inherited) || goal->update->result.error < 0)
                return 0;
        r = has_jobs ? read_complete(&rest, diag) : 0;
        r = r ?: find_rest(&rest, diag);
        folder_done(&rest.complete);
        return r ?: way_back_compare(goal->update, ret_intent, diag);
}

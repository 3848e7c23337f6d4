/* SPDX-License-Identifier: Apache-2.0 */

/* The goal of a deployment, in the fleetctl that the leader runs for it.
 *
 * A service that migrates its data when it starts may refuse to run its former version. If another
 * service has made the deployment fail, the way back would then cause an outage. So such a service
 * keeps the newer version, provided that this one passes its checks.
 *
 * While its database is down, a service fails with any version, and only a later try can tell which one
 * works. So the leader repeats the way back for the services that it has left down. */

#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/deadline.h"
#include "fleetctl/release/deployment.h"
#include "fleetctl/release/obstacles.h"
#include "fleetctl/rollout/left-down.h"
#include "fleetctl/update/goal.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/oneshot.h"

typedef struct DeployGoal {
        Goal goal;
        Deployment read; /* by the last finder; its intent may be gone */
        StrList tried;   /* the services whose newer version this process has considered */
} DeployGoal;

static Deployment *deployment_of(Goal *goal) {
        return &container_of(goal, DeployGoal, goal)->read;
}

static int read_deployment(Goal *goal, Intent *intent, Diag *diag) {
        Deployment *deployment = deployment_of(goal);

        deployment_done(deployment);
        *deployment = (Deployment){ goal->update->cli->client, &goal->update->record, intent };
        return deployment_read(deployment, diag);
}

static bool is_failing_service(const Change *change) {
        if (change_has_left_down(change))
                return true;
        /* Each connection starts it again, so being up does not outweigh its verdict. */
        if (change->workload == WORKLOAD_ON_DEMAND)
                return change_has_failed(change) ||
                       (change->is_marked && change->health != HEALTH_IDLE);
        return change->workload == WORKLOAD_SERVICE && change->desired == JOB_STATE_LAUNCHED &&
               (health_is_failing(change->health) || change_is_skipped_oneshot(change));
}

/* A kept value outlasts the record of its release. */
static bool has_value_of_failure(const Deployment *deployment, const Change *change) {
        return deployment_has_rejected_value(deployment, change->current) ||
               deployment_has_kept_value(deployment, change->current);
}

/* Returns -EHOSTDOWN with a message if a service fails although the update with this number has taken
 * it back, or could not be taken back at all. */
static int check_taken_back(const Deployment *deployment, uint64_t number, Diag *diag) {
        static const char advice[] =
                "Deploy a version that works, or remove the cause and deploy the former or the failed one";
        const Changes *changes = &deployment->intent->changes;
        int r = 0;

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items) {
                const bool was_taken_back = (number > 0 && change->current->update == number) ||
                                            strlist_has(&deployment->update->progress.pending,
                                                        service_name(change->name).text);

                if (was_taken_back && is_failing_service(change))
                        return diag_set(diag, -EHOSTDOWN,
                                        "%s fails with its former version, too. %s", change->name,
                                        advice);
                if (r == 0 && has_value_of_failure(deployment, change))
                        r = diag_set(diag, -EHOSTDOWN,
                                     "%s keeps the version of a failed deployment. %s",
                                     service_name(change->name).text, advice);
        }
        return r;
}

static void store_kept(const Update *update, const Deployment *deployment, const StrList *kept) {
        if (!strlist_equals(kept, &deployment->releases.kept))
                release_log_set_kept(update->cli, update->record.set, kept);
}

/* A service that cannot work may be starting just now, or be up between two crashes. */
static bool is_still_pending(const Update *update, const Change *change) {
        return strlist_has(&update->record.progress.pending, service_name(change->name).text) &&
               change->workload == WORKLOAD_SERVICE && change->desired == JOB_STATE_LAUNCHED &&
               !unit_is_remaining_oneshot(change->file) && change_has_state(change) &&
               (change->is_marked || change->is_unconfirmed || change->health == HEALTH_STARTING ||
                change->health == HEALTH_STOPPING || change->is_stopped);
}

/* A deployment that succeeds ends their retries, so they must pass even if it does not change them. */
static void try_pending(const Update *update, const Changes *changes) {
        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items)
                if (change->kind == CHANGE_NONE && is_still_pending(update, change)) {
                        change->kind = CHANGE_STATE;
                        change->is_tried = true;
                }
}

/* A deployment that changes nothing has nothing to take back, so it is refused instead. */
static int check_running(const Goal *goal, const Intent *intent, Diag *diag) {
        _cleanup_(rollout_result_done) RolloutResult result = { 0 };

        if (rollout_check(goal->update->cli, &intent->changes, &intent->cluster, &goal->policy,
                          &result) == EXIT_OK)
                return 0;
        return diag_set(diag, result.error ?: -EHOSTDOWN, "%s", result.why.message);
}

static int check_goal(Goal *goal, Intent *intent, Diag *diag) {
        const Deployment *deployment = deployment_of(goal);
        const UpdateRecord *record = deployment->update;
        const bool brings_content = changes_count(&intent->changes, CHANGE_CONTENT) > 0;
        int r = 0;

        /* Once it has begun, only the rollout can tell what has to be taken back. */
        if (record->values.n_items > 0 && brings_content && record->progress.release == 0)
                r = obstacles_check(deployment->client, intent, diag);
        if (record->values.n_items == 0 && !brings_content &&
            (goal->stage == GOAL_PASSED || !release_is_unfinished(deployment->releases.outcome)))
                r = check_taken_back(deployment, deployment->releases.update, diag);
        if (r < 0 || (goal->stage == GOAL_PASSED && !brings_content))
                return r;
        try_pending(goal->update, &intent->changes);
        /* The way back is stored before anything changes. */
        r = update_save(goal->update, diag);
        if (r == 0 && changes_are_none(&intent->changes))
                r = check_running(goal, intent, diag);
        return r;
}

static int find_goal(Goal *goal, Intent *ret_intent, Diag *diag) {
        const ReleasesRecord *releases = &deployment_of(goal)->releases;
        UpdateProgress *progress = &goal->update->record.progress;
        const int r = read_deployment(goal, ret_intent, diag)
                              ?: deployment_find_goal(deployment_of(goal), diag)
                              ?: check_goal(goal, ret_intent, diag);

        /* A refused deployment still has to take back an unfinished one that it has replaced. */
        if (r < 0 && !is_transient(r) && releases_is_deployed(releases) &&
            release_is_unfinished(releases->outcome))
                progress->release = progress->release ?: releases->to;
        return r;
}

static int roll_out(Goal *goal, Intent *intent) {
        const UpdateRecord *record = &goal->update->record;

        if (record->values.n_items == 0 && changes_are_none(&intent->changes) &&
            !release_is_unfinished(deployment_of(goal)->releases.outcome)) {
                (void)puts("The last deployment has been taken back already, so nothing changes.");
                return goal_roll_out(goal, intent);
        }
        if (record->is_rollback)
                way_back_spare_jobs(&intent->changes);
        for (size_t i = 0; i < intent->folder.warnings.n_items; i++)
                cli_warn("%s", intent->folder.warnings.items[i]);
        intent_print(goal->update->cli, intent);
        return roll_out_release(goal, intent);
}

/* No service keeps a value of the variables that all have got now. */
static void complete(Update *update, const Deployment *deployment) {
        const StrList *before = &deployment->releases.kept;
        _cleanup_(strlist_done) StrList kept = { 0 };

        FOREACH_IN_ARRAY (char *, entry, before->items, before->n_items)
                if (strchr(*entry, ' ') &&
                    !variables_find(&update->record.values, strchr(*entry, ' ') + 1))
                        xstrlist_add(&kept, *entry);
        store_kept(update, deployment, &kept);
        strlist_done(&update->record.progress.pending);
}

/* --- the way back --- */

/* Has an on-demand service run since the deployment began? It may have upgraded its data. */
static bool has_run_newer(const Deployment *deployment, const Change *change) {
        size_t n_states;
        const UnitState *states = states_of_unit(&deployment->intent->cluster.states, change->name,
                                                 &n_states);

        if (deployment->base == deployment->releases.releases ||
            change->workload != WORKLOAD_ON_DEMAND || change->kind != CHANGE_CONTENT)
                return false;
        FOREACH_IN_ARRAY (const UnitState, state, states, n_states)
                if (state->facts.ended_s >= deployment->base[-1].at_s)
                        return true;
        return false;
}

static int find_way_back(Goal *goal, Intent *ret_intent, Diag *diag) {
        const Changes *changes = &ret_intent->changes;
        int r;

        client_want_facts(goal->update->cli->client);
        r = read_deployment(goal, ret_intent, diag) ?: deployment_find_way_back(deployment_of(goal), diag)
                    ?: way_back_compare(goal->update, ret_intent, diag);
        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items)
                change->is_tried = has_run_newer(deployment_of(goal), change);
        return r;
}

/* Lets the way back of a service that is down lead to its newer version, once; and to the former one
 * again if that fails, too. Returns 1 if the way back has changed, 0, or a negative errno. */
static int redirect_service(const Deployment *deployment, const char *service, StrList *tried,
                            Diag *diag) {
        const bool was_tried = strlist_has(tried, service);
        int r;

        xstrlist_add_once(tried, service);
        xstrlist_add_once(&deployment->update->progress.pending, service);
        if (deployment_lead_to_former(deployment->update, service)) {
                (void)printf("%s fails with both versions, so it gets the former one.\n", service);
                return 1;
        }
        r = was_tried ? 0 : deployment_lead_to_newer(deployment, service, diag);
        if (r > 0)
                (void)printf("%s fails with its former version, so it gets the newer one again.\n",
                             service);
        return r;
}

static bool redirect(Goal *goal) {
        _cleanup_(intent_done) Intent intent = { 0 };
        StrList *tried = &container_of(goal, DeployGoal, goal)->tried;
        Update *update = goal->update;
        const StrList *down = &update->result.down;
        bool has_changed = false;
        Diag diag = { 0 };
        int r = goal_read(goal, find_way_back, &intent, &diag);

        for (size_t i = 0; r >= 0 && i < down->n_items; i++) {
                r = redirect_service(deployment_of(goal), down->items[i], tried, &diag);
                has_changed |= r > 0;
        }
        if (r >= 0 && has_changed)
                r = update_save(update, &diag);
        if (r < 0)
                (void)update_fail(update, "Cannot take the deployment back", r, &diag);
        return r == 0 && has_changed;
}

/* A template or a stopped instance gets no verdict from a rollout. Without one, the next deployment's
 * way back would part it from the running instances. A kept version that is down now is accepted, too,
 * or a revert would pass over it for one that is still older than the data. */
static void accept_kept(const Update *update, const Deployment *deployment) {
        const Changes *changes = &deployment->intent->changes;
        _cleanup_(freep) VersionVerdict *verdicts = xcalloc(changes->n_items, sizeof(*verdicts));
        _cleanup_(strlist_done) StrList names = { 0 };

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items) {
                if (!change->is_marked || change->kind == CHANGE_CONTENT ||
                    !has_value_of_failure(deployment, change))
                        continue;
                memcpy(verdicts[names.n_items].hash, change->becomes, UNIT_HASH_BYTES);
                xstrlist_add(&names, change->name);
        }
        (void)client_put_verdicts(update->cli->client, &names, verdicts, &(Diag){ 0 });
}

/* A oneshot is not retried, since it may be a migration. */
static bool needs_retry(const Update *update, const Change *change) {
        const ServiceName service = service_name(change->name);
        const UpdateRecord *record = &update->record;

        if (unit_name_is_template(change->name) || unit_runs_once(change->file) ||
            unit_is_remaining_oneshot(change->file))
                return false;
        if (strlist_has(&update->result.down, service.text))
                return true;
        /* It is not back yet, as when its way back would have stopped too many users. */
        if (change->kind == CHANGE_CONTENT &&
            (!update_is_retried(record) || way_back_concerns(update, change)))
                return true;
        if (change->workload != WORKLOAD_SERVICE || !way_back_concerns(update, change))
                return false;
        /* It may lack one of those. */
        if (update->result.down.n_items > 0 && (is_failing_service(change) || change->is_stopped))
                return true;
        /* It may have been stopped since its failure, or have lost its machine. */
        return strlist_has(&record->progress.pending, service.text) &&
               (change->is_marked || is_failing_service(change)) && !health_is_up(change->health) &&
               !deployment_leads_to_newer(record, change->name);
}

static void note_pending(Update *update, const Changes *changes) {
        UpdateRecord *record = &update->record;
        StrList pending = { 0 };

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (change->file && needs_retry(update, change))
                        xstrlist_add_once(&pending, service_name(change->name).text);
        FOREACH_IN_ARRAY (char *, service, record->services.items, record->services.n_items)
                if (!strlist_has(&pending, *service))
                        deployment_forget_newer(record, *service);
        strlist_done(&record->progress.pending);
        record->progress.pending = pending;
}

/* Records the versions that are kept, and what the leader has to retry. Returns as check_taken_back(),
 * or another negative errno with a message. */
static int end_way_back(Goal *goal, Diag *diag) {
        _cleanup_(strlist_done) StrList kept = { 0 };
        _cleanup_(intent_done) Intent intent = { 0 };
        const Deployment *deployment = deployment_of(goal);
        Update *update = goal->update;
        const int r = goal_read(goal, find_way_back, &intent, diag);

        if (r < 0)
                return r;
        accept_kept(update, deployment);
        deployment_list_kept(deployment, &kept);
        store_kept(update, deployment, &kept);
        note_pending(update, &intent.changes);
        return check_taken_back(deployment, update->record.number, diag);
}

static void report_failure(Goal *goal) {
        Update *update = goal->update;
        const UpdateRecord *record = &update->record;
        Diag diag = { 0 };
        const int r = end_way_back(goal, &diag);

        strlist_done(&update->result.unfinished);
        must(strlist_copy(record->progress.failed.n_items > 0 ? &record->progress.failed
                                                              : &record->services,
                          &update->result.unfinished));
        if (goal->stage != GOAL_TAKEN_BACK)
                (void)cli_fail(
                        "The deployment has failed, and not all of it could be taken back. Deploy a version that works, or try again: fleetctl deploy --set=%s --rollback",
                        record->set);
        else if (r < 0)
                (void)cli_fail("The deployment has failed, and %s.", diag_cause(&diag, r));
        else
                (void)cli_fail("The deployment has failed, and was taken back.");
}

/* Repeats the way back, unless an admin has completed another release since, or has begun one. */
static int retry(Goal *goal) {
        _cleanup_(releases_record_done) ReleasesRecord releases = { 0 };
        Update *update = goal->update;
        UpdateRecord *record = &update->record;
        Diag diag = { 0 };
        const int r = releases_get(update->cli->client, record->set, 0, &releases, &diag);
        const Release *base = releases_complete(&releases, 0);

        if (r < 0)
                return update_fail(update, "Cannot take the deployment back", r, &diag);
        strlist_done(&record->failures);
        if (record->state != UPDATE_FAILED || !base || base->number != record->progress.base)
                strlist_done(&record->progress.pending);
        if (record->progress.pending.n_items > 0 && !release_is_unfinished(releases.outcome))
                way_back(goal);
        if (goal->stage >= GOAL_FAILED)
                (void)end_way_back(goal, &diag);
        return EXIT_FAILED;
}

static void schedule_retry(UpdateRecord *record) {
        const uint32_t pause_s = MIN(2 * record->retry_s, UPDATE_RETRY_MAX_S)
                                         ?: UPDATE_RETRY_FIRST_S;

        record->retry_s = record->progress.pending.n_items > 0 ? pause_s : 0;
        if (record->retry_s > 0)
                record->n_tries = 1;
}

static int deploy(Goal *goal) {
        Update *update = goal->update;
        const UpdateRecord *record = &update->record;
        Diag diag = { 0 };
        int r;

        update_watch(update, "The deployment is interrupted");
        r = update_await_later(update->cli->client, record, &diag);
        if (r < 0)
                return update_fail(update, "Stopped", r, &diag);
        if (update_is_retried(record))
                return retry(goal);
        /* It pauses only if it was stopped before its first plan, or was stored by 2.3.0. */
        if (record->state == UPDATE_PAUSING)
                goal->stage = GOAL_FAILED;
        /* Without values it only takes back another, so a revert would bring back what has failed. */
        goal->policy.on_failure = record->values.n_items > 0 ? FAILURE_REVERTS_ALL
                                                             : FAILURE_STOPS_SERVICE;
        (void)goal_pursue(goal);
        if (goal->stage == GOAL_REACHED)
                complete(update, deployment_of(goal));
        else if (goal->stage != GOAL_STOPPED)
                report_failure(goal);
        return goal->stage == GOAL_REACHED ? EXIT_OK : EXIT_FAILED;
}

int carry_out_deployment(Update *update) {
        DeployGoal self = { { update, update_policy(update), .find = find_goal,
                              .roll_out = roll_out, .find_way_back = find_way_back,
                              .redirect = redirect, .is_unattended = true } };
        const int code = deploy(&self.goal);

        deployment_done(&self.read);
        strlist_done(&self.tried);
        schedule_retry(&update->record);
        return code;
}

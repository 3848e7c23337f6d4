/* SPDX-License-Identifier: Apache-2.0 */

/* A deployment, in the fleetctl that the leader runs for it:
 *
 *     wait for admins' updates ─> plan ─> roll out ─┬─> complete
 *                                  ^                ├─> take back ─> failed
 *                                  └────────────────┘
 *
 * It plans again until no unit lacks the new values, since an admin may have stopped or added one
 * meanwhile. A new owner begins in the same way, unless the record says that it is being taken back.
 *
 * A service that migrates its data when it starts may refuse to run its former version. If another
 * service has made the deployment fail, the way back would then cause an outage. So such a service
 * keeps the newer version, provided that this one passes its checks.
 *
 * While its database is down, a service fails with any version, and only a later try can tell which one
 * works. So the leader repeats the way back for the services that it has left down. It also retries
 * the copies that systemd has restarted with them, whatever the outcome of the deployment. */

#include <limits.h>
#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/access.h"
#include "fleetctl/release/deployment.h"
#include "fleetctl/release/obstacles.h"
#include "fleetctl/rollout/left-down.h"
#include "fleetctl/update/update.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/oneshot.h"

enum { ROUNDS_MAX = 5 }; /* in each direction */

/* How a round of planning and rolling out has ended. */
typedef enum Round {
        ROUND_AGAIN,  /* another request has come between */
        ROUND_PASSED, /* the next plan shows whether that was all */
        ROUND_COMPLETE,
        ROUND_FAILED,
        ROUND_STOPPED, /* it has changed nothing, or somebody else has the units now */
} Round;

static int plan(Update *update, Deployment *deployment,
                int (*find)(Deployment *deployment, Diag *diag), Diag *diag) {
        bool is_current;
        int r;

        update_beat_while_reading(update, true);
        is_current = client_await_reports(update->cli->client);
        r = deployment_read(deployment, diag);
        /* The store may have come back during the read. */
        if (r == 0 && !is_current && client_await_reports(update->cli->client))
                r = deployment_read(deployment, diag);
        r = r ?: find(deployment, diag);
        update_beat_while_reading(update, false);
        return r;
}

/* Once it has begun, only the rollout can tell what has to be taken back. */
static int find_goal(Deployment *deployment, Diag *diag) {
        const UpdateRecord *record = deployment->update;
        const int r = deployment_find_goal(deployment, diag);

        if (r < 0 || record->progress.release > 0 || record->values.n_items == 0 ||
            changes_count(&deployment->intent.changes, CHANGE_CONTENT) == 0)
                return r;
        return obstacles_check(deployment->client, &deployment->intent, diag);
}

/* A refused deployment still has to take back an unfinished one that it has replaced. */
static Round refuse(Update *update, const ReleasesRecord *releases, int error, const Diag *diag) {
        UpdateProgress *progress = &update->record.progress;
        const bool has_begun = progress->release > 0 || (releases_is_deployed(releases) &&
                                                         release_is_unfinished(releases->outcome));

        update->result.has_passed = false;
        (void)update_fail(update, has_begun ? "Stopped" : "Nothing was changed", error, diag);
        if (!has_begun || update_is_handed_over(update))
                return ROUND_STOPPED;
        progress->release = progress->release ?: releases->to;
        return ROUND_FAILED;
}

/* Copies that were down before and still are do not fail a deployment, or one instance without a
 * machine would block them all. But each job must have run. */
static Round judge(const Update *update, const Changes *changes) {
        const RolloutResult *result = &update->result;

        if (update_is_handed_over(update) || result->error == -ECANCELED)
                return ROUND_STOPPED;
        if (!result->has_failed && (result->error == -EREMOTEIO || result->error == -ESTALE))
                return ROUND_AGAIN;
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (change->workload == WORKLOAD_JOB && !change_has_run(change) &&
                    strlist_has(&result->unfinished, service_name(change->name).text))
                        return ROUND_FAILED;
        return result->has_passed && !result->has_failed ? ROUND_PASSED : ROUND_FAILED;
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
        const Changes *changes = &deployment->intent.changes;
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

/* The way back takes the deployment's own services that a rollout has left down as users. */
static void note_users(Update *update) {
        const StrList *users = &update->result.users;

        FOREACH_IN_ARRAY (char *, service, users->items, users->n_items)
                if (strlist_has(&update->record.services, *service))
                        xstrlist_add_once(&update->record.progress.pending, *service);
}

/* Returns as rollout_recover(). */
static int recover(Update *update, RecoveryScope scope, Diag *diag) {
        const RolloutPolicy policy = update_policy(update);

        return rollout_recover(update->cli, &policy, scope, diag);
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

/* Without a rollout, nothing else would notice what earlier deployments have left down. Returns
 * -EHOSTDOWN with a message if there is such a unit. */
static int check_left_down(Update *update, const Changes *changes, Diag *diag) {
        int r;

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (is_still_pending(update, change))
                        return diag_set(
                                diag, -EHOSTDOWN,
                                "%s has not passed since the last deployment failed; see: fleetctl why %s",
                                change->name, change->name);
        r = recover(update, RECOVER_MISSING, diag);
        return r == RECOVERY_E_DOWN ? -EHOSTDOWN : r;
}

/* No service keeps a value of the variables that all have got now. */
static Round complete(const Update *update, const Deployment *deployment) {
        const StrList *before = &deployment->releases.kept;
        _cleanup_(strlist_done) StrList kept = { 0 };

        FOREACH_IN_ARRAY (char *, entry, before->items, before->n_items)
                if (strchr(*entry, ' ') &&
                    !variables_find(&update->record.values, strchr(*entry, ' ') + 1))
                        xstrlist_add(&kept, *entry);
        store_kept(update, deployment, &kept);
        return ROUND_COMPLETE;
}

static Round roll_forward(Update *update, Round last) {
        _cleanup_(deployment_done) Deployment deployment = { update->cli->client, &update->record };
        Intent *intent = &deployment.intent;
        Diag diag = { 0 };
        int r = plan(update, &deployment, find_goal, &diag);

        if (r == 0 && last == ROUND_PASSED &&
            changes_count(&intent->changes, CHANGE_CONTENT) == 0) {
                if (update->record.values.n_items == 0)
                        r = check_taken_back(&deployment, 0, &diag);
                if (r == 0)
                        return complete(update, &deployment);
        }
        /* The way back is stored before anything changes. */
        r = r ?: update_save(update, &diag);
        if (r < 0)
                return refuse(update, &deployment.releases, r, &diag);
        if (update->record.values.n_items == 0 &&
            !release_is_unfinished(deployment.releases.outcome) &&
            changes_count(&intent->changes, CHANGE_CONTENT) == 0) {
                r = check_taken_back(&deployment, deployment.releases.update, &diag)
                            ?: check_left_down(update, &intent->changes, &diag);
                if (r < 0)
                        return refuse(update, &deployment.releases, r, &diag);
                (void)puts("The last deployment has been taken back already, so nothing changes.");
                return ROUND_COMPLETE;
        }

        if (update->record.is_rollback)
                take_back_spare_jobs(&intent->changes);
        try_pending(update, &intent->changes);
        update_adapt_changes(update, &intent->changes);
        r = changes_are_none(&intent->changes) ? check_left_down(update, &intent->changes, &diag)
                                               : 0;
        if (r < 0)
                return refuse(update, &deployment.releases, r, &diag);
        for (size_t i = 0; i < intent->folder.warnings.n_items; i++)
                cli_warn("%s", intent->folder.warnings.items[i]);
        intent_print(update->cli, intent);
        (void)carry_out_apply(update, intent);
        return judge(update, &intent->changes);
}

/* Returns as take_back(). */
static int roll_back_once(Update *update, bool is_repeated) {
        _cleanup_(deployment_done) Deployment deployment = { update->cli->client, &update->record };
        Diag diag = { 0 };
        const int r = plan(update, &deployment, deployment_find_way_back, &diag);

        if (r == 0 && deployment.base > deployment.releases.releases)
                update->deployed_s = deployment.base[-1].at_s;
        if (r == 0)
                return take_back(update, &deployment.intent, is_repeated);
        (void)update_fail(update, "Cannot take the deployment back", r, &diag);
        return r;
}

/* Likewise. It gives up once a round gains nothing: the former version fails too. */
static int roll_back(Update *update) {
        int n_left = INT_MAX;

        for (size_t i = 0; i < ROUNDS_MAX; i++) {
                const int r = roll_back_once(update, i > 0);

                note_users(update);
                if (r == 0 || r == n_left || update_is_handed_over(update))
                        return r;
                n_left = r;
        }
        return n_left;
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

/* Returns whether the way back has changed for any service that it has left down. */
static bool redirect(Update *update, StrList *tried) {
        _cleanup_(deployment_done) Deployment deployment = { update->cli->client, &update->record };
        const StrList *down = &update->result.down;
        bool has_changed = false;
        Diag diag = { 0 };
        int r = down->n_items > 0 ? plan(update, &deployment, deployment_find_way_back, &diag) : 0;

        for (size_t i = 0; r >= 0 && i < down->n_items; i++) {
                r = redirect_service(&deployment, down->items[i], tried, &diag);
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
        const Changes *changes = &deployment->intent.changes;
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
        /* Its way back would have stopped further users. */
        if (update->result.users.n_items > 0 && change->kind == CHANGE_CONTENT)
                return true;
        if (change->workload != WORKLOAD_SERVICE || !take_back_concerns(update, change))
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

/* For a pending service, the way back decides which version is started. */
static int recover_others(Update *update, RecoveryScope scope, Diag *diag) {
        UpdateProgress *progress = &update->record.progress;

        for (size_t i = progress->dependents.n_items; i-- > 0;) {
                const char *entry = progress->dependents.items[i];

                if (strlist_has(&progress->pending, service_name(dependent_name(entry).unit).text))
                        dependent_forget(progress, entry);
        }
        return recover(update, scope, diag);
}

static void end_way_back(Update *update, bool is_whole) {
        _cleanup_(strlist_done) StrList kept = { 0 };
        _cleanup_(deployment_done) Deployment deployment = { update->cli->client, &update->record };
        Diag diag = { 0 }, why = { 0 };
        int r = plan(update, &deployment, deployment_find_way_back, &diag);

        r = r
                    ?: intent_find_changes(&deployment.intent,
                                           (ChangesOptions){ .leaves_jobs = true }, &diag);
        if (r == 0) {
                accept_kept(update, &deployment);
                deployment_list_kept(&deployment, &kept);
                store_kept(update, &deployment, &kept);
                note_pending(update, &deployment.intent.changes);
        }
        if (update_is_retried(&update->record))
                return;
        if (recover_others(update, RECOVER_AWAITED, &why) == RECOVERY_E_DOWN)
                (void)cli_fail("Unit %s", why.message);
        if (!is_whole)
                return;
        r = r ?: check_taken_back(&deployment, update->record.number, &diag);
        if (r < 0)
                (void)cli_fail("The deployment has failed, and %s.", diag_cause(&diag, r));
        else
                (void)cli_fail("The deployment has failed, and was taken back.");
}

/* Returns as roll_back(). */
static int go_back(Update *update) {
        _cleanup_(strlist_done) StrList tried = { 0 };
        int r;

        client_want_facts(update->cli->client);
        do
                r = roll_back(update);
        while (r >= 0 && !update_is_handed_over(update) && redirect(update, &tried));
        if (r >= 0 && !update_is_handed_over(update))
                end_way_back(update, r == 0);
        return r;
}

static int fail(Update *update) {
        const UpdateProgress *progress = &update->record.progress;
        RolloutResult *result = &update->result;
        Diag diag = { 0 };
        int r;

        note_users(update);
        r = update_tell(update, UPDATE_EVENT_REVERT, &diag);
        if (r < 0)
                return update_fail(update, "Stopped", r, &diag);
        r = go_back(update);
        if (update_is_handed_over(update))
                return EXIT_FAILED;

        result->has_failed = true;
        strlist_done(&result->unfinished);
        must(strlist_copy(progress->failed.n_items > 0 ? &progress->failed
                                                       : &update->record.services,
                          &result->unfinished));
        if (r == 0)
                return EXIT_FAILED;
        return cli_fail(
                "The deployment has failed, and not all of it could be taken back. Deploy a version that works, or try again: fleetctl deploy --set=%s --rollback",
                update->record.set);
}

/* Repeats the way back, unless an admin has completed another release since, or has begun one. That
 * release knows nothing of the dependent copies, so they are tried in any case. */
static int retry(Update *update) {
        _cleanup_(releases_record_done) ReleasesRecord releases = { 0 };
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
                (void)go_back(update);
        if (!update_is_handed_over(update))
                (void)recover_others(update, RECOVER_ALL, &diag);
        return EXIT_FAILED;
}

static void schedule_retry(UpdateRecord *record) {
        const uint32_t pause_s = MIN(2 * record->retry_s, UPDATE_RETRY_MAX_S)
                                         ?: UPDATE_RETRY_FIRST_S;

        record->retry_s = record->progress.pending.n_items + record->progress.dependents.n_items > 0
                                  ? pause_s
                                  : 0;
        if (record->retry_s > 0)
                record->n_tries = 1;
}

static int deploy(Update *update) {
        const UpdateRecord *record = &update->record;
        Round round = ROUND_AGAIN;
        Diag diag = { 0 };
        int r;

        update_watch(update, "The deployment is interrupted");
        r = update_await_later(update->cli->client, record, &diag);
        if (r < 0)
                return update_fail(update, "Stopped", r, &diag);
        if (update_is_retried(record))
                return retry(update);
        /* It pauses only if it was stopped before its first plan, or was stored by 2.3.0. */
        if (record->progress.is_reverting || record->state == UPDATE_PAUSING)
                return fail(update);

        for (size_t i = 0; i < ROUNDS_MAX && (round == ROUND_AGAIN || round == ROUND_PASSED); i++)
                round = roll_forward(update, round);
        if (round == ROUND_COMPLETE)
                return EXIT_OK;
        return round == ROUND_STOPPED ? EXIT_FAILED : fail(update);
}

int carry_out_deployment(Update *update) {
        const int code = deploy(update);

        if (code == EXIT_OK)
                strlist_done(&update->record.progress.pending);
        schedule_retry(&update->record);
        return code;
}

/* SPDX-License-Identifier: Apache-2.0 */

/* A deployment, in the fleetctl that the leader runs for it:
 *
 *     wait for admins' updates ─> plan ─> roll out ─┬─> complete
 *                                  ^                ├─> take back ─> failed
 *                                  └────────────────┘
 *
 * It plans again until no unit lacks the new values, since an admin may have stopped or added one
 * meanwhile. A new owner begins in the same way, unless the record says that it is being taken back. */

#include <limits.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/plan/contents.h"
#include "fleetctl/release/deployment.h"
#include "fleetctl/rollout/step.h"
#include "fleetctl/ssh/argv.h"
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
        int r;

        update_beat_while_reading(update, true);
        r = deployment_read(deployment, diag) ?: find(deployment, diag);
        update_beat_while_reading(update, false);
        return r;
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
                if (change->workload == WORKLOAD_JOB && !change->has_run &&
                    strlist_has(&result->unfinished, service_name(change->name).text))
                        return ROUND_FAILED;
        return result->has_passed && !result->has_failed ? ROUND_PASSED : ROUND_FAILED;
}

/* Returns -EHOSTDOWN with a message if a service fails although this update has taken it back. */
static int check_taken_back(const Deployment *deployment, uint64_t number, Diag *diag) {
        const Changes *changes = &deployment->intent.changes;

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (number > 0 && change->current->update == number &&
                    change->workload == WORKLOAD_SERVICE && change->desired == JOB_STATE_LAUNCHED &&
                    (health_is_failing(change->health) || change_is_skipped_oneshot(change)))
                        return diag_set(
                                diag, -EHOSTDOWN,
                                "%s fails with its former version, too. Deploy a version that works, or remove the cause and deploy the former one",
                                change->name);
        return 0;
}

static Round roll_forward(Update *update, Round last) {
        _cleanup_(deployment_done) Deployment deployment = { update->cli->client, &update->record };
        Intent *intent = &deployment.intent;
        Diag diag = { 0 };
        int r = plan(update, &deployment, deployment_find_goal, &diag);

        if (r == 0 && last == ROUND_PASSED && changes_count(&intent->changes, CHANGE_CONTENT) == 0)
                return ROUND_COMPLETE;
        /* The way back is stored before anything changes. */
        r = r ?: update_save(update, &diag);
        if (r < 0)
                return refuse(update, &deployment.releases, r, &diag);
        if (update->record.values.n_items == 0 &&
            !release_is_unfinished(deployment.releases.outcome) &&
            changes_count(&intent->changes, CHANGE_CONTENT) == 0) {
                r = check_taken_back(&deployment, deployment.releases.update, &diag);
                if (r < 0)
                        return refuse(update, &deployment.releases, r, &diag);
                (void)puts("The last deployment has been taken back already, so nothing changes.");
                return ROUND_COMPLETE;
        }

        if (update->record.is_rollback)
                take_back_spare_jobs(&intent->changes);
        update_adapt_changes(update, &intent->changes);
        for (size_t i = 0; i < intent->folder.warnings.n_items; i++)
                cli_warn("%s", intent->folder.warnings.items[i]);
        intent_print(update->cli, intent);
        (void)carry_out_apply(update, intent);
        return judge(update, &intent->changes);
}

/* Returns as take_back(). If nothing was left to do, it tells the user how the deployment has ended. */
static int roll_back(Update *update, bool is_repeated) {
        _cleanup_(deployment_done) Deployment deployment = { update->cli->client, &update->record };
        Diag diag = { 0 };
        int r = plan(update, &deployment, deployment_find_way_back, &diag);

        if (r != 0) {
                (void)update_fail(update, "Cannot take the deployment back", r, &diag);
                return r;
        }
        r = take_back(update, &deployment.intent, is_repeated);
        if (r != 0 || update_is_handed_over(update))
                return r;
        r = check_taken_back(&deployment, update->record.number, &diag);
        if (r < 0)
                (void)cli_fail("The deployment has failed, and %s.", diag_cause(&diag, r));
        else
                (void)cli_fail("The deployment has failed, and was taken back.");
        return 0;
}

/* Is it a launched service of the set with a copy that has failed, or has stopped with another unit? */
static bool is_left_down(const Deployment *deployment, const Unit *unit) {
        size_t n_states;
        const UnitState *states = states_of_unit(&deployment->intent.cluster.states, unit->name,
                                                 &n_states);

        if (unit_desired(unit) != JOB_STATE_LAUNCHED || !unit->options ||
            unit_runs_once(unit->options) || !contents_get(&deployment->contents, unit->name))
                return false;
        FOREACH_IN_ARRAY (const UnitState, state, states, n_states)
                if (state->is_stopped ||
                    health_is_failing(unit_state_health(state, EXPECT_START).health))
                        return true;
        return false;
}

/* Is it a oneshot of this update that has ExecStop=, and had a rejected content before this one? */
static bool is_returned_oneshot(const Update *update, const Unit *unit) {
        _cleanup_(unit_versions_done) UnitVersions versions = { 0 };

        if (unit->update != update->record.number || !unit_is_oneshot_service(unit->options) ||
            unit_is_remaining_oneshot(unit->options))
                return false;
        return client_get_versions(update->cli->client, unit->name, &versions, &(Diag){ 0 }) == 0 &&
               versions.n_versions > 1 && versions.versions[1].has_failed;
}

/* A oneshot with ExecStop= is never skipped, so its users are down if its former version fails. The
 * rejected version may bring them back, but may as well be what has broken the deployment: a wrong
 * firewall rule starts without an error. So only an admin returns to it. */
static void advise_on_oneshots(Update *update) {
        _cleanup_(deployment_done) Deployment deployment = { update->cli->client, &update->record };
        _cleanup_(strlist_done) StrList oneshots = { 0 }, users = { 0 };
        _cleanup_(buf_done) Buf command = xbuf_make();
        const Page *units = &deployment.intent.cluster.units;

        if (plan(update, &deployment, deployment_find_way_back, &(Diag){ 0 }) != 0)
                return;
        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units) {
                if (!is_left_down(&deployment, unit))
                        continue;
                if (is_returned_oneshot(update, unit))
                        xstrlist_add(&oneshots, unit->name);
                else
                        xstrlist_add(&users, unit->name);
        }
        if (oneshots.n_items == 0 || users.n_items == 0)
                return;
        xbuf_append_string(&command, "fleetctl rollback --to=1 ");
        must(shell_quote_all(&command, &oneshots));
        xbuf_append_string(&command, " && fleetctl start ");
        must(shell_quote_all(&command, &users));
        (void)cli_fail(
                "Units are down with %s. If its rejected version works, an admin can bring them back with it: %s",
                oneshots.items[0], command.data);
}

static int fail(Update *update) {
        const UpdateProgress *progress = &update->record.progress;
        RolloutResult *result = &update->result;
        Diag diag = { 0 };
        int r = update_tell(update, UPDATE_EVENT_REVERT, &diag), n_left = INT_MAX;

        if (r < 0)
                return update_fail(update, "Stopped", r, &diag);
        /* Give up once a round gains nothing: the former version fails too. */
        for (size_t i = 0; i < ROUNDS_MAX; i++) {
                r = roll_back(update, i > 0);
                if (update_is_handed_over(update))
                        return EXIT_FAILED;
                if (r == 0 || r == n_left)
                        break;
                n_left = r;
        }
        advise_on_oneshots(update);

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

int carry_out_deployment(Update *update) {
        const UpdateRecord *record = &update->record;
        Round round = ROUND_AGAIN;
        Diag diag = { 0 };
        int r;

        update_watch(update, "The deployment is interrupted");
        r = update_await_later(update->cli->client, record, &diag);
        if (r < 0)
                return update_fail(update, "Stopped", r, &diag);
        /* It pauses only if it was stopped before its first plan, or by a daemon of 2.3.0. */
        if (record->progress.is_reverting || record->state == UPDATE_PAUSING)
                return fail(update);

        for (size_t i = 0; i < ROUNDS_MAX && (round == ROUND_AGAIN || round == ROUND_PASSED); i++)
                round = roll_forward(update, round);
        if (round == ROUND_COMPLETE)
                return EXIT_OK;
        return round == ROUND_STOPPED ? EXIT_FAILED : fail(update);
}

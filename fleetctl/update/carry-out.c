/* SPDX-License-Identifier: Apache-2.0 */

/* Runs the rollout of an apply or a rollback, and records its release before and afterwards. Used both
 * by the user's command and by the fleetctl that the leader runs after a takeover.
 *
 * An update that is pausing does not take ownership of the set's releases, since a later update may own
 * them. It only records the outcome of its own release. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/release/rollback.h"
#include "fleetctl/units/lost.h"
#include "fleetctl/update/goal.h"
#include "lib/base/collections/foreach.h"

static bool is_pausing(const Update *update) {
        return update->record.state == UPDATE_PAUSING;
}

/* A saved plan and a stored update have no flags, but name the units to prune. */
static bool prunes(const Update *update, const Intent *intent, const RolloutPolicy *policy) {
        const Options *options = &update->cli->options;

        return policy->n_canaries == 0 &&
               (options->prune || options->exact || intent->gone.n_items > 0);
}

/* Does fleet.states keep the unit from running? A timer or socket may start one that is loaded. */
static bool is_kept_down(const Change *change) {
        return change && change->is_state_given && !unit_name_is_template(change->name) &&
               (change->desired == JOB_STATE_INACTIVE ||
                (change->desired == JOB_STATE_LOADED && change->workload == WORKLOAD_SERVICE));
}

static bool names_kept_down(const char *name, void *userdata) {
        return is_kept_down(changes_search(userdata, name));
}

/* The units that an earlier run of the command has taken down are no changes any more. */
static int confirm_earlier(const Update *update, const Intent *intent, const RolloutPolicy *policy,
                           const char *set) {
        const Changes *changes = &intent->changes;
        int code = EXIT_OK;

        if (prunes(update, intent, policy))
                code = release_confirm_pruned(update->cli, set, intent);
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (is_kept_down(change))
                        return lost_confirm_earlier(update->cli->client, names_kept_down,
                                                    (void *)changes)
                                       ?: code;
        return code;
}

static int roll_out(const Goal *goal, const Intent *intent, ReleaseLog *release) {
        _cleanup_(freep) char *advice = release_log_advise(release, "The update is interrupted");
        const RolloutPolicy *policy = &goal->policy;
        Update *update = goal->update;
        int code;

        update->release = is_pausing(update) ? NULL : release;
        update_watch(update, advice);
        code = goal_roll_out(goal, intent);
        if (code == EXIT_OK && prunes(update, intent, policy)) {
                code = release_await_pruned(update->cli, release->set, intent);
                update->result.has_passed &= code == EXIT_OK;
        }
        if (code == EXIT_OK)
                code = confirm_earlier(update, intent, policy, release->set);
        update->release = NULL;
        return code;
}

static void end_release(Update *update, ReleaseLog *release, int code) {
        release_log_end(release, &update->result,
                        update_event_outcome(update_final_event(update, code)));
        update->record.progress.release = release->number;
}

/* --- apply --- */

static void begin_apply(Update *update, ReleaseLog *release) {
        UpdateProgress *progress = &update->record.progress;

        if (is_pausing(update)) {
                release->number = progress->release;
                return;
        }
        set_log_migrate(release);
        release_log_apply(release);
        if (progress->release != release->number) {
                progress->release = release->number;
                (void)update_save(update, &(Diag){ 0 });
        }
}

int roll_out_release(Goal *goal, Intent *intent) {
        Update *update = goal->update;
        _cleanup_(release_log_done) ReleaseLog release = {
                update->cli,
                intent->set,
                intent,
                .command = update->record.command,
                .continues = update->record.progress.release,
                .update = goal->policy.update,
                .is_alone = update->has_stopped_other,
        };
        int code;

        begin_apply(update, &release);
        goal->policy.source = intent->name;
        goal->policy.set = intent->set;
        code = roll_out(goal, intent, &release);
        if (!update_is_handed_over(update))
                end_release(update, &release, code);
        return code;
}

static int pursue(Update *update, Intent *intent, int (*roll)(Goal *goal, Intent *intent)) {
        Goal goal = { update, update_policy(update), intent, .roll_out = roll };

        if (goal.policy.update)
                goal.find_way_back = leftovers_find;
        return goal_pursue(&goal);
}

int carry_out_apply(Update *update, Intent *intent) {
        return pursue(update, intent, roll_out_release);
}

/* --- rollback --- */

/* Rolling back named units may have undone a whole release, so the releases of their sets are
 * reviewed. */
static void review_sets(const Update *update, const Intent *intent) {
        _cleanup_(strlist_done) StrList sets = { 0 };

        for (size_t i = 0; i < intent->changes.n_items; i++) {
                const Unit *unit = intent->changes.items[i].current;

                if (unit && unit->set && *unit->set)
                        xstrlist_add_once(&sets, unit->set);
        }
        for (size_t i = 0; i < sets.n_items; i++)
                release_log_review(&(ReleaseLog){ update->cli, sets.items[i], intent,
                                                  .is_alone = update->has_stopped_other });
}

/* Sets `run` and `home`, which only a cluster that stores updates understands. */
static void complete_changes(const ReleasesRecord *releases, bool is_complete, Changes *changes) {
        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items) {
                change_set_has_run(change, rollback_counts_as_run(change, is_complete));
                /* So that later starts of the units that require the job skip it, too. */
                if (change->workload == WORKLOAD_JOB && change->kind == CHANGE_CONTENT &&
                    change->health == HEALTH_FINISHED)
                        change->run = JOB_RUN_WAIVED;
                if (change->kind == CHANGE_CREATE)
                        change->home = releases_home(releases, change->name);
        }
}

static int roll_out_rollback(Goal *goal, Intent *intent) {
        Update *update = goal->update;
        const Cli *cli = update->cli;
        RolloutPolicy *policy = &goal->policy;
        _cleanup_(release_log_done)
                ReleaseLog log = { cli, cli->options.set, intent, .update = policy->update };
        const Release *destination;
        bool is_complete;
        int code;

        if (is_pausing(update))
                log.number = intent->release;
        else if (intent->release > 0)
                release_log_rollback(&log, intent->release);
        destination = releases_find(&log.before, intent->release);
        is_complete = destination && destination->outcome >= RELEASE_COMPLETE;
        if (policy->update || cli->options.exact)
                complete_changes(&log.before, is_complete, &intent->changes);

        policy->runs = RUNS_ARE_LEFT;
        policy->set = intent->set;
        policy->keeps_secrets = !cli->options.to.is_given;
        /* Without --to, named units return to versions that have not failed. */
        policy->is_proven = intent->release > 0 ? is_complete : policy->keeps_secrets;
        code = roll_out(goal, intent, &log);
        if (update_is_handed_over(update))
                return code;
        if (intent->release > 0)
                end_release(update, &log, code);
        else if (update->result.has_passed)
                review_sets(update, intent);
        return code;
}

int carry_out_rollback(Update *update, Intent *intent) {
        return pursue(update, intent, roll_out_rollback);
}

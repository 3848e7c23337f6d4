/* SPDX-License-Identifier: Apache-2.0 */

/* Units of one service that ended alike share a line. Versions are identified by the first characters
 * of their hashes, as list-unit-files shows them, unless the policy has a name for them. */

#include "fleetctl/rollout/rollout.h"

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/print/text.h"
#include "fleetctl/units/expand.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/unit-name.h"

enum {
        MACHINES_SHOWN_MAX = 8,
        LEFT_SHOWN_MAX = 16,
};

/* --- versions --- */

typedef struct VersionName {
        char text[256];
} VersionName;

static VersionName name_version(const Step *step, const RolloutPolicy *policy, const UnitFile *file,
                                const char *hash) {
        _cleanup_(freep) char *given = NULL;
        VersionName name;

        if (file && policy->name_version)
                given = policy->name_version(policy->userdata, step->change->name, file);
        if (given)
                (void)snprintf(name.text, sizeof(name.text), "%.255s", given);
        else
                (void)snprintf(name.text, sizeof(name.text), "%.*s", UNIT_HASH_SHORT, hash);
        return name;
}

static VersionName name_new(const Step *step, const RolloutPolicy *policy) {
        return name_version(step, policy, step->change->file, step->change->becomes);
}

static VersionName name_former(const Step *step, const RolloutPolicy *policy) {
        return name_version(step, policy, step->former, step->former_hash);
}

static VersionName name_present(const Step *step, const RolloutPolicy *policy) {
        const Unit *current = step->change->current;

        return name_version(step, policy, current ? current->options : NULL,
                            step->change->replaces);
}

/* --- steps --- */

/* Does the unit keep the new content, although that has failed elsewhere in its service? */
static bool is_not_reverted(const Step *step) {
        return step->state == STEP_DONE && step->service->has_failed &&
               step->change->kind == CHANGE_CONTENT && !unit_name_is_template(step->change->name);
}

/* A template that was left or reverted is omitted, since its instances are listed. */
static bool is_listed(const Step *step) {
        if (unit_name_is_template(step->change->name) && step->service->has_failed)
                return false;
        return step->state != STEP_DONE || is_not_reverted(step);
}

static bool is_alike(const Step *a, const Step *b) {
        return a->service == b->service && a->state == b->state && a->failure == b->failure &&
               a->gave_way_to == b->gave_way_to && streq(a->former_hash, b->former_hash) &&
               streq(a->change->becomes, b->change->becomes);
}

/* The job that the step has waited for in vain, or NULL. */
static const char *find_gate(const Step *step, const RolloutPolicy *policy) {
        for (size_t i = 0; i < step->n_dependencies; i++) {
                const Step *other = step->dependencies[i].step;

                if (step_is_gate(other, policy) && other->state != STEP_DONE)
                        return other->change->name;
        }
        return step->change->unfinished_job;
}

/* A unit in the step's WaitFor= that has not passed, or NULL. */
static const char *find_awaited(const Step *step) {
        for (size_t i = 0; i < step->n_dependencies; i++)
                if (step->dependencies[i].is_awaited &&
                    step->dependencies[i].step->state != STEP_DONE)
                        return step->dependencies[i].step->change->name;
        return NULL;
}

static void describe_left(const Step *step, const RolloutPolicy *policy, const char *verb,
                          Buf *out) {
        const Change *change = step->change;
        const char *gate = find_gate(step, policy);

        if (step->gave_way_to == step) {
                xbuf_printf(out, "%s unloaded again, because of Conflicts=", verb);
                return;
        }
        if (step->gave_way_to) {
                xbuf_printf(out, "%s unloaded, to make room for the former version of %s", verb,
                            step->gave_way_to->change->name);
                return;
        }
        if (streq(change->replaces, "none"))
                xbuf_printf(out, "%s not %s", verb, step_is_accepted(step) ? "started" : "created");
        else
                xbuf_printf(out, "%s left alone, with %s version %s", verb,
                            policy->is_take_back || streq(change->replaces, change->becomes)
                                    ? "the"
                                    : "the former",
                            name_present(step, policy).text);
        if (step->failure == WAIT_END_TIMEOUT)
                xbuf_append_string(out, ": a run of it has not ended");
        else if (gate)
                xbuf_printf(out, ": the job %s has not succeeded", gate);
        else if (find_awaited(step))
                xbuf_printf(out, ": WaitFor= names %s, which has not passed", find_awaited(step));
        else if (!step->service->group->is_broken && step->service->group->down)
                xbuf_printf(out, ": %s is down; apply again to update that one first",
                            step->service->group->down);
}

static void describe_reverted(const Step *step, const RolloutPolicy *policy, bool is_one,
                              Buf *out) {
        const Change *change = step->change;

        if (change->predecessors.n_items > 0)
                xbuf_printf(out, "could not take the place of %s, which %s back",
                            change->predecessors.items[0],
                            change->predecessors.n_items == 1 ? "is" : "with the others is");
        else if (step->service->is_blameless && step->n_heirs > 0)
                xbuf_printf(
                        out,
                        "%s the former version %s again, with its domains, because another unit has failed",
                        is_one ? "has" : "have", name_former(step, policy).text);
        else if (step->service->is_blameless)
                xbuf_printf(
                        out,
                        "%s the former version %s again, because a unit that it depends on has failed, or systemd has stopped it or could not load it",
                        is_one ? "has" : "have", name_former(step, policy).text);
        else if (step->failure == WAIT_END_NONE ||
                 (change->workload == WORKLOAD_SERVICE &&
                  unit_desired(change->current) != JOB_STATE_LAUNCHED))
                xbuf_printf(out, "%s the new version %s, and %s the former version %s again",
                            step->failure == WAIT_END_NONE ? "had" : "failed with",
                            name_new(step, policy).text, is_one ? "has" : "have",
                            name_former(step, policy).text);
        else
                xbuf_printf(
                        out,
                        "failed with the new version %s, and run%s in the former version %s again",
                        name_new(step, policy).text, is_one ? "s" : "",
                        name_former(step, policy).text);
}

static bool ends_for_left_down(const Step *step) {
        return left_down_count(step) > 0 &&
               (step->left_down->n_needed > 0 ||
                (step->state == STEP_FAILED &&
                 (step->global.is_way_back || step->global.phase == GLOBAL_ENDED)));
}

static size_t count_reached(const Step *step) {
        size_t n = 0;

        for (size_t i = 0; i < step_count_machines(step); i++)
                n += global_has_reached(step, step_copy(step, i)->wait.unit.machine_id);
        return n;
}

static void describe_global(const Step *step, const RolloutPolicy *policy, Buf *out) {
        const Copy *excused = copies_find(&step->copies, STAGE_EXCUSED);

        if (step->state == STEP_EXCUSED && excused && excused->wait.end == WAIT_END_SILENT)
                xbuf_printf(out, "has the new version %s, but one of its machines is lost",
                            name_new(step, policy).text);
        else if (step->state == STEP_EXCUSED)
                xbuf_printf(out,
                            "has the new version %s, and still fails where it had failed before",
                            name_new(step, policy).text);
        else if (ends_for_left_down(step))
                xbuf_append_string(out, "is down on the machines that are named above");
        else if (step->spared.copy)
                xbuf_printf(out, "has version %s on %zu of %zu machines",
                            name_new(step, policy).text, count_reached(step),
                            step_count_machines(step));
        else if (step->service->had_failed)
                xbuf_printf(out, "had failed with the new version %s, and %s",
                            name_new(step, policy).text,
                            step->state == STEP_REVERTED ? "has the former one again"
                                                         : "is not up");
        else if (step->state == STEP_REVERTED && !step->service->has_failed)
                xbuf_printf(out,
                            "had the new version %s on some machines, and has the former one again",
                            name_new(step, policy).text);
        else if (step->state == STEP_FAILED || step->state == STEP_REVERTED)
                xbuf_printf(
                        out,
                        "failed with the new version %s on a machine; above is which version runs where",
                        name_new(step, policy).text);
        else
                xbuf_printf(out, "may have the new version %s on some machines",
                            name_new(step, policy).text);
}

static const char *cause_of_wait(const Step *step) {
        FOREACH_IN_ARRAY (const Copy, copy, step->copies.items, step->copies.n_items)
                if (copy->wait.end == WAIT_END_WAITING && copy->wait.awaits_run)
                        return "for a run to end";
        return "WaitFor=";
}

static void describe(const Step *step, const RolloutPolicy *policy, bool is_one, Buf *out) {
        const Change *change = step->change;
        const char *is = is_one ? "is" : "are", *has = is_one ? "has" : "have";

        if (step->state == STEP_LEFT || step->state == STEP_WAITING)
                describe_left(step, policy, is_one ? "was" : "were", out);
        else if (step->state == STEP_INTERRUPTED && step->failure == WAIT_END_WAITING)
                xbuf_printf(out, "%s still waiting (%s), and will then start version %s", is,
                            cause_of_wait(step), name_new(step, policy).text);
        else if (step->global.phase != GLOBAL_NONE)
                describe_global(step, policy, out);
        else if (step->state == STEP_REVERTED)
                describe_reverted(step, policy, is_one, out);
        else if (step->state == STEP_DONE)
                xbuf_printf(out, "still %s the new version %s", has, name_new(step, policy).text);
        else if (step->state == STEP_EXCUSED && change->is_stranded)
                xbuf_printf(out, "%s version %s, but no machine until the lost one is back", has,
                            name_new(step, policy).text);
        else if (step->state == STEP_DEFERRED || step->state == STEP_EXCUSED)
                xbuf_printf(out, "%s version %s, but no machine", has, name_new(step, policy).text);
        else if (step->state != STEP_FAILED)
                xbuf_printf(out, "%s still on %s way", is, is_one ? "its" : "their");
        else if (change->workload == WORKLOAD_JOB && step->failure == WAIT_END_TIMEOUT)
                xbuf_printf(out, "%s not finished in time, and may still run", has);
        else if (step->failure == WAIT_END_UNPLACED)
                xbuf_printf(out, "%s not up; 'fleetctl why' shows why no machine fits", is);
        else
                xbuf_printf(out, "%s not %s; 'fleetctl status' and 'fleetctl journal' show why",
                            change->workload == WORKLOAD_JOB ? has : is,
                            change->workload == WORKLOAD_JOB ? "succeeded" : "up");
}

/* Is there an earlier step whose line names this one, too? */
static bool is_listed_before(const Rollout *rollout, const Step *step) {
        for (const Step *other = step; other > rollout->steps; other--)
                if (is_listed(other - 1) && is_alike(other - 1, step))
                        return true;
        return false;
}

static void append_line(const Rollout *rollout, const Step *step, Buf *out) {
        _cleanup_(freep) const char **names = xcalloc(rollout->n_steps, sizeof(*names));
        size_t n_names = 0;

        xbuf_append_string(out, "  ");
        for (const Step *other = step; other < rollout->steps + rollout->n_steps; other++)
                if (is_listed(other) && is_alike(step, other))
                        names[n_names++] = other->change->name;
        names_print(names, n_names, out);
        xbuf_append_string(out, " ");
        describe(step, rollout->policy, n_names == 1, out);
        xbuf_append_string(out, "\n");
}

/* Restarts of a global unit's copies are adjacent changes, and count as one unit. */
static size_t count_units(const Changes *changes) {
        size_t n = 0;

        for (size_t i = 0; i < changes->n_items; i++)
                n += changes->items[i].kind != CHANGE_PRUNE &&
                     (i == 0 || !changes->items[i].machine ||
                      !streq(changes->items[i].name, changes->items[i - 1].name));
        return n;
}

static void append_total(const Rollout *rollout, Buf *out) {
        const RolloutPolicy *policy = rollout->policy;
        const size_t n_units = count_units(rollout->changes);
        const char *counted = NULL;
        size_t n_other = changes_count(rollout->changes, CHANGE_LATER);

        FOREACH_STEP (step, rollout) {
                if (step->state == STEP_DONE && step->global.phase != GLOBAL_PAUSED)
                        continue;
                n_other += !step->change->machine || !streq_optional(counted, step->change->name);
                counted = step->change->name;
        }
        if (policy->source)
                xbuf_printf(out, "%zu of %zu units are as %s says.\n", n_units - n_other, n_units,
                            label_folder(policy->source));
        else
                xbuf_printf(out, "%zu of %zu units are as they should be.\n", n_units - n_other,
                            n_units);
}

void summary_of_steps(const Rollout *rollout, bool is_pruned, Buf *out) {
        const size_t n_pruned = changes_count(rollout->changes, CHANGE_PRUNE);

        if (!rollout_has_succeeded(rollout, false))
                xbuf_append_string(out, "Not everything could be changed:\n");
        FOREACH_STEP (step, rollout)
                if (is_listed(step) && !is_listed_before(rollout, step))
                        append_line(rollout, step, out);
        if (!is_pruned && n_pruned > 0)
                xbuf_printf(out, "  %zu unit%s to be destroyed %s kept for now\n", n_pruned,
                            n_pruned == 1 ? "" : "s", n_pruned == 1 ? "was" : "were");
        append_total(rollout, out);
}

/* --- global units --- */

static void append_failed_machines(const Step *step, MachineNames *names, Buf *out) {
        const Global *global = &step->global;

        for (size_t i = 0; i < global->n_failed && i < MACHINES_SHOWN_MAX; i++) {
                xbuf_append_string(out, i > 0 ? ", " : "");
                machine_names_append(
                        names, step_copy(step, global->i_failed + i)->wait.unit.machine_id, out);
        }
        if (global->n_failed > MACHINES_SHOWN_MAX)
                xbuf_printf(out, " and %zu more", global->n_failed - MACHINES_SHOWN_MAX);
}

static void append_other_machines(const Step *step, Buf *out) {
        const Global *global = &step->global;
        const bool is_given_back = global->phase == GLOBAL_GIVING_BACK;
        const size_t n_new = is_given_back ? global->n_reached
                                           : global->n_touched - global->n_failed;
        const size_t n_machines = step_count_machines(step);
        const bool has_taken_back = step->change->current->former &&
                                    !streq(step->change->replaces, step->change->becomes);

        if (global->n_touched == global->n_failed)
                xbuf_append_string(out, has_taken_back
                                                ? "; the unfinished update before it was taken back"
                                                : "; no other machine was touched");
        else if (step->former || n_new == 0)
                xbuf_append_string(out, step->state == STEP_REVERTED
                                                ? "; so it does on all other machines"
                                                : "; other machines may have either version");
        else
                xbuf_printf(
                        out,
                        "; it runs on %zu other machine%s, and the former one still runs on %zu",
                        n_new, n_new == 1 ? "" : "s", n_machines - global->n_failed - n_new);
}

static bool has_copy_that_fails_anyway(const Step *step) {
        for (size_t i = 0; i < step_count_machines(step); i++)
                if (step_copy(step, i)->was_deferred && step_copy(step, i)->stage != STAGE_PASSED)
                        return true;
        return false;
}

static void describe_global_failure(const Step *step, MachineNames *names, Buf *out) {
        const char *there = " and was left there";

        if (step->state == STEP_EXCUSED) {
                xbuf_printf(
                        out,
                        "%s have the new version; it fails where the former one had failed, too",
                        step->global.phase == GLOBAL_PAUSED ? "the canaries" : "all machines");
                return;
        }
        if (step->global.phase == GLOBAL_TAKING_BACK) {
                xbuf_append_string(out, "taking the unfinished update back failed on ");
                append_failed_machines(step, names, out);
                return;
        }
        if (!step->service->has_failed) {
                xbuf_append_string(out,
                                   "its update was taken back, because another unit has failed");
                return;
        }
        if (step->global.n_failed == 0) {
                xbuf_append_string(out, "the new version fits on no machine; the former one stays");
                return;
        }

        if (step->state == STEP_REVERTED)
                there = ", where the former one runs again";
        else if (step->global.phase == GLOBAL_GIVING_BACK || step->former)
                there = ", and the former one does not run there either";
        xbuf_append_string(out, "the new version failed on ");
        append_failed_machines(step, names, out);
        if (step->state == STEP_REVERTED && step->former && has_copy_that_fails_anyway(step)) {
                xbuf_append_string(out, "; all machines have the former one again");
                return;
        }
        xbuf_append_string(out, there);
        append_other_machines(step, out);
}

static void describe_left_down(const Step *step, MachineNames *names, Buf *out) {
        const StrList *machines = &step->left_down->machines;

        xbuf_append_string(out, "it does not start on ");
        for (size_t i = 0; i < machines->n_items && i < MACHINES_SHOWN_MAX; i++) {
                xbuf_append_string(out, i > 0 ? ", " : "");
                machine_names_append(names, machines->items[i], out);
        }
        if (machines->n_items > MACHINES_SHOWN_MAX)
                xbuf_printf(out, " and %zu more", machines->n_items - MACHINES_SHOWN_MAX);
        xbuf_append_string(out, ", where an update has stopped it");
        if (step->left_down->n_needed > 0 && !step->global.is_way_back)
                xbuf_printf(
                        out,
                        ". So its running copies are left alone. Remove the cause and try again. To risk a running copy, give --parallel=%zu to apply, deploy, restart or secret set",
                        step->left_down->n_needed);
}

static bool has_global_failure(const Step *step) {
        return step->global.phase > GLOBAL_NEW && !step->service->had_failed &&
               !step->spared.copy && (!step->lost_dependent || step->global.n_failed > 0) &&
               (step->state == STEP_FAILED || step->state == STEP_REVERTED ||
                step->state == STEP_EXCUSED);
}

static void append_lost_machines(const Rollout *rollout, const Dependent *spared,
                                 MachineNames *names, Buf *out) {
        size_t n = 0;

        FOREACH_DEPENDENT (copy, &rollout->dependents.copies) {
                if (!dependents_are_alike(copy, spared) || !dependent_is_left_down(copy) ||
                    n++ >= MACHINES_SHOWN_MAX)
                        continue;
                xbuf_append_string(out, n > 1 ? ", " : ", and does not start on ");
                machine_names_append(names, copy->machine, out);
        }
        if (n > MACHINES_SHOWN_MAX)
                xbuf_printf(out, " and %zu more", n - MACHINES_SHOWN_MAX);
}

static void describe_dependents(const Rollout *rollout, MachineNames *names, const char *prefix,
                                Buf *out) {
        const Service *last = NULL;

        FOREACH_STEP (step, rollout) {
                if (step->lost_dependent)
                        xbuf_printf(out, "%s %s: %s needs it, and has failed after its restart\n",
                                    prefix, step->change->name, step->lost_dependent);
                if (!step->spared.copy || step->service == last ||
                    (step->state == STEP_DONE && !step->service->has_failed))
                        continue;
                last = step->service;
                xbuf_printf(out, "%s %s: %s needs it", prefix, step->service->name,
                            step->spared.copy->service.text);
                append_lost_machines(rollout, step->spared.copy, names, out);
                xbuf_append_string(out, ". So the machines where that runs are left alone");
                if (!rollout->policy->is_take_back)
                        xbuf_printf(
                                out,
                                ". Remove the cause and try again. To risk a running copy, give --parallel=%zu to apply, deploy, restart or secret set",
                                step->spared.n_needed);
                xbuf_append_string(out, "\n");
        }
}

void summary_of_globals(const Rollout *rollout, MachineNames *names, const char *prefix, Buf *out) {
        describe_dependents(rollout, names, prefix, out);
        FOREACH_STEP (step, rollout) {
                /* Only one of the steps that share a list. */
                const bool is_left_down = ends_for_left_down(step) &&
                                          step->left_down == &rollout->lists[step - rollout->steps];

                if (!is_left_down && !has_global_failure(step))
                        continue;
                xbuf_printf(out, "%s %s: ", prefix, step->change->name);
                if (is_left_down)
                        describe_left_down(step, names, out);
                else
                        describe_global_failure(step, names, out);
                xbuf_append_string(out, "\n");
        }
}

void summary_of_left(const Rollout *rollout, MachineNames *names, Buf *out) {
        size_t n = 0;

        FOREACH_STEP (step, rollout) {
                const Change *change = step->change;

                if (step->state != STEP_LEFT || n++ >= LEFT_SHOWN_MAX)
                        continue;
                xbuf_printf(out, "%s%s%s", n > 1 ? ", " : "", change->name,
                            change->machine ? " on " : "");
                if (change->machine)
                        machine_names_append(names, change->machine, out);
        }
        if (n > LEFT_SHOWN_MAX)
                xbuf_printf(out, " and %zu more", n - LEFT_SHOWN_MAX);
}

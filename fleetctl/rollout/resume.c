/* SPDX-License-Identifier: Apache-2.0 */

/* Resumes a stored update. Its new owner compares the update's description with the cluster, as a
 * repeated command would. A unit's record shows whether its last request came from this update, and the
 * update's progress has the rest. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/run.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"

void resume_note_plan(const Changes *changes, UpdateProgress *progress) {
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items) {
                if (change->kind != CHANGE_LATER && change_places(change))
                        xstrlist_add(&progress->placed, change->name);
                for (size_t i = 0; i < change->predecessors.n_items; i++)
                        xstrlist_addf(&progress->swaps, "%s %s", change->name,
                                      change->predecessors.items[i]);
        }
}

/* Restores the pruned units that must make room for this unit from the stored progress, since a
 * prediction no longer finds them once they are unloaded. Returns whether any is unloaded already. */
static bool restore_swap(const UpdateProgress *progress, const Changes *changes, Change *change) {
        const size_t n_bytes = strlen(change->name);
        bool is_out = false;

        strlist_done(&change->predecessors);
        for (size_t i = 0; change_is_due(change) && i < progress->swaps.n_items; i++) {
                const char *swap = progress->swaps.items[i];
                const Change *old = begins_with(swap, change->name) && swap[n_bytes] == ' '
                                            ? changes_search(changes, swap + n_bytes + 1)
                                            : NULL;

                if (!old || old->kind != CHANGE_PRUNE)
                        continue;
                xstrlist_add(&change->predecessors, old->name);
                is_out |= change_is_swapped_out(old);
        }
        return is_out;
}

void resume_restore_swaps(const UpdateProgress *progress, Changes *changes) {
        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items)
                (void)restore_swap(progress, changes, change);
}

/* The update made the unit's last request; was that the change itself or its revert? It may instead
 * have only loaded the unit until its turn, or set a secret's value that is now being taken back. */
static bool has_begun(const UpdateProgress *progress, const Change *change) {
        if (change->kind != CHANGE_CONTENT)
                return change->kind != CHANGE_STATE;
        return change->current->former ||
               strlist_has(&progress->failed, service_name(change->name).text);
}

static void adapt(const UpdateRecord *update, const Changes *changes, Change *change) {
        const Unit *current = change->current;
        const bool is_ours = current && current->update == update->number;
        const bool is_swapping = restore_swap(&update->progress, changes, change);

        change->is_placed = strlist_has(&update->progress.placed, change->name);
        /* The unit failed after our request. Only await it: a start would retry the version or job. */
        if (is_ours && change->kind == CHANGE_STATE && unit_desired(current) == change->desired &&
            !change->is_stopped && !change->differs)
                change->kind = CHANGE_AWAIT;
        /* One copy that is up does not show that a new global unit has started everywhere. */
        if (is_ours && change->kind == CHANGE_NONE && change->is_global && change->is_placed)
                change->kind = CHANGE_AWAIT;
        change->is_begun = is_swapping || (is_ours && has_begun(&update->progress, change));
}

static void leave_unless_begun(const UpdateRecord *update, Change *change) {
        const bool is_taken = strlist_has(&update->taken, service_name(change->name).text);

        if (change->kind == CHANGE_NONE && !is_taken)
                return;
        if (is_taken || !change->is_begun ||
            (change->kind == CHANGE_PRUNE && !change->is_unconfirmed)) {
                change->kind = CHANGE_LATER;
                change->is_begun = false;
        }
}

/* Postpones the change if a unit that must make room for it is no longer being pruned. */
static void drop_left_swap(const Changes *changes, Change *change) {
        for (size_t i = 0; i < change->predecessors.n_items; i++)
                if (changes_search(changes, change->predecessors.items[i])->kind != CHANGE_PRUNE) {
                        change->kind = CHANGE_LATER;
                        return;
                }
}

void resume_adapt_changes(const UpdateRecord *update, Changes *changes) {
        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items)
                if (change->kind != CHANGE_LATER)
                        adapt(update, changes, change);
        if (update->state != UPDATE_PAUSING)
                return;
        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items)
                leave_unless_begun(update, change);
        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items)
                drop_left_swap(changes, change);
}

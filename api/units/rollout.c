/* SPDX-License-Identifier: Apache-2.0 */

/* A rollout: a global unit has new content on the machines whose IDs sort up to `upto`, and the former
 * content on the others.
 *
 *                     new content                  `upto` behind the last machine
 *       one content ---------------> a rollout --------------------------------> one content
 *            ^                       |  ^   |  `upto` moves up or down
 *            +-----------------------+  +---+
 *             no machine has the new content
 *
 * A machine acts on changed content only if the generation changes, too, and a client waits for that
 * generation. So the new content has a higher generation than the former one, and moving `upto` changes
 * it only for the machines that `upto` passes. A machine that gets its former content back would have
 * an old generation, for which nobody can wait. So it gets a new one of its own, as for a restart on
 * that machine. */

#include "api/units/write.h"
#include "lib/base/collections/foreach.h"

bool unit_rollout_is_asked(const Unit *asked) {
        return asked->former || asked->upto;
}

/* The hash of the content on the machines that the rollout has not reached yet. */
static const char *former_of(const UnitRecord *stored) {
        return stored->rollout ? stored->rollout->former : stored->file;
}

static bool is_new_content(const UnitWrite *change, const UnitRecord *stored) {
        return change->text.n_bytes > 0 && !streq(change->hash, stored->file);
}

/* Has somebody else moved `upto` since the client saw it? Repeating the same move is allowed. */
static bool is_overtaken(const Unit *asked, const UnitRollout *rollout, bool is_new) {
        return rollout && asked->replaces_upto && !streq(asked->replaces_upto, rollout->upto) &&
               (is_new || !streq_optional(asked->upto, rollout->upto));
}

int unit_left_down_check(const StrList *machines, Diag *diag) {
        for (size_t i = 0; i < machines->n_items; i++)
                if (i == LEFT_DOWN_MAX || !record_machine_id_is_valid(machines->items[i]))
                        return diag_set(diag, 400,
                                        "\"leftDown\" must be at most %d IDs of machines",
                                        LEFT_DOWN_MAX);
        return 0;
}

int unit_rollout_check(const UnitWrite *change, const UnitRecord *stored, Diag *diag) {
        const Unit *asked = &change->asked;
        const char *desired = stored ? job_state_to_string(stored->desired) : NULL;
        bool is_new;

        if (unit_left_down_check(&asked->left_down, diag) != 0)
                return 400;
        if (!unit_rollout_is_asked(asked))
                return 0;
        if (!stored)
                return diag_set(diag, 409, "the unit has no former content");

        is_new = is_new_content(change, stored);
        if (!asked->former || (is_new && !asked->upto))
                return diag_set(
                        diag, 400,
                        "a unit has new content \"upto\" a machine, and \"former\" on the others");
        if (asked->upto && !record_machine_id_is_valid(asked->upto))
                return diag_set(diag, 400, "\"upto\" must be a machine ID");
        if (asked->restart || (asked->desired_state && !streq(asked->desired_state, desired)))
                return diag_set(diag, 400,
                                "new content machine by machine leaves the desired state as it is");
        /* Records of the 2.0.0 preview do not say whether the former content is global, too. */
        if (stored->scope == UNIT_SCOPE_SINGLE || (is_new && change->scope != UNIT_SCOPE_GLOBAL))
                return diag_set(diag, 400, "only a global unit has new content machine by machine");
        if (!streq(asked->former, former_of(stored)) &&
            (is_new || !streq(asked->former, stored->file)))
                return diag_set(diag, 409, "its former content has changed meanwhile");
        if (is_overtaken(asked, stored->rollout, is_new))
                return diag_set(diag, 409, "somebody else has continued its update meanwhile");
        return 0;
}

/* Ends the rollout: from now on, all machines have the content in `record->file`. */
static void end_rollout(UnitRecord *record) {
        free(TAKE(record->rollout));
}

static int set_rollout(UnitRecord *record, const char *former, const char *upto,
                       uint64_t generation) {
        UnitRollout *rollout = unit_rollout_new(former, upto, generation);

        if (!rollout)
                return -ENOMEM;
        end_rollout(record);
        record->rollout = rollout;
        return 0;
}

/* Machines that were restarted or rolled back have their own generations. Those in (`after`, `upto`]
 * now get the new content: any whose generation is not below the record's gets `next`. */
static int renumber(UnitRecord *record, const char *after, const char *upto, uint64_t next) {
        Restarts *restarts = &record->restarts;

        FOREACH_IN_ARRAY (Restart, entry, restarts->entries, restarts->n_entries)
                if (entry->generation >= record->generation && strcmp(entry->machine, after) > 0 &&
                    (!upto || strcmp(entry->machine, upto) <= 0))
                        entry->generation = next;
        /* A full list of restarts may have dropped the entry of machine `upto`. */
        return upto && restarts->n_entries == RESTARTS_MAX ? restarts_set(restarts, upto, next) : 0;
}

/* Move `upto` without changing the content. */
static int move(UnitRecord *record, const UnitRecord *stored, const Unit *asked) {
        const UnitRollout *rollout = stored->rollout;
        const uint64_t next = unit_record_last_generation(stored) + 1;
        int r;

        record->generation = stored->generation;
        if (!rollout)
                return 0;
        /* Cap `keeps`: the machines with the former content have seen no later generation. */
        if (record->keeps > rollout->generation)
                record->keeps = rollout->generation;
        if (streq(asked->former, stored->file)) {
                end_rollout(record);
                return renumber(record, rollout->upto, NULL, next);
        }

        if (asked->upto && strcmp(asked->upto, rollout->upto) >= 0)
                r = renumber(record, rollout->upto, asked->upto, next);
        else
                r = restarts_set(&record->restarts, rollout->upto, next);
        if (r < 0 || asked->upto)
                return r < 0 ? r
                             : set_rollout(record, rollout->former, asked->upto,
                                           rollout->generation);

        /* No machine has the new content: the record is as it was before. */
        memcpy(record->file, rollout->former, sizeof(record->file));
        record->generation = rollout->generation;
        end_rollout(record);
        return 0;
}

int unit_rollout_decide(UnitWrite *change, const UnitRecord *stored) {
        UnitRecord *record = &change->record;
        const Unit *asked = &change->asked;

        if (unit_rollout_is_asked(asked) || (asked->restart && asked->machine_id) ||
            asked->left_down.n_items > 0 || record->desired < stored->desired) {
                strlist_done(&record->left_down);
                if (strlist_copy(&asked->left_down, &record->left_down) < 0)
                        return -ENOMEM;
        }
        if (unit_rollout_is_asked(asked) && is_new_content(change, stored))
                return set_rollout(record, former_of(stored), asked->upto,
                                   stored->rollout ? stored->rollout->generation
                                                   : stored->generation);
        if (unit_rollout_is_asked(asked))
                return move(record, stored, asked);

        if (change->text.n_bytes > 0)
                end_rollout(record);
        else if (record->rollout && record->generation != stored->generation)
                record->rollout->generation = record->generation++;
        return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */

/* handover.c waits for a successor only while the copy here runs, and in a shutdown systemd has
 * stopped that already. This waits for the successor whatever became of the copy here:
 *
 *   the unit has an assignment here            marked `leaving`: done, it has no other place; else wait
 *   it has an assignment on machine N instead  done once state/N/<unit> runs or answers that assignment
 *   it has no assignment                      done
 *
 * Assignments on machines that are also leaving do not count. While the leader may still replace a
 * successor that has failed or is in its healthy period (engine/drain/moves.h), the wait continues.
 */

#include "agent/moves/takeover.h"

#include <stdio.h>

#include "agent/core/plan.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/health.h"
#include "lib/registry/follow.h"

enum { MACHINE_BYTES = 64 };

/* The unit's assignment on this machine. */
typedef enum OwnAssignment {
        OWN_ASSIGNMENT_GONE,
        OWN_ASSIGNMENT_UNDECIDED, /* the leader has not reacted to our leaving yet */
        OWN_ASSIGNMENT_STAYS,
} OwnAssignment;

/* A unit that has had an assignment on this machine. */
typedef struct TakeoverUnit {
        HashNode node; /* Takeover.units */
        OwnAssignment own_assignment;
        char successor[MACHINE_BYTES]; /* the other machine with an assignment; "" = none */
        uint64_t generation;           /* of that assignment */
        char started[MACHINE_BYTES];   /* the last other machine to start it or try to; "" = none */
        bool is_moving;                /* its placement has `from` */
        bool is_in_doubt;              /* the successor has failed, or is in its healthy period */
} TakeoverUnit;

struct Takeover {
        Registry *registry;  /* borrowed */
        const char *machine; /* borrowed */
        RegistryFollow follow;
        HashMap units;
        LoopDeferred change; /* calls `changed` after both halves of a move have arrived */
        void (*changed)(void *userdata);
        void *userdata;
};

static void on_own_assignment(Takeover *takeover, TakeoverUnit *unit, const Record *record) {
        if (!unit)
                unit = hash_map_put_new(&takeover->units, record->key.unit, sizeof(*unit));
        if (!unit)
                registry_follow_restart(&takeover->follow);
        else if (record->is_deleted)
                unit->own_assignment = OWN_ASSIGNMENT_GONE;
        else
                unit->own_assignment = record->is_bad || record->schedule.is_leaving
                                               ? OWN_ASSIGNMENT_STAYS
                                               : OWN_ASSIGNMENT_UNDECIDED;
}

static void on_other_assignment(TakeoverUnit *unit, const Record *record) {
        if (!record->is_deleted && !record->is_bad && !record->schedule.is_leaving) {
                (void)snprintf(unit->successor, sizeof(unit->successor), "%s", record->key.machine);
                unit->generation = record->schedule.generation;
        } else if (streq(unit->successor, record->key.machine))
                unit->successor[0] = '\0';
}

static void on_other_state(TakeoverUnit *unit, const Record *record) {
        const StateRecord *state = &record->state;

        if (record->is_deleted || record->is_bad)
                return;
        if (streq(unit->successor, record->key.machine))
                unit->is_in_doubt = state->is_provisional ||
                                    health_judge(state, EXPECT_STABLE).health == HEALTH_FAILED;
        if (agent_progress(state->active) > 0 ||
            (!state->waits && state->generation > 0 && state->generation >= unit->generation))
                (void)snprintf(unit->started, sizeof(unit->started), "%s", record->key.machine);
}

static void note_change(Takeover *takeover) {
        loop_defer(registry_loop(takeover->registry), &takeover->change);
}

static void on_record(RegistryFollow *follow, const Record *record) {
        Takeover *takeover = container_of(follow, Takeover, follow);
        TakeoverUnit *unit = container_of_optional(hash_map_get(&takeover->units, record->key.unit),
                                                   TakeoverUnit, node);
        const bool is_own = streq_optional(record->key.machine, takeover->machine);

        if (record->key.kind == RECORD_SCHEDULE && is_own)
                on_own_assignment(takeover, unit, record);
        else if (!unit || is_own)
                return;
        else if (record->key.kind == RECORD_SCHEDULE)
                on_other_assignment(unit, record);
        else if (record->key.kind == RECORD_PLACEMENT)
                unit->is_moving = !record->is_deleted && !record->is_bad && record->placement.from;
        else
                on_other_state(unit, record);
        note_change(takeover);
}

static void on_reset(RegistryFollow *follow) {
        const HashMap *units = &container_of(follow, Takeover, follow)->units;

        FOREACH_IN_MAP (TakeoverUnit, unit, units, node) {
                unit->own_assignment = OWN_ASSIGNMENT_GONE;
                unit->successor[0] = '\0';
        }
}

static void on_synced(RegistryFollow *follow) {
        note_change(container_of(follow, Takeover, follow));
}

static void on_change(LoopDeferred *deferred) {
        Takeover *takeover = container_of(deferred, Takeover, change);

        takeover->changed(takeover->userdata);
}

bool takeover_is_ready(const Takeover *takeover) {
        return registry_follow_is_synced(&takeover->follow);
}

bool takeover_is_done(const Takeover *takeover) {
        FOREACH_IN_MAP (const TakeoverUnit, unit, &takeover->units, node) {
                if (unit->own_assignment == OWN_ASSIGNMENT_UNDECIDED)
                        return false;
                if (unit->own_assignment == OWN_ASSIGNMENT_GONE && *unit->successor &&
                    (!streq(unit->successor, unit->started) ||
                     (unit->is_moving && unit->is_in_doubt)))
                        return false;
        }
        return takeover_is_ready(takeover);
}

int takeover_new(Takeover **ret_takeover, Registry *registry, const char *machine,
                 void (*changed)(void *userdata), void *userdata) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_synced = on_synced };
        static const RegistryFollowKey keys[] = { { .key = { .kind = RECORD_SCHEDULE } },
                                                  { .key = { .kind = RECORD_PLACEMENT } },
                                                  { .key = { .kind = RECORD_STATE } } };
        Takeover *takeover = calloc(1, sizeof(*takeover));
        uint64_t seed;
        int r;

        if (!takeover)
                return -ENOMEM;

        env_random_bytes(loop_env(registry_loop(registry)), &seed, sizeof(seed));
        *takeover = (Takeover){ .registry = registry,
                                .machine = machine,
                                .units = hash_map_make(seed),
                                .change.fn = on_change,
                                .changed = changed,
                                .userdata = userdata };
        r = registry_follow_start(registry, &takeover->follow, keys, ELEMENTSOF(keys), &fns);
        if (r < 0) {
                takeover_free(takeover);
                return r;
        }
        *ret_takeover = takeover;
        return 0;
}

Takeover *takeover_free(Takeover *takeover) {
        if (!takeover)
                return NULL;

        registry_follow_stop(&takeover->follow);
        loop_defer_cancel(&takeover->change);
        hash_map_free_all(&takeover->units);
        free(takeover);
        return NULL;
}

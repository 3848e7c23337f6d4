/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The copies that go down with a rollout's units, as by Requires=, and whether each has returned. They
 * may belong to any set. Their machine marks them as due, and starts them again (agent/order/due.c), so
 * a rollout only watches them: in its turns (turn.h), and at its end (run/check.c). Pure. */

#include "fleetctl/rollout/left-down.h"
#include "lib/model/entity/service.h"

/* What a copy does. */
typedef enum DependentState {
        DEPENDENT_APART, /* it is down, but was stopped by somebody, or has failed by itself */
        DEPENDENT_UP,
        DEPENDENT_RETURNING,
        DEPENDENT_DOWN,
} DependentState;

/* How far a turn has come with a copy. */
typedef enum TurnStage {
        TURN_NONE,
        TURN_STOPPED,   /* the turn's request restarts it */
        TURN_REVISITED, /* it was down, and too many are, so the step gives it another look */
        TURN_ASKED,     /* its own step is to give it another content */
        TURN_TRIED,     /* it has had a request in this turn */
} TurnStage;

/* One such copy, or another copy of its service. */
struct Dependent {
        Dependents *all;
        char *name, *machine; /* owned */
        ServiceName service;
        const Change *change; /* NULL unless it is a unit of the command */
        Step *own;            /* its own step, or NULL */
        JobState desired;     /* at the first read */
        bool is_reached;      /* a step restarts it */

        /* From the last read. The pointers borrow from Dependents.services, and may be NULL. */
        Unit *record;
        const UnitState *seen;
        UpdatePace pace;
        DependentState state;
        uint32_t since_s; /* UnitFacts.since_s, which tells its runs apart */
        uint32_t n_restarts;
        uint64_t up_us;   /* since when it was seen up in this run, or 0 */
        uint64_t away_us; /* since when it has been returning, or 0 */
        bool is_due;      /* its machine has marked it */
        bool has_passed;  /* in this run */
        bool was_up;      /* it has passed at some time in this command */
        bool is_given_up; /* it counts as down until it passes, or a turn reaches it */
        bool is_excused;  /* another copy has started since it went down, and has passed */

        /* For turn.c. The times are values of Dependents.clock. */
        Step *by; /* the step of the last turn that has reached it, or NULL */
        TurnStage stage;
        bool must_return; /* `by` fails if it is down */
        uint64_t started_at, lost_at;
};

/* A zeroed struct is empty. */
struct Dependents {
        DependentList copies; /* owns them */
        size_t n_observed;    /* the others were added since the last read */
        Snapshot services;    /* their units and states at the last read */
        uint64_t clock;       /* counts the changes of their stages */
};

/* Loop over a DependentList. */
#define FOREACH_DEPENDENT(copy, list)                                                           \
        for (Dependent * copy, **copy##_at = (list)->items;                                     \
             copy##_at && copy##_at < (list)->items + (list)->n_items && ((copy) = *copy##_at); \
             copy##_at++)

/* Are these copies of one service? */
static inline bool dependents_are_alike(const Dependent *a, const Dependent *b) {
        return streq(a->service.text, b->service.text);
}

/* Does the copy count against the number that may be down? */
static inline bool dependent_is_left_down(const Dependent *copy) {
        return copy->state >= DEPENDENT_RETURNING && !copy->is_excused;
}

/* Has a start stopped it by Conflicts=? A machine with 2.4.0 then neither marks nor starts it. */
static inline bool dependent_is_excluded(const UnitState *state) {
        return state->stop_cause == STOP_CAUSE_CONFLICT || state->stop_cause == STOP_CAUSE_BLOCKED;
}

/* Free everything. */
void dependents_done(Dependents *dependents);

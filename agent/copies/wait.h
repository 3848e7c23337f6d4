/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Waiting for other machines before a unit starts here (await-predecessor.c), or stops here
 * (handover.c). */

#include "agent/copies/old-copy.h"
#include "agent/core/feature.h"

/* The feature of this folder; agent/feature-table.c says what it does. */
extern const AgentFeature wait_feature;

/* Decides when other machines no longer have a copy of a unit: when none of them has a state of it. A
 * state that was seen and then deleted is enough. One that is missing from the start may be about to be
 * written by an agent that is busy with the unit, so it counts as gone only after a while.
 *
 * Zero it to begin. The owner follows the state records and passes them in. The masks have a bit for
 * each machine, which the owner numbers from 0. */
typedef struct CopyWatch {
        uint64_t first_us; /* when the states were first known; 0 = not yet */
        uint32_t present;  /* machines with a state of the unit; clear it when a list restarts */
        uint32_t seen;     /* machines that have had a state since the watch began */
} CopyWatch;

/* Take note of the state record of this machine, or of its deletion. */
void copy_watch_note(CopyWatch *watch, size_t machine, const Record *record);

/* Are the copies on all `n_machines` gone? Call only while the listing is complete. If the answer
 * depends on time, `timer` is set for the next call; otherwise it is cleared. */
bool copy_watch_is_gone(CopyWatch *watch, size_t n_machines, Loop *loop, LoopTimer *timer);

/* For keeper.c: a node in disjoint sets of related units. The pointers are valid during one search. */
typedef struct WaitGroup {
        StrList used; /* owned; the names in the unit's file, once `is_read` */
        struct WaitGroup *parent;
        const AgentUnit *keeper; /* in the root: a member without a working successor, or NULL */
        bool is_read;
        bool is_visited;
} WaitGroup;

/* What a unit waits for on other machines. First member of the structures of await-predecessor.c and
 * handover.c, which own no other memory. */
typedef struct AgentWait {
        AgentUnit *unit; /* back pointer */
        RegistryFollow follow;
        LoopTimer timer;  /* set while a state or assignment that is missing may still appear */
        char *machine;    /* owned; handover.c: the machine whose records we watch, or NULL */
        bool is_relieved; /* handover.c: the unit runs on only because other units need it */
        bool wants_trial; /* handover.c: the leader is asked to have its idle successor started */
        OldCopy copy;     /* handover.c */
        WaitGroup group;
        void (*ended)(const AgentUnit *unit); /* runs when the wait has ended; or NULL */
        char text[AGENT_WAIT_TEXT_BYTES];
        AgentObject object;
} AgentWait;

/* Must the unit wait until other machines have stopped and unloaded it? */
bool agent_must_wait(const AgentUnit *unit);

/* What the unit waits for, or NULL. */
AgentWait *agent_wait(const AgentUnit *unit);

/* Give an allocated wait to its unit, which has none. */
void agent_wait_begin(AgentWait *wait);

/* Set the text that says in the unit's state what it waits for (printf(3)). */
void agent_wait_say(AgentWait *wait, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Stop waiting, if it waits, and free the wait. */
void agent_wait_end(AgentUnit *unit);

/* stop-order.c: returns another unit that is leaving this machine and must stop before `unit`, or
 * NULL. When that other unit is down, `unit` is marked to be looked at again. */
const AgentUnit *agent_await_later_stop(const AgentUnit *unit);

/* The other machines have done their part: end the wait, and decide on the unit again. */
void agent_wait_is_over(AgentUnit *unit);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Shared by the files of POST wait (docs/reference/api.md). Each calls only those above it:
 *
 *   marks.c         marks units to be evaluated in the next turn
 *   read.c          reads what no watch delivers: machines and unit files
 *   judge.c         decides what the known records mean for a unit
 *   watch.c         keeps the records of each unit up to date
 *   wait.c          runs the request, and writes the outcomes to the client
 */

#include "api/api-private.h"
#include "lib/base/collections/hash-map.h"
#include "lib/model/entity/entity.h"
#include "lib/model/health.h"
#include "lib/registry/follow.h"

typedef struct WaitCall WaitCall;

constexpr uint64_t WAIT_HEARTBEAT_US = 15 * US_PER_S; /* docs/reference/api.md */

/* What can be reported about a unit. */
typedef enum WaitOutcome {
        WAIT_PENDING,  /* nothing yet */
        WAIT_UNPLACED, /* not final: it is on no machine */
        WAIT_HELD_UP,  /* not final: it waits for something, which the reason names */
        WAIT_UP,       /* not reported: it runs, and its healthy period decides */
        WAIT_REACHED,
        WAIT_FAILED,
        WAIT_UNKNOWN_UNIT,
} WaitOutcome;

/* A unit's state on one machine. */
typedef struct WaitState {
        char *machine;      /* owned */
        StateRecord record; /* owned */
} WaitState;

/* The unit's assignment to one machine. */
typedef struct WaitAssignment {
        char *machine; /* owned */
        uint64_t generation;
        JobState desired;
        bool is_outgoing;
        bool shares_hostname;
} WaitAssignment;

/* The watches of one unit in a narrow wait, which watches each unit separately (watch.c). */
typedef struct WaitNarrow {
        RegistryFollow unit;    /* follows the unit's records in unit/ and placement/ */
        RegistryFollow state;   /* follows the unit's state on each of `machines` */
        StrList machines;       /* the machines that it is or was on */
        struct WaitUnit *owner; /* back pointer */
} WaitNarrow;

/* One unit. Strings owned. */
typedef struct WaitUnit {
        WaitCall *wait; /* borrowed */
        const char *name;
        const char *hint; /* machine that it was on, or, for a global unit, that the client asks
                          about; or NULL */
        HashNode node;    /* key: name */
        ListNode dirty;
        bool exists;
        bool is_bad; /* its record does not parse */
        bool has_generation;
        bool is_hint_present; /* the machine in `hint` is in the cluster */
        bool must_run;        /* if the unit ends, even cleanly, it has failed */
        bool is_locked;       /* a machine has its lock; known only if the target is "loaded" */
        bool is_done;
        UnitRecord record;        /* owned; while it exists */
        uint64_t generation;      /* of the awaited request */
        uint64_t hint_generation; /* generation of that request on the machine in `hint` */
        enum {
                WAIT_KIND_UNKNOWN,
                WAIT_KIND_READING,
                WAIT_KIND_GLOBAL,
                WAIT_KIND_PLAIN,
        } kind;
        PlacementRecord placement; /* owned; zeroed if it has none */
        WaitState *states;         /* owned array */
        size_t n_states;
        WaitAssignment *assignments; /* owned array; see narrow_start() */
        size_t n_assignments;
        char *reported;         /* the reason last reported */
        uint64_t up_since_us;   /* since when it is up; 0 = not up, or not being timed */
        uint64_t up_generation; /* generation of the state that reported it as up */
        /* If that state was provisional: the healthy period that its machine times. Otherwise 0. */
        uint32_t machine_timed_ms;
        uint32_t healthy_ms; /* how long it must stay up */
        WaitNarrow *narrow;  /* owned; NULL in a wide wait */
} WaitUnit;

/* What is known of a machine. */
typedef struct WaitMachine {
        HashNode node;    /* key: its ID */
        ListNode unread;  /* linked until its record was read */
        char *address;    /* owned, or NULL */
        char *hostname;   /* owned, or NULL */
        uint64_t read_us; /* when its record was last read */
        bool is_known;
        bool is_present;
} WaitMachine;

/* A wait. */
struct WaitCall {
        ApiCall call;
        JobState target;
        bool wants_gone; /* the target is inactive, and the units must no longer exist */
        WaitUnit *units; /* owned */
        size_t n_units;
        size_t n_open;    /* units without a final outcome */
        HashMap by_name;  /* WaitUnit.node */
        List dirty;       /* WaitUnit.dirty */
        HashMap machines; /* WaitMachine.node */
        List unread;      /* WaitMachine.unread */
        WaitUnit **kinds; /* owned: units whose file is being read; room for n_units */
        size_t n_kinds;
        size_t n_spare; /* how much of API_WAIT_SPARE_MAX this wait uses */
        RegistryFollow wide;
        bool is_wide;
        int error; /* negative errno that ends the wait: no memory, or the client does not read */
        bool has_started; /* the watches have started */
        /* Report where global units are scheduled, instead of waiting for them. */
        bool wants_machines;
        bool needs_kinds; /* some units may be global: their files must be read */
        bool is_overdue;  /* the timeout has passed; only units that are up are waited for */
        LoopDeferred evaluate;
        LoopTimer healthy; /* see wait_mark_at() */
        LoopTimer timeout;
        LoopTimer heartbeat;
        LoopTimer retry; /* when to repeat a failed read */
};

/* The loop that the wait runs on. */
static inline Loop *wait_loop(const WaitCall *wait) {
        return api_call_loop(&wait->call);
}

/* Is the target "loaded" or "launched"? Otherwise the wait is for units to leave their machines. */
static inline bool wait_is_for_arrival(const WaitCall *wait) {
        return wait->target != JOB_STATE_INACTIVE;
}

/* marks.c */

/* Evaluate the unit, or all units, again in the next turn. */
void wait_mark(WaitUnit *unit);
void wait_mark_all(WaitCall *wait);

/* Evaluate all units again at this time, or earlier. */
void wait_mark_at(WaitCall *wait, uint64_t at_us);

/* End the wait with this negative errno, in the next turn. */
void wait_abort(WaitCall *wait, int error);

/* read.c */

/* Read the machine's record, if it is not known yet. */
void wait_want_machine(WaitCall *wait, const char *id);

/* Read the machine's record again, if it was read before: the machine may have joined or left. */
void wait_reread_machine(WaitCall *wait, const char *id);

/* Read the machine's record if the last read is old; else evaluate the units again once it is old. */
void wait_poll_machine(WaitCall *wait, const char *id);

/* What is known about a machine, or NULL. `id` may be NULL. */
WaitMachine *wait_machine(const WaitCall *wait, const char *id);

/* Start the reads that are due. */
void wait_read(WaitCall *wait);

/* judge.c */

/* What can be reported about a unit now; never WAIT_UP. Times its healthy period. `ret_why` is borrowed
 * from the unit or static, or NULL. */
WaitOutcome wait_judge(WaitUnit *unit, const char **ret_why);

/* Is the unit being updated on a machine that has no state for it? Then it fails if that machine is
 * lost. */
bool wait_misses_machine(const WaitUnit *unit);

/* Does this reason, from wait_judge(), say that the machine has stopped answering? */
bool wait_why_is_silence(const char *why);

/* The machine that matters: the one that the unit is placed on, or, for a global unit, the one that
 * the client asks about; or NULL. Borrowed. */
const char *wait_unit_machine(const WaitUnit *unit);

/* The unit's state on wait_unit_machine(), or NULL. */
const StateRecord *wait_unit_state(const WaitUnit *unit);

/* watch.c */

/* Start the watches. Returns 0 or -ENOMEM. */
[[nodiscard]] int wait_watch_start(WaitCall *wait);

/* Stop all watches. */
void wait_watch_stop(WaitCall *wait);

/* Have the watches delivered everything that wait_judge() needs for the unit? */
bool wait_watch_is_synced(const WaitUnit *unit);

/* For a narrow wait: follow the unit's state on the machines that its placement names, including
 * those where it may still be stopping. */
void wait_watch_follow_machines(WaitUnit *unit);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The simulator's view of the store: a decoded copy, updated with each commit, with the times of
 * those changes that the checks need. */

#include "lib/model/record/record.h"
#include "tests/sim/cluster.h"

enum {
        MIRROR_UNITS_MAX = 64,
        MIRROR_CLIENTS_MAX = 65536, /* clients in one run, including those of restarted daemons */
};

/* A schedule row, or a removed one. */
typedef struct MirrorRow {
        bool exists;
        bool is_bad;
        char file[UNIT_HASH_BYTES];
        JobState desired;
        uint64_t generation;
        uint64_t restart;
        unsigned after;         /* the machines that it waits for, as a bit set */
        uint64_t same_since_us; /* since when its contents have not changed */
        uint64_t idle_us;       /* when it last said that the unit is not to run there */
        /* removed while the leader believed that its machine was lost or leaving... */
        bool was_lost;
        bool was_unwanted; /* ...or while no machine was to run the unit, or both */
        bool was_unseen;   /* removed while the store had no state record of it */
} MirrorRow;

/* A unit. */
typedef struct MirrorUnit {
        const char *name; /* borrowed */
        bool exists;
        char file[UNIT_HASH_BYTES];
        JobState desired;
        uint64_t generation; /* the last one, even if the unit no longer exists */
        uint64_t restart;    /* generation of the last restart */
        uint64_t created_us; /* when it was last created */
        uint64_t removed_us; /* when it was last destroyed; 0 = never */
        uint64_t changed_us; /* when it was last written or removed */
        uint64_t wanted_us;  /* since when a machine is to run it; 0 = never */
        /* when it was last on no machine, and scheduled to none; 0 = never seen */
        uint64_t absent_us;
        bool has_placement; /* it has a placement record */
        bool is_placed;     /* the placement names a machine... */
        char machine[33];   /* ...this one */
        bool is_moving;     /* the placement has `from` */
        MirrorRow rows[SIM_MACHINES_MAX];
        bool has_state[SIM_MACHINES_MAX];
        uint64_t state_generation[SIM_MACHINES_MAX];
        /* when its state record from that machine was written */
        uint64_t state_us[SIM_MACHINES_MAX];
        bool has_failed[SIM_MACHINES_MAX];            /* its request, as reported */
        bool is_provisional[SIM_MACHINES_MAX];        /* as reported */
        char active[SIM_MACHINES_MAX][24];            /* as reported */
        char hash[SIM_MACHINES_MAX][UNIT_HASH_BYTES]; /* of the file there, as reported */
} MirrorUnit;

/* A machine. */
typedef struct MirrorMachine {
        char rest; /* the digit that its ID repeats 31 times after its number; 0 = its number */
        bool is_present;
        bool is_leaving;      /* according to its record */
        char zone[8];         /* likewise */
        uint64_t absent_us;   /* when its record was last missing; 0 = never */
        uint64_t present_us;  /* when it last registered, or stopped leaving */
        uint64_t metadata_us; /* when its metadata last changed */
} MirrorMachine;

/* The copy. */
typedef struct Mirror {
        MirrorUnit units[MIRROR_UNITS_MAX];
        size_t n_units;
        MirrorMachine machines[SIM_MACHINES_MAX];
        size_t n_machines;
        char leader[33]; /* machine ID of the leader; empty = none */
} Mirror;

/* The unit of this name, or NULL. */
MirrorUnit *mirror_find(Mirror *mirror, const char *name, size_t n_name);

/* Is the unit scheduled to no machine, and reported by none? Surplus copies do not count, since
 * they end by themselves. */
bool mirror_unit_is_absent(const MirrorUnit *unit);

/* Is the unit meant to be on a machine, loaded or launched? */
bool mirror_unit_is_wanted(const MirrorUnit *unit);

/* The number of the machine that has this ID, or once had it; -1 = none. */
int mirror_machine(const Mirror *mirror, const char *id, size_t n_id);

/* Give the machine another ID: its number, then `rest`. It has no records yet, and those of its old
 * ID belong to no machine. */
void mirror_rename(Mirror *mirror, size_t machine, char rest, uint64_t now_us);

/* Forget the contents of the store; only the machines' IDs are kept. */
void mirror_forget(Mirror *mirror);

/* What a key describes. */
typedef enum MirrorKind {
        MIRROR_OTHER,
        MIRROR_UNIT,
        MIRROR_FILE,
        MIRROR_MACHINE,
        MIRROR_METADATA,
        MIRROR_SCHEDULE,
        MIRROR_PLACEMENT,
        MIRROR_STATE,
        MIRROR_LEADER,
        MIRROR_PROGRESS,
} MirrorKind;

/* A parsed key. */
typedef struct MirrorKey {
        MirrorKind kind;
        int machine;                /* number, or -1 */
        MirrorUnit *unit;           /* or NULL */
        char file[UNIT_HASH_BYTES]; /* hash of a file, else empty */
} MirrorKey;

/* Parse a key. */
MirrorKey mirror_key(Mirror *mirror, StoreBytes bytes);

/* Apply a change, with the time at which it was made. */
void mirror_apply(Mirror *mirror, const MirrorKey *key, StoreBytes value, bool is_deletion,
                  uint64_t now_us);

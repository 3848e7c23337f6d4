/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Tells handover.c whether a running unit lacks its assignment only because of damage to the store.
 *
 * An assignment may have been removed by hand. So unless the placement says that the leader has taken
 * the unit off this machine, the unit's record and its content are read, too. While they are damaged,
 * no machine can be assigned the unit, and it keeps running. */

#include "agent/copies/wait.h"

enum { ORPHAN_KEYS_MAX = 2 }; /* the keys that are followed for one copy */
/* Time for a leader, even a new one, to write one. */
constexpr uint64_t ASSIGNMENT_WAIT_US = 30 * US_PER_S;

/* What the placement says about a copy on this machine. */
typedef enum OrphanPlacement {
        ORPHAN_ACCOUNTED_FOR, /* it names a machine, or this one in `left`; or it is not read yet */
        ORPHAN_UNPLACED,
        ORPHAN_NO_PLACEMENT,
} OrphanPlacement;

/* What unit/<unit> and its file/<sha1> say. Zeroed if they are not read. */
typedef struct UnitRecords {
        bool is_bad;
        bool is_to_run; /* it is launched, or loaded by the same request as the copy here */
        bool is_single; /* it is not global */
        bool has_file;
        char file[UNIT_HASH_BYTES]; /* empty unless it is to run */
} UnitRecords;

/* Whether the leader has the records that it needs to assign the unit. */
typedef enum OrphanDamage {
        DAMAGE_NONE,
        DAMAGE_PRESENT,
        DAMAGE_REPAIRED,
} OrphanDamage;

/* Zero it to begin. Its owner follows the records, and passes them in. */
typedef struct Orphan {
        OrphanPlacement placement;
        OrphanDamage damage;
        uint64_t repaired_us;
        UnitRecords records;
        char followed_file[UNIT_HASH_BYTES]; /* or empty */
        bool follows_unit;
} Orphan;

/* Choose the keys to follow beside the placement, and return their number. With `needs_unit`, the
 * unit's record is among them in any case. The keys borrow from both arguments. */
size_t orphan_choose_keys(Orphan *orphan, const AgentUnit *unit, bool needs_unit,
                          RegistryFollowKey ret_keys[static ORPHAN_KEYS_MAX]);

/* A list begins. */
void orphan_reset(Orphan *orphan);

/* Take note of a placement, a unit's record or a content. Other kinds are ignored. */
void orphan_note(Orphan *orphan, const AgentUnit *unit, const Record *record);

/* Bring `damage` up to date while the list is complete. Returns false if that needs other keys. */
bool orphan_judge(Orphan *orphan, uint64_t now_us);

/* Must the unit keep running? If the answer depends on time, sets the wait's timer. */
bool orphan_stays(const Orphan *orphan, AgentWait *wait);

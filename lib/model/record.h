/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The values of the cluster's records (docs/records.md) and their JSON. lib/registry handles the
 * keys.
 *
 * Decoders accept arbitrary bytes. They return 0, -ENOMEM, or -EBADMSG with a message in `diag`
 * (may be NULL) that says what is wrong with the value. They ignore unknown members, so that a
 * newer version may add some; an absent number is 0, and the last of duplicate members wins.
 * Encoders return a compact JSON text with sorted keys and without empty members, which the caller
 * frees; or -ENOMEM, -ENOBUFS (more than RECORD_MAX_BYTES), or -ERANGE (a number over INT64_MAX,
 * which no decoder would accept). They always write numbers. Strings are const as in entity.h.
 */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/diag.h"
#include "lib/base/macro.h"
#include "lib/base/strlist.h"
#include "lib/model/entity.h"
#include "lib/model/job-state.h"
#include "lib/model/metadata.h"
#include "lib/model/record-machine.h"
#include "lib/model/record-unit.h"
#include "lib/model/refusals.h"
#include "lib/model/usage.h"
#include "lib/unit/unit-file.h"

enum {
        RECORD_MAX_BYTES = 1536 * 1024, /* longest record: fits into one request to etcd */
        SCHEDULE_AFTER_MAX = 8,         /* most machines that one row waits for */
};

/* metadata/<machine>: metadata set over the API, as a flat JSON object; an empty value is a
 * tombstone. */
int metadata_record_encode(const Metadata *metadata, char **ret_json);
int metadata_record_decode(const char *json, size_t n_bytes, Metadata *ret_metadata, Diag *diag);

/* schedule/<machine>/<unit>: what a machine is to do with a unit. Written by the leading engine. */
typedef struct ScheduleRecord {
        char file[UNIT_HASH_BYTES]; /* content to run */
        JobState desired;           /* loaded or launched; an inactive unit has no row */
        uint64_t generation;        /* of the user request that it carries out */
        uint64_t restart; /* generation of the last restart that concerns this machine; 0 = never */
        StrList after;    /* IDs of machines that had the unit before and may not have stopped it
                             yet: it is loaded and started here once none of them has a state of it.
                             At most SCHEDULE_AFTER_MAX */
        uint64_t exclusive_s; /* if not 0, the unit is Exclusive, and this is how long systemd may
                                 take to stop it; it may be here only while the machine has its
                                 hold */
        bool is_leaving;      /* the machine is leaving, and the unit has no other place */
        bool is_short;        /* the unit asked for more memory while the machine was away */
        bool starts_once;     /* as in UnitRecord */
        bool is_outgoing; /* a global unit's new content excludes this machine: it keeps the former
                                 one until all others have the new one */
        uint32_t healthy_ms; /* the state is provisional until the unit has been up for so long */
        uint64_t keeps;      /* as in UnitRecord */
        uint64_t memory_mib; /* set aside for it there */
} ScheduleRecord;

/* Copy. Returns 0 or -ENOMEM. */
int schedule_record_copy(const ScheduleRecord *record, ScheduleRecord *ret_copy);

/* Free the members and zero them; to JSON; from JSON. As described above. */
void schedule_record_done(ScheduleRecord *record);
int schedule_record_encode(const ScheduleRecord *record, char **ret_json);
int schedule_record_decode(const char *json, size_t n_bytes, ScheduleRecord *ret_record,
                           Diag *diag);

/* placement/<unit>: the machine of a unit, or why it has none, and the machines where it may still
 * be stopping. Written by the leading engine together with the schedule row. Global units have none
 * if they fit anywhere. */
typedef struct PlacementRecord {
        const char *machine; /* machine ID, or NULL */
        const char *why;     /* text for people: why the unit does not fit on each machine, or
                                NULL */
        uint64_t generation; /* of the request that this placement is for */
        StrList left; /* IDs of the machines that the unit was taken from and that may still have a
                         state of it, while it has no machine. Its next machine waits for them. At
                         most SCHEDULE_AFTER_MAX; empty if `machine` is set */
        const char *home; /* ID of the machine that has its data (engine/home.h), or NULL */
        const char *from; /* while an order moves it: its old machine; else NULL */
        uint64_t moved_s; /* when it last went from one machine to another, since 1970; 0 = never */
        bool is_return;   /* it comes back, because it failed on `from` */
} PlacementRecord;

/* Replace the content of `ret_to` with a copy. Returns 0, or -ENOMEM, in which case `ret_to` is
 * unchanged. */
int placement_record_copy(const PlacementRecord *record, PlacementRecord *ret_to);

/* Are the two records equal? */
bool placement_record_equals(const PlacementRecord *a, const PlacementRecord *b);

/* Free the members and zero them; to JSON; from JSON. As described above. */
void placement_record_done(PlacementRecord *record);
int placement_record_encode(const PlacementRecord *record, char **ret_json);
int placement_record_decode(const char *json, size_t n_bytes, PlacementRecord *ret_record,
                            Diag *diag);

/* state/<machine>/<unit>: the state of a unit according to that machine's systemd. On the machine's
 * lease; written by that machine's agent. */
typedef struct StateRecord {
        const char *load; /* systemd's LoadState, e.g. "loaded"; once decoded, not NULL but perhaps
                             empty */
        const char *active;         /* ActiveState, e.g. "active"; the same */
        const char *sub;            /* SubState, e.g. "running"; the same */
        char hash[UNIT_HASH_BYTES]; /* of the unit file there; empty if not installed */
        JobState state;             /* loaded, launched (start requested), or inactive (could not be
                                       loaded) */
        uint64_t generation; /* of the last completed request, successful or not; smaller than the
                                row's while the agent still works on it */
        const char *waits;   /* what the request waits for on that machine, or NULL */
        const char *why;     /* why the request failed (e.g. systemd's error), or NULL */
        bool is_stuck;       /* it is to leave the machine, and cannot be stopped: `why` says why */
        bool is_provisional; /* it has not been up for its row's `healthy_ms` yet: a report follows */
        bool is_differing;   /* it runs later content than the store has, which was restored */
        bool is_stale;       /* its systemd does not answer: this is the last known state */
        const char *fell;    /* how it fell by itself since then, even if it is up again; or NULL */
} StateRecord;

/* Free the members and zero them; to JSON; from JSON. As described above. */
void state_record_done(StateRecord *record);
int state_record_encode(const StateRecord *record, char **ret_json);
int state_record_decode(const char *json, size_t n_bytes, StateRecord *ret_record, Diag *diag);

/* Returns why the unit is not in its desired state: `why`, else `waits`, else NULL. Borrowed. */
const char *state_record_reason(const StateRecord *record);

/* hold/<unit>: the only machine that may have an Exclusive unit, running or not. Not on a lease.
 * The machine's agent creates it before the unit is loaded there and deletes it after the unit is
 * gone; if the machine has been lost for long enough, the leading engine deletes it. The same value
 * is written and deleted along with it under held/<machine>/<unit>, where the machine finds its own
 * holds. */
typedef struct HoldRecord {
        const char *machine; /* machine ID */
        uint64_t stop_s;     /* how long systemd may take to stop the unit there */
} HoldRecord;

/* Free the members and zero them; to JSON; from JSON. As described above. */
void hold_record_done(HoldRecord *record);
int hold_record_encode(const HoldRecord *record, char **ret_json);
int hold_record_decode(const char *json, size_t n_bytes, HoldRecord *ret_record, Diag *diag);

/* engine/leader: the leading engine. On its machine's lease; created by whichever is first. */
typedef struct LeaderRecord {
        const char *machine; /* machine ID */
        uint64_t epoch;      /* larger than that of any earlier leader */
} LeaderRecord;

/* Free the members and zero them; to JSON; from JSON. As described above. */
void leader_record_done(LeaderRecord *record);
int leader_record_encode(const LeaderRecord *record, char **ret_json);
int leader_record_decode(const char *json, size_t n_bytes, LeaderRecord *ret_record, Diag *diag);

/* checkup/ask: asks every daemon for a report. Written by the API for each checkup; the record's
 * revision identifies the checkup. */
typedef struct CheckupRecord {
        const char *machine; /* ID of the machine that asks */
        bool wants_memory;   /* reports shall have it */
        const char *rings;   /* or NULL. No checkup: that machine is to read its reboot/ */
} CheckupRecord;

/* Free the members and zero them; to JSON; from JSON. As described above. */
void checkup_record_done(CheckupRecord *record);
int checkup_record_encode(const CheckupRecord *record, char **ret_json);
int checkup_record_decode(const char *json, size_t n_bytes, CheckupRecord *ret_record, Diag *diag);

/* report/<machine>/<lease>: a daemon's answer to a checkup. On the daemon's lease, which
 * distinguishes two daemons with the same machine ID; written by that daemon. */
typedef struct ReportRecord {
        uint64_t asked;            /* revision of the checkup that it answers */
        uint64_t wall_ms;          /* its wall clock when it answers, since 1970 */
        const char *hostname;      /* may be NULL, like all strings here */
        const char *address;       /* address at which others reach it */
        const char *version;       /* of fleetd */
        const char *store;         /* store endpoint that it is connected to */
        const char *store_version; /* version of that store member */
        const char *why;           /* why it is not a cluster member; NULL if it is */
        bool is_host_lost;         /* its systemd does not answer */
        uint64_t n_units;          /* scheduled to the machine or present on it */
        uint64_t n_late;    /* how many of them have had an outdated state in the store for some
                                seconds */
        const char *access; /* hash of the rules of its access.conf; NULL without any */
        const char *access_fault; /* what is wrong with that file, api_listen or a certificate */
        const char *certificate;  /* path of the one that expires first... */
        uint64_t expires_s;       /* ...and when, since 1970 */
        uint64_t disk_percent;    /* in use, of the disk under its built-in store; 0 without one */
        Usages memory;            /* of the machine and its units, if the checkup wants it */
} ReportRecord;

/* Free the members and zero them; to JSON; from JSON. As described above. */
void report_record_done(ReportRecord *record);
int report_record_encode(const ReportRecord *record, char **ret_json);
int report_record_decode(const char *json, size_t n_bytes, ReportRecord *ret_record, Diag *diag);

/* engine/brake: too many machines vanished at once, so their units are not moved. Written by the
 * leading engine, and exists only while that applies. The API also shows it. */
typedef struct BrakeRecord {
        uint64_t since_s;  /* seconds since the epoch */
        uint64_t limit;    /* how many may vanish at once */
        Machine *machines; /* owned: the missing machines as last known, sorted by ID */
        size_t n_machines;
        uint64_t n_more; /* missing machines for which the record had no room */
} BrakeRecord;

/* Longest engine/brake: leaves room in its request. To stay within this, the encoder leaves out the
 * machines' metadata, and then the last machines. */
enum { BRAKE_RECORD_MAX_BYTES = 1024 * 1024 };

/* Free the members and zero them; to JSON; from JSON. As described above. */
void brake_record_done(BrakeRecord *record);
int brake_record_encode(const BrakeRecord *record, char **ret_json);
int brake_record_decode(const char *json, size_t n_bytes, BrakeRecord *ret_record, Diag *diag);

/* evict/<machine>: an operator has given up a missing machine, so its units move. Written by the
 * API; deleted by the leading engine when the machine returns or has no rows left. */
typedef struct EvictRecord {
        uint64_t asked_s; /* when that was requested, in seconds since the epoch; for people */
} EvictRecord;

/* To JSON; from JSON. As described above. */
int evict_record_encode(const EvictRecord *record, char **ret_json);
int evict_record_decode(const char *json, size_t n_bytes, EvictRecord *ret_record, Diag *diag);

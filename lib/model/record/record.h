/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The cluster's records (docs/internals/records.md): their values, and at the end their kinds and keys.
 * lib/model/json/schema.h describes the functions that DECLARE_RECORD() gives each. lib/registry reads
 * and writes them. CONTRIBUTING.md says how to add a kind. */

#include <stdint.h>

#include "lib/base/collections/strlist.h"
#include "lib/base/macro.h"
#include "lib/model/entity/entity.h"
#include "lib/model/job-state.h"
#include "lib/model/metadata.h"
#include "lib/model/record/access.h"
#include "lib/model/record/cluster.h"
#include "lib/model/record/data/data.h"
#include "lib/model/record/data/transfer.h"
#include "lib/model/record/domains.h"
#include "lib/model/record/endpoint.h"
#include "lib/model/record/history.h"
#include "lib/model/record/machine.h"
#include "lib/model/record/monitor.h"
#include "lib/model/record/network.h"
#include "lib/model/record/operation.h"
#include "lib/model/record/secret.h"
#include "lib/model/record/unit.h"
#include "lib/model/record/updates/release.h"
#include "lib/model/record/updates/update.h"
#include "lib/model/record/updates/versions.h"
#include "lib/model/usage.h"
#include "lib/unit/unit-file.h"

enum {
        SCHEDULE_AFTER_MAX = 8, /* most machines that one assignment waits for */
        REMOVED_SLOT_BYTES = 5, /* size of a key's last part in removed/, with its NUL */
};

/* metadata/<machine>: metadata set over the API, as a flat JSON object; an empty value is a
 * tombstone. */
DECLARE_RECORD(Metadata, metadata_record)

/* schedule/<machine>/<unit>: an assignment, which says what a machine must do with a unit. Written by
 * the leading engine. */
typedef struct ScheduleRecord {
        char file[UNIT_HASH_BYTES]; /* content to run */
        bool has_returned;          /* as in UnitRecord */
        bool skips_jobs;            /* as in UnitRecord */
        bool is_proven;             /* as in UnitRecord */
        bool awaits_runs;           /* as in UnitRecord */
        JobState desired;           /* loaded or launched; an inactive unit has no assignment */
        uint64_t generation;        /* of the user request that it carries out */
        uint64_t restart; /* generation of the last restart that concerns this machine; 0 = never */
        /* IDs of machines that had the unit before and may not have stopped it yet. The unit is loaded
         * and started here once none of them reports a state for it. At most SCHEDULE_AFTER_MAX. */
        StrList after;
        StrList after_names; /* names of those machines, in the same order; may be shorter */
        /* If not 0, the unit is Exclusive, and this is how long systemd may take to stop it. The
         * machine may have the unit only while it holds the unit's lock. */
        uint64_t exclusive_s;
        bool is_leaving;   /* the machine is leaving, and no other machine takes the unit */
        bool is_short;     /* its need for memory or ports changed while the machine was away */
        bool starts_once;  /* start the unit once, although it stays loaded */
        bool follows_job;  /* its start skips the jobs of its `update` */
        bool has_run;      /* record the job as ended, without starting it */
        bool has_wait_for; /* the content has WaitFor= */
        bool has_secrets;  /* the content has Secret= */
        /* A global unit's new content excludes this machine, which keeps the old one until the end. */
        bool is_outgoing;
        bool shares_hostname; /* another machine has this one's host name */
        /* The assignment is from a backup, and the unit has local data. The machine has yet to
         * confirm that it had the unit at the restore (agent/restore/local-data.c). */
        bool is_unconfirmed;
        bool is_on_trial;   /* the old copy still serves: list this one in DNS after `healthy_ms` */
        bool checks_domain; /* see Version.checks_domain */
        uint32_t trial_group; /* copies on trial with one number pass together; 0 = alone */
        uint32_t healthy_ms;  /* the state is provisional until the unit has been up this long */
        uint32_t update;      /* as in UnitRecord */
        uint64_t keeps;       /* as in UnitRecord */
        uint64_t memory_mib;  /* memory reserved for the unit on this machine */
        /* From the unit's DataRecord; 0 without local data. They change without a new generation. */
        uint32_t data_id;
        DataUse data_use;
} ScheduleRecord;
DECLARE_RECORD(ScheduleRecord, schedule_record)

/* placement/<unit>: the machine of a unit, or why it has none, and the machines where it may still be
 * stopping. Written by the leading engine together with the assignment. A global unit has one only if
 * it fits on no machine. */
typedef struct PlacementRecord {
        const char *machine; /* machine ID, or NULL */
        const char *why;     /* for people: why the unit does not fit on each machine; or NULL */
        uint64_t generation; /* of the request that this placement is for */
        /* While the unit has no machine: IDs of its previous machines that may still report it, which
         * its next machine waits for. At most SCHEDULE_AFTER_MAX. */
        StrList left;
        /* ID of the machine with the unit's local data (engine/view/data-affinity.h), or NULL. */
        const char *home;
        const char *from;   /* while an operation or update moves it: its old machine; else NULL */
        const char *former; /* if an update moves it: hash of the content on `from`; else NULL */
        /* If the unit stays where it was found after a restore, although the backup's content does not
         * fit there: the first seven hex digits of that content's hash. Otherwise 0. */
        uint32_t found;
        uint64_t moved_s; /* time of its last move, since the epoch; 0 = never */
        /* With `former`: the old copy has missed a restart, which a return would carry out. */
        bool is_restart_due;
        bool awaits_update; /* `why` says that its machine was lost during an update */
        bool is_return;     /* it is moving back, because it failed on `from` */
        /* For the history, and only in the write that changes `machine`: why the new machine was
         * chosen, and the ID of the previous one. Else NULL. */
        const char *reason, *previous;
        const char *hostname; /* of `machine`, else of `home`, in case it is away; or NULL */
        bool shares_hostname; /* another machine had the same host name */
} PlacementRecord;
DECLARE_RECORD(PlacementRecord, placement_record)

/* Replace the content of `to` with a copy. Returns 0, or -ENOMEM with `to` unchanged. */
[[nodiscard]] int placement_record_assign(const PlacementRecord *record, PlacementRecord *to);

/* state/<machine>/<unit>: the state of a unit according to that machine's systemd. On the machine's
 * lease; written by that machine's agent. */
typedef struct StateRecord {
        const char *load;           /* LoadState, e.g. "loaded"; once decoded, not NULL */
        const char *active;         /* ActiveState, e.g. "active"; once decoded, not NULL */
        const char *sub;            /* SubState, e.g. "running"; once decoded, not NULL */
        char hash[UNIT_HASH_BYTES]; /* of the unit file there; empty if not installed */
        JobState state;      /* loaded, launched (start requested), or inactive (the load failed) */
        uint64_t generation; /* of the last request that has ended, successfully or not */
        const char *waits;   /* what the request waits for on that machine, or NULL */
        const char *why;     /* why the request failed (e.g. systemd's error), or NULL */
        bool is_stuck;       /* it must leave the machine, but cannot be stopped; see `why` */
        bool is_provisional; /* not yet up for the assignment's `healthy_ms`; a report follows */
        bool is_unready; /* it is up, but its ports or its check have yet to show that it serves */
        bool has_closed_port; /* it is up, but others cannot connect to a TCP port of Port= */
        bool is_differing;    /* it runs newer content than the restored store has */
        bool is_stale;        /* its systemd does not answer: this is the last known state */
        bool is_stopped;      /* it is launched, but was stopped by hand or with another unit */
        bool is_data_missing; /* its start waits for its local data; `why` says for which */
        bool is_observed; /* `why` is no failed request, but a fault that holds now, as of a check */
        WaitCause wait_cause; /* of `waits`; may be none, see state_record_wait_cause() */
        StopCause stop_cause;
        const char
                *excluded; /* the units that its update has stopped, separated by spaces; or NULL */
        const char *data_warning; /* data that it began without, or loses at a restart; or NULL */
        const char *fell; /* how it went down unasked since the last request, even if up; or NULL */
        uint64_t endpoint;   /* endpoint_record_digest() of its endpoint; 0 = it has none */
        HeldSecrets secrets; /* only with `is_differing` */
        DueRecord due;
        UnitRelations relations;
        UnitFacts facts;
} StateRecord;
DECLARE_RECORD(StateRecord, state_record)

/* Returns why the unit is not in its desired state: `why`, else `waits`, else NULL. Borrowed. */
const char *state_record_reason(const StateRecord *record);

/* Returns the cause of `waits`, which is WAIT_CAUSE_NONE only if the unit does not wait. */
WaitCause state_record_wait_cause(const StateRecord *record);

/* hold/<unit>: the lock that names the only machine that may have an Exclusive unit, running or not.
 * Not on a lease. The machine's agent creates it before the unit is loaded there and deletes it after
 * the unit is gone; if the machine has been lost for long enough, the leading engine deletes it. A copy
 * is written and deleted with it under held/<machine>/<unit>, where the machine finds its own locks. */
typedef struct LockRecord {
        const char *machine; /* machine ID */
        const char *name;    /* name of that machine, for messages; or NULL */
        uint64_t stop_s;     /* how long systemd may take to stop the unit there */
} LockRecord;
DECLARE_RECORD(LockRecord, lock_record)

/* job/<unit>: the last run of a job, a unit that runs once per request (agent/units/job.c). Not on a
 * lease. Written by the agent of the machine that runs it, before the start and after the end; deleted
 * with the unit. For a persistent timer (agent/units/timer.c), it names the machine on which the timer
 * may fire, and `has_ended` is never set. */
typedef struct JobRecord {
        const char *machine; /* ID of the machine that began the run */
        const char *name;    /* name of that machine, for messages; or NULL */
        const char *boot_id; /* that machine's boot ID, or NULL */
        uint64_t generation; /* of the request that the run carries out */
        /* Jobs: wall time of the failure, or 0. Timers: start time of the last completed run. */
        uint64_t last_us;
        bool has_ended;     /* it has succeeded, so the request is done */
        bool has_timed_out; /* it has exceeded its own time limit, so it is not repeated */
        bool is_unfired; /* timers: no run has ended, and `last_us` is the time of the first start */
} JobRecord;
DECLARE_RECORD(JobRecord, job_record)

/* Does the run with generation `run` belong to this request? A request that only changes content
 * (`keeps` is not 0) also inherits any run since the generation `keeps`. */
static inline bool job_run_is_of(uint64_t run, uint64_t generation, uint64_t keeps) {
        return run == generation || (keeps > 0 && run >= keeps);
}

enum { TRIES_ELSEWHERE = 3 }; /* how often one request is tried on another machine */

/* tries/<unit>: where a unit with TryElsewhere=true has failed (agent/moves/try-elsewhere.c). Not on a
 * lease. Written by the agents of these machines; deleted with the unit. */
typedef struct TriesRecord {
        StrList machines;    /* their IDs, in order; at most TRIES_ELSEWHERE + 1 */
        StrList names;       /* their names, in the same order; older agents write none */
        uint64_t generation; /* of the request that has failed there */
} TriesRecord;
DECLARE_RECORD(TriesRecord, tries_record)

/* started/<unit>: the contents with which a unit has been started after its WaitFor=
 * (agent/order/wait-for.c). Not on a lease. Written by the agents that start it; deleted with the
 * unit. */
typedef struct StartedRecord {
        StrList files; /* their hashes, the newest last; at most VERSIONS_MAX are written */
        /* Of a container, or of a template for all its instances: the images with which it has passed,
         * as generated_pin, the newest last (agent/units/images.c). */
        StrList images;
} StartedRecord;
DECLARE_RECORD(StartedRecord, started_record)

enum { SET_RECORD_MAX_BYTES = 1024 * 1024 /* limit on the JSON of a set/ record */ };

/* engine/leader: the leading engine. On its machine's lease; the first engine to create it leads. */
typedef struct LeaderRecord {
        const char *machine; /* machine ID */
        uint64_t epoch;      /* larger than that of any earlier leader */
        uint32_t ttl_s;      /* the cluster's TTL; 0 = this leader knows of no change to it */
        const char *standby; /* ID of the next leader (engine/standby.h), or NULL */
} LeaderRecord;
DECLARE_RECORD(LeaderRecord, leader_record)

/* checkup/ask: asks every daemon for a report. Written by the API for each doctor run; the record's
 * revision identifies the doctor run. */
typedef struct DoctorRecord {
        const char *machine; /* ID of the machine that asks */
        bool wants_memory;   /* reports must include memory usage */
        /* If set, this is not a doctor run: it only makes the machine with this ID read
         * reboot/<machine> and the transfers; or it is NETWORK_SURVEY. Stored as "rings". */
        const char *notify;
        bool is_quick;      /* a quick doctor run: only the leader, named in `notify`, answers */
        uint32_t spread_ms; /* each daemon answers after a random delay of up to this */
} DoctorRecord;
DECLARE_RECORD(DoctorRecord, doctor_record)

/* report/<machine>/<lease>: a daemon's answer to a doctor run. On the daemon's lease, which
 * distinguishes two daemons with the same machine ID; written by that daemon. */
typedef struct ReportRecord {
        uint64_t asked;             /* revision of the doctor run that it answers */
        uint64_t wall_ms;           /* the daemon's wall clock when it answered, since 1970 */
        uint32_t waited_ms;         /* how long it delayed the answer for DoctorRecord.spread_ms */
        const char *hostname;       /* may be NULL, like all strings here */
        const char *address;        /* address at which others reach it */
        const char *version;        /* of fleetd */
        const char *store;          /* store endpoint that it is connected to */
        const char *store_version;  /* version of that store member */
        const char *why;            /* why it is not a cluster member; NULL if it is */
        const char *state_fault;    /* what is wrong with its state on disk */
        const char *state_remedy;   /* how to repair `state_fault` on that machine */
        const char *resolver_fault; /* see host_resolver_fault() */
        const char *entry_faults;   /* faults that the entry reports there, one per line */
        const char *etcdctl;        /* etcdctl with the flags to reach the store; never stored */
        bool lacks_address;         /* no interface has its public_ip */
        bool is_host_lost;          /* its systemd does not answer */
        uint64_t n_units;           /* scheduled to the machine or present on it */
        uint64_t n_late;    /* how many of these have had an outdated stored state for seconds */
        const char *access; /* hash of the rules of its access.conf; NULL without any */
        const char *access_fault; /* what is wrong with that file, api_listen or a certificate */
        const char *open_store;   /* address of a store that accepts unauthenticated clients */
        const char *certificate;  /* path of its certificate that expires first */
        uint64_t expires_s;       /* when `certificate` expires, since 1970 */
        uint64_t disk_percent;    /* usage of the built-in store's disk; 0 without one */
        Usages memory;            /* of the machine and its units, if the doctor run wants it */
        uint64_t backup_s;        /* when its newest automatic backup was made, since 1970; or 0 */
        const char *backup_fault; /* why it cannot make or fetch a backup */
        bool makes_backups;
        bool shares_backups; /* other machines should keep copies of its backups */
        /* From the leader, for a quick doctor run: */
        bool has_view;       /* the leader has read all units, so the members below are valid */
        uint64_t n_known;    /* units of the cluster */
        uint64_t n_unplaced; /* of them, those that fit on no machine */
        StrList unplaced;    /* some of those units, each as "NAME REASON" */
} ReportRecord;
DECLARE_RECORD(ReportRecord, report_record)

/* engine/brake: the eviction pause. Too many machines vanished at once, so their units are not moved.
 * Written by the leading engine, and exists only while that applies. The API also shows it. */
typedef struct PauseRecord {
        uint64_t since_s;  /* seconds since the epoch */
        uint64_t limit;    /* how many machines may vanish at once without a pause */
        Machine *machines; /* owned: the missing machines as last known, sorted by ID */
        size_t n_machines;
        uint64_t n_more; /* missing machines for which the record had no room */
} PauseRecord;
DECLARE_RECORD(PauseRecord, pause_record)

enum { PAUSE_RECORD_MAX_BYTES = 1024 * 1024 /* leaves room in a request to etcd */ };

/* Make the JSON fit into PAUSE_RECORD_MAX_BYTES: drop the machines' metadata and facts, then the last
 * machines. Nothing is freed, so the record must only borrow them. Returns like an encoder. */
[[nodiscard]] int pause_record_shorten(PauseRecord *record);

/* evict/<machine>: an operator has given up a missing machine, so its units move. Written by the
 * API; deleted by the leading engine when the machine returns or has no assignments left. */
typedef struct EvictRecord {
        uint64_t asked_s; /* when that was requested, in seconds since the epoch; for people */
} EvictRecord;
DECLARE_RECORD(EvictRecord, evict_record)

/* closed: the store's records are being migrated to or from another store. While this record exists, no
 * machine joins the cluster and nothing persistent is written. Written and removed by the migration
 * tool. */
typedef struct ClosedRecord {
        const char *why; /* owned: text for people */
} ClosedRecord;
DECLARE_RECORD(ClosedRecord, closed_record)

/* origin: the records came from another store. Written by the migration tool. */
typedef struct OriginRecord {
        uint64_t revision; /* at least as large as any generation in these records */
} OriginRecord;
DECLARE_RECORD(OriginRecord, origin_record)

/* awaited/<machine>: a machine that has not rejoined since a restore. Written by `fleetd restore`;
 * deleted by that machine's agent, or by the API when the machine is removed. */
typedef struct AwaitedRecord {
        const char *hostname; /* or NULL */
} AwaitedRecord;
DECLARE_RECORD(AwaitedRecord, awaited_record)

/* The kinds of records, ordered by the first component of their keys. Each needs a row in `formats`
 * (record.c) and, if it has a schema, a member in Record. */
typedef enum RecordKind {
        RECORD_AWAITED,   /* awaited/<machine> */
        RECORD_DOCTOR,    /* checkup/ask */
        RECORD_CLOSED,    /* closed */
        RECORD_CLUSTER,   /* cluster */
        RECORD_CURRENT,   /* current/<name of a secret> */
        RECORD_DATA,      /* data/<unit> */
        RECORD_DOMAINS,   /* domains/<unit> */
        RECORD_ENDPOINT,  /* endpoint/<name>/<machine>/<unit> */
        RECORD_PAUSE,     /* engine/brake */
        RECORD_LEADER,    /* engine/leader */
        RECORD_SET_INDEX, /* engine/sets */
        RECORD_EVICT,     /* evict/<machine> */
        RECORD_FILE,      /* file/<sha1> */
        RECORD_OWN_LOCK,  /* held/<machine>/<unit> */
        RECORD_BATCH,     /* history/batch/<number> */
        RECORD_HEAD,      /* history/head */
        RECORD_INDEX,     /* history/index/<number> */
        RECORD_LOCK,      /* hold/<unit> */
        RECORD_IN_SET,    /* in-set/<set>/<unit> */
        RECORD_JOB,       /* job/<unit> */
        RECORD_BLOB,      /* kept/<sha1>: former content, or an attached file */
        RECORD_KEY,       /* key/<fingerprint> */
        RECORD_MACHINE,   /* machine/<machine> */
        RECORD_METADATA,  /* metadata/<machine> */
        RECORD_MONITOR,   /* monitor */
        RECORD_NETWORK,   /* network */
        RECORD_OPERATION, /* order/<machine>/<verb> */
        RECORD_ORIGIN,    /* origin */
        RECORD_PEER,      /* peer/<number> */
        RECORD_PLACEMENT, /* placement/<unit> */
        RECORD_PROGRESS,  /* progress/<machine>/<verb> */
        RECORD_REBOOT,    /* reboot/<machine> */
        RECORD_RELEASE,   /* release/<set>/<number> */
        RECORD_RELEASES,  /* releases/<set> */
        RECORD_REMOVED,   /* removed/<slot>: four hexadecimal digits, shared by several names */
        RECORD_REPORT,    /* report/<machine>/<lease> */
        RECORD_SCHEDULE,  /* schedule/<machine>/<unit> */
        RECORD_SECRET,    /* secret/<name>/<version> */
        RECORD_SET,       /* set/<name> */
        RECORD_SPAN,      /* span/<unit> */
        RECORD_STARTED,   /* started/<unit> */
        RECORD_STATE,     /* state/<machine>/<unit> */
        RECORD_TOKEN,     /* token/<id> */
        RECORD_TRANSFER,  /* transfer/<id> */
        RECORD_TRIES,     /* tries/<unit> */
        RECORD_TUNNEL,    /* tunnel/<machine> */
        RECORD_UNIT,      /* unit/<name> */
        RECORD_UPDATE,    /* update/<number> */
        RECORD_VERSIONS,  /* versions/<unit> */
        _RECORD_KIND_MAX,
} RecordKind;

/* Flags of a kind. */
enum {
        RECORD_HAS_MACHINE = 1 << 0, /* a machine ID follows the first word of the key */
        RECORD_IS_FILE = 1 << 1,     /* the value is any text, and the name is its hash */
        RECORD_IS_LOCAL = 1 << 2,    /* meaningless in another store: not backed up or migrated */
        RECORD_ENDS_WITH_UNIT = 1 << 3, /* it is deleted together with the unit that it names */
        RECORD_HAS_DNS_NAME = 1 << 4,   /* the unit's name in DNS comes before the machine ID */
};

/* The description of a kind. `fleetctl doctor` checks the records of every kind. */
typedef struct RecordFormat {
        char word[15]; /* how its keys begin after the prefix: "unit/", or all of "engine/leader" */
        uint8_t flags;
        bool (*is_name)(const char *text); /* checks RecordKey.unit; NULL if the key has none */
        const Schema *schema;              /* NULL if the value is not decoded */
} RecordFormat;

/* Returns the description of a kind. Static. */
const RecordFormat *record_format(RecordKind kind);

/* Can this be a machine ID within a key? */
bool record_machine_id_is_valid(const char *text);

/* The key of a record. With parts left NULL it is a prefix: {RECORD_SCHEDULE, machine, NULL} is one
 * machine's schedule, {RECORD_UNIT} all units. Strings are borrowed. */
typedef struct RecordKey {
        RecordKind kind;
        /* The machine ID, or NULL. SECRET: the secret's name; IN_SET, RELEASE: the set's name. */
        const char *machine;
        /* Unit name, or NULL. FILE, BLOB: the hash; REMOVED: the slot; REPORT: the lease in hex;
         * OPERATION, PROGRESS: the verb; SET, RELEASES: the set's name; RELEASE, UPDATE: the number. */
        const char *unit;
        /* ENDPOINT only. Without other parts, it selects all endpoints of this DNS name. In a complete
         * key it may be NULL, since it follows from the unit. */
        const char *dns_name;
} RecordKey;

/* Is it the key of a drain operation? */
static inline bool operation_key_is_drain(const RecordKey *key) {
        return key->kind == RECORD_OPERATION &&
               operation_verb_from_string(key->unit) == OPERATION_DRAIN;
}

/* A record that was read, or will be written. Everything is borrowed; in a callback, it is valid until
 * the callback returns. */
typedef struct Record {
        RecordKey key;
        bool is_deleted; /* reported by a watch; only key and mod_revision are set */
        /* The value is invalid, for the reason in `why_bad`; the union is zeroed. Leave whatever the
         * record controls unchanged. */
        bool is_bad;
        const char *why_bad;
        char *strings; /* the registry's memory for `key` and `why_bad` */
        int64_t create_revision;
        int64_t mod_revision;
        int64_t lease;
        /* The raw value, not NUL-terminated; for FILE and BLOB, the content. */
        const char *text;
        size_t n_text_bytes;
        union {
                UnitRecord unit;
                MachineRecord machine;
                Metadata metadata;
                ScheduleRecord schedule;
                PlacementRecord placement;
                StateRecord state;
                EndpointRecord endpoint;
                SpanRecord span;
                DataRecord data;
                DomainsRecord domains;
                LeaderRecord leader;
                DoctorRecord doctor;
                ReportRecord report;
                LockRecord lock; /* LOCK, OWN_LOCK */
                JobRecord job;
                TriesRecord tries;
                StartedRecord started;
                PauseRecord pause;
                EvictRecord evict;
                OperationRecord operation;
                ProgressRecord progress;
                RebootRecord reboot;
                ClosedRecord closed;
                ClusterRecord cluster;
                MonitorRecord monitor;
                NetworkRecord network;
                PeerRecord peer;
                TunnelRecord tunnel;
                OriginRecord origin;
                AwaitedRecord awaited;
                VersionsRecord versions;
                SetRecord set;
                ReleaseRecord release;
                ReleasesRecord releases;
                UpdateRecord update;
                SecretRecord secret;
                CurrentRecord current;
                TokenRecord token;
                TransferRecord transfer;
                KeyRecord public_key;
                HistoryHeadRecord head;
                HistoryIndexRecord index;
                RemovedRecord removed;
                char value[1]; /* the address of any member above, to pass with the kind's schema */
        };
} Record;

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A doctor run: what was read, and what is wrong with it. Private to api/doctor: doctor.c reads the
 * records, view.c stores them, and checks.c checks them (without I/O). */

#include "api/api.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/collections/hash-map.h"
#include "lib/model/entity/entity.h"
#include "lib/model/entity/event.h"
#include "lib/model/entity/secret.h"
#include "lib/model/machine-name.h"
#include "lib/model/quorum.h"
#include "lib/registry/registry.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/quadlet.h"

typedef struct DoctorMachine DoctorMachine;
typedef struct DoctorSet DoctorSet;

enum {
        DOCTOR_FINDINGS_MAX = 100,        /* findings reported per check; the rest are counted */
        DOCTOR_FULL_PERCENT = 80,         /* of the store's quota */
        DOCTOR_HISTORY_REVISIONS = 20000, /* more than the built-in store keeps */
        DOCTOR_EXPIRY_DAYS = 14,      /* certificates that expire within this time are reported */
        DOCTOR_LOSS_MS = 3600 * 1000, /* machines lost within this time are reported */
        DOCTOR_NAMES_MAX = 10,        /* machines that one finding names at most */
};
/* Clocks that differ by this or more are reported. */
constexpr uint64_t DOCTOR_SKEW_US = 1000 * US_PER_MS;
/* How long to wait for the daemons' answers. */
constexpr uint64_t DOCTOR_TIMEOUT_US = 2000 * US_PER_MS;
constexpr uint64_t DOCTOR_SURVEY_US = 5 *
                                      US_PER_S; /* fleet-net may end one survey, and take another */
constexpr uint64_t DOCTOR_POLL_US = 100 * US_PER_MS; /* how often to poll for them */

/* A daemon's answer. */
typedef struct DoctorAnswer {
        HashNode node;                   /* DoctorView.answers, by key */
        const struct DoctorAnswer *next; /* the next in order of keys; set by doctor_check() */
        DoctorMachine *machine;          /* borrowed */
        ReportRecord report;             /* owned */
        uint64_t received_ms;            /* our wall clock when we found it */
        char key[];                      /* "<machine>/<lease>"; two daemons may have one ID */
} DoctorAnswer;

/* A machine that is registered, or that assignments name. */
struct DoctorMachine {
        HashNode node;                    /* DoctorView.machines, by ID */
        const struct DoctorMachine *next; /* the next in order of IDs; set by doctor_check() */
        MachineRecord record; /* its metadata includes the facts, and what is set over the API */
        MachineName name;     /* set by doctor_check() */
        size_t n_assignments; /* in its schedule */
        size_t n_singles;     /* its assignments of units whose placement names it (not global) */
        size_t n_misfits;     /* how many of n_singles stay although they do not fit here */
        size_t n_answers;     /* answers with its ID from daemons that are in the cluster */
        TunnelRecord tunnel;  /* owned: the latest report of its fleet-net; or zeroed */
        bool is_peer;         /* the others know its key for the network */
        bool is_present;      /* it has a record */
        bool is_bad;          /* ...which does not parse */
        bool is_drained;
        bool has_reboot;   /* fleetctl reboot has not finished with it */
        bool is_rebooting; /* it has been told to go down */
        bool is_retained;  /* missing, but keeps its units because of the eviction pause */
        char id[];
};

/* A unit that exists, or that assignments or placements name. */
typedef struct DoctorUnit {
        HashNode node;     /* DoctorView.units, by name */
        UnitRecord record; /* valid if is_known and not is_bad */
        PlacementRecord placement;
        const struct DoctorUnit *ahead_of; /* a sibling instance with older content; or NULL */
        DoctorSet *set;                    /* only with lists_alerts; or NULL */
        uint64_t ended;       /* generation of the last request whose job succeeded; 0 = none */
        size_t n_assignments; /* assignments on present machines */
        bool is_known;
        bool is_bad;
        bool has_placement;
        bool has_transfer;         /* a backup, restore or move of its data is under way */
        bool has_assignment_there; /* it has an assignment on the machine that its placement names */
        char name[];
} DoctorUnit;

/* The content of a unit file (file/), or a blob (kept/). */
typedef struct DoctorFile {
        HashNode node; /* DoctorView.files or .blobs, by hash */
        char *lacks;   /* owned: the name of its first File= whose blob is missing; or NULL */
        const char *lacks_secret; /* owned: first secret whose pinned version is missing; or NULL */
        const char *former_secret;  /* borrowed: a secret pinned at an old version; or NULL */
        const DoctorUnit *instance; /* an instance with this content and a placement; or NULL */
        PodmanNeed podman;
        Requirements *requirements; /* owned; NULL unless `podman` has a version */
        bool is_used;
        bool is_job; /* a launched unit with this content runs once */
        char hash[];
} DoctorFile;

/* A set that has releases or, with lists_alerts, units. */
struct DoctorSet {
        HashNode node;      /* DoctorView.sets, by name */
        uint64_t updated_s; /* latest time its last update may have changed units; 0 = it failed */
        uint64_t failed;    /* its latest release, if that has failed; else 0 */
        bool is_changing; /* an update of it is under way, or a planned change of one of its units */
        char name[];
};

/* A unit on a machine. */
typedef struct DoctorAssignment {
        const DoctorMachine *machine;
        DoctorUnit *unit;
        ScheduleRecord record; /* valid unless is_bad */
        StateRecord state;     /* valid if has_state */
        bool is_bad;
        bool has_state;
        bool has_endpoint;
} DoctorAssignment;

/* A lock; it is written and removed together with held/<machine>/<unit> (docs/internals/records.md). */
typedef struct DoctorLock {
        HashNode node;       /* DoctorView.locks, by unit */
        const char *machine; /* owned; NULL when the record does not parse */
        bool is_held;        /* the machine has the matching held/ record */
        char unit[];
} DoctorLock;

/* What a DoctorStray is about, which decides its remedy. */
typedef enum StrayKind {
        STRAY_RECORD,   /* the record itself */
        STRAY_OLD_COPY, /* a copy that ends by itself; only a note */
        STRAY_STUCK,    /* a copy that its machine cannot stop */
        STRAY_LACKING,  /* a copy that was created or started after the restored backup was made */
} StrayKind;

/* A record that is damaged or should not exist. */
typedef struct DoctorStray {
        char *key; /* owned: as in docs/internals/records.md */
        char *why; /* owned */
        StrayKind kind;
} DoctorStray;

/* Everything that was read. Each entry of a map begins with its node. */
typedef struct DoctorView {
        const char *machine; /* borrowed: this machine */
        HashMap machines;
        HashMap units;
        HashMap files;
        HashMap blobs;
        HashMap sets;
        SecretList secrets;
        StrList outdated_secrets; /* secrets for which a unit has a newer value than the store */
        Requirements *entry;      /* owned; NULL without an entry, or if that trusts the links */
        HashMap locks;
        DoctorAssignment *assignments; /* owned; by machine, then unit */
        size_t n_assignments;
        DoctorStray *strays;  /* owned */
        size_t n_strays;      /* stored ones, at most DOCTOR_FINDINGS_MAX */
        size_t n_more_strays; /* further ones, only counted */
        StrList updates;      /* a message for each unfinished update, with advice */
        StrList expiring;     /* the keys with the role deploy that expire within a month */
        StrList abandoned;    /* the status text of each update that the leader has given up */
        DataList backups;     /* the records of the data that units have */
        TransferList moves;   /* the moves of data that have ended with a `why` */
        DataList diverged;    /* those that list a diverged copy */
        DataList moved;       /* the records of their data */
        NetworkPlan plan;     /* owned: only the network and its peers */
        HashMap answers;
        const DoctorMachine *first_machine; /* head of the sorted list; set by doctor_check() */
        const DoctorAnswer *first_answer;   /* likewise */
        const char *leader;                 /* owned: machine ID, or NULL */
        const char *standby;                /* owned: likewise */
        bool lists_alerts;                  /* the run is for fleet-monitor */
        bool is_quick;                      /* ask only the leader, and read no per-unit records */
        uint64_t spread_us;                 /* the daemons spread their answers over this time */
        uint64_t round_trip_us;             /* how long the request for the store's status took */
        int64_t asked;       /* revision of checkup/ask; 0 = it could not be written */
        const char *unasked; /* why it could not be written; static */
        uint64_t asked_ms;   /* our wall clock before checkup/ask was written */
        int store_outcome;   /* outcome of the store's status request: 0, STORE_E_* or negative
                                errno */
        StoreStatus status;  /* valid if store_outcome is 0; strings owned */
        /* The store's revision, if it is at least DOCTOR_HISTORY_REVISIONS and the store has never
         * compacted; else 0. */
        int64_t n_uncompacted;
        const Quorum *quorum;         /* borrowed; NULL unless the store is replicated */
        const ClusterRecord *cluster; /* borrowed; set with `quorum` */
        const char *etcdctl; /* borrowed: the etcdctl command line that reaches the store */
        const char *prefix;  /* borrowed: the prefix of fleet's keys in the store */
        int64_t revision;    /* the revision of all reads; 0 before the first page */
        Event *losses;       /* owned by doctor.c: one event per machine lost in the last hour */
        size_t n_losses;
        StrList revoked,
                admitted; /* IDs of the machines with a revoked key, and with a valid one */
        char *endpoint;   /* owned: the store's address, or NULL */
        uint64_t client_expires_s; /* when the client's certificate expires; 0 = none, or a login */
} DoctorView;

/* entry-links.c: set `view->entry` if this is the entry's content. Returns 0 or -ENOMEM. */
[[nodiscard]] int doctor_read_entry(DoctorView *view, const char *hash, const UnitFile *file);

/* The machine, unit or file with this key, or NULL. `id` may be NULL. */
static inline DoctorMachine *doctor_machine(const DoctorView *view, const char *id) {
        return id ? (DoctorMachine *)hash_map_get(&view->machines, id) : NULL;
}
static inline DoctorUnit *doctor_unit(const DoctorView *view, const char *name) {
        return (DoctorUnit *)hash_map_get(&view->units, name);
}
static inline DoctorFile *doctor_file(const DoctorView *view, const char *hash) {
        return (DoctorFile *)hash_map_get(&view->files, hash);
}

/* The assignment of the key's unit on its machine, or NULL. */
DoctorAssignment *doctor_assignment(const DoctorView *view, const RecordKey *key);

/* Does this machine have a record? */
static inline bool doctor_is_present(const DoctorView *view, const char *id) {
        const DoctorMachine *machine = doctor_machine(view, id);

        return machine && machine->is_present;
}

/* Is the machine down, or about to be, because somebody has asked for that? Takes NULL. */
static inline bool doctor_is_maintained(const DoctorMachine *machine) {
        return machine && (machine->is_rebooting || (machine->is_drained && !machine->is_present));
}

/* How long the daemons get to answer. Each needs three round trips to the store. */
static inline uint64_t doctor_view_patience_us(const DoctorView *view) {
        return DOCTOR_TIMEOUT_US + view->spread_us + 3 * view->round_trip_us;
}

/* An empty view. */
void doctor_view_init(DoctorView *view, const char *machine, uint64_t seed);

/* Free everything. */
void doctor_view_done(DoctorView *view);

/* The i-th kind of record to read, for i < _RECORD_KIND_MAX. Every kind occurs once. */
RecordKind doctor_view_kind(size_t i);

/* Does a quick doctor run read this kind? */
bool doctor_kind_is_quick(RecordKind kind);

/* Store what a record says. The kinds must come in the order of doctor_view_kind(). Returns 0 or
 * -ENOMEM. */
[[nodiscard]] int doctor_view_apply(DoctorView *view, const Record *record);

/* Add a damaged or unexpected key to view->strays. If that is full, a problem replaces a note.
 * Returns 0 or -ENOMEM. */
[[nodiscard]] int doctor_view_stray(DoctorView *view, const char *key, const char *why,
                                    StrayKind kind);

/* Store a daemon's answer, unless it answers an earlier doctor run or is stored already. Returns 0 or
 * -ENOMEM. */
[[nodiscard]] int doctor_view_answer(DoctorView *view, const Record *record, uint64_t now_ms);

/* How many of the machines that were asked have not answered. */
size_t doctor_view_count_silent(const DoctorView *view);

/* network.c: store a record of that kind. A tunnel/ replaces an earlier one. Return 0 or -ENOMEM. */
[[nodiscard]] int doctor_apply_network(DoctorView *view, const Record *record);
[[nodiscard]] int doctor_apply_peer(DoctorView *view, const Record *record);
[[nodiscard]] int doctor_apply_tunnel(DoctorView *view, const Record *record);

/* network.c: has a daemon answered whose fleet-net has yet to report on its tunnels? */
bool doctor_view_awaits_survey(const DoctorView *view);

/* Run all checks on what was read. `outcome` is zeroed; the caller frees it, also after an error.
 * Returns 0 or -ENOMEM. */
[[nodiscard]] int doctor_check(DoctorView *view, DoctorOutcome *outcome);

/* Like doctor_check(), for a run that could not read all records; `status` says why. */
[[nodiscard]] int doctor_check_failed(const DoctorView *view, int status, DoctorOutcome *outcome);

/* Like doctor_check(), for a daemon that is outside the cluster: checks only what it knows by itself.
 * If the obstacle has no remedy, the store is closed or unreachable. */
[[nodiscard]] int doctor_check_alone(const char *machine, const ReportRecord *report,
                                     bool is_closed, ApiObstacle obstacle, bool lists_alerts,
                                     DoctorOutcome *outcome);

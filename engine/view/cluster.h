/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The leader's view of the cluster: machines, units, files, and which machine is to run what. A plain
 * data structure: records are applied to it, planning (engine/schedule/placement.h) changes what is
 * wanted, and committing (engine/view/commit.c) writes the differences to the store. The work is
 * proportional to the changes: applying a record marks units dirty, and planning looks only at those.
 *
 * There may be a million units, each with an assignment. What only some of them need belongs in
 * ClusterUnitExtra; tests/unit/engine/test-view-size.c counts the bytes.
 */

#include "engine/view/records.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/machine-name.h"
#include "lib/model/record/record.h"
#include "lib/registry/registry.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/quadlet.h"

/* How long failover waits for the outcome of an update. */
constexpr uint64_t CLUSTER_UPDATE_WAIT_US = 10 * US_PER_S;

typedef struct Cluster Cluster;
typedef struct ClusterData ClusterData;
typedef struct ClusterFile ClusterFile;
typedef struct ClusterMachine ClusterMachine;
typedef struct ClusterUnit ClusterUnit;
typedef struct ClusterAssignment ClusterAssignment;

/* A unit file: only what scheduling needs of it. */
struct ClusterFile {
        HashNode node;        /* Cluster.files, by hash */
        UnitFile *fleet;      /* only the options that Requirements needs; NULL if missing or bad */
        Requirements *shared; /* owned: shared by its units; NULL if they depend on a unit's name */
        char *shared_by; /* owned: the template whose instances have `shared`; NULL = all units */
        /* From here to `podman`: valid while `fleet` is set. */
        uint32_t stop_s;     /* for Exclusive units: how long systemd may take to stop it */
        uint32_t healthy_ms; /* how long a new copy must be healthy (lib/unit/options/update.h) */
        uint32_t n_parallel; /* as in UpdateOptions */
        bool has_local_data; /* see lib/unit/data/data.h */
        bool declares_data;  /* the result of unit_data_is_declared() */
        bool shares_data;    /* the result of unit_data_is_shared() */
        bool waives_data;    /* the result of unit_data_is_waived() */
        bool runs_once;      /* the result of unit_runs_once() */
        bool refuses_start;  /* RefuseManualStart=yes */
        bool starts_first;   /* UpdateOrder=start-first */
        bool has_own_domain; /* the result of domain_is_of_instance() */
        bool has_wait_for;   /* see lib/unit/options/wait-for.h */
        bool has_secrets;    /* see lib/unit/options/secret.h */
        Feature feature;     /* the feature that a fleetd needs to run this content */
        StrList data_names;  /* unless it is waived: from unit_data_list(), not expanded */
        char *volume_name;   /* owned: VolumeName= of a .volume file, or NULL */
        PodmanNeed podman;
        int64_t mod_revision;     /* 0 while the record is missing */
        List units;               /* ClusterUnit.file_node: units that refer to it */
        uint64_t unused_since_us; /* when it was first found unused; 0 = in use */
        ListNode unused_node;     /* Cluster.unused */
        bool is_missing;          /* a complete list of the store had no readable record of it */
        bool is_expected; /* for cluster-refresh.c: the file was known before the list began */
        bool is_listed;   /* for cluster-refresh.c: the list has shown the file */
        char hash[UNIT_HASH_BYTES];
};

/* The machines that have, or last had, one host name. */
typedef struct ClusterHostname {
        HashNode node; /* Cluster.hostnames, by `key` */
        List machines; /* ClusterMachine.hostname_node */
        char key[];    /* the host name in lower case */
} ClusterHostname;

/* A machine that is registered, or that assignments or metadata name. */
struct ClusterMachine {
        HashNode node;  /* Cluster.machines, by ID */
        char *hostname; /* owned: its last known host name, kept while it is away; or NULL */
        ClusterHostname *namesakes; /* the machines with this host name; NULL without one */
        ListNode hostname_node;     /* ClusterHostname.machines */
        Metadata configured;        /* the metadata in its machine record, merged over its facts */
        Metadata over;              /* overrides from its record in metadata/ */
        Metadata merged;            /* `configured` with `over` applied */
        FeatureLevel level;         /* from its last readable record; without one, LEVEL_CURRENT */
        Refusals refused;           /* from its record: units that it has refused to run */
        Refusals unstarted;  /* from its record, while unhealthy: units never started there */
        Refusals found;      /* from its record: units that have run there since before a restore */
        ListNode found_node; /* Cluster.finders, while `found` has entries */
        ListNode unhealthy_node; /* Cluster.unhealthy_machines, while its record says so */
        List assignments;        /* ClusterAssignment.machine_node */
        size_t n_assignments;    /* the length of `assignments` */
        size_t n_wanted;     /* its wanted assignments, i.e. its load (tests/compatibility.md 6) */
        size_t n_conflicts;  /* wanted assignments of units with Conflicts */
        size_t n_replaces;   /* wanted assignments of units with Replaces */
        uint64_t memory_mib; /* its total memory, according to its metadata; 0 = unknown */
        uint64_t set_aside_mib; /* memory reserved by Memory= for its wanted assignments */
        uint64_t asked_mib;     /* the sum of Requirements.memory_hint_mib of its wanted units */
        bool declines_standby;  /* it will not be the standby, says its last readable record */
        bool is_drained;        /* it gets no more units, except global ones */
        bool is_retained; /* missing, but keeps its units for now (engine/failure/eviction-pause.h) */
        bool is_just_lost; /* its units may wait for their updates (engine/failure/failover.h) */
        bool is_overdue;   /* present, but probably dead (engine/failure/lease-probe.h) */
        uint32_t rank;     /* its index in Cluster.by_id, while present */
        bool has_record;   /* it has a machine record, so Exclusive units may run there */
        ClusterAssignment *mark; /* during place_global(): the unit's assignment here */
        bool is_present;         /* it has a record, and is not leaving */
        bool is_leaving;         /* it has a record that says it is leaving: its units are placed as
                                if it were lost, and its copies end once the new ones run */
        ListNode leaving_node;   /* Cluster.leaving_machines, while is_leaving */
        int64_t record_revision; /* mod_revision of its machine record; 0 without one */
        int64_t metadata_revision; /* of its metadata record; 0 without one */
        bool is_record_listed, is_metadata_listed,
                is_drain_listed; /* for cluster-refresh.c: the list has shown these records */
        char id[];
};

/* The instances of one template. */
typedef struct ClusterFamily {
        HashNode node;    /* Cluster.families, by the template's name */
        size_t n_units;   /* how many units have this as their `family` */
        List assignments; /* ClusterAssignment.family_node: the wanted ones, the latest last */
        char name[];
} ClusterFamily;

/* The part of a unit that most units do not have. */
typedef struct ClusterUnitExtra {
        ClusterUnit *unit;
        Requirements *own;    /* owned: its requirements, if it cannot share its file's; or NULL */
        UnitRollout *rollout; /* owned: from its record, or NULL */
        const char *former;   /* shared text of rollout->former; keeps that file in the store */
        Restarts restarts;    /* restarts on single machines, from its record */
        const char *home;     /* UnitRecord.home as a shared text, or NULL */
        ClusterData *data;    /* owned: see engine/view/cluster-data.h; or NULL */
        /* While it has no machine: the machines that it was taken from (PlacementRecord.left). */
        StrList left;
        List companions;        /* ClusterLink.peer_node: units whose MachineOf names this one */
        List follows;           /* ClusterLink.companion_node: units that its own MachineOf names */
        ClusterUnit *activated; /* the unit that it activates, under systemd's name; or NULL */
        List activators;        /* activator_node: the units that activate this one */
        ListNode activator_node; /* in `activators` of the unit `activated` */
        ListNode global_node;    /* Cluster.globals */
        ListNode leaving_node;   /* Cluster.leaving_units */
        ListNode left_due_node;  /* StoppedCopies.due */
        ListNode moving_node;    /* Cluster.moving */
        ListNode replacer_node;  /* Cluster.replacers */
        ListNode unplaced_node;  /* Cluster.unplaced */
        ListNode waiting_node;   /* Cluster.waiting */
        uint32_t n_left_polls;   /* for stopped-copies.c: polls since it joined leaving_units */
        /* For stopped-copies.c: the pending read is for this object, not for an earlier unit of the
         * same name. */
        bool is_being_polled;
        uint32_t trial_group; /* for its assignment, while that has `has_trial_group` */
} ClusterUnitExtra;

/* A unit that exists, or that assignments, placements or peers name. */
struct ClusterUnit {
        HashNode node;         /* Cluster.units, by name */
        ClusterRequest record; /* from its unit record; valid while is_known */
        uint32_t n_awaited;    /* for placement.c: how many peers must be placed before it */
        int64_t revision;      /* the revision at which `record` was last seen in the store */
        ClusterFile *file;     /* the file that its record names, or NULL */
        ListNode file_node;
        ClusterFamily *family;      /* NULL unless it is an instance */
        Requirements *requirements; /* its own or the file's; NULL while unknown */
        ClusterUnitExtra *extra;    /* empty and read-only until cluster_extend_unit() */
        List assignments;           /* ClusterAssignment.unit_node */
        /* The placement that the leader wants; empty unless has_wanted. Points to `stored` while the
         * two are equal, except during a move. */
        const ClusterPlacement *wanted;
        ClusterPlacement stored;   /* the placement in the store; valid while has_stored */
        ListNode dirty_node;       /* Cluster.dirty */
        ListNode commit_node;      /* Cluster.uncommitted */
        struct LayoutBlock *block; /* scratch of engine/schedule/layout.c; else NULL */
        uint64_t visit : 48;       /* Cluster.n_visits of the last graph walk that reached it */
        unsigned
                list_number : 16; /* Cluster.list_number when its placement was last listed or put */
        uint32_t n_assignments : 26; /* the length of `assignments` */
        bool is_pending : 1;         /* for placement.c: still to be placed in this pass */
        /* It follows the unit that it activates (engine/schedule/activation-pairs.h). */
        bool is_paired : 1;
        bool is_known : 1; /* it has a unit record */
        bool is_bad : 1;   /* its record does not parse: leave the unit as it is */
        bool has_wanted : 1;
        bool has_stored : 1;
        char name[];
};

/* `companion` names `peer` in its MachineOf, or activates it (engine/schedule/activation-pairs.h). */
typedef struct ClusterLink {
        ClusterUnit *companion;
        ClusterUnit *peer;
        ListNode companion_node;
        ListNode peer_node;
} ClusterLink;

/* A unit on a machine: the record that the leader wants, and the record in the store. */
struct ClusterAssignment {
        ClusterUnit *unit;
        ClusterMachine *machine;
        ListNode unit_node;
        ListNode machine_node;
        ListNode family_node;
        ClusterSchedule wanted; /* valid while is_wanted; see cluster_edit_assignment() */
        uint16_t list_number;   /* Cluster.list_number when it was last listed or written */
        bool is_wanted;
        bool is_stored;
        /* Points to `wanted` while they are equal. Empty unless is_stored. */
        const ClusterSchedule *stored;
};

/* The leader's view of the whole cluster. */
struct Cluster {
        HashMap families;
        HashMap files;
        HashMap hostnames;
        HashMap machines;
        HashMap texts; /* shared texts (engine/view/records.h) */
        HashMap units;
        ClusterMachine **by_id; /* owned: the present machines; sorted by ID while is_sorted */
        size_t n_present;
        size_t n_known;          /* units with is_known */
        size_t n_bad;            /* units with is_bad */
        size_t n_explained;      /* units whose wanted placement has a reason */
        List unhealthy_machines; /* ClusterMachine.unhealthy_node */
        List finders;            /* ClusterMachine.found_node: machines with `found` units */
        List leaving_machines;   /* ClusterMachine.leaving_node: machines that are leaving */
        List dirty;              /* units to plan */
        List uncommitted;        /* units whose wanted and stored records may differ */
        List waiting;            /* units that are on no machine, or kept off one by a conflict */
        List globals;            /* global units */
        List replacers;          /* non-global units with Replaces */
        List leaving_units;      /* units without a machine that may still be ending somewhere
                               (ClusterUnitExtra.left) */
        List unplaced;           /* units that found no machine in this round and need a reason */
        List unused;             /* files to remove (engine/gc/gc.h) */
        List moving;             /* units whose wanted placement has `from` */
        List data;               /* every ClusterData */
        List open_data;          /* those with a record whose unit is gone, or that has `from` */
        List written_data;       /* those whose record the pending commit writes */
        uint64_t wall_s;         /* seconds since the epoch; the caller sets it before planning */
        uint64_t restored_below; /* lower generations are from a backup; the caller sets it */
        uint64_t n_work;         /* machines, assignments and pairs of units examined so far */
        uint64_t n_visits;       /* walks over Replaces and MachineOf so far */
        uint64_t n_released;     /* how often the load of a present machine has shrunk */
        /* The next five members belong to engine/view/cluster-refresh.c. */
        HashMap removed; /* "machine/unit" of the assignments deleted since the list began */
        int64_t compared_revision;  /* the revision of the last complete list of units */
        int64_t corrected_revision; /* the newest change of a unit that only a list has shown */
        uint16_t list_number;       /* identifies the current or last list of units */
        bool is_comparing;          /* a list of units is under way */
        struct CommitUndo *undo; /* owned array: what the pending commit has replaced (commit.c) */
        size_t n_undo;
        bool avoids_idle_ports; /* set during a search: ports of stopped units count, too */
        bool explains_choices;  /* commits record why a unit got its machine, for the history */
        bool is_mirror;         /* this is a standby's view (engine/view/cluster-refresh.h) */
        bool is_sorted;         /* by_id is in order */
        bool has_new_chains; /* a Replaces or MachineOf was added or removed since the last round */
        bool is_settled;     /* no record arrived since a list was complete: a missing file is
                                really missing, not on its way */
};

/* Initialize an empty view. `seed` is for its hash maps. */
void cluster_init(Cluster *cluster, uint64_t seed);

/* Free everything; empty afterwards. */
void cluster_done(Cluster *cluster);

/* Apply a record; kinds that the leader does not follow are ignored. Bad records are ignored too, with
 * three exceptions: a bad unit record freezes its unit, a bad drain is a drain, and a bad machine
 * record on a lease counts as a machine without metadata. Returns 0 or -ENOMEM; after -ENOMEM the view
 * is incomplete and must be rebuilt. */
[[nodiscard]] int cluster_apply(Cluster *cluster, const Record *record);

/* Plan this unit in the next round. */
void cluster_mark_dirty(Cluster *cluster, ClusterUnit *unit);

/* Plan the waiting units in the next round, which decides whether they keep waiting. */
void cluster_mark_waiting_dirty(Cluster *cluster);

/* Set whether a missing machine keeps its units, and plan them again if that changes. */
void cluster_retain_machine(Cluster *cluster, const char *id, bool is_retained);

/* Set ClusterMachine.is_just_lost, and plan the machine's units again if it changes. */
void cluster_set_just_lost(Cluster *cluster, ClusterMachine *machine, bool is_just_lost);

/* The file with this hash, or NULL. */
ClusterFile *cluster_find_file(const Cluster *cluster, const char *hash);

/* Bring by_id and the machines' ranks up to date. */
void cluster_sort_machines(Cluster *cluster);

/* The machine with this ID, or NULL if no record has named it. */
ClusterMachine *cluster_find_machine(const Cluster *cluster, const char *id);

/* Is there another machine with the same host name that is registered or has units? */
bool cluster_shares_hostname(const ClusterMachine *machine);

/* The name by which messages refer to the machine. */
MachineName cluster_machine_name(const ClusterMachine *machine);

/* As cluster_machine_name(), for an ID that need not be in the view. */
MachineName cluster_name_of(const Cluster *cluster, const char *id);

/* The unit of this name, or NULL. */
ClusterUnit *cluster_find_unit(const Cluster *cluster, const char *name);

/* The members of the unit's record that planning keeps; zeroed if there is no record. The result
 * borrows from the unit. */
UnitRecord cluster_unit_record(const ClusterUnit *unit);

/* Make the unit's `extra` writable, until cluster_trim_unit(). Returns 0 or -ENOMEM. */
[[nodiscard]] int cluster_extend_unit(ClusterUnit *unit);

/* Free the unit's `extra` if that is empty. */
void cluster_trim_unit(ClusterUnit *unit);

/* Make the unit follow the peer. Returns 0 or -ENOMEM. */
[[nodiscard]] int cluster_link_peer(Cluster *cluster, ClusterUnit *unit, ClusterUnit *peer);

/* Remove the unit's links to the units that it follows. */
void cluster_unlink_peers(Cluster *cluster, ClusterUnit *unit);

/* Compare two ClusterUnit pointers by name, for qsort(). */
[[nodiscard]] int cluster_compare_units(const void *a, const void *b);

/* Is the unit known to be global? */
static inline bool cluster_unit_is_global(const ClusterUnit *unit) {
        return unit->requirements && unit->requirements->global;
}

/* A wanted assignment of the unit on a present machine, or NULL. */
ClusterAssignment *cluster_present_assignment(const ClusterUnit *unit);

/* The assignment of a unit on a machine, or NULL. */
ClusterAssignment *cluster_find_assignment(const ClusterUnit *unit, const ClusterMachine *machine);

/* Shift a wanted assignment to a machine where its unit has none, to try out the effects of a move.
 * Marks nothing dirty; shift the assignment back before anything is planned or committed. */
void cluster_shift_assignment(Cluster *cluster, ClusterAssignment *assignment,
                              ClusterMachine *machine);

/* Is the machine registered? It may be leaving. */
bool cluster_has_machine(const Cluster *cluster, const char *id);

/* Free a unit that nothing refers to any more; does nothing for others. */
void cluster_collect_unit(Cluster *cluster, ClusterUnit *unit);

/* Is the unit's record damaged, or its content damaged, missing or still on its way? */
static inline bool cluster_unit_is_unreadable(const ClusterUnit *unit) {
        return unit->is_bad || (unit->is_known && !unit->requirements);
}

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
enum { CLUSTER_UPDATE_WAIT_US = 10 * US_PER_S };

typedef struct Cluster Cluster;
typedef struct ClusterFile ClusterFile;
typedef struct ClusterMachine ClusterMachine;
typedef struct ClusterUnit ClusterUnit;
typedef struct ClusterAssignment ClusterAssignment;

/* A unit file: only what scheduling needs of it. */
struct ClusterFile {
        HashNode node;   /* Cluster.files, by hash */
        UnitFile *fleet; /* the options of Requirements; NULL if the record is missing or bad */
        Requirements *shared; /* owned: of its units; NULL if they depend on the whole name */
        char *shared_by; /* owned: the template whose instances have `shared`; NULL = all units */
        /* From here to `podman`: valid while `fleet` is set. */
        uint32_t stop_s;     /* for Exclusive units: how long systemd may take to stop it */
        uint32_t healthy_ms; /* of a successor (lib/unit/options/update.h) */
        bool has_local_data; /* lib/unit/options/data.h */
        bool runs_once;      /* unit_runs_once() */
        bool has_wait_for;   /* lib/unit/options/wait-for.h */
        bool has_secrets;    /* lib/unit/options/secret.h */
        Feature feature;     /* that its content needs */
        PodmanNeed podman;
        int64_t mod_revision;     /* 0 while the record is missing */
        List units;               /* ClusterUnit.file_node: units that refer to it */
        uint64_t unused_since_us; /* when it was first found unused; 0 = in use */
        ListNode unused_node;     /* Cluster.unused */
        bool is_missing;  /* it is not just on its way: a list had no readable record of it */
        bool is_expected; /* scratch of cluster-refresh.h: known before the list began... */
        bool is_listed;   /* ...and in the list */
        char hash[UNIT_HASH_BYTES];
};

/* The machines that have, or last had, one host name. */
typedef struct ClusterHostname {
        HashNode node; /* Cluster.hostnames, by `key` */
        List machines; /* ClusterMachine.hostname_node */
        char key[];    /* in lower case */
} ClusterHostname;

/* A machine that is registered, or that assignments or metadata name. */
struct ClusterMachine {
        HashNode node;  /* Cluster.machines, by ID */
        char *hostname; /* owned: the last that was known, also while it is away; or NULL */
        ClusterHostname *namesakes; /* while it has a host name */
        ListNode hostname_node;     /* ClusterHostname.machines */
        Metadata configured;        /* from its record, over its facts */
        Metadata over;              /* from the metadata record */
        Metadata merged;            /* both */
        FeatureLevel level;         /* from its last readable record; without one, ours */
        Refusals refused;           /* from its record */
        Refusals unstarted;      /* from its record: units that may leave it, as it is unhealthy */
        Refusals found;          /* from its record: units that run there since before a restore */
        ListNode found_node;     /* Cluster.finders, while there are any */
        ListNode unhealthy_node; /* Cluster.unhealthy_machines, while its record says so */
        List assignments;        /* ClusterAssignment.machine_node */
        size_t n_assignments;    /* how many */
        size_t n_wanted;         /* assignments wanted: its load (tests/compatibility.md 6) */
        size_t n_conflicts;      /* of these assignments, those of units with Conflicts */
        size_t n_replaces;       /* of these assignments, those of units with Replaces */
        uint64_t memory_mib;     /* what it has, by its metadata; 0 = unknown */
        uint64_t set_aside_mib;  /* for these assignments */
        uint64_t asked_mib;      /* by their units: Requirements.memory_hint_mib */
        bool declines_standby;   /* by its last readable record */
        bool is_drained;         /* it gets no more units, except global ones */
        bool is_retained; /* missing, but keeps its units for now (engine/failure/eviction-pause.h) */
        bool is_just_lost; /* its units may wait for their updates (engine/failure/failover.h) */
        bool is_overdue;   /* present, but probably dead (engine/failure/lease-probe.h) */
        uint32_t rank;     /* its index in Cluster.by_id, while present */
        bool has_record;   /* it has a machine record, so Exclusive units may run there */
        ClusterAssignment *mark; /* scratch of planning a global unit */
        bool is_present;         /* it has a record, and is not leaving */
        bool is_leaving;         /* it has a record that says it is leaving: its units are placed as
                                if it were lost, and its copies end once the new ones run */
        ListNode leaving_node;   /* Cluster.leaving_machines, while is_leaving */
        int64_t record_revision; /* of its record; 0 without one */
        int64_t metadata_revision; /* of its metadata record; 0 without one */
        bool is_record_listed, is_metadata_listed,
                is_drain_listed; /* scratch of cluster-refresh.h */
        char id[];
};

/* The instances of one template. */
typedef struct ClusterFamily {
        HashNode node;    /* Cluster.families, by the template's name */
        size_t n_units;   /* that refer to it */
        List assignments; /* ClusterAssignment.family_node: the wanted ones, the latest last */
        char name[];
} ClusterFamily;

/* The part of a unit that most units do not have. */
typedef struct ClusterUnitExtra {
        ClusterUnit *unit;
        Requirements *own;      /* owned, or NULL */
        UnitRollout *rollout;   /* owned: from its record, or NULL */
        const char *former;     /* a reference to the hash in `rollout`, which keeps that file */
        Restarts restarts;      /* from its record */
        const char *home;       /* likewise: a shared text, or NULL */
        StrList left;           /* while it has no machine: those that it was taken from
                                    (PlacementRecord.left) */
        List companions;        /* ClusterLink.peer_node: units whose MachineOf names this one */
        List follows;           /* ClusterLink.companion_node: units that its own MachineOf names */
        ClusterUnit *activated; /* what it activates, by systemd's name for that; or NULL */
        List activators;        /* activator_node: units whose `activated` this is */
        ListNode activator_node; /* activators */
        ListNode global_node;    /* Cluster.globals */
        ListNode leaving_node;   /* Cluster.leaving_units */
        ListNode left_due_node;  /* StoppedCopies.due */
        ListNode moving_node;    /* Cluster.moving */
        ListNode replacer_node;  /* Cluster.replacers */
        ListNode unplaced_node;  /* Cluster.unplaced */
        ListNode waiting_node;   /* Cluster.waiting */
        uint32_t n_left_polls;   /* scratch of stopped-copies.c: how often it was polled */
        bool is_being_polled;    /* scratch of engine/gc/gc.h: the read in flight is about
                                    this very object */
} ClusterUnitExtra;

/* A unit that exists, or that assignments, placements or peers name. */
struct ClusterUnit {
        HashNode node;         /* Cluster.units, by name */
        ClusterRequest record; /* while is_known */
        int64_t revision;      /* as of which that is known */
        ClusterFile *file;     /* or NULL */
        ListNode file_node;
        ClusterFamily *family;      /* NULL unless it is an instance */
        Requirements *requirements; /* its own or the file's; NULL while unknown */
        ClusterUnitExtra *extra;    /* empty and read-only until cluster_extend_unit() */
        List assignments;           /* ClusterAssignment.unit_node */
        /* Points to `stored` while they are equal, unless it moves. Empty unless has_wanted. */
        const ClusterPlacement *wanted;
        ClusterPlacement stored;   /* while has_stored */
        ListNode dirty_node;       /* Cluster.dirty */
        ListNode commit_node;      /* Cluster.uncommitted */
        struct LayoutBlock *block; /* scratch of engine/schedule/layout.c; else NULL */
        uint64_t visit;     /* scratch of engine/schedule/fit.h: the last walk that visited it */
        uint32_t n_awaited; /* scratch of a pass: peers to be placed before it */
        uint32_t n_assignments; /* how many */
        uint16_t list_number;   /* of the last list that has shown its placement, or is older */
        bool is_pending : 1;    /* scratch of a pass: still to be placed */
        bool is_paired : 1; /* it is to follow what it activates (engine/schedule/activation-pairs.h) */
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

/* A unit on a machine: as wanted, and as stored. */
struct ClusterAssignment {
        ClusterUnit *unit;
        ClusterMachine *machine;
        ListNode unit_node;
        ListNode machine_node;
        ListNode family_node;
        ClusterSchedule wanted; /* while is_wanted; see cluster_edit_assignment() */
        /* Points to `wanted` while they are equal. Empty unless is_stored. */
        const ClusterSchedule *stored;
        uint16_t list_number; /* of the last list that has shown it, or is older than it */
        bool is_wanted;
        bool is_stored;
};

/* The view. */
struct Cluster {
        HashMap families;
        HashMap files;
        HashMap hostnames;
        HashMap machines;
        HashMap texts; /* shared texts (engine/view/records.h) */
        HashMap units;
        ClusterMachine **by_id; /* owned: the present machines; by ID while is_sorted */
        size_t n_present;
        size_t n_known;          /* units with is_known */
        size_t n_bad;            /* units with is_bad */
        size_t n_explained;      /* units whose wanted placement has a reason */
        List unhealthy_machines; /* ClusterMachine.unhealthy_node */
        List finders;            /* ClusterMachine.found_node */
        List leaving_machines;   /* ClusterMachine.leaving_node: machines that are leaving */
        List dirty;              /* units to plan */
        List uncommitted;        /* units whose wanted and stored records may differ */
        List waiting;            /* units that are on no machine, or kept off one by a conflict */
        List globals;            /* global units */
        List replacers;          /* units for one machine with Replaces */
        List leaving_units;      /* units without a machine that may still be ending somewhere
                               (ClusterUnitExtra.left) */
        List unplaced;           /* units that found no machine in this round and need a reason */
        List unused;             /* files to remove (engine/gc/gc.h) */
        List moving;             /* units whose wanted placement has `from` */
        uint64_t wall_s;         /* the time, since 1970; whoever plans sets it */
        uint64_t restored_below; /* requests with a lower generation are from a backup; likewise */
        uint64_t n_work;         /* machines, assignments and pairs of units examined so far */
        uint64_t n_visits;       /* walks over Replaces and MachineOf so far */
        uint64_t n_released;     /* how often the load of a present machine has shrunk */
        /* Of engine/view/cluster-refresh.h: */
        HashMap removed;            /* "machine/unit" of assignments, since the list began */
        int64_t compared_revision;  /* of the last complete list of units */
        int64_t corrected_revision; /* the last change of a unit that only a list has shown */
        uint16_t list_number;       /* of the current or last such list */
        bool is_comparing;          /* it is under way */
        struct CommitUndo *undo; /* owned array: what the pending commit has replaced (commit.c) */
        size_t n_undo;
        bool avoids_idle_ports; /* scratch of a search: ports of stopped units count, too */
        bool explains_choices;  /* commits say why a unit has got its machine */
        bool is_mirror;         /* another machine leads: see engine/view/cluster-refresh.h */
        bool is_sorted;         /* by_id is in order */
        bool has_new_chains; /* a Replaces or MachineOf was added or removed since the last round */
        bool is_settled;     /* no record arrived since a list was complete: a missing file is
                                really missing, not on its way */
};

/* An empty view. `seed` is for its hash maps. */
void cluster_init(Cluster *cluster, uint64_t seed);

/* Free everything; empty afterwards. */
void cluster_done(Cluster *cluster);

/* Apply a record; kinds that the leader does not follow are ignored. Bad records are ignored too, with
 * three exceptions: a bad unit record freezes its unit, a bad drain is a drain, and a bad machine
 * record on a lease counts as a machine without metadata. Returns 0 or -ENOMEM; after -ENOMEM the view
 * is incomplete and must be rebuilt. */
int cluster_apply(Cluster *cluster, const Record *record);

/* Plan this unit in the next round. */
void cluster_mark_dirty(Cluster *cluster, ClusterUnit *unit);

/* Plan the waiting units in the next round, which decides whether they keep waiting. */
void cluster_mark_waiting_dirty(Cluster *cluster);

/* Say whether a missing machine keeps its units. */
void cluster_retain_machine(Cluster *cluster, const char *id, bool is_retained);

/* Say whether a machine was lost only just now. */
void cluster_set_just_lost(Cluster *cluster, ClusterMachine *machine, bool is_just_lost);

/* The file with this hash, or NULL. */
ClusterFile *cluster_find_file(const Cluster *cluster, const char *hash);

/* Bring by_id and the machines' ranks up to date. */
void cluster_sort_machines(Cluster *cluster);

/* The machine with this ID, or NULL if no record has named it. */
ClusterMachine *cluster_find_machine(const Cluster *cluster, const char *id);

/* Has another machine the same host name, and is registered or has units? */
bool cluster_shares_hostname(const ClusterMachine *machine);

/* What text for people calls the machine. */
MachineName cluster_machine_name(const ClusterMachine *machine);

/* The same for an ID, which the view need not know. */
MachineName cluster_name_of(const Cluster *cluster, const char *id);

/* The unit of this name, or NULL. */
ClusterUnit *cluster_find_unit(const Cluster *cluster, const char *name);

/* What planning has of the unit's record, zeroed if there is none. It borrows from the unit. */
UnitRecord cluster_unit_record(const ClusterUnit *unit);

/* Make the unit's `extra` writable, until cluster_trim_unit(). Returns 0 or -ENOMEM. */
int cluster_extend_unit(ClusterUnit *unit);

/* Free the unit's `extra` if that is empty. */
void cluster_trim_unit(ClusterUnit *unit);

/* Make the unit follow the peer. Returns 0 or -ENOMEM. */
int cluster_link_peer(Cluster *cluster, ClusterUnit *unit, ClusterUnit *peer);

/* Remove the links to the units that it follows. */
void cluster_unlink_peers(Cluster *cluster, ClusterUnit *unit);

/* Compare two ClusterUnit pointers by name, for qsort(). */
int cluster_compare_units(const void *a, const void *b);

/* Is the unit known to be global? */
static inline bool cluster_unit_is_global(const ClusterUnit *unit) {
        return unit->requirements && unit->requirements->global;
}

/* A wanted assignment of the unit on a present machine, or NULL. */
ClusterAssignment *cluster_present_assignment(const ClusterUnit *unit);

/* The assignment of a unit on a machine, or NULL. */
ClusterAssignment *cluster_find_assignment(const ClusterUnit *unit, const ClusterMachine *machine);

/* Put a wanted assignment on a machine where its unit has none, to see what would follow from a move.
 * Marks nothing; put the assignment back before anything is planned or committed. */
void cluster_shift_assignment(Cluster *cluster, ClusterAssignment *assignment,
                              ClusterMachine *machine);

/* Is the machine registered? It may be leaving. */
bool cluster_has_machine(const Cluster *cluster, const char *id);

/* Free a unit that nothing refers to any more; does nothing for others. */
void cluster_collect_unit(Cluster *cluster, ClusterUnit *unit);

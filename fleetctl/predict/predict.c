/* SPDX-License-Identifier: Apache-2.0 */

/* The prediction follows the order of an apply. A trial is a simulated plan that is then undone.
 *
 *   1. The requests that fit beside the pruned units are carried out. The others are deferred.
 *   2. A trial destroys all pruned units. The deferred units that then fit are the successors.
 *   3. For each successor, trials find its predecessors: the pruned units that must be removed for it.
 *      The successor stays on its machine, and its predecessors are put back beside it. So a later
 *      successor that needs the same room gets them as its predecessors, too.
 *   4. All pruned units are destroyed, and the remaining requests are made. The engine then gives a
 *      reason for each unit that does not fit.
 *
 * Only the engine decides what fits. This file knows one rule: MachineOf ties units together. */

#include "fleetctl/predict/predict.h"

#include "engine/schedule/fit.h"
#include "engine/schedule/start-first.h"
#include "fleetctl/alloc/alloc.h"
#include "fleetctl/predict/simulation.h"
#include "lib/base/collections/foreach.h"

typedef enum Stage {
        STAGE_REQUESTED,
        STAGE_DEFERRED,  /* the unit does not fit beside the pruned units */
        STAGE_SUCCESSOR, /* the unit fits once the pruned units are gone */
        STAGE_SWAPPED,   /* the pruned units that must make room for it are known */
        STAGE_STAYS,     /* a pruned unit that the next trial keeps */
        STAGE_GOES,      /* a pruned unit that the next trial destroys */
        STAGE_SPARED,    /* a pruned unit, kept in the next trial to see if it may stay */
} Stage;

/* The order in which pruned units are tried for removal, to make room for a successor. */
typedef enum Rank {
        RANK_NEAR,      /* on the machine that the successor would get */
        RANK_UNWANTED,  /* on a machine that no successor would get */
        RANK_NEAR_USED, /* like RANK_NEAR, but already removed for another successor */
        RANK_OTHER,
        _RANK_MAX,
} Rank;

typedef struct Entry Entry;

/* The working state for one Prediction. */
struct Entry {
        HashNode node;     /* Predictor.by_name */
        Prediction *item;  /* borrowed */
        UnitRecord before; /* the unit's record as the API lists it */
        UnitRecord after;  /* the requested record; zeroed if the unit is pruned */
        Stage stage;
        Entry *group; /* union-find parent among units placed together; NULL at the root */
        /* The machine that a pruned unit has, or a successor would get; NULL unless exactly one. */
        const ClusterMachine *machine;
        bool is_predecessor;
        bool is_contested; /* the unit is pruned, and a successor would get its machine */
};

typedef struct Predictor {
        Simulation simulation;
        HashMap by_name;
        Entry *entries; /* owned */
        size_t n_entries;
        Entry **pruned; /* owned: the pruned units that have or need a machine */
        Entry **ranked; /* owned: `pruned`, sorted by Rank for the current successors */
        size_t n_pruned;
        Entry **successors; /* owned: the successors in the current trial */
        size_t n_successors;
} Predictor;

void prediction_done(Prediction *prediction) {
        prediction->why_in_place = NULL;
        free(TAKE(prediction->why));
        strlist_done(&prediction->predecessors);
}

static void predictor_done(Predictor *p) {
        simulation_done(&p->simulation);
        hash_map_done(&p->by_name);
        free(p->entries);
        free(p->pruned);
        free(p->ranked);
        free(p->successors);
}

static Entry *entry_of(const Predictor *p, const ClusterUnit *unit) {
        return container_of_optional(hash_map_get(&p->by_name, unit->name), Entry, node);
}

static const ClusterUnit *unit_of(const Predictor *p, const Entry *entry) {
        return cluster_find_unit(&p->simulation.cluster, entry->item->name);
}

static Entry *group_of(Entry *entry) {
        while (entry->group)
                entry = entry->group;
        return entry;
}

static const ClusterMachine *machine_of(const Predictor *p, const Entry *entry) {
        const ClusterUnit *unit = unit_of(p, entry);
        const char *id;

        if (!unit)
                return NULL;
        id = unit->has_wanted ? unit->wanted->machine : unit->stored.machine;
        return id ? cluster_find_machine(&p->simulation.cluster, id) : NULL;
}

/* Does the unit fit on a machine, or need none? */
static bool fits(const Predictor *p, const Entry *entry) {
        return !simulation_why(&p->simulation, entry->item->name);
}

static void request(Predictor *p, const Entry *entry) {
        simulation_put(&p->simulation, entry->item->name, &entry->after);
}

/* Undoes a request. The unit may also be frozen: a deferred unit must not take room that is freed for
 * another, and a restored pruned unit must not lose its machine to the successor that replaces it. */
static void take_back(Predictor *p, const Entry *entry) {
        simulation_put(&p->simulation, entry->item->name, &entry->before);
        if (entry->item->file || entry->is_predecessor || !entry->before.file[0])
                simulation_freeze(&p->simulation, entry->item->name);
}

/* Returns false if another item has the same name. */
static bool add_entry(Predictor *p, Prediction *item) {
        Entry *entry = &p->entries[p->n_entries++];
        const ClusterUnit *unit = cluster_find_unit(&p->simulation.cluster, item->name);

        *entry = (Entry){ .item = item, .before = simulation_record(&p->simulation, item->name) };
        if (item->file) {
                entry->after = simulation_request(&p->simulation, item->name, item->file,
                                                  item->desired);
                entry->after.data_of = item->data_of;
                entry->after.home = item->home;
        } else {
                entry->stage = STAGE_STAYS;
                if (unit && (fit_is_placeable(unit) || unit->n_assignments > 0))
                        p->pruned[p->n_pruned++] = entry;
        }
        return xhash_map_add(&p->by_name, &entry->node, item->name);
}

/* The first step: what fits beside the pruned units */

/* Is the unit still to be placed? Such a peer is deferred with its companion: a new pod that is placed
 * first might take a machine on which no room can be made for its containers. */
static bool needs_machine(const ClusterUnit *unit) {
        return fit_is_placeable(unit) && !unit->requirements->global && !unit->stored.machine;
}

/* Defers the unit and its MachineOf= peers that have yet to be placed, and puts them in one group. */
static void defer(Predictor *p, Entry *entry) {
        const List *follows = &unit_of(p, entry)->extra->follows;

        entry->stage = STAGE_DEFERRED;
        FOREACH_IN_LIST (ClusterLink, link, follows, companion_node) {
                Entry *peer = entry_of(p, link->peer);

                if (peer && peer->stage == STAGE_REQUESTED &&
                    (needs_machine(link->peer) || !fits(p, peer)))
                        defer(p, peer);
                if (peer && peer->stage == STAGE_DEFERRED && group_of(peer) != group_of(entry))
                        group_of(entry)->group = group_of(peer);
        }
}

/* Defers the requested units that do not fit. Returns whether there were any. */
static bool defer_misfits(Predictor *p) {
        bool has_deferred = false;

        FOREACH_IN_ARRAY (Entry, entry, p->entries, p->n_entries)
                if (entry->stage == STAGE_REQUESTED && !fits(p, entry)) {
                        has_deferred = true;
                        defer(p, entry);
                }
        return has_deferred;
}

/* Repeats, because a deferred unit keeps its old room, which the plan may have given to another. */
static void place_beside(Predictor *p) {
        for (;;) {
                FOREACH_IN_ARRAY (Entry, entry, p->entries, p->n_entries)
                        if (entry->stage == STAGE_REQUESTED)
                                request(p, entry);
                        else if (entry->stage == STAGE_DEFERRED)
                                take_back(p, entry);
                simulation_plan(&p->simulation);
                if (!defer_misfits(p))
                        break;
                simulation_revert(&p->simulation);
        }
        simulation_commit(&p->simulation);
}

/* Trials: plans that are made and then undone */

/* Plans twice: units that already wait for a machine get the freed room before the successors do. */
static void trial_begin(Predictor *p) {
        for (size_t i = 0; i < p->n_pruned; i++)
                if (p->pruned[i]->stage == STAGE_GOES)
                        request(p, p->pruned[i]);
        simulation_plan(&p->simulation);
        simulation_pin(&p->simulation);

        for (size_t i = 0; i < p->n_successors; i++)
                request(p, p->successors[i]);
        simulation_plan(&p->simulation);
}

static void restore_pruned(Predictor *p) {
        for (size_t i = 0; i < p->n_pruned; i++)
                if (p->pruned[i]->stage == STAGE_GOES)
                        take_back(p, p->pruned[i]);

        /* Plan waiting units now, or the next trial would plan them earlier than a leader does. */
        simulation_plan(&p->simulation);
}

static void trial_revert(Predictor *p) {
        simulation_revert(&p->simulation);
        for (size_t i = 0; i < p->n_successors; i++)
                take_back(p, p->successors[i]);
        restore_pruned(p);
}

/* Do all successors fit once the pruned units in STAGE_GOES are destroyed? */
static bool trial(Predictor *p) {
        bool do_fit = true;

        trial_begin(p);
        for (size_t i = 0; do_fit && i < p->n_successors; i++)
                do_fit = fits(p, p->successors[i]);
        trial_revert(p);
        return do_fit;
}

static void restage_pruned(Predictor *p, Stage from, Stage to) {
        for (size_t i = 0; i < p->n_pruned; i++)
                if (p->pruned[i]->stage == from)
                        p->pruned[i]->stage = to;
}

/* Fills `successors` with the entries in this stage: those of `group`, or all if it is NULL. */
static void take_successors(Predictor *p, Stage stage, const Entry *group) {
        p->n_successors = 0;
        for (size_t i = 0; i < p->n_entries; i++)
                if (p->entries[i].stage == stage && (!group || group_of(&p->entries[i]) == group))
                        p->successors[p->n_successors++] = &p->entries[i];
}

/* The second step: find the successors, which fit once the pruned units are gone */

static void mark_contested(Predictor *p, const ClusterMachine *machine) {
        FOREACH_IN_LIST (ClusterAssignment, assignment, &machine->assignments, machine_node) {
                Entry *entry = entry_of(p, assignment->unit);

                if (entry)
                        entry->is_contested = true;
        }
}

static void find_successors(Predictor *p) {
        take_successors(p, STAGE_DEFERRED, NULL);
        if (p->n_successors == 0)
                return;

        for (size_t i = 0; i < p->n_pruned; i++) {
                p->pruned[i]->machine = machine_of(p, p->pruned[i]);
                p->pruned[i]->stage = STAGE_GOES;
        }
        trial_begin(p);
        for (size_t i = 0; i < p->n_successors; i++) {
                Entry *entry = p->successors[i];

                if (!fits(p, entry))
                        continue;
                entry->stage = STAGE_SUCCESSOR;
                entry->machine = machine_of(p, entry);
                if (entry->machine)
                        mark_contested(p, entry->machine);
        }
        trial_revert(p);
        restage_pruned(p, STAGE_GOES, STAGE_STAYS);
}

/* The third step: find each successor's predecessors, the pruned units that must make room for it */

static Rank rank_of(const Predictor *p, const Entry *pruned) {
        bool is_near = !pruned->machine;

        for (size_t i = 0; !is_near && i < p->n_successors; i++)
                is_near = p->successors[i]->machine == pruned->machine;
        if (is_near)
                return pruned->is_predecessor ? RANK_NEAR_USED : RANK_NEAR;
        return pruned->is_predecessor || pruned->is_contested ? RANK_OTHER : RANK_UNWANTED;
}

static void rank_pruned(Predictor *p) {
        size_t n = 0;

        for (Rank rank = 0; rank < _RANK_MAX; rank++)
                for (size_t i = 0; i < p->n_pruned; i++)
                        if (rank_of(p, p->pruned[i]) == rank)
                                p->ranked[n++] = p->pruned[i];
}

/* Marks a pruned unit for removal, with its pruned companions, which would lose their machine. */
static void let_go(Predictor *p, Entry *entry) {
        const ClusterUnit *unit = entry && entry->stage == STAGE_STAYS ? unit_of(p, entry) : NULL;

        if (!unit || (!fit_is_placeable(unit) && unit->n_assignments == 0))
                return;

        entry->stage = STAGE_GOES;
        FOREACH_IN_LIST (ClusterLink, link, &unit->extra->companions, peer_node)
                let_go(p, entry_of(p, link->companion));
}

/* Keeps a pruned unit in the next trial, and also its MachineOf= peers, which it needs to stay. */
static void spare(Predictor *p, Entry *entry) {
        const ClusterUnit *unit = entry && entry->stage == STAGE_GOES ? unit_of(p, entry) : NULL;

        if (!unit)
                return;

        entry->stage = STAGE_SPARED;
        FOREACH_IN_LIST (ClusterLink, link, &unit->extra->follows, companion_node)
                spare(p, entry_of(p, link->peer));
}

/* Removes ranked units, doubling their number until the successors fit; returns false if they never do.
 * It begins with one unit, since failed trials take longest: the engine searches all machines. */
static bool widen(Predictor *p) {
        for (size_t n = 0; n < p->n_pruned;) {
                for (size_t end = n > 0 ? 2 * n : 1; n < end && n < p->n_pruned; n++)
                        let_go(p, p->ranked[n]);
                if (trial(p))
                        return true;
        }
        return false;
}

/* Bisects ranked[first..end) to find the units that can stay. Later units are tried first. */
static void narrow(Predictor *p, size_t first, size_t end) {
        size_t middle = first + (end - first) / 2;
        bool has_spared = false, may_stay;

        for (size_t i = first; i < end; i++) {
                has_spared |= p->ranked[i]->stage == STAGE_GOES;
                spare(p, p->ranked[i]);
        }
        if (!has_spared)
                return;

        may_stay = trial(p);
        restage_pruned(p, STAGE_SPARED, may_stay ? STAGE_STAYS : STAGE_GOES);
        if (may_stay || middle == first)
                return;
        narrow(p, middle, end);
        narrow(p, first, middle);
}

/* Moves the units in STAGE_GOES to the front of `ranked`, in order. Returns their number. */
static size_t gather_going(Predictor *p, size_t n_ranked) {
        size_t n = 0;

        for (size_t i = 0; i < n_ranked; i++)
                if (p->ranked[i]->stage == STAGE_GOES)
                        p->ranked[n++] = p->ranked[i];
        return n;
}

/* Repeats, since a unit that stays may keep a waiting unit off its machine, so that more can stay. */
static void minimize(Predictor *p) {
        size_t n = gather_going(p, p->n_pruned), n_before;

        do {
                n_before = n;
                narrow(p, 0, n);
                n = gather_going(p, n);
        } while (n < n_before);
}

/* Records the predecessors. If no further pruned unit has to be removed, these successors use room that
 * was freed for earlier successors, and so get the same predecessors. */
static void swap(Predictor *p) {
        const bool follows_others = gather_going(p, p->n_pruned) == 0;

        trial_begin(p);
        simulation_commit(&p->simulation);

        for (size_t i = 0; i < p->n_successors; i++) {
                Prediction *item = p->successors[i]->item;

                p->successors[i]->stage = STAGE_SWAPPED;
                simulation_freeze(&p->simulation, item->name);
                for (size_t j = 0; j < p->n_pruned; j++)
                        if (follows_others ? p->pruned[j]->is_predecessor
                                           : p->pruned[j]->stage == STAGE_GOES) {
                                p->pruned[j]->is_predecessor = true;
                                xstrlist_add(&item->predecessors, p->pruned[j]->item->name);
                        }
        }
        restore_pruned(p);
}

/* Handles the successors of `group`, or all remaining successors if it is NULL. */
static void find_predecessors(Predictor *p, const Entry *group) {
        take_successors(p, STAGE_SUCCESSOR, group);
        if (p->n_successors == 0)
                return;

        rank_pruned(p);
        if (widen(p)) {
                minimize(p);
                swap(p);
        }
        restage_pruned(p, STAGE_GOES, STAGE_STAYS);
}

static void plan_swaps(Predictor *p) {
        place_beside(p);
        find_successors(p);
        FOREACH_IN_ARRAY (const Entry, entry, p->entries, p->n_entries)
                if (!entry->group && entry->item->file && entry->stage != STAGE_REQUESTED)
                        find_predecessors(p, entry);

        /* Some successors fit only if they are all changed together. */
        find_predecessors(p, NULL);
}

/* The fourth step: reasons */

/* Why can the new copy not start first on another machine? NULL if it can, or moves anyway. */
static const char *why_in_place(Predictor *p, const Entry *entry) {
        const ClusterAssignment *current = cluster_present_assignment(unit_of(p, entry));
        _cleanup_(candidates_done) Candidates candidates = { 0 };
        StartFirstTarget target = { 0 };

        candidates_init(&candidates, &p->simulation.cluster);
        if (current && current->is_stored)
                must(start_first_find(&candidates, current, &target));
        return target.why;
}

static void explain(Predictor *p) {
        FOREACH_IN_ARRAY (const Entry, entry, p->entries, p->n_entries)
                if (!entry->item->file)
                        request(p, entry);
        if (p->n_pruned > 0)
                simulation_plan(&p->simulation);
        simulation_pin(&p->simulation);

        FOREACH_IN_ARRAY (const Entry, entry, p->entries, p->n_entries)
                if (entry->item->file)
                        request(p, entry);
        simulation_plan(&p->simulation);

        FOREACH_IN_ARRAY (const Entry, entry, p->entries, p->n_entries) {
                Prediction *item = entry->item;

                if (item->file)
                        item->why = xstrdup_optional(simulation_why(&p->simulation, item->name));
                if (item->why)
                        strlist_done(&item->predecessors);
                if (item->starts_first)
                        item->why_in_place = why_in_place(p, entry);
        }
}

int predict_placement(const Page *units, const Page *states, const Page *machines,
                      const DataList *data, Prediction *items, size_t n_items) {
        _cleanup_(predictor_done) Predictor p = { .entries = xcalloc(n_items, sizeof(Entry)),
                                                  .pruned = xcalloc(n_items, sizeof(Entry *)),
                                                  .ranked = xcalloc(n_items, sizeof(Entry *)),
                                                  .successors = xcalloc(n_items, sizeof(Entry *)) };

        if (machines->n_machines == 0 || n_items == 0)
                return 0;

        simulation_load(&p.simulation, units, states, machines, data);
        for (size_t i = 0; i < n_items; i++)
                if (!add_entry(&p, &items[i]))
                        return -EEXIST;

        if (p.n_pruned > 0)
                plan_swaps(&p);
        explain(&p);
        return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */

/* Predicts placement. In a large cluster, it reads only the units of a sample of machines.
 *
 * Units on other machines can only take room away. So a unit that fits on a machine of the sample
 * fits in the cluster. A unit that does not fit even if all machines outside the sample are assumed
 * empty fits nowhere. While neither is the case, the sample grows by machines that the unit's
 * options allow. As a last resort all units are read. They are also read if a unit fits only in
 * place of a pruned unit, because any unit that waits for room might take that place first.
 *
 * The first sample does not even need the list of all machines. Machine IDs are random, so the
 * machines whose IDs have the same first digit are a fair sample. */

#include "fleetctl/plan/intent.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/client.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/plan/data/data.h"
#include "fleetctl/predict/predict.h"
#include "fleetctl/units/found.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/machine-name.h"
#include "lib/unit/activation.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/quadlet.h"

enum {
        FIRST_MACHINES = 2,  /* machines for each unit in the first sample */
        NAMED_MACHINES = 32, /* the lowest IDs, which a "does not fit" reason may name */
        LAST_MACHINES = 512,
        N_ROUNDS = 3,
        /* Each state may need a request for its machine. Beyond this, listing all is faster. */
        PART_STATES_MAX = 60,
};

typedef struct Sample {
        Client *client;
        const Snapshot *part;
        const DataList *data;
        const Page *machines;
        Prediction *items;
        size_t n_items;
        Diag *diag;
        Requirements **requirements; /* owned, one per item; NULL if it needs no machine */
        bool *is_taken;              /* owned, one per machine: is it in the sample? */
        StrList unread;              /* IDs of the machines that were taken since the last read */
        Snapshot beside;             /* the units on the machines that were read */
} Sample;

static void sample_done(Sample *sample) {
        for (size_t i = 0; sample->requirements && i < sample->n_items; i++)
                requirements_free(sample->requirements[i]);
        free(sample->requirements);
        free(sample->is_taken);
        strlist_done(&sample->unread);
        snapshot_done(&sample->beside);
}

/* --- choosing machines --- */

static void take(Sample *sample, const Machine *machine) {
        bool *is_taken = &sample->is_taken[machine - sample->machines->machines];

        if (*is_taken || !machine->id)
                return;
        *is_taken = true;
        xstrlist_add(&sample->unread, machine->id);
}

static void take_machine_of(Sample *sample, const char *name) {
        const Unit *unit = name ? snapshot_unit_meant(sample->part, name) : NULL;
        const UnitState *state = unit ? states_find(&sample->part->states, unit->name, NULL) : NULL;
        const char *reporter = state ? state->machine_id : NULL;
        const Machine *machine;

        if (!unit)
                return;
        machine = page_find_machine(sample->machines, unit->machine_id ?: reporter);
        if (machine)
                take(sample, machine);
}

/* Adds to the sample the machines of item `i`, of its MachineOf= units and of the unit it activates. */
static void take_own_machines(Sample *sample, size_t i) {
        const Prediction *item = &sample->items[i];
        const DataRecord *record = data_list_find(sample->data, item->name);
        const Machine *home = record ? page_find_machine(sample->machines, record->machine) : NULL;
        _cleanup_(freep) char *activated = NULL;

        take_machine_of(sample, item->name);
        if (home)
                take(sample, home);
        if (!item->file || item->desired == JOB_STATE_INACTIVE)
                return;
        must(requirements_new(&sample->requirements[i], item->file, item->name));
        for (size_t k = 0; k < sample->requirements[i]->machine_of.n_items; k++)
                take_machine_of(sample, sample->requirements[i]->machine_of.items[k]);
        must(unit_activates(item->file, item->name, &activated));
        take_machine_of(sample, activated);
}

/* For each unit, adds to the sample the first `n_each` machines that its options allow. */
static void take_allowed(Sample *sample, size_t n_each) {
        _cleanup_(freep) size_t *n_found = xcalloc(sample->n_items, sizeof(size_t));
        bool wants_more = true;

        for (size_t m = 0; wants_more && m < sample->machines->n_machines; m++) {
                const Machine *machine = &sample->machines->machines[m];
                _cleanup_(metadata_done) Metadata merged = { 0 };

                if (!machine->id || machine->is_drained || machine->is_leaving ||
                    machine->missing_since_s > 0)
                        continue;
                must(metadata_merge(&machine->facts, &machine->metadata, &merged));
                wants_more = false;
                for (size_t i = 0; i < sample->n_items; i++) {
                        const Requirements *requirements = sample->requirements[i];

                        if (!requirements || n_found[i] == n_each)
                                continue;
                        wants_more = true;
                        if (!requirements_allow_machine(requirements, machine->id) ||
                            metadata_unmet_key(&merged, requirements))
                                continue;
                        n_found[i]++;
                        take(sample, machine);
                }
        }
}

static int grow(Sample *sample, size_t n_first, size_t n_each) {
        int r;

        take_allowed(sample, n_each);
        for (size_t m = 0; m < n_first && m < sample->machines->n_machines; m++)
                take(sample, &sample->machines->machines[m]);
        r = client_select(sample->client, (Selection){ .machines = &sample->unread },
                          &sample->beside.units, &sample->beside.states, sample->diag);
        strlist_done(&sample->unread);
        return r;
}

/* --- predicting --- */

/* Is the machine listed, but not in the sample? An unlisted one is lost, so its units need placing. */
static bool is_outside(const Sample *sample, const char *id) {
        const Machine *machine = page_find_machine(sample->machines, id);

        return machine && !sample->is_taken[machine - sample->machines->machines];
}

/* Appends shallow copies of the units and states of `from` to `known`, which has room for all. */
static void add_known(const Sample *sample, const Snapshot *from, bool has_outside, Page *known) {
        const bool is_second = from != sample->part;

        FOREACH_IN_ARRAY (const Unit, unit, from->units.units, from->units.n_units)
                if ((has_outside || !is_outside(sample, unit->machine_id)) &&
                    !(is_second && snapshot_unit(sample->part, unit->name)))
                        known->units[known->n_units++] = *unit;
        for (size_t i = 0; i < from->states.n_states; i++)
                if (has_outside || !is_outside(sample, from->states.states[i].machine_id))
                        known->states[known->n_states++] = from->states.states[i];
}

static void forget_predictions(const Sample *sample) {
        for (size_t i = 0; i < sample->n_items; i++)
                prediction_done(&sample->items[i]);
}

/* Predicts placement on the machines of the sample or, with `has_outside`, on all machines. */
static int predict_known(const Sample *sample, bool has_outside) {
        const Snapshot *part = sample->part, *beside = &sample->beside;
        const size_t n_units = part->units.n_units + beside->units.n_units;
        const size_t n_states = part->states.n_states + beside->states.n_states;
        _cleanup_(freep) Unit *units = xcalloc(n_units, sizeof(Unit));
        _cleanup_(freep) UnitState *states = xcalloc(n_states, sizeof(UnitState));
        _cleanup_(freep) Machine *machines = xcalloc(sample->machines->n_machines, sizeof(Machine));
        Page known = { .units = units, .states = states, .machines = machines };

        add_known(sample, part, has_outside, &known);
        add_known(sample, beside, has_outside, &known);
        for (size_t m = 0; m < sample->machines->n_machines; m++)
                if (has_outside || sample->is_taken[m])
                        machines[known.n_machines++] = sample->machines->machines[m];
        sort_page(&known);
        forget_predictions(sample);
        return predict_placement(&known, &known, &known, sample->data, sample->items,
                                 sample->n_items);
}

static bool lacks_room(const Prediction *item) {
        return item->why || item->why_in_place;
}

/* Returns 1 if the items have their predictions, 0 if the sample is too small, or a negative errno. */
static int judge(const Sample *sample, bool may_explain) {
        _cleanup_(freep) bool *misfits = xcalloc(sample->n_items, sizeof(bool));
        bool has_misfits = false;
        int r = predict_known(sample, false);

        if (r < 0)
                return r;
        for (size_t i = 0; i < sample->n_items; i++) {
                if (sample->items[i].predecessors.n_items > 0)
                        return 0;
                misfits[i] = lacks_room(&sample->items[i]);
                has_misfits |= misfits[i];
        }
        if (!has_misfits || !may_explain)
                return !has_misfits;

        r = predict_known(sample, true);
        if (r < 0)
                return r;
        for (size_t i = 0; i < sample->n_items; i++)
                if (sample->items[i].predecessors.n_items > 0 ||
                    misfits[i] != lacks_room(&sample->items[i]))
                        return 0;
        return 1;
}

/* Returns 0, SELECTION_E_WHOLE or a negative errno. */
static int predict_by_samples(Sample *sample, size_t n_rounds) {
        size_t n_each[N_ROUNDS] = { FIRST_MACHINES, NAMED_MACHINES + sample->n_items,
                                    LAST_MACHINES + sample->n_items };
        int r = 0;

        sample->requirements = xcalloc(sample->n_items, sizeof(Requirements *));
        sample->is_taken = xcalloc(sample->machines->n_machines, sizeof(bool));
        for (size_t i = 0; i < sample->n_items; i++) {
                const Requirements *own;

                take_own_machines(sample, i);
                own = sample->requirements[i];
                /* A unit with Conflicts= or ports may need a machine to itself. */
                n_each[0] += own && (own->conflicts.n_items > 0 || own->ports.n_ranges > 0);
        }
        for (size_t round = 0; r == 0 && round < n_rounds; round++) {
                /* Take at least one machine: with none, nothing would be predicted. */
                r = grow(sample, round > 0 ? NAMED_MACHINES : 1, n_each[round]);
                if (r != 0)
                        return r;
                r = judge(sample, round > 0);
        }
        if (r == 0)
                return SELECTION_E_WHOLE;
        return r < 0 ? r : 0;
}

/* As predict_placement(), for a cluster from scope_read(). Also returns the errors of
 * snapshot_read(). */
static int sample_predict(Client *client, const Intent *intent, const Page *machines,
                          Prediction *items, size_t n_items, Diag *diag) {
        _cleanup_(sample_done) Sample sample = { client, &intent->cluster, &intent->data, machines,
                                                 items,  n_items,          diag };
        _cleanup_(snapshot_done) Snapshot whole = { 0 };
        int r;

        if (machines->n_machines == 0 || n_items == 0)
                return 0;
        r = predict_by_samples(&sample, N_ROUNDS);
        if (r == 0)
                return 0;

        forget_predictions(&sample);
        if (r == SELECTION_E_WHOLE)
                r = snapshot_read(client, NULL, &whole, diag);
        return r < 0 ? r
                     : predict_placement(&whole.units, &whole.states, machines, &intent->data,
                                         items, n_items);
}

/* Reads the machines whose IDs begin with 0, and those of the units in `part`, which would otherwise
 * count as lost. */
static int read_some_machines(Client *client, const Snapshot *part, Page *ret_machines,
                              Diag *diag) {
        _cleanup_(strlist_done) StrList prefixes = { 0 };

        xstrlist_add(&prefixes, "0");
        for (size_t i = 0; i < part->units.n_units; i++)
                if (part->units.units[i].machine_id)
                        xstrlist_add_once(&prefixes, part->units.units[i].machine_id);
        for (size_t i = 0; i < part->states.n_states; i++)
                if (part->states.states[i].machine_id)
                        xstrlist_add_once(&prefixes, part->states.states[i].machine_id);
        return machines_read(client, (ListScope){ .machines = &prefixes }, ret_machines, diag);
}

/* Like sample_predict(), but without listing all machines. Returns 1 if every item fits, 0 if
 * sample_predict() must decide, or a negative errno. The items are left without predictions. */
static int sample_fits_all(Client *client, const Intent *intent, Prediction *items, size_t n_items,
                           Diag *diag) {
        _cleanup_(page_done) Page machines = { 0 };
        const Snapshot *part = &intent->cluster;
        _cleanup_(sample_done)
                Sample sample = { client, part, &intent->data, &machines, items, n_items, diag };
        int r;

        if (n_items == 0 || part->states.n_states > PART_STATES_MAX)
                return 0;
        r = read_some_machines(client, part, &machines, diag);
        if (r < 0 || machines.n_machines == 0)
                return r;
        r = predict_by_samples(&sample, 1);
        forget_predictions(&sample);
        return r < 0 ? r : r == 0;
}

/* --- from predictions to the changes --- */

/* May the unit need a different machine? A loaded unit takes its ports only when it is launched. */
static bool needs_machine(const Change *change) {
        if (!change_is_due(change) || change->desired == JOB_STATE_INACTIVE)
                return false;
        return change->may_move || !change_has_state(change) ||
               change->desired > unit_desired(change->current);
}

static PodmanNeed need_of(const Change *change) {
        return change_needs_request(change) && change->file && change->desired != JOB_STATE_INACTIVE
                       ? podman_need(change->file)
                       : (PodmanNeed){ 0 };
}

/* Warns of machines whose podman is too old, in the two cases that the prediction does not report: the
 * unit is already on such a machine, or it is global and fits on others. */
static void warn_of_podman(const Page *machines, const Change *change, const Snapshot *cluster) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        const PodmanNeed need = need_of(change);

        if (!need.version || change->why_unplaced)
                return;
        must(requirements_new(&requirements, change->file, change->name));
        FOREACH_IN_ARRAY (const Machine, machine, machines->machines, machines->n_machines) {
                _cleanup_(metadata_done) Metadata merged = { 0 };
                const bool is_there = states_find(&cluster->states, change->name, machine->id);
                char text[PODMAN_NEED_TEXT_BYTES];
                const char *version;

                if (!is_there && !change->is_global)
                        continue;
                must(metadata_merge(&machine->facts, &machine->metadata, &merged));
                version = metadata_get(&merged, "podman");
                if (podman_is_too_old(&need, change->name, version) &&
                    !metadata_unmet_key(&merged, requirements))
                        cli_warn("%s %s machine %s, whose podman is too old: %s", change->name,
                                 is_there ? "is on" : "will not run on",
                                 machine_name_among(machines->machines, machines->n_machines,
                                                    machine->id)
                                         .text,
                                 podman_need_format(&need, version, text));
        }
}

/* With `needs_podman`, all machines are listed at once, since warn_of_podman() needs them anyway. */
static int predict(Client *client, Intent *intent, bool needs_podman, Diag *diag) {
        const Snapshot *cluster = &intent->cluster;
        Changes *changes = &intent->changes;
        _cleanup_(freep) Prediction *items = xcalloc(changes->n_items, sizeof(*items));
        _cleanup_(page_done) Page machines = { 0 };
        size_t n_items = 0;
        int r = 0;

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (change_is_due(change) && change->kind != CHANGE_RESTART)
                        items[n_items++] = (Prediction){ change->name,
                                                         change->file,
                                                         change->desired,
                                                         change_starts_first(change),
                                                         .data_of = change->data_of,
                                                         .home = change->home };

        if (cluster->is_part && !needs_podman)
                r = sample_fits_all(client, intent, items, n_items, diag);
        if (r != 0)
                return r < 0 ? r : 0;

        r = machines_read_all(client, &machines, diag);
        if (r == 0 && machines.is_limited)
                (void)puts(
                        "Your role is limited to sets, so this does not show whether the units fit.");
        if (r < 0 || machines.is_limited)
                return r;
        r = cluster->is_part ? sample_predict(client, intent, &machines, items, n_items, diag)
                             : predict_placement(&cluster->units, &cluster->states, &machines,
                                                 &intent->data, items, n_items);
        for (size_t i = 0; r == 0 && i < n_items; i++) {
                Change *change = changes_get(changes, items[i].name);

                change->why_unplaced = items[i].why;
                change->predecessors = items[i].predecessors;
                change->why_in_place = change->why_in_place ?: items[i].why_in_place;
        }
        for (size_t i = 0; r == 0 && i < changes->n_items; i++)
                warn_of_podman(&machines, &changes->items[i], cluster);
        return r;
}

/* A swap stops pruned units (`predecessors`) to make room for other units. After an interrupted swap
 * that room is free, so the prediction misses the swap. This gives the stopped units as predecessors to
 * the units whose update has no recorded result or, if there are none, to all that need a machine. In
 * the first case, units that may give up a port or their machine are skipped: swaps come last, and
 * others may need that room earlier. */
static void resume_swaps(Changes *changes) {
        bool are_requested = false;

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                are_requested |= change->is_unconfirmed && change->kind != CHANGE_PRUNE;
        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items) {
                if (!change_is_due(change) || change->kind == CHANGE_PRUNE ||
                    change->predecessors.n_items > 0 || (are_requested && change->may_move) ||
                    !(are_requested ? change->is_unconfirmed : needs_machine(change)))
                        continue;
                FOREACH_IN_ARRAY (const Change, old, changes->items, changes->n_items)
                        if (change_is_swapped_out(old))
                                xstrlist_add(&change->predecessors, old->name);
        }
}

/* A service that loses its socket has to bind the address itself. The engine sees no clash there, since
 * it takes the service's Port= for the socket's. */
static void swap_sockets(Changes *changes) {
        FOREACH_IN_ARRAY (const Change, old, changes->items, changes->n_items) {
                _cleanup_(freep) char *name = NULL;

                if (old->kind != CHANGE_PRUNE || !old->current->options ||
                    unit_desired(old->current) != JOB_STATE_LAUNCHED ||
                    found_is_global(old->current) || !streq(strrchr(old->name, '.'), ".socket"))
                        continue;
                must(unit_activates(old->current->options, old->name, &name));
                FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items)
                        if (name && quadlet_is_same_service(name, change->name) &&
                            change->kind == CHANGE_CONTENT && !change->why_unplaced &&
                            !change->is_global && change->desired == JOB_STATE_LAUNCHED)
                                xstrlist_add_once(&change->predecessors, old->name);
        }
}

void forecast_placement(Client *client, Intent *intent) {
        Changes *changes = &intent->changes;
        bool is_needed = false, needs_podman = false;
        Diag diag = { 0 };
        int r;

        for (size_t i = 0; i < changes->n_items; i++) {
                is_needed |= needs_machine(&changes->items[i]) ||
                             change_starts_first(&changes->items[i]);
                needs_podman |= need_of(&changes->items[i]).version != NULL;
        }
        r = data_find_renames(client, intent, &diag);
        if (r == 0 && (is_needed || needs_podman))
                r = predict(client, intent, needs_podman, &diag);
        swap_sockets(changes);
        data_order_renames(changes);
        data_add_notes(intent);
        if (r == 0)
                resume_swaps(changes);
        if (r < 0)
                (void)cli_fail_because("Cannot tell whether the units fit on the machines", r,
                                       &diag);
}

/* The rollout of a global unit keeps the old copies by itself. */
int forecast_check_stops(const Changes *changes, Diag *diag) {
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (change->kind == CHANGE_CONTENT && change->why_unplaced &&
                    change_has_state(change) && change->runs && !change->is_by_machine)
                        return diag_set(
                                diag, -EBUSY,
                                "%s would be stopped for a version that no machine can take. Correct its file, or make room for it",
                                change->name);
        return 0;
}

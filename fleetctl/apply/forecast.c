/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/apply/intent.h"

#include <errno.h>
#include <stdlib.h>

#include "fleetctl/apply/sample.h"
#include "fleetctl/cli.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/predict/predict.h"
#include "lib/base/foreach.h"
#include "lib/model/machine-name.h"
#include "lib/unit/podman-version.h"
#include "lib/unit/requirements.h"

/* May the unit need a different machine? */
static bool needs_machine(const Change *change) {
        if (change->kind <= CHANGE_SET || change->desired == JOB_STATE_INACTIVE)
                return false;
        return change->may_move || !change->has_state;
}

static PodmanNeed need_of(const Change *change) {
        return change->kind >= CHANGE_STATE && change->file && change->desired != JOB_STATE_INACTIVE
                       ? podman_need(change->file)
                       : (PodmanNeed){ 0 };
}

/* The prediction does not show these: a unit that stays, and a global one that fits elsewhere. */
static int warn_of_podman(const Page *machines, const Change *change, const Snapshot *cluster) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        const PodmanNeed need = need_of(change);

        if (!need.version || change->why_unplaced)
                return 0;
        if (requirements_new(&requirements, change->file, change->name) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < machines->n_machines; i++) {
                _cleanup_(metadata_done) Metadata merged = { 0 };
                const Machine *machine = &machines->machines[i];
                const bool is_there = states_find(&cluster->states, change->name, machine->id);
                char text[PODMAN_NEED_TEXT_BYTES];
                const char *version;

                if (!is_there && !change->is_global)
                        continue;
                if (metadata_merge(&machine->facts, &machine->metadata, &merged) < 0)
                        return -ENOMEM;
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
        return 0;
}

/* Returns how many there are. `items` has room for all changes. */
static size_t make_items(const Changes *changes, Prediction *items) {
        size_t n_items = 0;

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (change->kind > CHANGE_SET && change->kind != CHANGE_RESTART)
                        items[n_items++] = (Prediction){ change->name, change->file,
                                                         change->desired };
        return n_items;
}

/* The warnings about podman need all machines in any case. */
static int predict(Client *client, Changes *changes, const Snapshot *cluster, bool needs_podman,
                   Diag *diag) {
        _cleanup_(freep) Prediction *items = calloc(changes->n_items, sizeof(*items));
        const size_t n_items = items ? make_items(changes, items) : 0;
        _cleanup_(page_done) Page machines = { 0 };
        int r = items ? 0 : -ENOMEM;

        if (r == 0 && cluster->is_part && !needs_podman)
                r = sample_fits_all(client, cluster, items, n_items, diag);
        if (r != 0)
                return r < 0 ? r : 0;

        r = machines_read_all(client, &machines, diag);
        if (r < 0)
                return r;
        r = cluster->is_part ? sample_predict(client, cluster, &machines, items, n_items, diag)
                             : predict_placement(&cluster->units, &cluster->states, &machines,
                                                 items, n_items);
        for (size_t i = 0; r == 0 && i < n_items; i++) {
                Change *change = changes_get(changes, items[i].name);

                change->why_unplaced = items[i].why;
                change->predecessors = items[i].predecessors;
        }
        for (size_t i = 0; r == 0 && i < changes->n_items; i++)
                r = warn_of_podman(&machines, &changes->items[i], cluster);
        return r;
}

static int add_swapped_out(const Changes *changes, Change *successor) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < changes->n_items; i++)
                if (change_is_swapped_out(&changes->items[i]))
                        r = strlist_add(&successor->predecessors, changes->items[i].name);
        return r;
}

/* After an interrupted swap the successors fit, so the prediction does not find them. They are the
 * units whose update has no recorded result, or else those that have not been requested yet. */
static int resume_swaps(Changes *changes) {
        Change *const end = changes->items + changes->n_items;
        bool are_requested = false;
        int r = 0;

        for (const Change *change = changes->items; change < end; change++)
                are_requested |= change->is_unconfirmed && change->kind != CHANGE_PRUNE;
        for (Change *change = changes->items; r == 0 && change < end; change++)
                if (change->kind > CHANGE_SET && change->kind != CHANGE_PRUNE &&
                    change->predecessors.n_items == 0 &&
                    (are_requested ? change->is_unconfirmed : needs_machine(change)))
                        r = add_swapped_out(changes, change);
        return r;
}

void forecast_placement(Client *client, Changes *changes, const Snapshot *cluster) {
        bool is_needed = false, needs_podman = false;
        Diag diag = { 0 };
        int r;

        for (size_t i = 0; i < changes->n_items; i++) {
                is_needed |= needs_machine(&changes->items[i]);
                needs_podman |= need_of(&changes->items[i]).version != NULL;
        }
        r = is_needed || needs_podman ? predict(client, changes, cluster, needs_podman, &diag) : 0;
        if (r == 0)
                r = resume_swaps(changes);
        if (r < 0)
                (void)cli_fail_because("Cannot tell whether the units fit on the machines", r,
                                       &diag);
}

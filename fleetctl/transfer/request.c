/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/transfer/request.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/data.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/predict/transfer.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/data/data.h"
#include "lib/unit/quadlet.h"

enum {
        ID_MIN_DIGITS = 4,
        FALLBACKS_EXAMINED_MAX = 32, /* each takes a simulation of the whole cluster */
};

void request_done(Request *request) {
        snapshot_done(&request->cluster);
        page_done(&request->machines);
        data_list_done(&request->data);
        free(request->unit);
        strlist_done(&request->group);
        request->asked.machine = request->asked.source = NULL;
        transfer_record_done(&request->asked);
        transfer_record_done(&request->outcome);
}

static void add_part(Request *request, const DataRecord *data) {
        must(transfer_add_part(&request->asked,
                               &(TransferPart){ data->unit, data->names, data->id }));
}

int request_begin_without_unit(Request *request, Client *client, Diag *diag) {
        int r = client_list_data(client, &request->data, diag);

        request->client = client;
        client_want_facts(client);
        r = r ?: snapshot_read(client, NULL, &request->cluster, diag);
        return r ?: machines_read_all(client, &request->machines, diag);
}

int request_name_unit(const Request *request, const char *word, char **ret_name, Diag *diag) {
        _cleanup_(freep) char *name = NULL;
        const Unit *unit;
        int r;

        must(unit_name_mangle(word, &name));
        r = unit_name_check(name, diag);
        if (r != 0)
                return r;
        unit = snapshot_unit_meant(&request->cluster, name);
        *ret_name = xstrdup(unit ? unit->name : name);
        return 0;
}

int request_begin(Request *request, Client *client, const char *word, Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 };
        const int r = request_begin_without_unit(request, client, diag)
                              ?: request_name_unit(request, word, &request->unit, diag);
        const Unit *unit;

        if (r != 0)
                return r;
        unit = snapshot_unit(&request->cluster, request->unit);
        request->home = data_list_find(&request->data, request->unit);
        xstrlist_add(&request->group, request->unit);
        if (unit && unit->options)
                must(unit_data_list(unit->options, unit->name, &names));
        add_part(request, request->home ?: &(DataRecord){ .unit = request->unit, .names = names });
        return 0;
}

static const Machine *find_machine(const Request *request, const char *id) {
        FOREACH_IN_ARRAY (const Machine, machine, request->machines.machines,
                          request->machines.n_machines)
                if (streq_optional(machine->id, id) && machine->missing_since_s == 0)
                        return machine;
        return NULL;
}

bool request_has_machine(const Request *request, const char *id) {
        return find_machine(request, id);
}

MachineName request_machine_name(const Request *request, const char *id) {
        const Machine *machine = find_machine(request, id);

        if (!machine && request->home && streq(request->home->machine, id))
                return machine_name(id, request->home->hostname, false);
        return machine_name(id, machine ? machine_hostname(machine) : NULL, false);
}

int request_name_machine(Request *request, const char *to, Diag *diag) {
        const Machine *machine;
        const int r = machines_find_one(&request->machines, to, ID_MIN_DIGITS, &machine, diag);

        if (r == 0)
                request->asked.machine = machine->id;
        return r;
}

/* Choosing a machine */

typedef struct Candidate {
        const Machine *machine;
        size_t n_units;
} Candidate;

static int compare_candidates(const void *a, const void *b) {
        const Candidate *x = a, *y = b;

        if (x->n_units != y->n_units)
                return x->n_units < y->n_units ? -1 : 1;
        return strcmp(x->machine->id, y->machine->id);
}

static int check_machine(const Request *request, const ClusterLists *lists, Diag *diag) {
        const MachineName name = request_machine_name(request, request->asked.machine);
        const Machine *machine = find_machine(request, request->asked.machine);
        int r;

        /* The way back is open to a machine that is drained. */
        if (!machine_takes_units(machine) &&
            !(machine && transfer_is_return(&request->asked, request->home)))
                return diag_set(diag, -ENOSPC, "machine %s takes no units; see: fleetctl why %s",
                                name.text, name.text);
        r = predict_transfer(lists, &request->group, &request->asked, diag);
        return r == -ENOSPC ? diag_wrap(diag, r, "machine %s does not fit", name.text) : r;
}

/* The machines other than the source that take units, the emptiest first. The caller frees them. */
static Candidate *list_candidates(const Request *request, const ClusterLists *lists,
                                  size_t *ret_n) {
        Candidate *candidates = xcalloc(request->machines.n_machines + 1, sizeof(Candidate));
        size_t n = 0;

        FOREACH_IN_ARRAY (const Machine, machine, request->machines.machines,
                          request->machines.n_machines) {
                if (!machine_takes_units(machine) ||
                    streq_optional(machine->id, request->asked.source))
                        continue;
                FOREACH_IN_ARRAY (const Unit, unit, lists->units->units, lists->units->n_units)
                        candidates[n].n_units += streq_optional(unit->machine_id, machine->id);
                candidates[n++].machine = machine;
        }
        qsort(candidates, n, sizeof(Candidate), compare_candidates);
        *ret_n = n;
        return candidates;
}

static int choose_machine(Request *request, const ClusterLists *lists, Diag *diag) {
        size_t n;
        _cleanup_(freep) Candidate *candidates = list_candidates(request, lists, &n);
        int r = diag_set(diag, -ENOSPC, "no other machine takes units");

        for (size_t i = 0; r < 0 && i < n; i++) {
                request->asked.machine = candidates[i].machine->id;
                r = check_machine(request, lists, diag);
        }
        if (r == 0)
                *diag = (Diag){ 0 };
        return r == -ENOSPC && n > 1 ? diag_wrap(diag, r, "no machine fits. For example") : r;
}

static ClusterLists lists_of(const Request *request) {
        return (ClusterLists){ &request->cluster.units, &request->cluster.states,
                               &request->machines, &request->data };
}

void request_choose_fallbacks(Request *request) {
        const ClusterLists lists = lists_of(request);
        StrList *fallbacks = &request->asked.fallbacks;
        _cleanup_(strlist_done) StrList pool = { 0 };
        size_t n, n_examined = 0;
        _cleanup_(freep) Candidate *candidates = list_candidates(request, &lists, &n);

        xstrlist_add(fallbacks, request->asked.source);
        predict_pool(&lists, &request->group, &pool);
        for (size_t i = 0; i < n && fallbacks->n_items < TRANSFER_FALLBACKS_MAX; i++) {
                TransferRecord other = request->asked;

                other.machine = candidates[i].machine->id;
                if (!streq(other.machine, request->asked.machine) &&
                    strlist_has(&pool, other.machine) && n_examined++ < FALLBACKS_EXAMINED_MAX &&
                    predict_transfer(&lists, &request->group, &other, &(Diag){ 0 }) == 0)
                        xstrlist_add(fallbacks, other.machine);
        }
}

int request_relocate(Request *request, Diag *diag) {
        const ClusterLists lists = lists_of(request);

        strlist_done(&request->group);
        predict_group(&lists, request->unit, &request->group);
        for (size_t i = 1; request->home && i < request->group.n_items; i++) {
                const DataRecord *data = data_list_find(&request->data, request->group.items[i]);

                if (data && !data->is_forgotten && !data->is_dropped &&
                    streq(data->machine, request->home->machine))
                        add_part(request, data);
        }
        if (request->asked.n_parts > TRANSFER_PARTS_MAX)
                return diag_set(diag, -E2BIG, "more than %d units with data belong together",
                                TRANSFER_PARTS_MAX);
        if (request->asked.machine)
                return check_machine(request, &lists, diag);
        return choose_machine(request, &lists, diag);
}

/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/maintenance/maintenance.h"

#include <fnmatch.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/access.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/print/text.h"
#include "lib/base/collections/foreach.h"

enum {
        ANSWER_FACTOR = 10, /* times --request-timeout: enough for a restart, or an election */
        PROBE_MS = 2000,    /* between two checks for a full store */
};

void maintenance_done(Maintenance *maintenance) {
        page_done(&maintenance->machines);
        strlist_done(&maintenance->recorded);
        strlist_done(&maintenance->chosen);
        strlist_done(&maintenance->named);
}

static int choose_by_pattern(Maintenance *maintenance, const char *pattern) {
        size_t n_found = 0;

        FOREACH_IN_ARRAY (const Machine, machine, maintenance->machines.machines,
                          maintenance->machines.n_machines) {
                if (fnmatch(pattern, machine_hostname(machine) ?: "", FNM_CASEFOLD) != 0)
                        continue;
                n_found++;
                xstrlist_add_once(&maintenance->chosen, machine->id);
        }
        return n_found > 0
                       ? 0
                       : diag_set(&maintenance->diag, -ENXIO, "no host name matches %s", pattern);
}

void maintenance_add_recorded(Maintenance *maintenance, Machine *machine) {
        if (page_find_machine(&maintenance->machines, machine->id))
                return;
        xstrlist_add(&maintenance->recorded, machine->id);
        machines_take(&maintenance->machines, machine, 1);
}

/* Gives a machine of `recorded` its last name in the history, if it has one there. */
static int renew_name(Maintenance *maintenance, Machine *machine) {
        _cleanup_(freep) char *last = NULL;
        Diag diag = { 0 };
        const int r = machines_read_last_name(maintenance->operations.client, machine->id, &last,
                                              &diag);

        if (is_transient(r)) {
                maintenance->diag = diag;
                return r;
        }
        if (last)
                must(metadata_set(&machine->facts, "hostname", last));
        strlist_remove(&maintenance->recorded, machine->id);
        return 0;
}

int maintenance_find(Maintenance *maintenance, const char *word, const Machine **ret_machine) {
        Page *machines = &maintenance->machines;
        _cleanup_(freep) char *last_named = NULL;
        int r = machines_find_one(machines, word, LABEL_ID_SHORT, ret_machine, &maintenance->diag);

        if (maintenance->recorded.n_items == 0 ||
            (r == 0 && !strlist_has(&maintenance->recorded, (*ret_machine)->id)))
                return r;

        last_named = machines_find_former(maintenance->operations.client, word);
        r = 0;
        FOREACH_IN_ARRAY (Machine, machine, machines->machines, machines->n_machines)
                if (r == 0 &&
                    (streq_optional(machine->id, last_named) ||
                     machine_short_hostnames_equal(machine_hostname(machine), word)) &&
                    strlist_has(&maintenance->recorded, machine->id))
                        r = renew_name(maintenance, machine);
        return r
                       ?: machines_find_one(machines, word, LABEL_ID_SHORT, ret_machine,
                                            &maintenance->diag);
}

static int choose_by_name(Maintenance *maintenance, const char *word) {
        const Machine *machine;
        const int r = maintenance_find(maintenance, word, &machine);

        if (r < 0)
                return machines_note_former(maintenance->operations.client, word, r,
                                            &maintenance->diag);
        xstrlist_add_once(&maintenance->chosen, machine->id);
        xstrlist_add_once(&maintenance->named, machine->id);
        return 0;
}

int maintenance_list(Maintenance *maintenance, ListKind kind, ListScope scope, Page *page) {
        const Deadline deadline = deadline_begin(maintenance->operations.timeout_ms);
        int r;

        /* These commands are often run just after a member of the store has restarted. */
        do {
                page_done(page);
                r = client_list(maintenance->operations.client, kind, scope, page,
                                &maintenance->diag);
        } while (deadline_retries(&deadline, r));
        return r;
}

static int read_machines(Maintenance *maintenance, const char *route) {
        _cleanup_(page_done) Page more = { 0 };
        int r = maintenance_list(maintenance, LIST_MACHINES_AND_FACTS, (ListScope){ 0 },
                                 &maintenance->machines);

        if (r == 0)
                r = operations_list(&maintenance->operations, route, &more, &maintenance->diag);
        for (size_t i = 0; r == 0 && i < more.n_machines; i++)
                maintenance_add_recorded(maintenance, &more.machines[i]);
        return r;
}

int maintenance_begin(Maintenance *maintenance, Cli *cli, const char *route) {
        const Count *parallel = &cli->options.parallel;
        Deadline deadline;
        int r;

        if (parallel->is_given &&
            (parallel->value < 1 || parallel->value > OPERATION_PARALLEL_MAX)) {
                r = diag_set(&maintenance->diag, -EINVAL, "--parallel must be from 1 to %d",
                             OPERATION_PARALLEL_MAX);
                return cli_fail_usage(cli, r, &maintenance->diag);
        }
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;

        maintenance->operations.client = cli->client;
        maintenance->options = &cli->options;
        maintenance->next_probe = deadline_begin(PROBE_MS);
        maintenance->operations.timeout_ms = maintenance->answer_ms =
                ANSWER_FACTOR * cli->options.request_timeout_ms;
        deadline = deadline_begin(maintenance->answer_ms + maintenance->lookup_ms);
        do
                r = read_machines(maintenance, route);
        while ((r == -EAGAIN || r == -ETIME) && deadline_pause(&deadline));
        for (size_t i = 0; r == 0 && i < cli->args.n_items; i++) {
                const char *word = cli->args.items[i];

                r = strpbrk(word, "*?[") ? choose_by_pattern(maintenance, word)
                                         : choose_by_name(maintenance, word);
        }
        return r < 0 ? maintenance_fail(maintenance, "looking for the machines", NULL, r) : EXIT_OK;
}

/* Lists the unit states, which is expensive, only if the store may have been restored. */
int maintenance_check_newer(Maintenance *maintenance) {
        _cleanup_(page_done) Page page = { 0 };
        const StrList *chosen = &maintenance->chosen;
        Client *client = maintenance->operations.client;
        Diag ignored = { 0 };

        if (!client_may_be_restored(client) ||
            client_list(client, LIST_STATES, (ListScope){ .machines = chosen }, &page, &ignored) <
                    0)
                return 0;
        FOREACH_IN_ARRAY (const UnitState, state, page.states, page.n_states)
                if (unit_state_is_newer(state) && state->name && state->machine_id &&
                    (chosen->n_items == 0 || strlist_has(chosen, state->machine_id)))
                        return diag_set(
                                &maintenance->diag, -ESTALE,
                                "%s is newer than the restored store, and would get the backup's content and secrets if it moved or its machine booted. Apply the content that you want first; see: fleetctl doctor",
                                state->name);
        return 0;
}

MachineName maintenance_name(const Maintenance *maintenance, const char *id) {
        return machine_name_among(maintenance->machines.machines, maintenance->machines.n_machines,
                                  id);
}

/* A listener that reads only the first event of GET events, which says whether the store is full. */
typedef struct Probe {
        ClientListener listener;
        bool is_store_full;
} Probe;

static int on_probe_event(ClientListener *listener, Event *event) {
        container_of(listener, Probe, listener)->is_store_full = event->is_store_full;
        return 1;
}

static int on_probe_tick(ClientListener *) {
        return 0;
}

/* Checks whether the store is full, which would stall an operation without any error. If the check
 * fails, the last result is kept. */
static void probe_store(Maintenance *maintenance) {
        Probe probe = { { on_probe_event, on_probe_tick }, maintenance->is_store_full };

        (void)client_read_events(maintenance->operations.client, &(EventsQuery){ 0 },
                                 &probe.listener, &(Diag){ 0 });
        if (probe.is_store_full && !maintenance->is_store_full)
                text_print_line(
                        stderr,
                        "Waiting: the store is full, so nothing is moved or reported; see: fleetctl doctor");
        maintenance->is_store_full = probe.is_store_full;
        maintenance->next_probe = deadline_begin(PROBE_MS);
}

bool maintenance_pause(Maintenance *maintenance, const Deadline *deadline) {
        if (deadline_has_passed(&maintenance->next_probe))
                probe_store(maintenance);
        return deadline_pause(deadline);
}

int maintenance_unanswered(Maintenance *maintenance, const char *guess) {
        return diag_set(
                &maintenance->diag, -ENOMSG, "%s",
                maintenance->is_store_full
                        ? "the request cannot be answered, because the store is full; see: fleetctl doctor"
                        : guess);
}

int maintenance_fail(const Maintenance *maintenance, const char *doing, const char *id, int error) {
        text_print_line(stderr, "Error %s%s%s: %s%s", doing, id ? " " : "",
                        id ? maintenance_name(maintenance, id).text : "",
                        error != -ENOMEM && *maintenance->diag.message ? maintenance->diag.message
                                                                       : strerror(-error),
                        error == -ETIMEDOUT && maintenance->is_store_full ? "; the store is full"
                                                                          : "");
        return EXIT_FAILED;
}

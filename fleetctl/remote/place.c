/* SPDX-License-Identifier: Apache-2.0 */

/* Finds the machines of a unit. The API names the machine of an ordinary unit; a global unit is on
 * every machine that reports it. */

#include "fleetctl/remote/place.h"

#include <assert.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/print/text.h"
#include "fleetctl/units/found.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/macro.h"

void places_done(Places *places) {
        page_done(&places->machines);
        page_done(&places->states);
        strlist_done(&places->wanted);
        formers_done(&places->formers);
        free(places->items);
        *places = (Places){ 0 };
}

static int read_within(Cli *cli, ListScope scope, Places *places) {
        Diag diag = { 0 };
        int r;

        if (places->machines.n_machines > 0)
                return 0;
        r = cli_connect(cli);
        if (r < 0)
                return r;
        r = client_list(cli->client, LIST_MACHINES_AND_FACTS, scope, &places->machines, &diag);
        if (r == 0 && cli->options.machine && *cli->options.machine)
                r = machines_resolve(&places->machines, cli->options.machine, &places->wanted,
                                     &diag);
        if (r == -ENXIO)
                (void)cli_fail_because("Error", r, &diag);
        else if (r < 0)
                (void)cli_fail_because("Error retrieving list of active machines", r, &diag);
        return r;
}

int places_read(Cli *cli, Places *places) {
        return read_within(cli, (ListScope){ 0 }, places);
}

/* Also reads machines with the same address (which rules out SSH) or host name (for the label). */
int places_read_one(Cli *cli, const char *id, Places *places) {
        const StrList ids = { &(char *){ (char *)id }, 1 };
        _cleanup_(page_done) Page own = { 0 };
        char *words[2];
        StrList hosts = { words, 0 };

        if (cli->client && !(cli->options.machine && *cli->options.machine) &&
            client_list(cli->client, LIST_MACHINES_AND_FACTS, (ListScope){ .machines = &ids }, &own,
                        &(Diag){ 0 }) == 0 &&
            own.n_machines == 1 && own.machines->primary_ip) {
                words[hosts.n_items++] = (char *)own.machines->primary_ip;
                if (machine_hostname(own.machines))
                        words[hosts.n_items++] = (char *)machine_hostname(own.machines);
        }
        return read_within(cli, (ListScope){ .hosts = &hosts }, places);
}

static Place place_of(const Places *places, const Machine *machine) {
        Place place = { .id = machine->id,
                        .name = machine_hostname(machine),
                        .api = machine->api,
                        .level = machine->level,
                        .label = machine_name_among(places->machines.machines,
                                                    places->machines.n_machines, machine->id) };

        if (!machine->primary_ip || machine->primary_ip[0] == '\0')
                return place;

        place.address = machine->primary_ip;
        FOREACH_IN_ARRAY (const Machine, other, places->machines.machines,
                          places->machines.n_machines)
                place.n_others += other != machine &&
                                  streq_optional(other->primary_ip, place.address);
        return place;
}

int place_check(const Place *place, Diag *diag) {
        if (!place->address)
                return diag_set(diag, -EHOSTUNREACH,
                                "the machine %s is not in the cluster now, or reports no address",
                                place->label.text);
        if (place->n_others == 0)
                return 0;
        return diag_set(
                diag, -EHOSTUNREACH,
                "the machine %s has the address %s, and so has %s: there is no telling which of them SSH would reach. Set public_ip in /etc/fleet/fleet.conf of each to an address of its own; 'fleetctl doctor' names them",
                place->label.text, place->address,
                place->n_others == 1 ? "another one" : "more than one other");
}

Place places_get(const Places *places, const char *id) {
        FOREACH_IN_ARRAY (const Machine, machine, places->machines.machines,
                          places->machines.n_machines)
                if (streq_optional(machine->id, id))
                        return place_of(places, machine);
        /* The label gets the ID, too, since another machine may have this host name now. */
        FOREACH_IN_ARRAY (const Former, former, places->formers.items, places->formers.n_items)
                if (former->hostname && streq(former->machine, id))
                        return (Place){ .id = id,
                                        .name = former->hostname,
                                        .label = machine_name(id, former->hostname, true) };
        return (Place){ .id = id, .label = machine_name(id, NULL, false) };
}

MachineName place_heading(const Place *place) {
        MachineName heading = place->label;

        if (!place->name)
                (void)snprintf(heading.text, sizeof(heading.text), "%.*s...", LABEL_ID_SHORT,
                               place->id);
        return heading;
}

static void places_add(Places *places, const char *id) {
        if (id && machines_include(&places->wanted, id))
                *XARRAY_APPEND(places->items, places->n_items) = places_get(places, id);
}

static int add_reporting(Cli *cli, const Unit *unit, Places *places) {
        Diag diag = { 0 };
        int r;

        assert(cli->client);

        page_done(&places->states);
        r = client_get_states(cli->client, unit->name, &places->states, &diag);
        if (r < 0) {
                (void)cli_fail_because("Error retrieving states of the unit", r, &diag);
                return r;
        }
        sort_page(&places->states);
        for (size_t i = 0; i < places->states.n_states; i++)
                places_add(places, places->states.states[i].machine_id);
        return 0;
}

int places_of_unit(Cli *cli, const Unit *unit, Places *places) {
        free(TAKE(places->items));
        places->n_items = 0;

        if (found_is_global(unit))
                return add_reporting(cli, unit, places);
        if (unit->current_state && (!streq(unit->current_state, "inactive") || cli->options.local))
                places_add(places, unit->machine_id);
        return 0;
}

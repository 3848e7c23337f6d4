/* SPDX-License-Identifier: Apache-2.0 */

/* list-machines: lists the machines that are in the cluster now. */

#include <inttypes.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/commands/list/listing.h"
#include "fleetctl/print/text.h"
#include "lib/base/collections/foreach.h"

/* Appends "missing since 2026-02-03 04:05:06", in local time. */
static void append_since(Buf *out, uint64_t seconds) {
        char text[DATE_BYTES];

        if (!*date_format_exact(seconds, text))
                xbuf_append_string(out, "missing");
        else
                xbuf_printf(out, "missing since %s", text);
}

static void append_hostname(Cell *cell, const void *row) {
        cell_append(cell, machine_hostname(row));
}

static bool is_on_earlier_machine(const void *state, const void *key) {
        return sort_states_by_machine(state, key) < 0;
}

/* How many units the machine reports. */
static void append_units(Cell *cell, const void *row) {
        const Page *page = &((const ListContext *)cell->context)->states;
        const UnitState key = { .machine_id = ((const Machine *)row)->id };
        const size_t first = sorted_position(&key, page->states, page->n_states, sizeof(key),
                                             is_on_earlier_machine);
        size_t end = first;

        while (end < page->n_states && sort_states_by_machine(&page->states[end], &key) == 0)
                end++;
        cell_printf(cell, "%zu", end - first);
}

static void append_machine(Cell *cell, const void *row) {
        const Machine *machine = row;
        const ListContext *list = cell->context;

        if (machine->id)
                label_append_id(&cell->text, machine->id, list->full);
}

/* Metadata is already sorted by key. */
static void append_pairs(Cell *cell, const void *value) {
        const Metadata *metadata = value;

        for (size_t i = 0; i < metadata->n_entries; i++)
                cell_printf(cell, "%s%s=%s", i > 0 ? "," : "", metadata->entries[i].key,
                            metadata->entries[i].value);
}

static void append_memory(Cell *cell, const void *row) {
        const Machine *machine = row;
        const char *mib = metadata_get(&machine->metadata, "memory");

        if (!mib)
                mib = metadata_get(&machine->facts, "memory");
        if (mib)
                cell_printf(cell, "%s%s", mib, mib[strspn(mib, "0123456789")] ? "" : "M");
}

/* Appends the first that applies of "missing since ...", "leaving", "drained" and "unhealthy". */
static void append_state(Cell *cell, const void *row) {
        const Machine *machine = row;

        if (machine->missing_since_s > 0)
                append_since(&cell->text, machine->missing_since_s);
        else if (machine->is_leaving)
                cell_append(cell, "leaving");
        else if (machine->is_drained)
                cell_append(cell, "drained");
        else
                cell_append(cell, machine->unhealthy ? "unhealthy" : NULL);
}

/* Appends the machine's role or health as a member of the replicated store, if it is one. */
static void append_store(Cell *cell, const void *row) {
        const QuorumMember *member = quorum_find(&((const ListContext *)cell->context)->quorum,
                                                 ((const Machine *)row)->id ?: "");

        if (!member)
                return;
        if (member->health == QUORUM_DOWN)
                cell_append(cell, "down");
        else if (member->is_learner)
                cell_append(cell, "learner");
        else if (member->health == QUORUM_BEHIND)
                cell_append(cell, "behind");
        else
                cell_append(cell, member->is_leader ? "leader" : "follower");
}

static const Column columns[] = {
        { "api", COLUMN_TEXT(Machine, api), NEEDS_MACHINE_FACTS },
        { "facts", COLUMN_OF(append_pairs, Metadata, Machine, facts), NEEDS_MACHINE_FACTS },
        { "hostname", append_hostname, .needs = NEEDS_MACHINE_FACTS },
        { "ip", COLUMN_TEXT(Machine, primary_ip) },
        { "machine", append_machine },
        { "memory", append_memory, .needs = NEEDS_MACHINE_FACTS },
        { "metadata", COLUMN_OF(append_pairs, Metadata, Machine, metadata) },
        { "reserved", listing_append_reserved, .needs = NEEDS_USAGES },
        { "state", append_state },
        { "store", append_store, .needs = NEEDS_QUORUM },
        { "units", append_units, .needs = NEEDS_STATES },
        { "used", listing_append_used, .needs = NEEDS_USAGES },
        { "version", COLUMN_TEXT(Machine, version), NEEDS_MACHINE_FACTS },
};

/* Reports the missing machines that keep their units. They go to stderr, because users and old scripts
 * assume that every machine in the table is present. */
static void print_retained(Client *client, bool full) {
        _cleanup_(pause_record_done) PauseRecord retained = { 0 };
        _cleanup_(buf_done) Buf text = xbuf_make();
        Diag diag = { 0 };

        if (client_retained(client, &retained, &diag) < 0 || retained.n_machines == 0)
                return;

        (void)fprintf(stderr,
                      "\nMissing, %zu, and keep their units, since more than %" PRIu64
                      " vanished at once (eviction_limit):\n",
                      retained.n_machines + (size_t)retained.n_more, retained.limit);
        FOREACH_IN_ARRAY (const Machine, machine, retained.machines, retained.n_machines) {
                label_append(&text, machine->id, machine->primary_ip, full);
                if (machine_hostname(machine))
                        xbuf_printf(
                                &text, "\t%s",
                                machine_name(machine->id, machine_hostname(machine), false).text);
                xbuf_append_string(&text, "\t");
                append_since(&text, machine->missing_since_s);
                xbuf_append_string(&text, "\n");
        }
        (void)fwrite(text.data, 1, text.n_bytes, stderr);
        if (retained.n_more > 0)
                (void)fprintf(stderr, "... and %" PRIu64 " more\n", retained.n_more);
        (void)fprintf(
                stderr,
                "Their units resume when they are back. To move the units of one that will not come back: fleetctl evict MACHINE\n");
}

static void append_name(MachineNames *names, const Machine *machine, bool full, Buf *out) {
        if (full)
                label_append_id(out, machine->id, true);
        else
                machine_names_append(names, machine->id, out);
}

static void print_drained(MachineNames *names, const Page *page, bool full) {
        _cleanup_(buf_done) Buf ids = xbuf_make();

        for (size_t i = 0; i < page->n_machines; i++)
                if (page->machines[i].is_drained) {
                        xbuf_append_string(&ids, " ");
                        append_name(names, &page->machines[i], full, &ids);
                }
        if (ids.n_bytes == 0)
                return;
        (void)fflush(stdout);
        (void)fprintf(stderr, "\nDrained, until fleetctl undrain:%s\n", ids.data);
}

static void remark(Client *client, const Page *page, bool full) {
        _cleanup_(machine_names_done) MachineNames names = { .client = client };
        const char *gap = "\n";

        print_drained(&names, page, full);
        FOREACH_IN_ARRAY (const Machine, machine, page->machines, page->n_machines) {
                _cleanup_(buf_done) Buf line = xbuf_make();

                if (!machine->unhealthy)
                        continue;
                append_name(&names, machine, full, &line);
                xbuf_append_string(&line, " is unhealthy: ");
                text_append_flat(&line, machine->unhealthy);
                (void)fflush(stdout);
                (void)fprintf(stderr, "%s%s\n", gap, line.data);
                gap = "";
        }
        print_retained(client, full);
}

static int run(Cli *cli) {
        static const Listing listing = {
                .kind = LIST_MACHINES,
                .columns = columns,
                .n_columns = ELEMENTSOF(columns),
                .init_filter = filter_init_machines,
                .complete = machines_add_missing,
                .remark = remark,
        };

        return listing_run(cli, &listing);
}

static const Flag rows[] = {
        LISTING_FIELDS_FLAG(
                "machine,ip,metadata",
                "api, facts, hostname, ip, machine, memory, metadata, reserved, state, store, units, used, version"),
        LISTING_FULL_FLAG("Do not shorten machine IDs"),
        LISTING_NO_LEGEND_FLAG,
        { .name = "metadata",
          .metavar = "LIST",
          .help = "Only machines with all of this metadata: KEY=VALUE, separated by commas",
          FLAG_SETS(metadata) },
        OUTPUT_FLAG(OUTPUT_HELP),
};

const Command cmd_list_machines = {
        .name = "list-machines",
        .usage =
                "[--fields=LIST] [-l] [--no-legend] [-o json] [--metadata=KEY=VALUE,...] [MACHINE...]",
        .summary = "List the machines of the cluster",
        .description = "Shows a row for each machine whose fleetd is alive, with its\n"
                       "address and metadata. MACHINE is a host name, address or ID, and\n"
                       "restricts the list to the machines that match. Missing machines\n"
                       "that keep their units (see evict) are not in the table but\n"
                       "reported on stderr. They are in the list with -o json, marked by\n"
                       "missingSince, and with the column state, which also shows\n"
                       "\"leaving\", \"drained\" and \"unhealthy\".\n"
                       "\n"
                       "The column store marks the members of a replicated store: leader,\n"
                       "follower, learner, behind, or down.\n",
        .examples = { { "List the machines with their host names and states",
                        "--fields=hostname,ip,state" } },
        .flags = FLAG_TABLE(rows),
        TAKES_ANY(COMMAND_ARGS_MACHINES),
        .run = run,
};

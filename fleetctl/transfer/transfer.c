/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/transfer/transfer.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/data.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/print/table.h"
#include "fleetctl/print/text.h"
#include "fleetctl/rollout/checks/unplaced.h"
#include "fleetctl/transfer/request.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/start-watch.h"
#include "lib/unit/data/data.h"

enum { SNAPSHOT_SHORT = 8 };

static bool has_data(const DataRecord *data) {
        return data && data->has_unit && !data->is_forgotten && !data->is_dropped;
}

static int check_local(const Request *request, Diag *diag) {
        const Unit *unit = snapshot_unit(&request->cluster, request->unit);

        if (!unit || !unit->options)
                return diag_set(diag, -ENOENT, "the cluster has no unit %s; apply it first",
                                request->unit);
        if (has_data(request->home) ||
            (unit_data_is_local(unit->options) && !unit_name_is_template(unit->name) &&
             !unit_file_is_true(unit->options, "X-Fleet", "Global")))
                return 0;
        return diag_set(
                diag, -ENODATA,
                "%s has no local data; see 'fleetctl data list', and Data= in fleet.unit(5)",
                request->unit);
}

/* After a restore of the store, the record may name older data. A copy of that would look current. */
static int check_chosen(const Request *request, const char *name, Diag *diag) {
        const DataRecord *data = data_list_find(&request->data, name);
        const Unit *unit = snapshot_unit(&request->cluster, name);
        const Page *states = &request->cluster.states;

        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states)
                if (streq_optional(state->name, name) && unit_state_doubts_data(state))
                        return diag_set(diag, -ESTALE,
                                        "%s %s. Choose its data first; see: fleetctl doctor", name,
                                        health_why_data_in_doubt);
        if (!data || (unit && unit->machine_id))
                return 0;
        return unplaced_check_record(request->client, data, &request->cluster, diag);
}

static int check_readable(const Request *request, Diag *diag) {
        const int r = check_local(request, diag);

        if (r < 0)
                return r;
        if (!has_data(request->home))
                return diag_set(diag, -ENODATA, "%s has no data yet", request->unit);
        if (!request_has_machine(request, request->home->machine))
                return diag_set(
                        diag, -EHOSTDOWN,
                        "the data of %s is on machine %s, which is not in the cluster; if that is lost for good, run: fleetctl data %s %s",
                        request->unit, request_machine_name(request, request->home->machine).text,
                        data_may_have_snapshot(request->home) ? "restore" : "forget",
                        request->unit);
        return check_chosen(request, request->unit, diag);
}

/* Leaves the request without a machine if none is named, and the unit's own is gone. */
static int prefer_home(Request *request, const char *to, Diag *diag) {
        if (to)
                return request_name_machine(request, to, diag);
        if (request->home && request_has_machine(request, request->home->machine))
                request->asked.machine = request->home->machine;
        return 0;
}

/* --- backup --- */

int transfer_backup(const Cli *cli, const char *unit, Diag *diag) {
        _cleanup_(request_done) Request request = { 0 };
        int r = request_begin(&request, cli->client, unit, diag);

        r = r ?: check_readable(&request, diag);
        r = r ?: prefer_home(&request, NULL, diag);
        r = r ?: request_run(&request, TRANSFER_BACKUP, diag);
        if (request.outcome.n_snapshots > 0)
                text_print_line(stdout, "Backed up %s as snapshot %.*s", request.unit,
                                SNAPSHOT_SHORT, request.outcome.snapshots[0].id);
        if (request.outcome.check.fault)
                return diag_set(diag, -EIO, "the check of the repository has failed: %s",
                                request.outcome.check.fault);
        return r;
}

/* --- snapshots --- */

static void append_id(Cell *cell, const void *row) {
        _cleanup_(freep) char *id = xstrndup(((const DataSnapshot *)row)->id, SNAPSHOT_SHORT);

        cell_append(cell, id);
}

static void append_content(Cell *cell, const void *row) {
        const DataSnapshot *snapshot = row;

        if (snapshot->is_incomplete)
                cell_append(cell, "incomplete");
        else
                cell_append(cell, snapshot->is_dump ? "dump" : "files");
}

static void print_snapshots(const TransferRecord *listing, bool with_header) {
        static const Column columns[] = {
                { "snapshot", append_id },
                { "time", COLUMN_OF(cell_of_time, uint64_t, DataSnapshot, at_s) },
                { "unit", COLUMN_TEXT(DataSnapshot, unit) },
                { "machine", COLUMN_TEXT(DataSnapshot, hostname) },
                { "origin", COLUMN_TEXT(DataSnapshot, origin) },
                { "content", append_content },
        };

        table_print_fixed(
                columns, ELEMENTSOF(columns),
                (TableRows){ NULL, listing->snapshots, listing->n_snapshots, sizeof(DataSnapshot) },
                with_header);
}

/* The machine that a restore would take is the most likely to have restic. Any will do. */
static int begin_listing(Request *request, Client *client, const char *unit, const char *to,
                         Diag *diag) {
        int r = request_begin(request, client, unit, diag) ?: prefer_home(request, to, diag);

        if (r == 0 && !request->asked.machine)
                r = request_relocate(request, diag);
        return request->asked.machine ? 0 : r;
}

/* A machine that has made a backup has restic. */
static int begin_full_listing(Request *request, Client *client, const char *to, Diag *diag) {
        const int r = request_begin_without_unit(request, client, diag)
                              ?: prefer_home(request, to, diag);
        const char **chosen = &request->asked.machine;

        if (r < 0)
                return r;
        FOREACH_IN_ARRAY (const DataRecord, data, request->data.items, request->data.n_items)
                if (!*chosen && data->backup.made_s > 0 &&
                    request_has_machine(request, data->machine))
                        *chosen = data->machine;
        FOREACH_IN_ARRAY (const Machine, machine, request->machines.machines,
                          request->machines.n_machines)
                if (!*chosen && machine->missing_since_s == 0)
                        *chosen = machine->id;
        return *chosen ? 0 : diag_set(diag, -EHOSTDOWN, "the cluster has no machine");
}

int transfer_snapshots(const Cli *cli, const char *unit, const char *to, Diag *diag) {
        _cleanup_(request_done) Request request = { 0 };
        int r = unit ? begin_listing(&request, cli->client, unit, to, diag)
                     : begin_full_listing(&request, cli->client, to, diag);

        r = r ?: request_run(&request, TRANSFER_SNAPSHOTS, diag);
        if (r < 0 && request.outcome.n_snapshots == 0)
                return r;
        if (cli->options.is_json)
                json_print(&transfer_snapshots_schema, &request.outcome);
        else
                print_snapshots(&request.outcome, !cli->options.no_legend);
        return r;
}

/* --- inspect --- */

int transfer_inspect(Client *client, const char *machine, const TransferPart *part, Diag *diag) {
        _cleanup_(request_done) Request request = { client, .unit = xstrdup(part->unit) };
        int r = machines_read_all(client, &request.machines, diag);

        must(transfer_add_part(&request.asked, part));
        r = r ?: request_name_machine(&request, machine, diag);
        r = r ?: request_run(&request, TRANSFER_INSPECT, diag);
        if (r == -EREMOTEIO) /* the message names the machine */
                return r;
        return r < 0 ? diag_wrap(diag, r, "its machine cannot be asked") : 0;
}

/* --- restore --- */

static bool is_named(const DataSnapshot *snapshot, const StrList *words) {
        for (size_t i = 0; i < words->n_items; i++)
                if (begins_with(snapshot->id, words->items[i]))
                        return true;
        return false;
}

static int check_named(const Request *request, const StrList *words, Diag *diag) {
        const char *unit = transfer_part_source(request->asked.parts);

        for (size_t i = 0; i < words->n_items; i++) {
                bool is_known = false;

                FOREACH_IN_ARRAY (const DataSnapshot, snapshot, request->outcome.snapshots,
                                  request->outcome.n_snapshots)
                        is_known |= *words->items[i] && begins_with(snapshot->id, words->items[i]);
                if (!is_known)
                        return diag_set(diag, -ENOENT,
                                        "%s has no snapshot %s; see: fleetctl data snapshots %s",
                                        unit, words->items[i], unit);
        }
        return 0;
}

/* Has the part a snapshot that the words name, or any if they are NULL? */
static bool has_snapshot(const Request *request, const TransferPart *part, const StrList *words) {
        FOREACH_IN_ARRAY (const DataSnapshot, snapshot, request->outcome.snapshots,
                          request->outcome.n_snapshots)
                if (streq(snapshot->unit, transfer_part_source(part)) &&
                    (!words || is_named(snapshot, words)))
                        return true;
        return false;
}

/* A listing that fails with some snapshots has met one that cannot be read. That may be the latest. */
static int list_for_restore(Request *request, const StrList *words, Diag *diag) {
        const int r = request_run(request, TRANSFER_SNAPSHOTS, diag);

        if (r == 0 || request->outcome.n_snapshots == 0)
                return r;
        FOREACH_IN_ARRAY (const TransferPart, part, request->asked.parts, request->asked.n_parts)
                if (has_snapshot(request, part, NULL) && !has_snapshot(request, part, words)) {
                        print_snapshots(&request->outcome, true);
                        return diag_wrap(
                                diag, r,
                                "the latest snapshot of %s is unknown, so add the one that you want to the command",
                                transfer_part_source(part));
                }
        cli_warn("%s", diag->message);
        return 0;
}

/* The latest snapshot of the unit's own origin; NULL if a person must choose. Other data that began
 * later is another cluster's. Other data that was there first may be what an empty start has lost. */
static const DataSnapshot *find_latest(const Request *request, const char *unit) {
        const DataRecord *data = data_list_find(&request->data, unit);
        const char *origin = data ? data->backup.origin : NULL;
        const DataSnapshot *latest = NULL;
        bool follows_other = false;

        FOREACH_IN_ARRAY (const DataSnapshot, snapshot, request->outcome.snapshots,
                          request->outcome.n_snapshots) {
                if (!streq(snapshot->unit, unit))
                        continue;
                origin = origin ?: snapshot->origin;
                if (streq(snapshot->origin, origin))
                        latest = snapshot;
                else if (!data || !data->backup.origin)
                        return NULL;
                else if (!latest)
                        follows_other = true;
        }
        return latest && follows_other && !latest->is_restored ? NULL : latest;
}

/* Leaves the part without a snapshot if it has none. */
static int choose_snapshot(const Request *request, TransferPart *part, const StrList *words,
                           Diag *diag) {
        const DataSnapshot *named = NULL, *latest = NULL, *chosen;
        char date[DATE_BYTES];

        FOREACH_IN_ARRAY (const DataSnapshot, snapshot, request->outcome.snapshots,
                          request->outcome.n_snapshots) {
                if (!streq(snapshot->unit, transfer_part_source(part)))
                        continue;
                if (named && is_named(snapshot, words))
                        return diag_set(diag, -ENOTUNIQ, "that names several snapshots of %s",
                                        snapshot->unit);
                if (is_named(snapshot, words))
                        named = snapshot;
                latest = snapshot;
        }
        if (!latest)
                return 0;
        chosen = named ?: find_latest(request, latest->unit);
        if (!chosen) {
                print_snapshots(&request->outcome, true);
                return diag_set(
                        diag, -ENOTUNIQ,
                        "the snapshots of %s stem from different data, as after an empty start or in another cluster (see ORIGIN); add the one that you want to the command",
                        latest->unit);
        }
        if (!named && chosen->is_incomplete) {
                print_snapshots(&request->outcome, true);
                return diag_set(
                        diag, -ENODATA,
                        "the latest snapshot of %s lacks the data behind a link; add the one that you want to the command",
                        chosen->unit);
        }
        if (!named && chosen != latest)
                cli_warn("The later snapshot %.*s stems from other data, as in another cluster",
                         SNAPSHOT_SHORT, latest->id);
        if (chosen->is_dump)
                return diag_set(
                        diag, -EINVAL,
                        "the snapshot is a dump of %s, which only the service can load; get it with: restic dump %.*s dump",
                        chosen->unit, SNAPSHOT_SHORT, chosen->id);
        part->snapshot = xstrdup(chosen->id);
        part->made_s = part->from ? 0 : chosen->at_s;
        part->origin = part->from ? NULL : xstrdup(chosen->origin);
        text_print_line(stdout, "Restoring %s on machine %s from snapshot %.*s of %s", part->unit,
                        request_machine_name(request, request->asked.machine).text, SNAPSHOT_SHORT,
                        chosen->id, date_format(chosen->at_s, date));
        return 0;
}

/* A unit that only shares the data of another needs no backup of its own. */
static int borrow_snapshot(const Request *request, TransferPart *part, Diag *diag) {
        const DataRecord *data = data_list_find(&request->data, transfer_part_source(part));
        const char *repository = data ? data->backup.repository.id : NULL;
        const TransferRecord *asked = &request->asked;

        FOREACH_IN_ARRAY (const TransferPart, other, asked->parts, asked->n_parts)
                if (!part->snapshot && other->snapshot &&
                    unit_data_includes(&other->names, &part->names))
                        part->snapshot = xstrdup(other->snapshot);
        if (part->snapshot)
                return 0;
        if (repository && request->outcome.repository.id &&
            !streq(repository, request->outcome.repository.id))
                return diag_set(
                        diag, -ENOENT,
                        "the snapshots of %s are in another repository, with the ID %.*s; let the secret " TRANSFER_SECRET
                        " name that one",
                        transfer_part_source(part), SNAPSHOT_SHORT, repository);
        if (part->from)
                return diag_set(
                        diag, -ENOENT,
                        "the repository has no snapshot of %s; see: fleetctl data snapshots",
                        part->from);
        return diag_set(
                diag, -ENOENT,
                "the repository has no snapshot of %s; to let it begin empty, run: fleetctl data forget %s",
                part->unit, part->unit);
}

static int take_source(Request *request, const char *word, Diag *diag) {
        _cleanup_(freep) char *name = NULL;
        const int r = request_name_unit(request, word, &name, diag);

        if (r != 0 || streq(name, request->unit))
                return r;
        if (request->asked.n_parts > 1)
                return diag_set(
                        diag, -EINVAL,
                        "%s would change its machine, and take the data of %s along; first move or restore it without --from",
                        request->unit, request->asked.parts[1].unit);
        request->asked.parts[0].from = TAKE(name);
        return 0;
}

int transfer_restore(const Cli *cli, const char *unit, const StrList *snapshots, const char *from,
                     const char *to, Diag *diag) {
        _cleanup_(request_done) Request request = { 0 };
        const TransferRecord *asked = &request.asked;
        int r = request_begin(&request, cli->client, unit, diag);

        r = r ?: check_local(&request, diag);
        r = r ?: prefer_home(&request, to, diag);
        if (r == 0 && !(request.home && streq_optional(request.home->machine, asked->machine)))
                r = request_relocate(&request, diag);
        if (r == 0 && from)
                r = take_source(&request, from, diag);
        r = r ?: list_for_restore(&request, snapshots, diag);
        r = r ?: check_named(&request, snapshots, diag);
        for (size_t i = 0; r == 0 && i < asked->n_parts; i++)
                r = choose_snapshot(&request, &asked->parts[i], snapshots, diag);
        for (size_t i = 0; r == 0 && i < asked->n_parts; i++)
                r = borrow_snapshot(&request, &asked->parts[i], diag);
        r = r ?: request_run(&request, TRANSFER_RESTORE, diag);
        r = r ?: request_await_units(&request, diag);
        if (r == 0)
                text_print_line(stdout, "Restored %s on machine %s", request.unit,
                                request_machine_name(&request, asked->machine).text);
        return r;
}

/* --- move --- */

/* The target decides on the way back, so that it does not depend on this process. */
static int run_move(Request *request, Diag *diag) {
        const char *source = request->asked.source;
        const MachineName from = request_machine_name(request, source);
        const char *target = request->asked.machine;
        int r = request_run(request, TRANSFER_MOVE, diag);

        if (request->outcome.stage != TRANSFER_DONE)
                return r;
        while (r < 0 && request->outcome.stage == TRANSFER_DONE)
                r = request_follow_back(request, diag);
        r = r ?: request_await_units(request, diag);
        if (r == 0 && streq(request->asked.machine, target))
                return 0;
        if (r == 0)
                return diag_set(
                        diag, -EIO,
                        "the start has failed on machine %s, so %s runs on %s %s; see: fleetctl events %s",
                        request_machine_name(request, target).text, request->unit,
                        request_machine_name(request, request->asked.machine).text,
                        streq(request->asked.machine, source) ? "again" : "instead", request->unit);
        cli_warn("%s", diag_cause(diag, r));
        if (request->outcome.stage == TRANSFER_FAILED)
                return diag_set(diag, r,
                                "the move back has failed, so the data stays on machine %s; %s",
                                request_machine_name(request, request->asked.machine).text,
                                start_way_out(request->unit, source).message);
        return diag_set(
                diag, r,
                "not everything runs; to bring it back to machine %s, run: fleetctl data move %s --to=%.8s",
                from.text, request->unit, source);
}

static int move(Request *request, Diag *diag) {
        const MachineName from = request_machine_name(request, request->home->machine);
        _cleanup_(freep) char *units = NULL;
        MachineName to;
        int r;

        if (streq_optional(request->asked.machine, request->home->machine)) {
                text_print_line(stdout, "%s is already on machine %s", request->unit, from.text);
                return request_await_units(request, diag);
        }
        request->asked.source = request->home->machine;
        r = request_relocate(request, diag);
        for (size_t i = 1; r == 0 && i < request->asked.n_parts; i++)
                r = check_chosen(request, request->asked.parts[i].unit, diag);
        if (r < 0)
                return r;

        request_note_states(request);
        if (request->asked.starts.n_items > 0)
                request_choose_fallbacks(request);
        to = request_machine_name(request, request->asked.machine);
        units = must_have(strlist_join(&request->group, ", "));
        text_print_line(stdout, "Moving %s from machine %s to %s", units, from.text, to.text);
        r = run_move(request, diag);
        if (r == 0)
                text_print_line(stdout, "Moved %s to machine %s; a stale copy stays on %s",
                                request->unit, to.text, from.text);
        return r;
}

int transfer_move(const Cli *cli, const char *unit, const char *to, Diag *diag) {
        _cleanup_(request_done) Request request = { 0 };
        int r = request_begin(&request, cli->client, unit, diag) ?: check_readable(&request, diag);

        if (r == 0 && to)
                r = request_name_machine(&request, to, diag);
        return r ?: move(&request, diag);
}

int transfer_move_all(const Cli *cli, const char *machine, Diag *diag) {
        _cleanup_(data_list_done) DataList list = { 0 };
        _cleanup_(strlist_done) StrList tried = { 0 };
        int result = client_list_data(cli->client, &list, diag);

        FOREACH_IN_ARRAY (const DataRecord, data, list.items, list.n_items) {
                _cleanup_(request_done) Request request = { 0 };
                Diag why = { 0 };
                int r;

                if (!streq(data->machine, machine) || data->is_forgotten ||
                    strlist_has(&tried, data->unit))
                        continue;
                if (!has_data(data)) {
                        cli_warn("The unused data of %s stays behind; see: fleetctl data list",
                                 data->unit);
                        continue;
                }
                r = request_begin(&request, cli->client, data->unit, &why)
                            ?: check_readable(&request, &why);
                if (r == 0 && streq(request.home->machine, machine))
                        r = move(&request, &why);
                for (size_t i = 0; i < request.group.n_items; i++)
                        xstrlist_add(&tried, request.group.items[i]);
                if (r < 0) {
                        (void)cli_fail("Error moving %s: %s", data->unit, diag_cause(&why, r));
                        result = diag_set(diag, -EBUSY, "not all of its data was moved");
                }
        }
        return result;
}

/* SPDX-License-Identifier: Apache-2.0 */

/* status: shows what systemd reports about units, on their machines (section 3 of
 * tests/compatibility.md). */

#include <stdio.h>
#include <string.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/cli.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/remote/remote.h"
#include "lib/base/macro.h"
#include "lib/unit/active-state.h"

/* ---- status as JSON, for programs: what the cluster knows, without asking systemd on the machines. */

enum { EXIT_NOT_ACTIVE = 3 }; /* systemctl(1) */

/* The requested units, in their order, and all reported states. */
typedef struct Status {
        const Cli *cli; /* borrowed */
        Resolved resolved;
        Page states;
        StrList machines; /* what --machine means */
        int code;
} Status;

static void status_done(Status *status) {

        resolved_done(&status->resolved);
        page_done(&status->states);
        strlist_done(&status->machines);
}

static int status_read(Status *status, Client *client, Diag *diag) {
        const char *machine = status->cli->options.machine;
        int r;

        if (machine && *machine)
                xstrlist_add(&status->machines, machine);
        r = machines_look_up(client, &status->machines, diag);
        if (r < 0 || status->resolved.names.n_items == 0)
                return r;
        return client_list(client, LIST_STATES, (ListScope){ .units = &status->resolved.names },
                           &status->states, diag);
}

/* Does the state belong to this unit, on a machine that --machine selects? */
static bool is_of(const Status *status, const UnitState *state, const Unit *unit) {
        return streq_optional(state->name, unit->name) &&
               machines_include(&status->machines, state->machine_id);
}

static void append_states(Status *status, const Unit *unit, Buf *out) {
        bool is_active = false;
        size_t n = 0;

        for (size_t i = 0; i < status->states.n_states; i++) {
                const UnitState *state = &status->states.states[i];

                if (!is_of(status, state, unit))
                        continue;
                is_active |= active_state_is_up(state->active);
                xbuf_append_string(out, n++ > 0 ? "," : "");
                must(unit_state_encode(state, out));
        }
        if (!is_active && status->code == EXIT_OK)
                status->code = EXIT_NOT_ACTIVE;
}

static void append_unit(Status *status, Unit *unit, Buf *out) {
        unit->options = unit_file_free(unit->options);
        xbuf_append_string(out, "{\"states\":[");
        append_states(status, unit, out);
        xbuf_append_string(out, "],\"unit\":");
        must(unit_encode(unit, out));
        xbuf_append_string(out, "}");
}

static void append_all(Status *status, Buf *out) {
        size_t n = 0;

        xbuf_append_string(out, "[");
        for (size_t i = 0; i < status->resolved.names.n_items; i++) {
                if (!status->resolved.units[i].name) {
                        status->code = remote_fail_unknown(status->cli,
                                                           status->resolved.names.items[i]);
                        continue;
                }
                xbuf_append_string(out, n++ > 0 ? "," : "");
                append_unit(status, &status->resolved.units[i], out);
        }
        xbuf_append_string(out, "]\n");
}

/* Print a JSON array with an object for each unit that the command's arguments mean: the API's
 * unit, without its file, and its states. Returns the exit code: 3 if a unit is not active
 * anywhere, as for systemctl, or 1 if a unit does not exist. */
static int status_print_json(Cli *cli) {
        _cleanup_(status_done) Status status = { .cli = cli };
        _cleanup_(buf_done) Buf out = xbuf_make();
        Diag diag = { 0 };
        int r;

        if (remote_resolve(cli, true, &status.resolved) < 0)
                return EXIT_FAILED;

        r = status_read(&status, cli->client, &diag);
        if (r < 0)
                return cli_fail_because("Error retrieving units", r, &diag);
        append_all(&status, &out);

        for (size_t i = 0; i < status.resolved.unmatched.n_items; i++)
                status.code = cli_fail("No unit matches %s", status.resolved.unmatched.items[i]);
        (void)fwrite(out.data, 1, out.n_bytes, stdout);
        return status.code;
}

/* ---- the command */

static int run(Cli *cli) {
        static const LogsRequest logs = { .kind = LOGS_STATUS };

        if (cli->args.n_items == 0)
                (void)cli_fail(
                        "No units given. For an overview, run 'fleetctl list-services' or 'fleetctl doctor'.");
        return cli->options.is_json ? status_print_json(cli) : remote_run_all(cli, &logs);
}

static const Flag rows[] = {
        MACHINE_FLAG("MACHINE", "For global units, only this machine"),
        LOCAL_FLAG,
        SSH_PORT_FLAG,
        OUTPUT_FLAG(
                "table for systemctl's own, or json for what the cluster knows, without asking systemctl"),
};
static const FlagTable flags = { rows, ELEMENTSOF(rows) };

const Command cmd_status = {
        .name = "status",
        .usage = "[--machine=MACHINE] [--local] [--ssh-port=PORT] [-o json] UNIT...",
        .summary = "Show what systemd reports about units, wherever they run",
        .description = "Runs 'systemctl status -l' on the machine of each unit: through\n"
                       "its API, locally or over SSH, as 'fleetctl journal' does. For a\n"
                       "global unit it runs on every machine that has the unit, and the\n"
                       "machine is printed before each output. For a unit that is on no\n"
                       "machine, the reason is shown. For a running container with a\n"
                       "health check, the last result follows.\n"
                       "\n"
                       "While the store is away, only the units of the machine that\n"
                       "answers are found, as with --local.\n"
                       "\n"
                       "The exit code is that of systemctl (3 for a unit that is not\n"
                       "active), 1 for a unit that does not exist or is on no machine, or\n"
                       "255 if there is no SSH connection.\n",
        .flags = &flags,
        .args = COMMAND_ARGS_UNITS,
        .max_args = COMMAND_ARGS_ANY,
        .run = run,
};

/* SPDX-License-Identifier: Apache-2.0 */

/* status and journal: show what systemd reports about units and what they have logged, read on
 * their machines (section 3 of tests/compatibility.md). */

#include <inttypes.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/cli.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/remote/remote.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/macro.h"
#include "lib/unit/active-state.h"

/* ---- status as JSON, for programs: what the cluster knows, without asking systemd on the
 * machines. */

enum { EXIT_NOT_ACTIVE = 3 }; /* systemctl(1) */

/* The requested units, in their order, and all reported states. */
typedef struct Status {
        const Cli *cli; /* borrowed */
        Resolved resolved;
        Page states;
        StrList machines; /* IDs of the machines that --machine selects */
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

static void append_states(Status *status, const Unit *unit, Buf *out) {
        bool is_active = false;
        size_t n = 0;

        FOREACH_IN_ARRAY (const UnitState, state, status->states.states, status->states.n_states) {
                if (!streq_optional(state->name, unit->name) ||
                    !machines_include(&status->machines, state->machine_id))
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

/* Prints a JSON array with an object for each requested unit: the unit without its file, and its
 * states. Returns the exit code: 3 if a unit is not active anywhere, 1 if one does not exist. */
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

/* ---- the commands */

static int run_status(Cli *cli) {
        static const LogsRequest logs = { .kind = LOGS_STATUS };

        if (cli->args.n_items == 0)
                (void)cli_fail(
                        "No units given. For an overview, run 'fleetctl list-services' or 'fleetctl doctor'.");
        return cli->options.is_json ? status_print_json(cli) : remote_run_all(cli, &logs);
}

static const Flag status_rows[] = {
        MACHINE_FLAG("MACHINE", "For global units, only this machine"),
        LOCAL_FLAG,
        SSH_PORT_FLAG,
        OUTPUT_FLAG(
                "table for systemctl's own, or json for what the cluster knows, without asking systemctl"),
};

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
        .examples = { { "Show the processes and the last log lines of an instance", "web@1" } },
        .flags = FLAG_TABLE(status_rows),
        TAKES_ANY(COMMAND_ARGS_UNITS),
        .run = run_status,
};

static int run_journal(Cli *cli) {
        const Options *options = &cli->options;
        LogsRequest logs = {
                .kind = LOGS_JOURNAL,
                .lines = options->since ? "all" : "10",
                .since = options->since,
                .output = options->output,
                .grep = options->grep,
                .follows = options->follow,
        };
        char lines[32];

        if (cli->args.n_items == 0 && !options->set)
                return cli_fail_arguments(cli->command);
        if (options->lines.is_given) {
                (void)snprintf(lines, sizeof(lines), "%" PRIu64, options->lines.value);
                logs.lines = lines;
        }
        return remote_run_all(cli, &logs);
}

static const Flag journal_rows[] = {
        { .name = "unit",
          .metavar = "UNIT",
          .help = "The same as the argument UNIT",
          .kind = FLAG_ARGUMENT,
          .letter = 'u' },
        { .name = "lines",
          .metavar = "N",
          .help = "Number of lines from each machine; by default 10, or all with --since",
          FLAG_SETS(lines),
          .letter = 'n' },
        { .name = "since",
          .metavar = "TIME",
          .help = "Begin at this time of the machines, such as -10m, today or 12:30",
          FLAG_SETS(since),
          .letter = 'S' },
        { .name = "set", .metavar = "NAME", .help = "Read all units of this set", FLAG_SETS(set) },
        { .name = "grep",
          .metavar = "PATTERN",
          .help = "Only messages that match this regular expression, as in journalctl",
          FLAG_SETS(grep),
          .letter = 'g' },
        { .name = "podman-events",
          .help = "Also show podman's own events, such as 'container start'",
          FLAG_SETS(podman_events) },
        FOLLOW_FLAG("Keep showing new lines as they arrive"),
        { .name = "sudo", .help = "Read the journal as root, with sudo", FLAG_SETS(sudo) },
        { .name = "output",
          .metavar = "MODE",
          .fallback = "short",
          .help = "Output format, one of journalctl's",
          FLAG_SETS(output),
          .letter = 'o' },
        MACHINE_FLAG("MACHINE", "Only the journal of this machine, also if the unit has left it"),
        { .name = "previous",
          .help = "Read the machines that the unit was on before",
          FLAG_SETS(previous) },
        LOCAL_FLAG,
        SSH_PORT_FLAG,
};

const Command cmd_journal = {
        .name = "journal",
        .usage =
                "[-n N] [--since=TIME] [-g PATTERN] [-f] [-o MODE] [--podman-events] [--sudo] [--machine=MACHINE] [--previous] [--local] [--ssh-port=PORT] [--set=NAME] UNIT...",
        .summary = "Show the journal of a unit, wherever it runs",
        .description = "Runs 'journalctl' on the machine of the unit: through that\n"
                       "machine's API if it has api_listen and you have a certificate, and\n"
                       "otherwise locally or over SSH. --sudo and --tunnel never use that API.\n"
                       "\n"
                       "If there are several units, as with 'web@*' or 'web db', their\n"
                       "journals are merged by time, and each line is headed by its unit.\n"
                       "This works with the formats short, short-precise, short-iso,\n"
                       "short-iso-precise, cat and json. The journals of one global unit\n"
                       "are shown machine by machine, or merged with -f. Units are read\n"
                       "where they are when the command starts. Unless there is a\n"
                       "web.service, 'web' stands for the instances of web@.service.\n"
                       "\n"
                       "With --previous, or --machine for a machine that the unit has left,\n"
                       "it shows what was logged while fleet had the unit there, as far as\n"
                       "the history reaches. The unit may have been destroyed.\n"
                       "\n"
                       "While the store is away, only the units of the machine that\n"
                       "answers are found, as with --local.\n"
                       "\n"
                       "The exit code is that of journalctl, 1 for a unit that does not\n"
                       "exist or is on no machine, or if --grep finds nothing, or 255 if\n"
                       "there is no SSH connection.\n",
        .examples = { { "Follow the journals of all instances of web", "-f 'web@*'" },
                      { "Show what db.service has logged in the last hour", "--since=-1h db" },
                      { "Search the journals of the set shop", "--set=shop --grep=timeout" } },
        .flags = FLAG_TABLE(journal_rows),
        TAKES(COMMAND_ARGS_UNITS, 0, COMMAND_ARGS_ANY, "One unit file must be provided.",
              EXIT_FAILED),
        .run = run_journal,
};

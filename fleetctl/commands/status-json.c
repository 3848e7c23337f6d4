/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/commands/status-json.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "fleetctl/client/machines.h"
#include "fleetctl/remote/remote.h"
#include "lib/base/macro.h"
#include "lib/unit/active-state.h"

enum {
        JSON_MAX_BYTES = 256 * 1024 * 1024,
        EXIT_NOT_ACTIVE = 3, /* systemctl(1) */
};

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
        int r = machine && *machine ? strlist_add(&status->machines, machine) : 0;

        if (r == 0)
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

static int append_states(Status *status, const Unit *unit, Buf *out) {
        bool is_active = false;
        size_t n = 0;
        int r = 0;

        for (size_t i = 0; r == 0 && i < status->states.n_states; i++) {
                const UnitState *state = &status->states.states[i];

                if (!is_of(status, state, unit))
                        continue;
                is_active |= active_state_is_up(state->active);
                r = buf_append_string(out, n++ > 0 ? "," : "");
                if (r == 0)
                        r = unit_state_encode(state, out);
        }
        if (!is_active && status->code == EXIT_OK)
                status->code = EXIT_NOT_ACTIVE;
        return r;
}

static int append_unit(Status *status, Unit *unit, Buf *out) {
        int r;

        unit->options = unit_file_free(unit->options);
        r = buf_append_string(out, "{\"states\":[");
        if (r == 0)
                r = append_states(status, unit, out);
        if (r == 0)
                r = buf_append_string(out, "],\"unit\":");
        if (r == 0)
                r = unit_encode(unit, out);
        return r < 0 ? r : buf_append_string(out, "}");
}

static int append_all(Status *status, Buf *out) {
        size_t n = 0;
        int r;

        r = buf_append_string(out, "[");
        for (size_t i = 0; r == 0 && i < status->resolved.names.n_items; i++) {
                if (!status->resolved.units[i].name) {
                        status->code = remote_fail_unknown(status->cli,
                                                           status->resolved.names.items[i]);
                        continue;
                }
                r = buf_append_string(out, n++ > 0 ? "," : "");
                if (r == 0)
                        r = append_unit(status, &status->resolved.units[i], out);
        }
        return r < 0 ? r : buf_append_string(out, "]\n");
}

int status_print_json(Cli *cli) {
        _cleanup_(status_done) Status status = { .cli = cli };
        _cleanup_(buf_done) Buf out = buf_make(JSON_MAX_BYTES);
        Diag diag = { 0 };
        int r;

        if (remote_resolve(cli, true, &status.resolved) < 0)
                return EXIT_FAILED;

        r = status_read(&status, cli->client, &diag);
        if (r == 0)
                r = append_all(&status, &out);
        if (r < 0)
                return cli_fail_because("Error retrieving units", r, &diag);

        for (size_t i = 0; i < status.resolved.unmatched.n_items; i++)
                status.code = cli_fail("No unit matches %s", status.resolved.unmatched.items[i]);
        (void)fwrite(out.data, 1, out.n_bytes, stdout);
        return status.code;
}

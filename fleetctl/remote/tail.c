/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/remote/tail.h"

#include <errno.h>

#include "fleetctl/client/selection.h"
#include "fleetctl/remote/entry-format.h"
#include "fleetctl/remote/fan.h"
#include "fleetctl/remote/way.h"
#include "lib/base/env.h"
#include "lib/unit/unit-name.h"

typedef struct Tail {
        Fan fan;
        Cli *cli;
        const char *machine_id;
        const Places *places;
        LogsRequest logs;
        Ssh *ssh;
        uint64_t timeout_us, deadline_us;
        Buf *out;
        StrList reversed; /* the entries of a former stay, newest first */
        Diag errors;      /* the job's stderr */
        int code;
} Tail;

static int run(Fan *fan, size_t job) {
        Tail *tail = container_of(fan, Tail, fan);
        const Place place = places_get(tail->places, tail->machine_id);

        (void)job;
        return way_read(tail->cli, &place, &tail->logs);
}

static int on_out(Fan *fan, size_t job, const Buf *line) {
        Tail *tail = container_of(fan, Tail, fan);
        _cleanup_(journal_entry_done) JournalEntry entry = { 0 };
        _cleanup_(buf_done) Buf text = buf_make(SIZE_MAX / 2);
        int r;

        (void)job;
        if (!logs_is_reversed(&tail->logs))
                return buf_printf(tail->out, "%s\n", line->data);
        r = journal_entry_decode(line->data, line->n_bytes, tail->logs.units, &entry, NULL);
        if (r == 0)
                r = entry_format_append_alone(entry_format_find("short"), &entry, &text);
        if (r == 0)
                r = strlist_add(&tail->reversed, text.data ?: "");
        return r == -EBADMSG ? 0 : r;
}

static int on_err(Fan *fan, size_t job, const Buf *line) {
        Tail *tail = container_of(fan, Tail, fan);
        const Diag before = tail->errors;

        (void)job;
        return diag_set(&tail->errors, 0, "%s\n%.*s", before.message,
                        (int)strcspn(line->data, "\r"), line->data);
}

static void on_end(Fan *fan, size_t job, int code) {
        (void)job;
        container_of(fan, Tail, fan)->code = code;
}

static int on_tick(Fan *fan) {
        Tail *tail = container_of(fan, Tail, fan);
        const uint64_t now_us = env_now_us(env_system());

        if (tail->deadline_us == 0 || ssh_ask(tail->ssh)->is_put)
                tail->deadline_us = now_us + tail->timeout_us;
        return now_us < tail->deadline_us ? 0 : -ETIMEDOUT;
}

/* If the unit has left the machine, read its last stay there. If that cannot be found out, the machine
 * will say what is wrong. */
static void limit_if_left(Tail *tail) {
        const StrList machines = { &(char *){ (char *)tail->machine_id }, 1 };
        _cleanup_(formers_done) Formers formers = { 0 };
        _cleanup_(page_done) Page states = { 0 };
        Client *client = tail->cli->client;
        Diag diag = { 0 };

        if (client_get_state_on(client, tail->logs.units->items[0], tail->machine_id, &states,
                                &diag) < 0 ||
            states.n_states > 0 ||
            formers_read(client, tail->logs.units, &machines, 0, &formers, &diag) < 0 ||
            formers.n_items == 0)
                return;
        former_limit(&formers.items[formers.n_items - 1], &tail->logs);
        tail->logs.output = "json";
        tail->logs.fields = journal_entry_fields;
}

int tail_read(Cli *cli, const char *unit, const char *machine_id, unsigned n_lines, Buf *out,
              Diag *diag) {
        return tail_read_within(cli, unit, machine_id, n_lines, (uint64_t)TAIL_TIMEOUT_S * 1000,
                                out, diag);
}

int tail_read_within(Cli *cli, const char *unit, const char *machine_id, unsigned n_lines,
                     uint64_t timeout_ms, Buf *out, Diag *diag) {
        const StrList units = { .items = &(char *){ (char *)unit }, .n_items = 1 };
        _cleanup_(places_done) Places places = { 0 };
        char lines[16];
        Tail tail = {
                .fan = { .n_jobs = 1, .n_parallel = 1, run, on_out, on_err, on_end, NULL, on_tick },
                .cli = cli,
                .machine_id = machine_id,
                .places = &places,
                .logs = { .kind = LOGS_JOURNAL, .units = &units, .lines = lines },
                .timeout_us = timeout_ms * US_PER_MS,
                .out = out,
        };
        int r;

        (void)snprintf(lines, sizeof(lines), "%u", n_lines);
        r = unit_name_check(unit, diag);
        if (r == 0)
                r = cli_ssh(cli, &tail.ssh, diag);
        if (r != 0)
                return r;

        r = places_read_one(cli, machine_id, &places);
        if (r == 0) {
                limit_if_left(&tail);
                r = fan_run(&tail.fan, tail.ssh);
        }
        for (size_t i = tail.reversed.n_items; r == 0 && i-- > 0;)
                r = buf_printf(out, "%s\n", tail.reversed.items[i]);
        strlist_done(&tail.reversed);
        if (r < 0)
                return diag_set(diag, r, "unable to read the journal: %s%s", strerror(-r),
                                tail.errors.message);
        return tail.code == 0 ? 0
                              : diag_set(diag, -EREMOTEIO, "unable to read the journal:%s",
                                         tail.errors.message);
}

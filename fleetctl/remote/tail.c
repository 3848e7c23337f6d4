/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/remote/tail.h"

#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/client.h"
#include "fleetctl/print/text.h"
#include "fleetctl/remote/fan.h"
#include "fleetctl/remote/journals.h"
#include "fleetctl/remote/remote.h"
#include "lib/base/env.h"
#include "lib/unit/unit-name.h"

enum {
        /* How far back to search for the program's lines; systemd logs several per restart. */
        SEARCHED_LINES = 200,
        FAILURE_LINES = 10,
        FAILURE_TIMEOUT_MS = 3000,
        POLL_TURNS = 64, /* per tail_poll(); each reads up to 16 KiB */
};
/* Less than the delay before TryElsewhere= moves it. */
constexpr uint64_t MEANWHILE_US = 500 * US_PER_MS;

struct Tail {
        Fan fan;
        FanPool *pool; /* NULL if there is nothing to read */
        Cli *cli;
        char *machine_id;
        StrList units;  /* the one unit, for `logs` */
        char lines[16]; /* for `logs` */
        Places places;
        LogsRequest logs;
        uint64_t timeout_us, began_us;
        void (*meanwhile)(void *userdata); /* called once if reading is slow; or NULL */
        void *userdata;
        StrList all;                     /* all entries as text; fetch() leaves them oldest first */
        StrList own;                     /* the entries that the unit's program wrote */
        uint64_t own_us[SEARCHED_LINES]; /* timestamps of the entries in `own` */
        uint64_t newest_us;              /* the time of the newest entry */
        Diag errors;                     /* the job's stderr */
        int code;
        bool is_of_failure; /* only the lines of a failed program are wanted */
        bool is_unprepared; /* the unit failed while pulling its image or getting secrets */
};

static void tail_done(Tail *tail) {
        fan_pool_free(tail->pool);
        free(tail->machine_id);
        strlist_done(&tail->units);
        places_done(&tail->places);
        strlist_done(&tail->all);
        strlist_done(&tail->own);
}

static int run(Fan *fan, size_t) {
        Tail *tail = container_of(fan, Tail, fan);
        const Place place = places_get(&tail->places, tail->machine_id);

        return way_read(tail->cli, &place, &tail->logs);
}

static int on_out(Fan *fan, size_t, const Buf *line) {
        Tail *tail = container_of(fan, Tail, fan);
        _cleanup_(journal_entry_done) JournalEntry entry = { 0 };
        _cleanup_(buf_done) Buf text = xbuf_make();
        int r = -EBADMSG;

        if (tail->logs.fields)
                r = journal_entry_decode(line->data, line->n_bytes, tail->logs.units, &entry, NULL);
        if (r == -EBADMSG) {
                xstrlist_add(&tail->all, line->data);
                return 0;
        }
        r = r ?: entry_format_append_alone(entry_format_find("short"), &entry, &text);
        if (r == 0)
                xstrlist_add(&tail->all, text.data ?: "");
        tail->newest_us = MAX(tail->newest_us, entry.wall_us);
        if (r < 0 || entry.is_of_supervisor)
                return r;
        tail->own_us[tail->own.n_items % SEARCHED_LINES] = entry.wall_us;
        xstrlist_add(&tail->own, text.data ?: "");
        return 0;
}

static int on_err(Fan *fan, size_t, const Buf *line) {
        Tail *tail = container_of(fan, Tail, fan);
        const Diag before = tail->errors;

        return diag_set(&tail->errors, 0, "%s\n%.*s", before.message,
                        (int)strcspn(line->data, "\r"), line->data);
}

static void on_end(Fan *fan, size_t, int code) {
        container_of(fan, Tail, fan)->code = code;
}

static int on_tick(Fan *fan) {
        Tail *tail = container_of(fan, Tail, fan);
        const uint64_t now_us = env_system_us();

        if (tail->began_us == 0 || ssh_ask(tail->cli->ssh)->is_put)
                tail->began_us = now_us;
        if (tail->meanwhile && now_us - tail->began_us >= MEANWHILE_US)
                TAKE(tail->meanwhile)(tail->userdata);
        return now_us - tail->began_us < tail->timeout_us ? 0 : -ETIMEDOUT;
}

static void want_entries(Tail *tail) {
        tail->logs.output = "json";
        tail->logs.fields = journal_entry_fields;
}

/* If the unit has left the machine, limits the request to its last stay there. Errors are ignored: the
 * journal request that follows reports any problem. */
static void limit_if_left(Tail *tail) {
        const StrList machines = { &tail->machine_id, 1 };
        _cleanup_(formers_done) Formers formers = { 0 };
        _cleanup_(page_done) Page states = { 0 };
        Client *client = tail->cli->client;
        Diag diag = { 0 };

        if (client_get_state_on(client, tail->logs.units->items[0], tail->machine_id, &states,
                                &diag) < 0)
                return;
        tail->is_unprepared = states.n_states > 0 && states.states[0].facts.is_unprepared;
        if (states.n_states > 0 ||
            formers_read(client, tail->logs.units, &machines, 0, &formers, &diag) < 0 ||
            formers.n_items == 0)
                return;
        former_limit(&formers.items[formers.n_items - 1], &tail->logs);
        want_entries(tail);
}

static void reverse(StrList *list) {
        for (size_t i = 0; i < list->n_items / 2; i++) {
                char *first = list->items[i];

                list->items[i] = list->items[list->n_items - 1 - i];
                list->items[list->n_items - 1 - i] = first;
        }
}

static int fail(const Tail *tail, int r, Diag *diag) {
        return diag_set(diag, r, "unable to read the journal: %s%s", strerror(-r),
                        tail->errors.message);
}

/* Asks the API where the machine is. The machine itself is asked by the pool's job. */
static int prepare(Tail *tail, const char *unit, unsigned n_lines, Diag *diag) {
        int r = unit_name_check(unit, diag) ?: cli_ssh(tail->cli, diag);

        if (r != 0)
                return r;
        xstrlist_add(&tail->units, unit);
        (void)snprintf(tail->lines, sizeof(tail->lines), "%u", n_lines);
        tail->fan =
                (Fan){ .n_jobs = 1, .n_parallel = 1, run, on_out, on_err, on_end, NULL, on_tick };
        tail->logs.kind = LOGS_JOURNAL;
        tail->logs.units = &tail->units;
        tail->logs.lines = tail->lines;

        r = places_read_one(tail->cli, tail->machine_id, &tail->places);
        if (r < 0)
                return fail(tail, r, diag);
        limit_if_left(tail);
        /* After a failed pull, the journal has only the old container's lines. podman's error is in
         * the unit's reason, which has been printed already. */
        if (!tail->is_of_failure || !tail->is_unprepared)
                tail->pool = fan_pool_new(&tail->fan, tail->cli->ssh);
        return 0;
}

/* Returns -EINPROGRESS while the job runs. */
static int advance(Tail *tail, int timeout_ms, Diag *diag) {
        const int r = fan_pool_turn(tail->pool, timeout_ms);

        if (r == 0 && !fan_pool_has_ended(tail->pool))
                return -EINPROGRESS;
        tail->pool = fan_pool_free(tail->pool);
        if (logs_is_reversed(&tail->logs)) {
                reverse(&tail->all);
                reverse(&tail->own);
        }
        if (r < 0)
                return fail(tail, r, diag);
        return tail->code == 0 ? 0
                               : diag_set(diag, -EREMOTEIO, "unable to read the journal:%s",
                                          tail->errors.message);
}

static int fetch(Tail *tail, const char *unit, unsigned n_lines, Diag *diag) {
        int r = prepare(tail, unit, n_lines, diag);

        while (tail->pool)
                r = advance(tail, FAN_TICK_MS, diag);
        return r;
}

static void append_last(const StrList *entries, size_t n, Buf *out) {
        for (size_t i = entries->n_items > n ? entries->n_items - n : 0; i < entries->n_items; i++)
                xbuf_printf(out, "%s\n", entries->items[i]);
}

int tail_read(Cli *cli, const char *unit, const char *machine_id, unsigned n_lines, Buf *out,
              Diag *diag) {
        _cleanup_(tail_done) Tail tail = { .cli = cli,
                                           .machine_id = xstrdup(machine_id),
                                           .timeout_us = (uint64_t)TAIL_TIMEOUT_S * US_PER_S };
        int r = fetch(&tail, unit, n_lines, diag);

        if (r == 0)
                append_last(&tail.all, SIZE_MAX, out);
        return r;
}

int tail_begin(Tail **ret_tail, Cli *cli, const char *unit, const char *machine_id,
               unsigned n_lines, Diag *diag) {
        Tail *tail = xcalloc(1, sizeof(*tail));
        int r;

        tail->cli = cli;
        tail->machine_id = xstrdup(machine_id);
        tail->timeout_us = (uint64_t)TAIL_TIMEOUT_S * US_PER_S;
        r = prepare(tail, unit, n_lines, diag);
        *ret_tail = r < 0 ? tail_free(tail) : tail;
        return r;
}

int tail_poll(Tail *tail, Buf *out, Diag *diag) {
        int r = -EINPROGRESS;

        for (int i = 0; i < POLL_TURNS && tail->pool; i++)
                r = advance(tail, 0, diag);
        if (r == 0)
                append_last(&tail->all, SIZE_MAX, out);
        return r;
}

Tail *tail_free(Tail *tail) {
        if (tail)
                tail_done(tail);
        free(tail);
        return NULL;
}

int tail_read_own(Cli *cli, const char *unit, const char *machine_id, unsigned n_lines,
                  uint64_t timeout_ms, Buf *out, Diag *diag) {
        _cleanup_(tail_done) Tail tail = { .cli = cli,
                                           .machine_id = xstrdup(machine_id),
                                           .timeout_us = timeout_ms * US_PER_MS };
        int r;

        want_entries(&tail);
        r = fetch(&tail, unit, n_lines + SEARCHED_LINES, diag);
        if (r == 0)
                append_last(tail.own.n_items > 0 ? &tail.own : &tail.all, n_lines, out);
        return r;
}

/* Counts lines at most `age_us` older than the newest entry; the machine's clock may not match ours. */
static size_t count_recent(const Tail *tail, uint64_t age_us) {
        size_t n = 0;

        for (size_t i = 0; i < tail->own.n_items && i < SEARCHED_LINES && n < FAILURE_LINES; i++)
                n += tail->newest_us - tail->own_us[i] <= age_us;
        return n;
}

bool tail_print_failure(const Cli *cli, const char *unit, const char *machine_id, uint64_t since_us,
                        void (*meanwhile)(void *userdata), void *userdata) {
        Cli quiet = *cli;
        _cleanup_(tail_done) Tail tail = { .cli = &quiet,
                                           .machine_id = xstrdup(machine_id),
                                           .timeout_us = FAILURE_TIMEOUT_MS * US_PER_MS,
                                           .is_of_failure = true,
                                           .meanwhile = meanwhile,
                                           .userdata = userdata };
        _cleanup_(buf_done) Buf text = xbuf_make();
        Place place;
        int r;

        quiet.options.machine = NULL;
        quiet.asks_nothing = true;
        want_entries(&tail);
        r = fetch(&tail, unit, SEARCHED_LINES, &(Diag){ 0 });
        if (r == 0)
                append_last(&tail.own, count_recent(&tail, env_system_us() - since_us), &text);
        if (!cli->ssh)
                ssh_free(quiet.ssh);
        place = places_get(&tail.places, machine_id);
        if (r < 0 && place.api && !way_is_api(cli, &place))
                text_print_line(
                        stderr,
                        "To see the last lines of %s here, you need SSH to %s, or a login: fleetctl invite",
                        unit, place.label.text);
        if (r < 0 || text.n_bytes == 0)
                return r == 0;

        text_print_line(stderr, "Last lines of %s on %s:", unit, place.label.text);
        for (char *rest = text.data, *line; (line = strsep(&rest, "\n")) && rest;)
                text_print_line(stderr, "    %s", line);
        return true;
}

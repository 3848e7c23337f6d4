/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/care/care.h"

#include <errno.h>
#include <fnmatch.h>

#include "fleetctl/client/machines.h"
#include "fleetctl/print/label.h"
#include "fleetctl/print/text.h"

enum {
        ANSWER_FACTOR = 10, /* times --request-timeout: enough for a restart, or an election */
        LINE_MAX_BYTES = 4096,
        PROBE_MS = 2000, /* between two questions whether the store is full */
};

void care_done(Care *care) {
        page_done(&care->machines);
        strlist_done(&care->chosen);
        strlist_done(&care->named);
}

static int add_once(StrList *ids, const char *id) {
        return strlist_has(ids, id) ? 0 : strlist_add(ids, id);
}

static int choose_by_pattern(Care *care, const char *pattern) {
        size_t n_found = 0;

        for (size_t i = 0; i < care->machines.n_machines; i++) {
                const Machine *machine = &care->machines.machines[i];

                if (fnmatch(pattern, machine_hostname(machine) ?: "", FNM_CASEFOLD) != 0)
                        continue;
                n_found++;
                if (add_once(&care->chosen, machine->id) < 0)
                        return -ENOMEM;
        }
        return n_found > 0 ? 0 : diag_set(&care->diag, -ENXIO, "no host name matches %s", pattern);
}

/* A mistyped name such as "db" may be the beginning of some ID, so short ones do not count here. */
static int choose_by_name(Care *care, const char *word) {
        _cleanup_(strlist_done) StrList prefixes = { 0 };
        int r = machines_resolve(&care->machines, word, &prefixes, &care->diag);
        const char *id = NULL;

        if (r < 0)
                return r;
        for (size_t i = 0;
             strlen(prefixes.items[0]) >= LABEL_ID_SHORT && i < care->machines.n_machines; i++) {
                if (!machines_include(&prefixes, care->machines.machines[i].id))
                        continue;
                if (id)
                        return diag_set(&care->diag, -ENOTUNIQ,
                                        "several machines are called %s: say the ID", word);
                id = care->machines.machines[i].id;
        }
        if (!id)
                return diag_set(&care->diag, -ENXIO,
                                "no machine is called %s; of an ID, say %d digits at least", word,
                                LABEL_ID_SHORT);
        r = add_once(&care->chosen, id);
        return r < 0 ? r : add_once(&care->named, id);
}

static int read_machines(Care *care, const char *route) {
        _cleanup_(page_done) Page more = { 0 };
        int r;

        r = client_list(care->orders.client, LIST_MACHINES_AND_FACTS, (ListScope){ 0 },
                        &care->machines, &care->diag);
        if (r == 0)
                r = orders_list(&care->orders, route, &more, &care->diag);
        return r < 0 ? r : machines_take(&care->machines, more.machines, more.n_machines);
}

int care_begin(Care *care, Cli *cli, const char *route) {
        const Count *parallel = &cli->options.parallel;
        int r;

        if (parallel->is_given && (parallel->value < 1 || parallel->value > ORDER_PARALLEL_MAX)) {
                r = diag_set(&care->diag, -EINVAL, "--parallel must be from 1 to %d",
                             ORDER_PARALLEL_MAX);
                return cli_fail_usage(cli, r, &care->diag);
        }
        if (cli_client(cli, &care->orders.client) < 0)
                return EXIT_FAILED;

        care->options = &cli->options;
        care->next_probe = patience_begin(PROBE_MS);
        care->orders.patience_ms = care->answer_ms = ANSWER_FACTOR *
                                                     cli->options.request_timeout_ms;
        r = read_machines(care, route);
        for (size_t i = 0; r == 0 && i < cli->args.n_items; i++) {
                const char *word = cli->args.items[i];

                r = strpbrk(word, "*?[") ? choose_by_pattern(care, word)
                                         : choose_by_name(care, word);
        }
        return r < 0 ? care_fail(care, "looking for the machines", NULL, r) : EXIT_OK;
}

const char *care_name(const Care *care, const char *id) {
        for (size_t i = 0; i < care->machines.n_machines; i++)
                if (streq(care->machines.machines[i].id, id))
                        return machine_hostname(&care->machines.machines[i]) ?: id;
        return id;
}

void care_say(FILE *stream, const char *format, ...) {
        _cleanup_(buf_done) Buf safe = buf_make(sizeof("\\x00") * LINE_MAX_BYTES);
        char line[LINE_MAX_BYTES];
        va_list arguments;

        va_start(arguments, format);
        (void)vsnprintf(line, sizeof(line), format, arguments);
        va_end(arguments);
        if (text_append_flat(&safe, line) == 0)
                (void)fprintf(stream, "%s\n", safe.data);
        (void)fflush(stream);
}

/* Reads the mark with which every reply of GET events begins. */
typedef struct Probe {
        ClientListener listener;
        bool is_store_full;
} Probe;

static int on_probe_event(ClientListener *listener, Event *event) {
        container_of(listener, Probe, listener)->is_store_full = event->is_store_full;
        return 1;
}

static int on_probe_tick(ClientListener *listener) {
        (void)listener;
        return 0;
}

/* The records of an order just stop changing in a full store. If the server cannot say, what is known stays. */
static void probe_store(Care *care) {
        Probe probe = { { on_probe_event, on_probe_tick }, care->is_store_full };

        (void)client_read_events(care->orders.client, &(EventsQuery){ 0 }, &probe.listener,
                                 &(Diag){ 0 });
        if (probe.is_store_full && !care->is_store_full)
                care_say(stderr, "Waiting: the store is full, so nothing is moved or reported; "
                                 "see: fleetctl doctor");
        care->is_store_full = probe.is_store_full;
        care->next_probe = patience_begin(PROBE_MS);
}

bool care_pause(Care *care, const Patience *patience) {
        if (patience_is_over(&care->next_probe))
                probe_store(care);
        return patience_pause(patience);
}

int care_unanswered(Care *care, const char *guess) {
        return diag_set(&care->diag, -ENOMSG, "%s",
                        care->is_store_full ? "the order cannot be answered, because the store is "
                                              "full; see: fleetctl doctor"
                                            : guess);
}

int care_fail(const Care *care, const char *doing, const char *id, int error) {
        care_say(stderr, "Error %s%s%s: %s%s", doing, id ? " " : "", id ? care_name(care, id) : "",
                 error != -ENOMEM && *care->diag.message ? care->diag.message : strerror(-error),
                 error == -ETIMEDOUT && care->is_store_full ? "; the store is full" : "");
        return EXIT_FAILED;
}

/* SPDX-License-Identifier: Apache-2.0 */

/* network: shows the network between machines, and turns it on or off.
 *
 *   on:  trial --> all have keys --> all pairs answer --> choose the range --> on --> all pairs answer
 *          '------------- after a failure up to here, it is turned off again ------'
 *
 * The command keeps no state, so it can be interrupted and repeated. */

#include <sys/param.h>

#include "fleetctl/cli.h"
#include "fleetctl/client/deadline.h"
#include "fleetctl/client/network.h"
#include "fleetctl/commands/list/listing.h"
#include "fleetctl/maintenance/tunnels.h"
#include "fleetctl/plan/intent.h"
#include "fleetctl/print/table.h"
#include "fleetctl/print/text.h"
#include "lib/base/collections/foreach.h"

enum {
        SHOW_MS = 6000,
        ASK_AGAIN_MS = 3000, /* a machine that polls the store may miss a survey */
        POLL_MS = 100,
        /* WireGuard repeats a handshake after 5 s. Who is still silent after two, stays so. */
        SILENCE_MS = 12000,
};

typedef struct Session {
        Client *client; /* borrowed */
        const Options *options;
        NetworkView view;
        uint64_t asked; /* the survey that counts; 0 = none */
        Diag diag;
} Session;

static void session_done(Session *self) {
        network_view_done(&self->view);
}

static int read_view(Session *self, const Deadline *deadline) {
        int r;

        do {
                network_view_done(&self->view);
                r = client_get_network(self->client, &self->view, &self->diag);
        } while (deadline_retries(deadline, r));
        return r;
}

static int change(Session *self, const NetworkRecord *wanted) {
        const Deadline deadline = deadline_begin(self->options->timeout_ms);
        int r;

        do
                r = client_put_network(self->client, wanted, &self->diag);
        while (deadline_retries(&deadline, r));
        return r ?: read_view(self, &deadline);
}

static size_t count(const Session *self, TunnelState state) {
        size_t n = 0;

        FOREACH_IN_ARRAY (const NetworkMachine, machine, self->view.machines,
                          self->view.n_machines) {
                _cleanup_(buf_done) Buf why = xbuf_make();

                n += tunnel_judge(&self->view, machine, self->asked, &why) == state;
        }
        return n;
}

/* Prints a line for each machine whose state is worse than working. Returns their number. */
static size_t print_troubles(const Session *self) {
        size_t n = 0;

        FOREACH_IN_ARRAY (const NetworkMachine, machine, self->view.machines,
                          self->view.n_machines) {
                _cleanup_(buf_done) Buf why = xbuf_make();

                if (tunnel_judge(&self->view, machine, self->asked, &why) >= TUNNEL_WORKING)
                        continue;
                text_print_line(stderr, "Machine %s: %s",
                                tunnel_machine_name(&self->view, machine).text, why.data);
                n++;
        }
        return n;
}

/* Waits until no machine is pending, or the time is up. */
static int await_reports(Session *self, uint64_t timeout_ms) {
        const Deadline deadline = deadline_begin(timeout_ms);
        const uint64_t since_s = self->view.network.since_s;
        Deadline again = deadline_begin(ASK_AGAIN_MS);
        int r = 0;

        while (r == 0 && count(self, TUNNEL_PENDING) > 0 && !deadline_has_passed(&deadline)) {
                if (self->view.network.stage != NETWORK_OFF && deadline_has_passed(&again)) {
                        (void)client_survey_network(self->client, &(NetworkSurvey){ 0 },
                                                    &(Diag){ 0 });
                        again = deadline_begin(ASK_AGAIN_MS);
                }
                sleep_ms(POLL_MS);
                r = read_view(self, &deadline);
                if (r == 0 && self->view.network.since_s != since_s)
                        return diag_set(&self->diag, -ECANCELED,
                                        "somebody else has changed the network meanwhile");
        }
        return r;
}

static int survey(Session *self, uint64_t timeout_ms) {
        const Deadline deadline = deadline_begin(timeout_ms);
        NetworkSurvey survey = { 0 };
        int r;

        do
                r = client_survey_network(self->client, &survey, &self->diag);
        while (deadline_retries(&deadline, r));
        self->asked = survey.asked;
        return r ?: await_reports(self, timeout_ms);
}

/* ---- on */

/* Returns 0 if the tunnels work between all machines that are there. Otherwise it names the others. */
static int verify(Session *self) {
        Deadline silence;
        size_t n;
        int r;

        self->asked = 0;
        r = await_reports(self, self->options->timeout_ms);
        silence = deadline_begin(MIN(SILENCE_MS, self->options->timeout_ms));
        while (r == 0 && count(self, TUNNEL_FAULTY) + count(self, TUNNEL_PENDING) == 0 &&
               (self->asked == 0 ||
                (count(self, TUNNEL_BROKEN) > 0 && !deadline_has_passed(&silence))))
                r = survey(self, self->options->timeout_ms);
        n = r < 0 ? 0 : print_troubles(self);
        if (n > 0)
                return diag_set(&self->diag, -ENETUNREACH, "%zu of %zu machines %s not ready", n,
                                self->view.n_machines - count(self, TUNNEL_AWAY),
                                n == 1 ? "is" : "are");
        return r;
}

static int end_trial(Session *self) {
        const RangeText chosen = tunnel_choose_range(&self->view);
        const NetworkRecord on = { NETWORK_ON, self->view.network.since_s,
                                   self->options->range ?: chosen.text };
        const NetworkMachine *user = tunnel_find_range_user(&self->view, on.range);

        if (!*on.range)
                return diag_set(
                        &self->diag, -EADDRINUSE,
                        "the machines have routes for every private range; name an unused /12 with --range");
        if (user)
                return diag_set(&self->diag, -EADDRINUSE, "machine %s routes a part of %s",
                                tunnel_machine_name(&self->view, user).text, on.range);
        return change(self, &on);
}

/* Returns `error`, and keeps its message. */
static int give_up_trial(Session *self, uint64_t since_s, int error) {
        const Diag cause = self->diag;

        if (change(self, &(NetworkRecord){ NETWORK_OFF, since_s }) < 0)
                cli_warn(
                        "the trial continues, and carries only pings; end it with: fleetctl network off");
        else if (self->view.network.stage == NETWORK_OFF)
                (void)await_reports(self, SHOW_MS);
        self->diag = cause;
        return error;
}

static int turn_on(Session *self) {
        const NetworkRecord *network = &self->view.network;
        const char *range = self->options->range;
        int r = change(self, &(NetworkRecord){ NETWORK_TRIAL });
        size_t n_machines;

        if (r == 0 && network->stage == NETWORK_TRIAL) {
                const uint64_t since_s = network->since_s;

                r = verify(self) ?: end_trial(self);
                if (r < 0)
                        r = give_up_trial(self, since_s, r);
        } else if (r == 0 && network_is_on(network) && range && !streq(range, network->range)) {
                r = diag_set(&self->diag, -EBUSY,
                             "it is on with the range %s; for another, first turn it off",
                             network->range);
        }
        if (r == 0 && !network_is_on(network))
                r = diag_set(&self->diag, -ECANCELED, "somebody else has just turned it off");
        if (r < 0)
                return cli_fail_escaped("Cannot turn the network on", r, &self->diag);

        r = verify(self);
        if (r < 0)
                return cli_fail_escaped("The network is on, but does not work everywhere", r,
                                        &self->diag);
        n_machines = count(self, TUNNEL_WORKING);
        text_print_line(stdout, "The network is on: %zu machine%s, range %s, MTU %u", n_machines,
                        n_machines == 1 ? "" : "s", network->range, self->view.mtu);
        return EXIT_OK;
}

/* ---- off */

static int turn_off(Session *self) {
        const Deadline deadline = deadline_begin(self->options->timeout_ms);
        _cleanup_(strlist_done) StrList away = { 0 };
        int r = read_view(self, &deadline);

        FOREACH_IN_ARRAY (const NetworkMachine, machine, self->view.machines, self->view.n_machines)
                if (machine->is_away)
                        xstrlist_add(&away, tunnel_machine_name(&self->view, machine).text);
        if (r == 0 && network_is_on(&self->view.network))
                r = entry_links_check_off(self->client, &self->diag);
        r = r ?: change(self, &(NetworkRecord){ NETWORK_OFF });
        r = r ?: await_reports(self, self->options->timeout_ms);
        if (r < 0)
                return cli_fail_escaped("Cannot turn the network off", r, &self->diag);
        if (print_troubles(self) > 0)
                return cli_fail("The network is off, but not all machines have taken it down yet");

        text_print_line(stdout, "The network is off");
        for (size_t i = 0; i < away.n_items; i++)
                text_print_line(stdout, "Machine %s is away, and takes it down when it returns",
                                away.items[i]);
        return EXIT_OK;
}

/* ---- the list */

static void append_name(Cell *cell, const void *machine) {
        cell_append(cell,
                    tunnel_machine_name(&((const Session *)cell->context)->view, machine).text);
}

static void append_number(Cell *cell, const void *value) {
        const NetworkMachine *machine = value;

        if (machine->number > 0)
                cell_printf(cell, "%u", machine->number);
}

static void append_state(Cell *cell, const void *machine) {
        const Session *self = cell->context;
        _cleanup_(buf_done) Buf why = xbuf_make();

        (void)tunnel_judge(&self->view, machine, self->asked, &why);
        cell_append(cell, why.data ?: "ok");
}

static const Column columns[] = {
        { "machine", append_name },
        { "address", COLUMN_TEXT(NetworkMachine, address) },
        { "number", append_number },
        { "state", append_state },
};

static int compare_names(const void *a, const void *b) {
        const NetworkMachine *one = a, *other = b;

        return strverscmp(one->hostname ?: "", other->hostname ?: "") ?: strcmp(one->id, other->id);
}

static void print_view(Session *self) {
        NetworkView *view = &self->view;
        _cleanup_(table_done) Table table = { 0 };

        if (view->network.stage == NETWORK_OFF)
                text_print_line(stdout, "The network is off");
        else if (view->network.stage == NETWORK_TRIAL)
                text_print_line(stdout, "The network is on trial, and encrypts nothing yet; "
                                        "'fleetctl network on' continues");
        else
                text_print_line(stdout, "The network is on: range %s, MTU %u", view->network.range,
                                view->mtu);
        if (view->n_machines == 0)
                return;
        ARRAY_SORT(view->machines, view->n_machines, compare_names);
        must(table_init(&table, columns, ELEMENTSOF(columns), "machine,address,number,state",
                        NULL));
        FOREACH_IN_ARRAY (const NetworkMachine, machine, view->machines, view->n_machines)
                table_add_row(&table, machine, self);
        table_print(&table, !self->options->no_legend, stdout);
}

static int show(Session *self) {
        int r = read_view(self, &(Deadline){ 0 });

        if (r == 0 && self->view.network.stage != NETWORK_OFF)
                r = survey(self, SHOW_MS);
        if (r < 0)
                return cli_fail_escaped("Error showing the network", r, &self->diag);
        if (self->options->is_json)
                json_print(&network_view_schema, &self->view);
        else
                print_view(self);
        return EXIT_OK;
}

/* ---- the command */

static const char usage_message[] = "Use: fleetctl network [on|off]";

static int check_usage(const Options *options, const char *verb, Diag *diag) {
        if (verb && !STREQ_ANY(verb, "on", "off"))
                return diag_set(diag, -EINVAL, "%s", usage_message);
        if (verb && options->is_json)
                return diag_set(diag, -EINVAL, "'network %s' does not take --output", verb);
        if (options->range && !streq_optional(verb, "on"))
                return diag_set(diag, -EINVAL, "only 'network on' takes --range");
        if (options->range && !network_range_parse(options->range, &(uint32_t){ 0 }))
                return diag_set(diag, -EINVAL, "--range must be a whole /12, such as 10.32.0.0/12");
        return 0;
}

static int run(Cli *cli) {
        _cleanup_(session_done) Session self = { .options = &cli->options };
        const char *verb = cli->args.n_items > 0 ? cli->args.items[0] : NULL;
        const int r = check_usage(&cli->options, verb, &self.diag);

        if (r < 0)
                return cli_fail_usage(cli, r, &self.diag);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        self.client = cli->client;
        if (!verb)
                return show(&self);
        return streq(verb, "on") ? turn_on(&self) : turn_off(&self);
}

static const Flag rows[] = {
        { .name = "range",
          .metavar = "ADDRESS/12",
          .help = "Give containers these addresses, not the first unused range",
          FLAG_SETS(range) },
        TIMEOUT_FLAG("30", "Exit with 1 if a machine does not answer for this long"),
        LISTING_NO_LEGEND_FLAG,
        OUTPUT_FLAG(OUTPUT_HELP),
};

const Command cmd_network = {
        .name = "network",
        .usage = "[--range=ADDRESS/12] [on|off]",
        .summary = "Turn the encrypted network on or off, or test it",
        .description = "'on' sends the traffic between the machines through WireGuard. No unit\n"
                       "needs an edit. It first tests all pairs of machines; if one fails, it\n"
                       "names what is missing and changes nothing. Each machine needs wg, nft\n"
                       "and ip, and UDP port 4446 open. Later machines join by themselves.\n"
                       "SSH, the store and the API stay outside the tunnels.\n"
                       "\n"
                       "'off' removes all of that. It is refused while units need the network.\n"
                       "Both need an admin, and are safe to interrupt and to repeat.\n"
                       "\n"
                       "Without an argument, it tests the tunnels and lists the machines.\n",
        .examples = { { "Encrypt the traffic between all machines", "on" },
                      { "See whether all tunnels work", "" } },
        .flags = FLAG_TABLE(rows),
        TAKES_ONE_OR_NONE(COMMAND_ARGS_NONE, usage_message, EXIT_USAGE),
        .run = run,
};

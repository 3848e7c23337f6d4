/* SPDX-License-Identifier: Apache-2.0 */

/* fleetd init --replicated: the first member of the store.
 *
 *   start etcd --> serve the present store --> close and copy it --> write fleet.conf
 *   --> restart fleetd
 *
 * Until fleet.conf names the new store nobody uses it, so an interrupted run begins again. The other
 * machines follow when the present store goes away (fleetd/jobs/locate.c). */

#include <signal.h>
#include <stdio.h>

#include "lib/base/text.h"
#include "lib/registry/migrate.h"
#include "lib/store-server/serve.h"
#include "machine/address.h"
#include "machine/state/store-choice.h"
#include "programs/admin/join/etcd.h"
#include "programs/store/place.h"

/* A built-in store that is not served yet is served here for the copy, as fleetd has its file open. */
#define LOCAL_LISTEN "127.0.0.1:4378"

enum { POLL_MS = 200 };

static bool names_store(const Config *config) {
        return config->store_listen.n_items == 0 && config->store != STORE_MODE_BUILTIN &&
               config->etcd_servers.n_items > 0 && config_names_fleet_store(config);
}

bool replicate_is_done(const Setup *setup) {
        char own[CLUSTER_HOST_BYTES];

        if (!authority_is_here() || !peer_own_host(own))
                return false;
        return !state_has(STATE_ETCD_UNUSED) ||
               strlist_has(&setup->config.etcd_servers, etcd_url(own, ETCD_CLIENT_PORT).text);
}

/* ---- the present store */

/* The etcd that fleetd has found on this machine by itself, or NULL. The caller frees it. */
static char *found_etcd(const Config *config) {
        _cleanup_(freep) char *remembered = store_recall();

        if (config->store != STORE_MODE_AUTO || config->store_listen.n_items > 0 || !remembered ||
            streq(remembered, STORE_BUILTIN_NAME))
                return NULL;
        return TAKE(remembered);
}

static int refuse_others(const Setup *setup, Diag *diag) {
        _cleanup_(machine_walk_done) MachineWalk walk = service_walk_machines(diag);

        for (const Machine *machine; (machine = machine_walk_next(&walk, diag));)
                if (!streq(machine->id, setup->identity.machine))
                        return -EALREADY;
        return walk.error;
}

int replicate_check(const Setup *setup, bool uses_builtin, Diag *diag) {
        const Config *config = &setup->config;
        _cleanup_(freep) char *found = found_etcd(config);
        int r = 0;

        if (uses_builtin)
                return 0;
        if (config->store == STORE_MODE_ETCD || config->etcd_servers.n_items > 0 ||
            *config->etcd_username)
                r = -EALREADY;
        else if (found) {
                r = service_do("start", "fleet.service", diag);
                r = r ?: service_await_member(setup, diag);
                r = r ?: refuse_others(setup, diag);
        }
        if (r != -EALREADY)
                return r;
        return diag_set(
                diag, -EOPNOTSUPP,
                "this cluster uses an etcd of your own, which --replicated leaves alone. To give that up, first move to the built-in store with 'fleetd store copy'");
}

void replicate_suit_others(const Setup *setup, bool is_given, char address[static ADDRESS_BYTES]) {
        _cleanup_(strlist_done) StrList used = { 0 }, users = { 0 };
        _cleanup_(machine_walk_done) MachineWalk walk = service_walk_machines(NULL);
        char own[ADDRESS_BYTES];

        if (!address_is_here(address))
                return;
        for (const Machine *machine; (machine = machine_walk_next(&walk, NULL));)
                if (!streq(machine->id, setup->identity.machine) && machine->primary_ip &&
                    address_towards(machine->primary_ip, own) && !strlist_has(&used, own) &&
                    (strlist_add(&users, machine->primary_ip) < 0 || strlist_add(&used, own) < 0))
                        return;
        if (!is_given && used.n_items > 0 && !strlist_has(&used, address))
                (void)snprintf(address, ADDRESS_BYTES, "%s", used.items[0]);
        for (size_t i = 0; i < used.n_items; i++)
                if (!streq(used.items[i], address))
                        (void)fprintf(
                                stderr,
                                "Warning: the replicated store will be at %s only, also for machines that have used %s, such as the one at %s. To change that, run 'fleetd init --address IP' here\n",
                                address, used.items[i], users.items[i]);
}

int etcd_own_url(const Config *config, EtcdUrl *ret_url, Diag *diag) {
        ServeAddress listener = { .host = "127.0.0.1", .port = ETCD_CLIENT_PORT };
        bool is_any;
        int r = config->store_listen.n_items > 0
                        ? serve_address_parse(config->store_listen.items[0], &listener, diag)
                        : 0;

        is_any = streq(listener.host, "0.0.0.0") || streq(listener.host, "::");
        *ret_url = etcd_url(is_any ? "127.0.0.1" : listener.host, listener.port);
        return r;
}

/* Has fleetd serve the built-in store. Does not wait for the API, as an interrupted run may have left
 * the store closed. */
static int serve_builtin(Setup *setup, EtcdUrl *ret_url, Diag *diag) {
        int r;

        if (setup->config.store_listen.n_items == 0)
                edit_set(&setup->edit, "store_listen", LOCAL_LISTEN);
        configure_files(setup, "store", STATE_MACHINES_CA);
        r = configure_write(setup, diag);
        r = r ?: service_restart_fleet(setup, diag);
        return r ?: etcd_own_url(&setup->config, ret_url, diag);
}

/* Sets `ret_url` to the store from which the records are copied, or "" if there is none yet. */
static int find_source(Setup *setup, EtcdUrl *ret_url, Diag *diag) {
        _cleanup_(freep) char *found = found_etcd(&setup->config);

        (void)snprintf(ret_url->text, sizeof(ret_url->text), "%s", found ?: "");
        if (found || (!state_has(STATE_STORE) && !service_is_active("fleet.service")))
                return 0;
        return serve_builtin(setup, ret_url, diag);
}

/* ---- the move */

/* Opens the store at `url`. `loop` is the event loop of a store that is already open, or NULL. */
static int open_place(const Setup *setup, Loop *loop, const char *url, StorePlace *place,
                      Diag *diag) {
        const Retry retry = retry_for(setup->options.timeout_us, POLL_MS);
        Config config = setup->config; /* a shallow copy; not to be freed */
        const StorePlaceOptions options = { url, config.etcd_key_prefix,
                                            begins_with(url, "https:") ? NULL : &config,
                                            .loop = loop };

        config.etcd_username = config.etcd_password = (char *)"";
        while (store_place_open(place, &options, diag) < 0)
                if (!retry_pause(&retry))
                        return -ETIMEDOUT;
        return 0;
}

static int copy(Setup *setup, BlockingStore *from, BlockingStore *to, Diag *diag) {
        const RegistryMigrateOptions options = { .copier = "'fleetd init --replicated'",
                                                 .moves = true,
                                                 .replaces = true };
        RegistryMigrateReport report;

        if (registry_migrate(from, to, &options, &report, diag) < 0)
                return diag_wrap(diag, -EIO, "cannot copy the records");
        setup_report(setup, "moved %zu records to the replicated store", report.n_records);
        return 0;
}

/* `from` is zeroed if there is nothing to copy. */
static int switch_over(Setup *setup, BlockingStore *from, BlockingStore *to, const char *address,
                       Diag *diag) {
        int r = from->store ? copy(setup, from, to, diag) : 0;
        const bool has_closed = from->store && r == 0;

        configure_use_store(setup, etcd_url(address, ETCD_CLIENT_PORT).text);
        r = r ?: configure_write(setup, diag);
        if (r < 0 && has_closed)
                (void)registry_open_store(from, &(Diag){ 0 });
        r = r ?: state_remove(STATE_ETCD_UNUSED, diag);
        r = r ?: service_start_fleet(setup, diag);
        return r ?: etcd_record(setup, true, diag);
}

/* Ignores signals during switch_over(): if it ended halfway, the cluster would accept no changes. */
static int switch_undisturbed(Setup *setup, BlockingStore *from, BlockingStore *to,
                              const char *address, Diag *diag) {
        static const int signals[] = { SIGHUP, SIGINT, SIGTERM };
        struct sigaction former[ELEMENTSOF(signals)];
        int r;

        for (size_t i = 0; i < ELEMENTSOF(signals); i++)
                (void)sigaction(signals[i], &(struct sigaction){ .sa_handler = SIG_IGN },
                                &former[i]);
        r = switch_over(setup, from, to, address, diag);
        for (size_t i = 0; i < ELEMENTSOF(signals); i++)
                (void)sigaction(signals[i], &former[i], NULL);
        return r;
}

int replicate_begin(Setup *setup, const char *address, Diag *diag) {
        int r = state_write(STATE_ETCD_UNUSED, "", diag);

        r = r ?: etcd_set_aside(setup, diag);
        r = r ?: etcd_configure(setup, address, diag);
        return r ?: authority_create_peers(diag);
}

int replicate_move(Setup *setup, const char *address, bool moves, Diag *diag) {
        const EtcdUrl to = etcd_url(address_is_here(address) ? address : "127.0.0.1",
                                    ETCD_CLIENT_PORT),
                      peer = etcd_url(address, ETCD_PEER_PORT);
        _cleanup_(store_place_close) StorePlace target = { 0 }, source = { 0 };
        _cleanup_(freep) char *members = text_format("%s=%s", setup->identity.machine, peer.text);
        EtcdUrl from = { "" };
        int r = members ? etcd_start_new(setup, members, true, diag) : -ENOMEM;

        r = r ?: open_place(setup, NULL, to.text, &target, diag);
        r = r ?: service_enable(setup, ETCD_UNIT, diag);
        if (r == 0 && moves)
                r = find_source(setup, &from, diag);
        if (r == 0 && *from.text)
                r = open_place(setup, target.own_loop, from.text, &source, diag);
        return r ?: switch_undisturbed(setup, &source.blocking, &target.blocking, address, diag);
}

int replicate_resume(Setup *setup, const char *address, Diag *diag) {
        int r;

        if (!etcd_has_data())
                return diag_set(
                        diag, -ENODATA,
                        "the member of the store on this machine has no data. If other members run, use 'fleetd join --store'; otherwise 'fleetd restore'");
        if (!names_store(&setup->config))
                configure_use_store(setup, etcd_url(address, ETCD_CLIENT_PORT).text);
        r = service_enable(setup, ETCD_UNIT, diag);
        r = r ?: configure_write(setup, diag);
        r = r ?: state_remove(STATE_ETCD_UNUSED, diag);
        r = r ?: service_start_fleet(setup, diag);
        return r ?: etcd_record(setup, true, diag);
}

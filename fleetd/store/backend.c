/* SPDX-License-Identifier: Apache-2.0 */

/* Chooses between etcd and the built-in store, and creates the daemon's client for it. The other
 * files of the daemon do not create a store themselves. */

#include <sys/statvfs.h>

#include "fleetd/cpu-slice.h"
#include "fleetd/daemon-private.h"
#include "lib/etcd/client.h"
#include "machine/state/store-choice.h"

/* ---- choosing the store */

static void remember_store(const StoreChoice *choice) {
        char *name = (char *)(choice->is_builtin ? STORE_BUILTIN_NAME : choice->server);
        Diag diag = { 0 };
        int r = state_write_lines(STATE_STORE_CHOICE, &(StrList){ &name, 1 }, &diag);

        if (r < 0)
                log_line(
                        LOG_WARNING,
                        "Cannot record which store this machine uses; it will be chosen again at the next start: %s",
                        diag_cause(&diag, r));
}

/* ---- the members of a replicated store, which the record `cluster` lists. access/keys.c watches
 * that record, and saves it on disk.
 *
 * Until the record has been read from the store, the daemon tries both the saved members and the
 * configured servers. So if all saved members have been replaced, an admin can still point the
 * machine to the store in fleet.conf. */

static void load_cluster(Daemon *daemon) {
        Diag diag = { 0 };

        if (daemon_has_joined(daemon->config) &&
            cluster_record_load(&daemon->backend.cluster, &diag) < 0)
                log_line(LOG_WARNING, "Using only the configured servers: %s", diag.message);
}

/* Does the record `cluster` list this machine under an address that it no longer has? The daemon must
 * then keep using the configured servers, because `fleetd init` needs the daemon to correct the record.
 */
static bool has_lost_member_address(const Daemon *daemon) {
        const ClusterMember *own = cluster_record_member(&daemon->backend.cluster,
                                                         daemon->identity->machine);
        char host[CLUSTER_HOST_BYTES];

        return own && cluster_url_parse(own->url, host, NULL) && !address_is_here(host);
}

/* Fills the empty list with the URLs of the replicated store: its members and, if those may be out
 * of date, the configured servers. The list stays empty for any other store. */
static int list_members(const Daemon *daemon, const Config *config, StrList *urls) {
        const StrList *configured = &config->etcd_servers;
        int r = 0;

        /* The members apply only with fleet's own certificate. A machine that is configured with
         * another one uses an etcd that the admin runs. */
        if (config_names_fleet_store(config))
                r = cluster_record_urls(&daemon->backend.cluster, urls);
        if (urls->n_items == 0 ||
            (daemon->backend.is_cluster_current && !has_lost_member_address(daemon) &&
             strlist_equals(configured, &daemon->config->etcd_servers)))
                return r;
        for (size_t i = 0; r == 0 && i < configured->n_items; i++)
                r = strlist_add_once(urls, configured->items[i]);
        return r;
}

static int follow_members(Daemon *daemon, Diag *diag) {
        _cleanup_(strlist_done) StrList urls = { 0 };
        int r;

        if (daemon->sqlite)
                return 0;
        r = list_members(daemon, daemon->config, &urls);
        if (r < 0 || strlist_equals(&urls, &daemon->backend.member_servers))
                return r;
        log_line(LOG_INFO, "The store has %zu member%s", urls.n_items,
                 urls.n_items == 1 ? "" : "s");
        return daemon_configure_store(daemon, daemon->config, diag);
}

bool daemon_note_cluster(Daemon *daemon, const Record *record) {
        ClusterRecord copy;
        Diag diag = { 0 };
        bool has_changed;
        int r = 0;

        if (record->is_deleted || record->is_bad ||
            record->cluster.epoch < daemon->backend.cluster.epoch)
                return false;

        has_changed = !cluster_record_equals(&record->cluster, &daemon->backend.cluster);
        if (has_changed)
                r = cluster_record_copy(&record->cluster, &copy);
        if (has_changed && r == 0) {
                cluster_record_done(&daemon->backend.cluster);
                daemon->backend.cluster = copy;
        }
        /* Renew the lease now. The record changes just before a member is restarted or removed, and
         * etcd can stall for 5 s when it removes a member that has lost its power. */
        if (has_changed && daemon->membership)
                membership_renew_early(daemon->membership);
        daemon->backend.is_cluster_current = true;
        r = r ?: follow_members(daemon, &diag);
        if (r < 0)
                log_line(LOG_ERR, "Cannot follow the members of the store: %s",
                         diag_cause(&diag, r));
        return has_changed;
}

/* ---- etcd */

static const StrList *servers_of(const Daemon *daemon, const Config *config,
                                 const StrList *members) {
        if (members->n_items > 0)
                return members;
        return config->etcd_servers.n_items > 0 ? &config->etcd_servers
                                                : &daemon->backend.found_servers;
}

const StrList *daemon_servers(const Daemon *daemon) {
        return servers_of(daemon, daemon->config, &daemon->backend.member_servers);
}

/* Sets the URLs to use if etcd_servers is empty: the etcd that was used before, or else etcd's
 * usual local addresses. */
static int find_servers(Daemon *daemon, const StoreChoice *choice) {
        if (choice->server && choice->is_remembered)
                return strlist_add(&daemon->backend.found_servers, choice->server);
        return strlist_copy(&store_local_servers, &daemon->backend.found_servers);
}

static int make_etcd(Daemon *daemon, const StoreChoice *choice) {
        StoreEtcdOptions options;
        Diag diag = { 0 };
        int r = find_servers(daemon, choice);

        r = r ?: list_members(daemon, daemon->config, &daemon->backend.member_servers);
        if (r < 0)
                return r;

        options = store_etcd_options(daemon->config, daemon_servers(daemon));
        daemon->backend.name = "etcd";
        log_line(LOG_NOTICE, "Store: etcd, %s%s (%s)", options.endpoints->items[0],
                 options.endpoints->n_items > 1 ? " and others" : "", choice->why);
        r = store_etcd_new(&daemon->store, daemon->loop, &options, &diag);
        if (r < 0 && diag.message[0])
                log_line(LOG_ERR, "%s", diag.message);
        return r;
}

/* ---- the built-in store */

/* Warns if the store listens at this address without requiring a client certificate, unless it is a
 * loopback address. */
static void warn_of(const char *text, const Config *config) {
        ServeAddress address;

        if (*config->store_cafile || serve_address_parse(text, &address, NULL) < 0 ||
            address.is_loopback)
                return;
        log_line(
                LOG_WARNING,
                "store_listen=%s has no %s: whoever reaches this address can read and change every record of the cluster, and so run anything as root on each of its machines; it must be one that only these machines reach%s",
                text, *config->store_certfile ? "store_cafile" : "TLS and no passwords",
                *config->store_certfile ? "" : ", or have store_certfile and store_cafile");
}

static void log_served(const Config *config) {
        const char *how = "";

        if (*config->store_cafile)
                how = ", by TLS, to clients with a certificate";
        else if (*config->store_certfile)
                how = ", by TLS";

        for (size_t i = 0; i < config->store_listen.n_items; i++) {
                log_line(LOG_NOTICE, "Serving the built-in store at %s%s",
                         config->store_listen.items[i], how);
                warn_of(config->store_listen.items[i], config);
        }
        if (config->store_admit_plain && *config->store_certfile)
                log_line(
                        LOG_WARNING,
                        "store_admit_plain is set: the store also admits anybody without TLS, who can run anything as root on each machine. 'fleetd init' says which members have yet to join");
}

static int serve_builtin(Daemon *daemon) {
        const Config *config = daemon->config;
        const StreamTlsServer tls = {
                .cert_path = config->store_certfile,
                .key_path = config->store_keyfile,
                .client_ca_path = or_null(config->store_cafile),
        };
        const ServeOptions options = {
                .addresses = &config->store_listen,
                .host = or_null(config->public_ip),
                .admits_plain = config->store_admit_plain,
                .refusal = daemon_key_refusal,
                .userdata = daemon,
                .tls = *config->store_certfile ? &tls : NULL,
        };
        Diag diag = { 0 };
        const int r = serve_new(&daemon->serve, daemon->loop, daemon->sqlite, &options, &diag);

        if (r < 0) {
                if (diag.message[0])
                        log_line(LOG_ERR, "Cannot serve the built-in store: %s", diag.message);
                /* If fleet's own keys are damaged, run on without serving the store, so that the
                 * units can still start from the schedule on disk. jobs/check.c reports the
                 * damage. */
                return daemon_is_own_certificate(config->store_certfile) && r != -EADDRINUSE &&
                                       r != -EADDRNOTAVAIL
                               ? 0
                               : r;
        }
        log_served(config);
        return 0;
}

static int make_builtin(Daemon *daemon, const StoreChoice *choice) {
        const StatePath path = state_path(STATE_STORE);
        const BuiltinOptions options = { .path = path.text,
                                         .check = daemon_check_builtin,
                                         .committed = daemon_note_builtin,
                                         .userdata = daemon };
        int r;

        daemon->backend.name = "the built-in store";
        log_line(LOG_NOTICE, "Store: built-in, %s (%s)", path.text, choice->why);
        cpu_slice_shorten();
        r = daemon_take_restored_store();
        r = r ?: builtin_new(&daemon->sqlite, daemon->loop, &options);
        r = r ?: builtin_client_new(&daemon->store, daemon->sqlite);
        if (r == 0 && daemon->config->store_listen.n_items > 0)
                r = serve_builtin(daemon);
        return r;
}

/* ---- the functions of backend.h */

int daemon_make_store(Daemon *daemon) {
        _cleanup_(freep) char *remembered = store_recall();
        const StoreFacts facts = store_facts(daemon->config, remembered);
        const StoreChoice choice = store_choose(&facts);
        int r;

        load_cluster(daemon);
        r = daemon_make_state(daemon, choice.is_builtin);
        if (r == 0)
                r = choice.is_builtin ? make_builtin(daemon, &choice) : make_etcd(daemon, &choice);
        if (r < 0)
                return r;

        if (choice.warning)
                log_line(LOG_WARNING, "%s", choice.warning);
        if (choice.is_remembered)
                remember_store(&choice);
        return 0;
}

static int configure_etcd(Daemon *daemon, const Config *next, Diag *diag) {
        _cleanup_(strlist_done) StrList members = { 0 };
        int r = list_members(daemon, next, &members);
        const StoreEtcdOptions options = store_etcd_options(next,
                                                            servers_of(daemon, next, &members));

        r = r ?: store_etcd_configure(daemon->store, &options, diag);
        if (r < 0)
                return r;
        strlist_done(&daemon->backend.member_servers);
        daemon->backend.member_servers = members;
        members = (StrList){ 0 };
        return 0;
}

int daemon_configure_store(Daemon *daemon, const Config *next, Diag *diag) {
        if (!daemon->sqlite)
                return configure_etcd(daemon, next, diag);
        if (next->etcd_servers.n_items > 0 && next->store == STORE_MODE_AUTO)
                log_line(
                        LOG_WARNING,
                        "etcd_servers is configured now; this machine uses it, and leaves its built-in store, when fleet is restarted");
        return 0;
}

StateDisk daemon_store_disk(const Daemon *daemon) {
        struct statvfs disk;

        if (!daemon->sqlite || statvfs(state_path(STATE_STORE).text, &disk) < 0)
                return (StateDisk){ 0 };
        return (StateDisk){
                .size_bytes = (uint64_t)(disk.f_blocks - disk.f_bfree + disk.f_bavail) *
                              disk.f_frsize,
                .free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize,
        };
}

static void on_store_closed(Store *, void *userdata) {
        Daemon *daemon = userdata;

        daemon->is_closed = true;
        loop_exit(daemon->loop, daemon->exit_code);
}

/* The server has closed its connections, so the store can be closed now. Clients repeat their
 * unanswered requests later. */
static void on_serve_closed(Serve *, void *userdata) {
        Daemon *daemon = userdata;

        store_close(daemon->store, on_store_closed, daemon);
}

void daemon_close_store(void *userdata) {
        Daemon *daemon = userdata;

        if (daemon->serve)
                serve_close(daemon->serve, on_serve_closed, daemon);
        else
                store_close(daemon->store, on_store_closed, daemon);
}

void daemon_free_store(Daemon *daemon) {
        daemon->serve = serve_free(daemon->serve);
        daemon->store = store_free(daemon->store);
        daemon->sqlite = builtin_free(daemon->sqlite);
        strlist_done(&daemon->backend.found_servers);
        strlist_done(&daemon->backend.member_servers);
        cluster_record_done(&daemon->backend.cluster);
        free(TAKE(daemon->state));
}

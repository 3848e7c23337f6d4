/* SPDX-License-Identifier: Apache-2.0 */

/* fleetd init: this machine gets the authorities, and serves its built-in store by TLS, unless it
 * uses etcd. With --replicated it runs the first member of a replicated store instead
 * (replicate.c). */

#include <stdio.h>
#include <sys/stat.h>

#include "lib/base/system/file.h"
#include "lib/base/system/keyring.h"
#include "lib/pki/key.h"
#include "lib/store-server/serve.h"
#include "machine/state/store-choice.h"
#include "programs/admin/commands.h"
#include "programs/admin/join/etcd.h"
#include "programs/admin/pki/machine.h"
#include "programs/store/place.h"

enum { JSON_MAX_BYTES = 64 * 1024 };

/* The store that the cluster is to have. */
typedef enum InitStore {
        INIT_STORE_OWN,      /* the built-in store, which nobody else can have written to */
        INIT_STORE_OPEN,     /* the built-in store, served to anybody without TLS */
        INIT_STORE_OPEN_TLS, /* the built-in store, served to anybody over TLS */
        INIT_STORE_ETCD,
        INIT_STORE_MOVED,      /* a new replicated store, with the records of the present one */
        INIT_STORE_NEW,        /* a new, empty replicated store: the machine leaves its cluster */
        INIT_STORE_REPLICATED, /* a replicated store that already has a member on this machine */
} InitStore;

typedef struct Init {
        InitStore store;
        char address[ADDRESS_BYTES];
        uint16_t store_port;
        char pin[PKI_DIGEST_BYTES];
        PkiCertificate certificate;
} Init;

static bool is_replicated(const Init *init) {
        return init->store >= INIT_STORE_MOVED;
}

/* ---- examining the machine */

/* Returns 1 if a machine serves its built-in store at this URL, 0 for etcd, or -EAGAIN. */
static int probe_store(const Config *config, const char *urls, Diag *diag) {
        const StorePlaceOptions options = { urls, config->etcd_key_prefix, config };
        _cleanup_(store_place_close) StorePlace place = { 0 };

        return store_place_open(&place, &options, diag) < 0 ? -EAGAIN : place.is_builtin;
}

static int probe_etcd(const Setup *setup, Diag *diag) {
        const Retry retry = retry_for(setup->options.timeout_us, 1000);
        const StrList *named = &setup->config.etcd_servers;
        _cleanup_(freep) char *urls = strlist_join(
                named->n_items > 0 ? named : &store_local_servers, ",");
        int r;

        if (!urls)
                return -ENOMEM;
        while ((r = probe_store(&setup->config, urls, diag)) < 0)
                if (!retry_pause(&retry))
                        return diag_wrap(diag, r,
                                         "check etcd, and its settings in " CONFIG_DEFAULT_PATH);
        return r;
}

static bool is_served_in_plain(const Config *config) {
        ServeAddress address;
        char url[128];

        if (serve_address_parse(config->store_listen.items[0], &address, NULL) < 0)
                return true;
        (void)snprintf(url, sizeof(url), "http://%.100s",
                       address_join_port(address.host, address.port).text);
        return probe_store(config, url, &(Diag){ 0 }) >= 0;
}

static InitStore judge_builtin(const Config *config) {
        if (config->store_listen.n_items == 0 ||
            (*config->store_cafile && !config->store_admit_plain))
                return INIT_STORE_OWN;
        if (*config->store_certfile)
                return config->store_admit_plain ? INIT_STORE_OPEN : INIT_STORE_OPEN_TLS;

        /* fleet.conf may have been overwritten while the running fleetd still requires TLS. Then the
         * store was never open, and its roles must not be discarded. */
        if (state_has(STATE_MACHINE_CERTIFICATE) && !secure_is_pending() &&
            service_is_active("fleet.service") && !is_served_in_plain(config))
                return INIT_STORE_OWN;
        return INIT_STORE_OPEN;
}

/* Does the machine use another's store? Also true if an interrupted init has made authorities here. */
static bool uses_store_of_another(const Setup *setup) {
        return config_names_fleet_store(&setup->config) &&
               (!authority_is_here() || secure_is_pending());
}

static int choose_replicated(Setup *setup, Init *init, Diag *diag) {
        const bool uses_builtin = configure_uses_builtin(setup);
        char version[PEER_VERSION_BYTES];
        int r = etcd_check_machine(version, diag);

        if (r < 0)
                return r;
        /* The machine leaves its cluster; check_cluster() refuses that without --force. */
        if (!uses_builtin && (uses_store_of_another(setup) ||
                              (peer_is_here() && config_names_fleet_store(&setup->config)))) {
                init->store = INIT_STORE_NEW;
                return 0;
        }
        if (uses_builtin && judge_builtin(&setup->config) != INIT_STORE_OWN)
                return diag_set(
                        diag, -EOPNOTSUPP,
                        "the store is open, and only machines that have joined can follow it: run 'fleetd init' without --replicated first, and 'fleetd join' on the others");
        init->store = INIT_STORE_MOVED;
        return replicate_check(setup, uses_builtin, diag);
}

static int choose_store(Setup *setup, Init *init, Diag *diag) {
        int r;

        if (replicate_is_done(setup)) {
                init->store = INIT_STORE_REPLICATED;
                return 0;
        }
        if (setup->options.wants_store)
                return choose_replicated(setup, init, diag);
        if (peer_is_here() && authority_is_here())
                return diag_set(diag, -EBUSY,
                                "'fleetd init --replicated' has not finished here: run that again");
        if (configure_uses_builtin(setup)) {
                init->store = judge_builtin(&setup->config);
                return store_check_choice(&setup->config, diag);
        }
        r = uses_store_of_another(setup) ? 1 : probe_etcd(setup, diag);
        if (r < 0)
                return r;
        if (r > 0 && !setup->options.is_forced)
                return diag_set(
                        diag, -EALREADY,
                        "this machine uses the store of another one: run 'fleetd init' there, and 'fleetd join' here. --force leaves that cluster for a new one, and stops the units here");
        if (r > 0)
                configure_no_etcd(setup);
        init->store = r > 0 ? INIT_STORE_OWN : INIT_STORE_ETCD;
        return 0;
}

/* The first address of store_listen that other machines can reach. */
static bool find_listener(const Config *config, ServeAddress *ret_address) {
        for (size_t i = 0; i < config->store_listen.n_items; i++)
                if (serve_address_parse(config->store_listen.items[i], ret_address, NULL) == 0 &&
                    !ret_address->is_loopback)
                        return true;
        return false;
}

static int choose_address(const Setup *setup, Init *init, Diag *diag) {
        const char *address = setup->options.address;
        ServeAddress listener;
        int r;

        if (!*address && find_listener(&setup->config, &listener) &&
            address_is_reachable(listener.host))
                address = listener.host;
        r = setup_own_address(setup, address, init->address, diag);
        if (r == 0 && init->store == INIT_STORE_MOVED)
                replicate_suit_others(setup, *address || *setup->config.public_ip, init->address);
        if (r == 0 && !*init->address)
                return diag_set(
                        diag, -EAGAIN,
                        "this machine has no address that others could reach: wait for the network, or give --address");
        return r;
}

/* Refuses if the cluster has authorities elsewhere: new ones would split it, and discard its roles. */
static int check_first(const Setup *setup, Diag *diag) {
        _cleanup_(key_list_done) KeyList keys = { 0 };
        int r;

        if (authority_is_here() || setup->options.is_forced)
                return 0;
        r = service_get("keys", &key_list_schema, &keys, diag);
        for (size_t i = 0; r == 0 && i < keys.n_items; i++)
                if (keys.items[i].key.kind == HOLDER_MACHINE && keys.items[i].key.revoked_s == 0)
                        return diag_set(
                                diag, -EALREADY,
                                "this cluster has authorities already, but not on this machine: use 'fleetd join', or restore %s. If they are lost, --force makes new ones, and all machines and people need new tokens",
                                state_path(STATE_AUTHORITY).text);
        return r == -EAGAIN ? 0 : r;
}

static int check_cluster(Setup *setup, const Init *init, Diag *diag) {
        int r = 0;

        if (!authority_is_here() && state_has(STATE_MACHINE_CERTIFICATE) &&
            !setup->options.is_forced)
                return diag_set(
                        diag, -EALREADY,
                        "this machine has joined a cluster: run 'fleetd init' on its first machine. --force makes new authorities here");
        if (authority_is_here() || is_replicated(init))
                return 0;

        /* Only a running fleetd knows the members, and whether they have keys. */
        if (init->store != INIT_STORE_OWN && !service_is_active("fleet.service"))
                r = service_do("start", "fleet.service", diag);
        if (r == 0 && init->store != INIT_STORE_OWN)
                r = service_await_member(setup, diag);
        return r < 0 || init->store != INIT_STORE_ETCD ? r : check_first(setup, diag);
}

static void edit_config(Setup *setup, Init *init) {
        ServeAddress listener = { .port = SETUP_STORE_PORT };

        if (is_replicated(init)) {
                init->store_port = ETCD_CLIENT_PORT;
        } else if (init->store != INIT_STORE_ETCD) {
                if (!find_listener(&setup->config, &listener))
                        configure_listen(setup, "store_listen", listener.port);
                init->store_port = listener.port;
                configure_files(setup, "store", STATE_MACHINES_CA);
        }
        /* A store that is served only on the loopback has no other machines to wait for, and must not
         * be opened to the network. */
        if (init->store == INIT_STORE_OPEN && find_listener(&setup->config, &listener))
                edit_set(&setup->edit, "store_admit_plain", "true");
        else
                edit_delete(&setup->edit, "store_admit_plain");
        configure_machine(setup);
}

static int prepare(Setup *setup, Init *init, Diag *diag) {
        const Config *config = &setup->config;
        int r;

        if (secure_is_replacing())
                return diag_set(
                        diag, -EALREADY,
                        "the authorities are being replaced: end that first, with 'fleetd replace-authorities --finish'");
        r = configure_check_certificate(
                setup, "store_certfile", config->store_certfile,
                "the other machines are cut off until they have run 'fleetd join --force'", diag);
        if (r == 0)
                r = configure_check_certificate(setup, "api_certfile", config->api_certfile,
                                                "people need an invitation", diag);
        r = r ?: choose_store(setup, init, diag);
        if (r == 0)
                r = choose_address(setup, init, diag)
                            ?: renumber_prepare(setup, init->address, diag);
        if (r < 0)
                return r;
        edit_config(setup, init);
        r = configure_check(setup, diag);
        return r < 0 ? r : check_cluster(setup, init, diag);
}

/* ---- the files */

static int make_authorities(Setup *setup, Init *init, Diag *diag) {
        const AuthoritySettings changes = { .lifetime_s = { setup->options.lifetime_s,
                                                            setup->options.lifetime_s },
                                            .hosts = setup->options.names };
        _cleanup_(freep) char *before = NULL, *after = NULL;
        _cleanup_(authority_done) Authority authority = { 0 };
        const bool is_new = !authority_is_here();
        PkiCertificate certificate;
        int r = 0;

        if (is_new || init->store == INIT_STORE_OPEN || init->store == INIT_STORE_OPEN_TLS)
                r = secure_begin(diag);
        /* Start with a new key: another cluster has certified the old one, and may have revoked it. */
        if (r == 0 && is_new)
                r = setup_set_aside(setup, STATE_MACHINE_KEY, "key of this machine", diag);
        if (r == 0 && is_new)
                r = state_remove(STATE_CLUSTER, diag);
        (void)state_read(STATE_AUTHORITY_SETTINGS, &before, NULL);
        r = r ?: authority_create(&changes, diag);
        r = r ?: state_read(STATE_AUTHORITY_SETTINGS, &after, diag);
        r = r ?: authority_load(&authority, diag);
        r = r ?: pki_certificate_read(authority.certificates[PKI_MACHINE], &certificate);
        if (r < 0)
                return r;

        memcpy(init->pin, certificate.fingerprint, sizeof(init->pin));
        setup->must_certify |= !streq_optional(before, after);
        if (is_new || !streq_optional(before, after))
                setup_report(setup, "%s the authorities in %s", is_new ? "created" : "configured",
                             state_path(STATE_AUTHORITY).text);
        return 0;
}

static int make_keys(Setup *setup, Init *init, Diag *diag) {
        const StatePath keyring = state_path(STATE_SECRETS_KEY);
        int r = make_authorities(setup, init, diag);

        r = r ?: keyring_create(keyring.text, diag);
        if (r < 0)
                return r;
        if (r > 0)
                setup_report(setup, "created the key for secrets, %s; " KEYRING_COPY_ADVICE,
                             keyring.text);
        if (setup_credentials(setup, init->pin, &init->certificate) == CREDENTIALS_VALID &&
            init->store != INIT_STORE_MOVED && init->store != INIT_STORE_NEW &&
            !setup->must_certify && machine_certificate_names(init->address))
                return 0;
        r = authority_certify_self(setup->identity.machine, init->address, &init->certificate,
                                   diag);
        if (r == 0 && setup->options.lifetime_s > 0)
                r = authority_apply_lifetime(setup->identity.machine, init->address,
                                             &init->certificate, diag);
        if (r == 0)
                setup_report(setup, "signed the certificate of this machine");
        return r;
}

/* Writes the settings that `fleetd join` receives. They include no password or key of etcd. */
static int write_settings(const Setup *setup, const Init *init, Diag *diag) {
        _cleanup_(edit_done) Edit settings = { 0 };
        char port[8];

        (void)snprintf(port, sizeof(port), "%u", init->store_port);
        if (init->store == INIT_STORE_ETCD)
                edit_copy(&settings, setup->edit.text, "etcd_servers");
        else
                edit_set(&settings, "store_port", port);
        edit_set(&settings, "etcd_key_prefix", setup->config.etcd_key_prefix);
        configure_copy_shared(&settings, setup->edit.text, NULL);
        if (settings.error < 0)
                return diag_set(diag, -EBADMSG, "cannot write the settings of the cluster: %s",
                                strerror(-settings.error));
        return state_write(STATE_AUTHORITY_JOIN_CONF, settings.text, diag);
}

/* ---- the records */

int init_record_key(const Setup *setup, const PkiCertificate *certificate, Diag *diag) {
        _cleanup_(freep) char *hardware = hardware_uuid("");
        const KeyRequest request = { .fingerprint = certificate->fingerprint,
                                     .kind = HOLDER_MACHINE,
                                     .name = setup->identity.machine,
                                     .hostname = setup->identity.hostname,
                                     .hardware = hardware };
        _cleanup_(buf_done) Buf json = buf_make(JSON_MAX_BYTES);
        int r = key_request_encode(&request, &json);

        if (r == 0)
                r = local_send("POST", "renewals", json.data, setup->options.timeout_us, NULL,
                               diag);
        return r < 0 ? diag_wrap(diag, r, "cannot record the key of this machine") : 0;
}

int init_create_token(const Setup *setup, const char *pin, bool is_for_store,
                      char ret_text[static PKI_TOKEN_BYTES], Diag *diag) {
        char hash[PKI_DIGEST_BYTES], path[64];
        const TokenRequest request = {
                .token = { .hash = hash, .kind = HOLDER_MACHINE, .is_for_store = is_for_store },
                .ttl_s = setup->options.token_ttl_s
        };
        _cleanup_(buf_done) Buf json = buf_make(JSON_MAX_BYTES);
        PkiToken token;
        int r = pki_token_new(pin, &token);

        r = r ?: pki_token_hash(&token, hash);
        r = r ?: token_request_encode(&request, &json);
        if (r < 0)
                return r;
        (void)snprintf(path, sizeof(path), "tokens/%s", token.id);
        pki_token_format(&token, ret_text);
        r = secure_admit(token.id, hash, diag);
        r = r ?: local_send("PUT", path, json.data, setup->options.timeout_us, NULL, diag);
        return r < 0 ? diag_wrap(diag, r, "cannot create a token") : 0;
}

/* Is this a token of this cluster, with at least half of --token-ttl left? */
static bool is_good_token(const Setup *setup, const Init *init, const PkiToken *token) {
        _cleanup_(token_list_done) TokenList list = { 0 };
        char hash[PKI_DIGEST_BYTES];

        if (!streq(token->pin, init->pin) || pki_token_hash(token, hash) < 0 ||
            !secure_admits(token->id, hash) ||
            service_get("tokens", &token_list_schema, &list, &(Diag){ 0 }) < 0)
                return false;
        for (size_t i = 0; i < list.n_items; i++) {
                const TokenRecord *record = &list.items[i].token;

                if (streq(list.items[i].id, token->id))
                        return record->kind == HOLDER_MACHINE && !record->is_revoked &&
                               record->is_for_store == setup->options.wants_store &&
                               record->expires_s >
                                       env_system_wall_s() + setup->options.token_ttl_s / 2;
        }
        return false;
}

static int keep_token_file(Setup *setup, const Init *init, Diag *diag) {
        const char *path = setup->options.token_file;
        _cleanup_(pki_secret_freep) char *former = NULL;
        char text[PKI_TOKEN_BYTES + 1];
        PkiToken token;
        struct stat st;
        int r;

        /* The rename below must not replace a device, or another file that was named by mistake. */
        if (lstat(path, &st) == 0 &&
            (!S_ISREG(st.st_mode) || file_read(path, JSON_MAX_BYTES, &former, NULL) < 0 ||
             (*former && pki_token_parse(former, &token, diag) < 0)))
                return diag_set(diag, -EINVAL,
                                "--token-file: %s exists, and is not a file with a token", path);
        if (former && *former && is_good_token(setup, init, &token))
                return 0;
        r = init_create_token(setup, init->pin, setup->options.wants_store, text, diag);
        if (r < 0)
                return r;
        text[strlen(text) + 1] = '\0';
        text[strlen(text)] = '\n';
        if (pki_file_write(*path == '/' ? "" : ".", path + (*path == '/'), text, 0600, diag) < 0)
                return -EIO;
        setup_report(setup, "wrote a new token to %s", path);
        return 0;
}

static int print_command(const Setup *setup, bool is_for_store, const char *token, Diag *diag) {
        _cleanup_(freep) char *authorities = NULL, *host = NULL;
        uint16_t port;
        int r = state_read(STATE_AUTHORITIES, &authorities, diag);

        if (r < 0)
                return r;
        authorities[strcspn(authorities, "\n")] = '\0';
        r = pki_address_parse(authorities, &host, &port, diag);
        if (r == 0)
                (void)printf("To add a %s %s %s\n",
                             is_for_store ? "member of the store, run there:   fleetd join --store"
                                          : "machine, run there:   fleetd join",
                             port == PKI_PORT ? host : authorities,
                             setup->options.token_file ? "--token-file FILE" : token);
        return r;
}

static int conclude(Setup *setup, const Init *init, Diag *diag) {
        char token[PKI_TOKEN_BYTES] = "", store_token[PKI_TOKEN_BYTES] = "";
        int r = 0;

        if (setup->options.token_file)
                r = keep_token_file(setup, init, diag);
        else if (!setup->options.wants_no_token)
                r = init_create_token(setup, init->pin, false, token, diag);
        if (r == 0 && *token && setup->options.wants_store)
                r = init_create_token(setup, init->pin, true, store_token, diag);
        if (r < 0)
                return r;

        if (init->store == INIT_STORE_ETCD)
                (void)puts(
                        "Only the API is secured. etcd is yours: whoever can write to it is root on every machine, so give it TLS and client certificates, or a firewall.");
        (void)printf("%s machine is a member, and holds the authorities.\n",
                     setup->has_changed ? "This" : "Unchanged: this");
        if (!setup->options.wants_no_token && setup->options.wants_store)
                r = print_command(setup, true, store_token, diag);
        if (r == 0 && !setup->options.wants_no_token)
                r = print_command(setup, false, token, diag);
        return r == 0 && setup->options.wants_wait ? secure_await(setup, diag) : r;
}

static int start(Setup *setup, Init *init, Diag *diag) {
        int r = etcd_retire(setup, diag); /* undoes an init --replicated that was interrupted */

        r = r ?: make_keys(setup, init, diag);
        r = r ?: write_settings(setup, init, diag);
        r = r ?: configure_write(setup, diag);
        return r ?: service_start_fleet(setup, diag);
}

/* Writes the settings last, so that joining machines get the new store only once it has the records. */
static int start_replicated(Setup *setup, Init *init, Diag *diag) {
        const bool is_new = init->store != INIT_STORE_REPLICATED;
        int r = is_new ? replicate_begin(setup, init->address, diag) : 0;

        r = r ?: make_keys(setup, init, diag);
        if (r == 0)
                r = is_new ? replicate_move(setup, init->address, init->store == INIT_STORE_MOVED,
                                            diag)
                           : renumber_member(setup, init->address, diag);
        return r ?: write_settings(setup, init, diag);
}

/* A machine that leaves its cluster for a new one sets its store file and backups aside, because
 * they are from before it joined, or belong to the former cluster. It also sets the secrets key
 * aside; otherwise every machine of the new cluster could read the former cluster's backups. */
static int leave_cluster(Setup *setup, Diag *diag) {
        if (authority_is_here() || configure_uses_builtin(setup) ||
            !config_names_fleet_store(&setup->config))
                return 0;
        return setup_set_aside(setup, STATE_SECRETS_KEY, "secrets key", diag)
                       ?: repair_begin_afresh(setup, diag);
}

static int set_up(Setup *setup, Init *init, Diag *diag) {
        int r = prepare(setup, init, diag) ?: leave_cluster(setup, diag);

        r = r ?: setup_forget_original(setup, diag);
        if (r == 0)
                r = is_replicated(init) ? start_replicated(setup, init, diag)
                                        : start(setup, init, diag);
        r = r ?: init_record_key(setup, &init->certificate, diag);
        r = r ?: service_enable(setup, "fleet-authority.socket", diag);
        return r ?: secure_continue(setup, diag);
}

int command_init(Setup *setup, Diag *diag) {
        Init init = { 0 };
        int r = setup_check_copied_store(setup, diag) ?: repair_files(setup, diag);

        r = r ?: set_up(setup, &init, diag);
        /* -ENODATA: the store is lost, which shows only once fleetd runs. --force starts afresh. */
        if (r == -ENODATA && setup->options.is_forced) {
                r = join_retire_authorities(setup, diag) ?: etcd_retire(setup, diag);
                r = r ?: repair_begin_afresh(setup, diag);
                r = r ?: set_up(setup, &init, diag);
        }
        return r ?: conclude(setup, &init, diag);
}

int init_restored(Setup *setup, char ret_address[static ADDRESS_BYTES], char *ret_token,
                  Diag *diag) {
        Init init = { 0 };
        int r = set_up(setup, &init, diag);

        memcpy(ret_address, init.address, ADDRESS_BYTES);
        return r < 0 || !ret_token ? r : init_create_token(setup, init.pin, false, ret_token, diag);
}

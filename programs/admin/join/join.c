/* SPDX-License-Identifier: Apache-2.0 */

/* fleetd join: exchanges a token for a certificate, and makes this machine a member. A machine
 * whose certificate is valid does not use the token, so the command can be repeated after the token
 * has expired. */

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>

#include "lib/builtin-store/builtin.h"
#include "lib/model/record/history.h"
#include "lib/model/record/machine.h"
#include "machine/address.h"
#include "programs/admin/commands.h"
#include "programs/admin/join/etcd.h"
#include "programs/admin/join/ports.h"
#include "programs/admin/pki/machine.h"
#include "programs/admin/state/facts.h"

enum { TOKEN_FILE_MAX_BYTES = 4096, METADATA_SENT_MAX_BYTES = 1024 };

/* Is the token listed in the store that this machine uses now? */
typedef enum Listed {
        LISTED_UNKNOWN, /* the store cannot be asked */
        LISTED_YES,     /* so the machine already uses the store of the token's cluster */
        LISTED_NO,
} Listed;

/* The state of a run. All is owned. */
typedef struct Join {
        PkiToken token;
        char *host; /* the authority's host, as given on the command line */
        Credentials credentials;
        PkiCertificate certificate;
        Listed listed;
        bool uses_builtin;
        char *key;
        PkiGrant grant;
        Edit settings;
        bool has_new_settings;
        char version[PEER_VERSION_BYTES]; /* the installed version of etcd; only with --store */
        bool has_member;       /* it is, or has begun to become, a member of this cluster's store */
        ClusterRecord cluster; /* as the authority has sent it */
} Join;

static void join_done(Join *join) {
        explicit_bzero(&join->token, sizeof(join->token));
        free(join->host);
        pki_secret_freep(&join->key);
        pki_grant_done(&join->grant);
        edit_done(&join->settings);
        cluster_record_done(&join->cluster);
}

/* ---- examining the machine */

static int read_token(const SetupOptions *options, PkiToken *ret_token, Diag *diag) {
        char text[TOKEN_FILE_MAX_BYTES] = "";
        FILE *own = NULL;
        int r;

        if (options->token)
                return pki_token_parse(options->token, ret_token, diag);
        if (!streq(options->token_file, "-")) {
                own = fopen(options->token_file, "re");
                if (!own)
                        return diag_set(diag, -EINVAL, "cannot read the file of --token-file: %s",
                                        strerror(errno));
        }
        text[fread(text, 1, sizeof(text) - 1, own ? own : stdin)] = '\0';
        if (own)
                (void)fclose(own);
        r = pki_token_parse(text, ret_token, diag);
        explicit_bzero(text, sizeof(text));
        return r;
}

static Listed find_token(const PkiToken *token) {
        _cleanup_(token_list_done) TokenList list = { 0 };

        if (service_get("tokens", &token_list_schema, &list, &(Diag){ 0 }) < 0)
                return LISTED_UNKNOWN;
        for (size_t i = 0; i < list.n_items; i++)
                if (streq(list.items[i].id, token->id))
                        return LISTED_YES;
        return LISTED_NO;
}

/* Does this machine's present store have units? If that cannot be found out, assume so. */
static bool has_own_units(void) {
        const StatePath path = state_path(STATE_STORE);
        _cleanup_(page_done) Page page = { 0 };
        Diag diag = { 0 };
        bool has = true;

        if (service_get("units", &page_schema, &page, &diag) == 0)
                return page.n_units > 0;
        if (!state_has(STATE_STORE))
                return false;
        (void)builtin_has_lasting(&(BuiltinOptions){ .path = path.text }, "/" HISTORY_WORD, &has,
                                  &diag);
        return has;
}

/* The checks that can refuse the join before the token is sent to the authority. */
static int check_machine(const Setup *setup, const Join *join, Diag *diag) {
        if (setup->options.is_forced)
                return 0;
        if (peer_is_here() && authority_is_here() && join->credentials == CREDENTIALS_FOREIGN)
                return diag_set(
                        diag, -EALREADY,
                        "this machine is a member of the store of another cluster than the token, whose quorum counts on it: first run 'fleetctl remove' for it there. --force joins the token's cluster, and stops the units that it does not have");
        if ((authority_is_here() && !join->has_member) ||
            (join->credentials == CREDENTIALS_FOREIGN && join->listed != LISTED_YES))
                return diag_set(
                        diag, -EALREADY,
                        "this machine belongs to another cluster than the token, or the authorities were replaced. --force joins the token's cluster, and stops the units that it does not have");
        /* With a new key, it would take the place of its original whenever that is away. */
        if (state_is_known_clone(&join->certificate) &&
            streq(join->certificate.name, setup->identity.machine))
                return diag_set(
                        diag, -ENOTUNIQ,
                        "a member of the cluster has had this machine's ID, %s. If this is the clone, give it an ID of its own: " MACHINE_NEW_ID_COMMAND
                        ". If it is the original, stop fleet on the clone, and give --force",
                        setup->identity.machine);
        if (join->uses_builtin && setup->config.store_listen.n_items > 0)
                return diag_set(
                        diag, -EALREADY,
                        "this machine serves the store of a cluster; to secure that, run 'fleetd init'. --force leaves its members without a store, and stops the units here");
        if (join->uses_builtin && has_own_units())
                return diag_set(
                        diag, -EALREADY,
                        "this machine has units in a store of its own, which would stop. Destroy them, or give --force; either way, submit them to the cluster afterwards");
        return configure_check_certificate(setup, "api_certfile", setup->config.api_certfile,
                                           "people need an invitation", diag);
}

static void format_url(const char *scheme, const char *host, const char *port,
                       char ret_url[static PATH_MAX]) {
        (void)snprintf(ret_url, PATH_MAX, strchr(host, ':') ? "%s://[%s]:%s" : "%s://%s:%s", scheme,
                       host, port);
}

static bool names_server(const Config *config, const char *scheme, const char *host,
                         const char *port) {
        char url[PATH_MAX];

        format_url(scheme, host, port, url);
        return strlist_has(&config->etcd_servers, url);
}

/* Refuses if this machine uses another cluster's store. Needs the authority's reply. */
static int check_store(const Setup *setup, const Join *join, Diag *diag) {
        _cleanup_(freep) char *port = edit_get(join->settings.text, "store_port");
        const Config *config = &setup->config;
        bool is_same = join->listed == LISTED_YES || join->credentials >= CREDENTIALS_UNUSABLE;
        int r = 0;

        if (setup->options.is_forced || join->uses_builtin)
                return 0;
        /* Do not refuse because of a local etcd that fleetd has not chosen yet, or that has no units:
         * merely installing etcd-server starts one. */
        if (port &&
            (configure_has_no_store(setup) ||
             (config->etcd_servers.n_items == 0 && join->listed == LISTED_NO && !has_own_units())))
                return 0;
        if (port)
                r = configure_check_certificate(
                        setup, "etcd_certfile", config->etcd_certfile,
                        "this machine uses the certificate that it gets for the token", diag);
        /* A configured store that does not answer may have locked this machine out by now, or may be an
         * etcd that the machine has never used. So compare its address with the cluster's. */
        if (!is_same && join->listed == LISTED_UNKNOWN)
                is_same = !port || names_server(config, "http", join->host, port) ||
                          names_server(config, "http", join->grant.host, port) ||
                          names_server(config, "https", join->grant.host, port);
        if (r < 0 || is_same)
                return r;
        return diag_set(
                diag, -EALREADY,
                "this machine uses the store of another cluster than the token, as far as can be seen. --force joins the token's cluster, and stops the units that it does not have");
}

/* ---- the authority */

static const char *own_address(const Setup *setup) {
        return *setup->options.address ? setup->options.address : setup->config.public_ip;
}

static int send_request(const PkiRequest *request, Join *join, Diag *diag) {
        return request->token ? pki_request(request, &join->grant, diag)
                              : machine_request(*request, &join->grant, diag);
}

/* Fills in the request and sends it. Retries until the authority is up if the request has a token, or
 * comes from `fleetd follow`. */
static int ask(const Setup *setup, Join *join, PkiRequest request, Diag *diag) {
        _cleanup_(strlist_done) StrList authorities = { 0 }, addresses = { 0 };
        int r = strlist_add(&authorities, setup->options.authority);

        r = r ?: machine_addresses(own_address(setup), MACHINE_ADDRESSES_MAX, &addresses, diag);
        if (r < 0)
                return r;
        request.kind = PKI_MACHINE;
        request.authorities = &authorities;
        request.addresses = &addresses;
        request.key = join->key;
        request.attempt_us = setup->options.timeout_us < 20 * US_PER_S ? setup->options.timeout_us
                                                                       : 0;
        r = send_request(&request, join, diag);
        if ((r != -EAGAIN && r != -ETIME) ||
            (!request.token && (setup->options.token || setup->options.token_file)))
                return r;

        (void)fprintf(stderr, "Waiting: %s\n", diag->message);
        request.retry_for_us = setup->options.timeout_us;
        r = send_request(&request, join, diag);
        if (r != -EAGAIN)
                return r;
        return diag_wrap(
                diag, r,
                "check that 'fleetd %s' has run there, and that no firewall blocks the port for %s",
                request.token ? "init" : "restore' or 'fleetd init --address",
                setup->identity.hostname);
}

static int need_new_key(Diag *diag) {
        return diag_wrap(diag, -EALREADY, "this machine needs --force to join with a new key");
}

static int check_members(const Setup *setup, Join *join, Diag *diag) {
        const char *json = pki_message_get(&join->grant.reply, "cluster");
        _cleanup_(strlist_done) StrList addresses = { 0 };
        int r = json ? cluster_record_decode(json, strlen(json), &join->cluster, diag) : 0;

        if (r < 0 || !setup->options.wants_store)
                return r;
        r = machine_addresses(own_address(setup), MACHINE_ADDRESSES_MAX, &addresses, diag);
        return r ?: learner_check(setup, &join->cluster, &addresses, diag);
}

/* Replaces `join->settings` by those that the authority has sent. Returns 0 or -ENOMEM. */
static int take_settings(Join *join) {
        edit_done(&join->settings);
        join->settings.text = strdup(join->grant.settings ?: "");
        if (!join->settings.text)
                return -ENOMEM;
        edit_set(&join->settings, "host", join->grant.host);
        edit_set(&join->settings, "pin", join->token.pin);
        join->has_new_settings = true;
        return 0;
}

/* Warns if the store will be reached at another address than the given one, which may be the only
 * address that works, or the only private one. */
static void report_other_address(const Join *join) {
        _cleanup_(freep) char *port = edit_get(join->settings.text, "store_port");
        char host[CLUSTER_HOST_BYTES] = "";

        for (size_t i = 0; i < join->cluster.n_members; i++)
                if (cluster_url_parse(join->cluster.members[i].url, host, NULL) &&
                    streq(host, join->host))
                        return;
        if (*host)
                (void)fprintf(
                        stderr,
                        "Warning: this machine will not use %s, but the addresses that the members of the store announce, such as %s. To change one, run 'fleetd init --address IP' on that member\n",
                        join->host, host);
        else if (port && !streq(join->grant.host, join->host))
                (void)fprintf(
                        stderr,
                        "Warning: this machine will not use %s, which the store's certificate lacks, but %s. To change that, run 'fleetd init --name %s' there, and 'fleetd follow %s' here; if that machine has a new address, give it with --address instead\n",
                        join->host, join->grant.host, join->host, join->host);
}

/* It tells the authority whether the entry would run here. What a request cannot hold is left out. */
static void describe_metadata(const Setup *setup, Buf *out) {
        const Metadata *metadata = &setup->config.metadata;

        if (setup->options.metadata)
                (void)buf_append_string(out, setup->options.metadata);
        for (size_t i = 0; !setup->options.metadata && i < metadata->n_entries; i++)
                (void)buf_printf(out, "%s%s=%s", out->n_bytes > 0 ? "," : "",
                                 metadata->entries[i].key, metadata->entries[i].value);
}

/* Exchanges the token for a certificate. Without --force a valid or expired certificate's key is
 * reused, so a machine that was removed is refused again. */
static int redeem(const Setup *setup, Join *join, Diag *diag) {
        const bool keeps_key = join->credentials >= CREDENTIALS_EXPIRED &&
                               !setup->options.is_forced;
        /* A machine from an image may have the ID of a member that is away, and cannot object. */
        const bool is_new = !setup->options.is_forced &&
                            !streq(join->certificate.name, setup->identity.machine);
        _cleanup_(freep) char *hardware = hardware_uuid("");
        _cleanup_(buf_done) Buf metadata = buf_make(METADATA_SENT_MAX_BYTES);
        int r = keeps_key ? state_read(STATE_MACHINE_KEY, &join->key, diag)
                          : pki_key_new(&join->key);

        describe_metadata(setup, &metadata);
        if (r == 0)
                r = ask(setup, join,
                        (PkiRequest){ .token = &join->token,
                                      .machine_id = setup->identity.machine,
                                      .hostname = setup->identity.hostname,
                                      .hardware = hardware,
                                      .announces = *own_address(setup) ? own_address(setup) : "any",
                                      .metadata = metadata.data,
                                      .is_new = is_new,
                                      .etcd_version = setup->options.wants_store ? join->version
                                                                                 : NULL },
                        diag);
        if (keeps_key && r == -EKEYREVOKED)
                return need_new_key(diag);
        if (r < 0)
                return r;
        if (!join->grant.settings)
                return diag_set(
                        diag, -EBADMSG,
                        "the authority has no settings for the cluster: run 'fleetd init' on its machine");
        r = take_settings(join) ?: check_members(setup, join, diag);
        r = r ?: check_store(setup, join, diag);
        if (r == 0)
                report_other_address(join);
        return r;
}

/* The certificate is valid, but the machine is not in the cluster. Asks the authority whether the
 * machine was removed, and notices if the authority has another address now. */
static int inquire(const Setup *setup, Join *join, Diag *diag) {
        _cleanup_(freep) char *host = edit_get(join->settings.text, "host");
        int r = ask(setup, join, (PkiRequest){ 0 }, diag);

        if (r == -EKEYREJECTED || r == -EKEYREVOKED)
                return need_new_key(diag);
        if (r < 0)
                return r == -EAGAIN ? 0 : r;
        if (host && streq(host, join->grant.host)) {
                pki_grant_done(&join->grant);
                return 0;
        }
        report_other_address(join);
        edit_set(&join->settings, "host", join->grant.host);
        join->has_new_settings = true;
        return 0;
}

/* ---- changing the machine */

static void edit_store(Setup *setup, const Join *join, const char *host, const char *port) {
        const Config *config = &setup->config;
        char url[PATH_MAX];

        if (port) {
                format_url("https", host, port, url);
                configure_use_store(setup, url);
                return;
        }
        configure_no_serving(setup);

        /* Keep an etcd_servers set for this cluster: the way to etcd may differ between machines. */
        if (config_names_fleet_store(config) && join->listed != LISTED_YES)
                configure_no_etcd(setup);
        else if (config->etcd_servers.n_items > 0 &&
                 (join->listed != LISTED_NO || join->credentials >= CREDENTIALS_UNUSABLE))
                return;
        edit_set(&setup->edit, "store", "etcd");
        edit_copy(&setup->edit, join->settings.text, "etcd_servers");
}

static int edit_config(Setup *setup, const Join *join, Diag *diag) {
        _cleanup_(freep) char *host = edit_get(join->settings.text, "host"),
                              *port = edit_get(join->settings.text, "store_port"),
                              *prefix = edit_get(join->settings.text, "etcd_key_prefix");

        if (!host || !prefix)
                return diag_set(
                        diag, -EBADMSG,
                        "the settings of the cluster are damaged: give --force, with a valid token");

        /* The store's settings are not always rewritten, because the admin may have moved the cluster
         * to another store since the join. But an http:// URL of the same store means that an old
         * fleet.conf was put back. */
        if (join->has_new_settings || join->uses_builtin ||
            (port && names_server(&setup->config, "http", host, port))) {
                edit_store(setup, join, host, port);
                if (!streq(prefix, setup->config.etcd_key_prefix))
                        edit_set(&setup->edit, "etcd_key_prefix", prefix);
                configure_copy_shared(&setup->edit, join->settings.text, &setup->edit);
                configure_inherit_metrics(setup, join->settings.text);
        }
        configure_machine(setup);
        return configure_check(setup, diag);
}

/* The keys are renamed, not deleted: the machines that stay in the old cluster may still need them. */
int join_retire_authorities(Setup *setup, Diag *diag) {
        return service_stop_authority(diag)
                       ?: setup_set_aside(setup, STATE_AUTHORITY, "authorities", diag);
}

/* Is this machine's etcd member kept? With --store it is, and learner.c decides by etcd's list. */
static bool keeps_member(const Setup *setup, const Join *join) {
        const char *machine = setup->identity.machine;

        return join->has_member && (setup->options.wants_store || !setup->options.is_forced ||
                                    (cluster_record_member(&join->cluster, machine) &&
                                     !strlist_has(&join->cluster.removed, machine)));
}

static int install(Setup *setup, Join *join, Diag *diag) {
        int r = join->settings.error;

        /* The backups here are of another cluster. */
        if (r == 0 && join->credentials < CREDENTIALS_UNUSABLE)
                r = setup_set_aside(setup, STATE_BACKUPS, "backups", diag);
        if (r == 0 && !keeps_member(setup, join))
                r = etcd_retire(setup, diag);
        if (r == 0 && !keeps_member(setup, join) && authority_is_here())
                r = join_retire_authorities(setup, diag);
        if (r == 0 && (join->credentials < CREDENTIALS_UNUSABLE ||
                       (join->key && setup->options.is_forced && !keeps_member(setup, join))))
                r = state_remove(STATE_CLUSTER, diag);
        /* Forget the last change seen: by giving a token, the admin accepts the store as it is. */
        if (r == 0 && join->key)
                r = state_remove(STATE_WITNESS, diag);
        /* Set the old key aside, unless an interrupted run has done so and left an unused new one. */
        if (r == 0 && join->key &&
            (join->credentials > CREDENTIALS_UNUSABLE || !state_has(STATE_JOIN_NEW_SETTINGS)) &&
            !streq(join->grant.issued.fingerprint, join->certificate.fingerprint))
                r = setup_set_aside(setup, STATE_MACHINE_KEY, "key of this machine", diag);
        r = r ?: service_note_restart(diag);
        r = r ?: state_write(STATE_JOIN_NEW_SETTINGS, join->settings.text, diag);
        r = r ?: machine_install(&join->grant, join->key, diag);
        /* An authority leaves the addresses of store members out of the certificates that it grants. So
         * a member, which has the authority's key, signs its own. */
        if (r == 0 && authority_is_here())
                r = authority_certify_self(setup->identity.machine, own_address(setup), NULL, diag);
        if (r < 0)
                return r;
        join->certificate = join->grant.issued;
        setup_report(setup, "installed a certificate in %s", state_path(STATE_PKI).text);
        return 0;
}

/* Checks that the store lists this machine's key as valid. Being connected does not prove that: a
 * user's own etcd also admits a machine of another cluster, or one whose key was revoked. */
static int check_key(const Setup *setup, const Join *join, Diag *diag) {
        _cleanup_(key_list_done) KeyList keys = { 0 };
        int r = local_get("keys", &key_list_schema, &keys, setup->options.timeout_us, diag);

        if (r < 0)
                return r;
        for (size_t i = 0; i < keys.n_items; i++) {
                if (!streq(keys.items[i].fingerprint, join->certificate.fingerprint))
                        continue;
                if (keys.items[i].key.revoked_s == 0)
                        return 0;
                return diag_set(
                        diag, -EALREADY,
                        "this machine was removed from the cluster, and needs --force to join with a new key");
        }
        return diag_set(
                diag, -EIO,
                "the store that this machine uses does not know its key: check etcd_servers and etcd_key_prefix in " CONFIG_DEFAULT_PATH
                ". After a restore of the store, give --force");
}

/* Reads the settings in a file. False if they are missing, or of another cluster than the token. */
static bool read_settings(Join *join, StateFile name) {
        _cleanup_(freep) char *text = NULL, *pin = NULL;

        if (state_read(name, &text, NULL) == 0)
                pin = edit_get(text, "pin");
        if (!pin || !streq(pin, join->token.pin))
                return false;
        join->settings.text = TAKE(text);
        return true;
}

/* The first member of a replicated store never joined, so take the settings that it gives to others. */
static void read_own_settings(Join *join) {
        if (state_read(STATE_AUTHORITY_JOIN_CONF, &join->settings.text, NULL) < 0)
                return;
        edit_set(&join->settings, "host", join->host);
        edit_set(&join->settings, "pin", join->token.pin);
}

/* Does this machine have valid keys for a member of the store? A restore creates a new authority for
 * etcd's peers, so the keys of a member that is not listed since then are of no use. */
static bool has_keys_of_store(const Setup *setup, const Join *join) {
        _cleanup_(cluster_record_done) ClusterRecord known = { 0 };

        (void)cluster_record_load(&known, NULL);
        return join->has_member && authority_is_here() &&
               (known.epoch == 0 || cluster_record_member(&known, setup->identity.machine));
}

/* Refuses if the store was restored since this machine was one of its members. Its etcd then belongs
 * to the former store, and a join would wait for that in vain. --force gets past this only while
 * that etcd has no quorum, and so is not used. */
static int check_epoch(const Setup *setup, const Join *join, Diag *diag) {
        _cleanup_(cluster_record_done) ClusterRecord known = { 0 };
        _cleanup_(join_done) Join probe = { 0 };

        if (!join->has_member || join->credentials != CREDENTIALS_VALID ||
            join->listed == LISTED_YES ||
            (setup->options.is_forced &&
             !(setup->options.wants_store && learner_has_quorum_here())) ||
            ask(setup, &probe, (PkiRequest){ 0 }, &(Diag){ 0 }) < 0)
                return 0;
        (void)cluster_record_load(&known, NULL);
        if (strtoull(pki_message_get(&probe.grant.reply, "epoch") ?: "0", NULL, 10) <= known.epoch)
                return 0;
        return diag_set(
                diag, -EALREADY,
                "the store was restored since this machine was a member: run 'fleetd follow %s' here, then repeat this command",
                setup->options.authority);
}

static int obtain(Setup *setup, Join *join, Diag *diag) {
        int r;

        join->has_new_settings = read_settings(join, STATE_JOIN_NEW_SETTINGS);
        if (!join->has_new_settings && !read_settings(join, STATE_JOIN_SETTINGS) &&
            join->has_member)
                read_own_settings(join);
        join->listed = find_token(&join->token);
        join->uses_builtin = configure_uses_builtin(setup);
        r = check_machine(setup, join, diag) ?: check_epoch(setup, join, diag);
        if (r < 0)
                return r;
        if (join->credentials != CREDENTIALS_VALID || !join->settings.text ||
            !state_has(STATE_SECRETS_KEY) ||
            (setup->options.wants_store && !has_keys_of_store(setup, join)))
                return redeem(setup, join, diag);

        /* A machine whose key the store accepts stays as it is, even with --force. */
        if (setup->options.is_forced &&
            (join->listed == LISTED_UNKNOWN || check_key(setup, join, &(Diag){ 0 }) < 0))
                return redeem(setup, join, diag);
        return join->listed == LISTED_UNKNOWN ? inquire(setup, join, diag) : 0;
}

/* On a clone, removes the public_ip that was copied from the original machine's fleet.conf. */
static void drop_inherited_address(Setup *setup, const Join *join) {
        char *address = setup->config.public_ip;

        if (join->credentials != CREDENTIALS_UNUSABLE || address_is_here(address) ||
            !machine_certificate_names(address) ||
            (streq(join->certificate.name, setup->identity.machine) && !state_has(STATE_CLONE)))
                return;
        edit_delete(&setup->edit, "public_ip");
        *address = '\0';
}

static int become_member(Setup *setup, Join *join, Diag *diag) {
        int r;

        drop_inherited_address(setup, join);
        r = obtain(setup, join, diag);
        r = r ?: edit_config(setup, join, diag);
        if (r == 0 && join->grant.certificate)
                r = install(setup, join, diag);
        r = r ?: configure_write(setup, diag);
        r = r ?: state_write(STATE_JOIN_SETTINGS, join->settings.text, diag);
        r = r ?: state_remove(STATE_JOIN_NEW_SETTINGS, diag);
        r = r ?: setup_forget_original(setup, diag);
        r = r ?: service_start_fleet(setup, diag);
        /* fleetd would take two TTLs to note that, and join if the other machine left meanwhile. */
        if (r == -ENOTUNIQ && join->key && !authority_is_here())
                state_note_clone(&join->certificate);
        return r < 0 ? r : check_key(setup, join, diag);
}

static int join_store(Setup *setup, const Join *join, Diag *diag) {
        _cleanup_(machine_walk_done) MachineWalk walk = service_walk_machines(diag);
        char address[ADDRESS_BYTES] = ""; /* as in this machine's record */
        int r;

        for (const Machine *machine; (machine = machine_walk_next(&walk, diag));)
                if (streq(machine->id, setup->identity.machine) && machine->primary_ip)
                        (void)snprintf(address, sizeof(address), "%s", machine->primary_ip);
        r = walk.error;
        if (r == 0 && !address_is_reachable(address))
                r = diag_set(
                        diag, -EINVAL,
                        "this machine knows no address by which the other members could reach it: give --address");
        if (r == 0 && !peer_is_here())
                r = etcd_configure(setup, address, diag);
        if (r == 0 && (!authority_is_here() || pki_message_get(&join->grant.reply, "peers-key")))
                r = service_note_restart(diag) ?: peer_receive_keys(&join->grant.reply, diag);
        return r ?: learner_join(setup, address, join->version, diag);
}

/* Refuses an --address that would move this machine's member of the store: only `fleetd init` does
 * that. With --force it is allowed if the machine has been removed meanwhile. */
static int check_member_address(const Setup *setup, const Join *join, Diag *diag) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
        char host[CLUSTER_HOST_BYTES];

        if (!*setup->options.address || !etcd_has_data() || !peer_own_host(host) ||
            streq(host, setup->options.address) || cluster_record_load(&cluster, NULL) < 0 ||
            !cluster_record_member(&cluster, setup->identity.machine) ||
            (setup->options.is_forced && check_key(setup, join, &(Diag){ 0 }) < 0))
                return 0;
        return diag_set(
                diag, -EINVAL,
                "this machine is a member of the store at %s. To move that, run 'fleetd init --address %s' here",
                host, setup->options.address);
}

/* If so, the member of the store on this disk is the original's. */
static bool is_clone_with_new_id(const Setup *setup, const Join *join) {
        return setup->hardware == HARDWARE_OTHER_NEW_ID ||
               (state_is_known_clone(&join->certificate) &&
                !streq(join->certificate.name, setup->identity.machine));
}

static int prepare_store(const Setup *setup, Join *join, Diag *diag) {
        int r = etcd_check_machine(join->version, diag) ?: check_member_address(setup, join, diag);

        if (r == 0 && authority_is_here() && !join->has_member &&
            !is_clone_with_new_id(setup, join) && join->credentials >= CREDENTIALS_UNUSABLE)
                return diag_set(
                        diag, -EINVAL,
                        "this is the first machine of the cluster: use 'fleetd init --replicated' here");
        /* Start this machine's member first: the store may have no quorum without it. */
        if (r == 0 && join->has_member && etcd_has_data())
                r = service_do("start", ETCD_UNIT, diag);
        if (r == 0 && join->has_member)
                r = learner_check_units(setup, join->host, diag);
        return r;
}

/* Is the given address that of this machine's own authority? If not, the store may have been
 * restored at that address, or this machine is a clone whose certificate names the original. */
static bool is_own_authority(const Join *join) {
        return authority_is_here() && machine_certificate_names(join->host) &&
               !(address_is_elsewhere(join->host) && join->credentials == CREDENTIALS_UNUSABLE);
}

int command_join(Setup *setup, Diag *diag) {
        _cleanup_(join_done) Join join = { 0 };
        int r = pki_address_parse(setup->options.authority, &join.host, NULL, diag);

        r = r ?: read_token(&setup->options, &join.token, diag);
        if (r < 0)
                return r;
        join.credentials = setup_credentials(setup, join.token.pin, &join.certificate);
        join.has_member = peer_is_here() && join.credentials >= CREDENTIALS_UNUSABLE &&
                          !is_clone_with_new_id(setup, &join);
        r = setup->options.wants_store ? prepare_store(setup, &join, diag) : 0;
        if (r < 0)
                return r;
        if (authority_is_here() && join.credentials >= CREDENTIALS_UNUSABLE && !join.has_member &&
            (!setup->options.is_forced || is_own_authority(&join))) {
                if (join.credentials != CREDENTIALS_VALID || *setup->options.address ||
                    setup->options.metadata)
                        return diag_set(
                                diag, -EINVAL,
                                "this is the first machine of the cluster: use 'fleetd init' here, or --force on a clone of it");
                r = service_start_fleet(setup, diag);
        } else
                r = become_member(setup, &join, diag);
        if (r == 0 && setup->options.wants_store)
                r = join_store(setup, &join, diag);
        if (r < 0)
                return r;

        ports_print_closed(setup, "Warning");
        if (setup->config.store_listen.n_items == 0 && !config_names_fleet_store(&setup->config))
                (void)puts(
                        "Only the API is secured. etcd is yours: whoever can write to it is root on every machine.");
        (void)printf("%s machine is a member of the cluster%s.\n",
                     setup->has_changed ? "This" : "Unchanged: this",
                     setup->options.wants_store ? ", and of its store" : "");
        return 0;
}

/* ---- fleetd follow: as a join, with the machine's certificate in place of a token */

/* Do the authority's address or the store's members differ from those that this machine knows? */
static bool is_renumbered(const Join *join, const ClusterRecord *known, const char *settings) {
        _cleanup_(freep) char *host = edit_get(settings, "host");

        return !authority_is_here() &&
               (!streq_optional(host, join->grant.host) ||
                (join->cluster.n_members > 0 && !cluster_record_equals(&join->cluster, known)));
}

static int follow_ask(const Setup *setup, Join *join, Diag *diag) {
        const char *epoch;
        int r = ask(setup, join, (PkiRequest){ 0 }, diag);

        if (r == -EKEYREJECTED || r == -EKEYREVOKED || r == -ENOKEY)
                return diag_wrap(
                        diag, r,
                        "this machine needs 'fleetd join --force', with a token from 'fleetctl create-token' there");
        r = r ?: check_members(setup, join, diag);
        if (r < 0)
                return r;

        epoch = pki_message_get(&join->grant.reply, "epoch");
        join->cluster.epoch = epoch ? strtoull(epoch, NULL, 10) : 0;
        r = take_settings(join);
        report_other_address(join);
        edit_set(&join->settings, "followed", "true"); /* so that a repeat is not refused */
        return r;
}

/* Switches to the new store. The record with the new epoch is saved last, so that after an interruption
 * the next run repeats every step. */
static int follow_switch(Setup *setup, Join *join, Diag *diag) {
        _cleanup_(freep) char *json = NULL;
        int r = cluster_record_encode(&join->cluster, &json);

        r = r ?: edit_config(setup, join, diag);
        r = r ?: install(setup, join, diag);
        r = r ?: configure_write(setup, diag);
        r = r ?: state_write(STATE_JOIN_SETTINGS, join->settings.text, diag);
        r = r ?: state_write(STATE_CLUSTER, json, diag);
        return r ?: state_remove(STATE_JOIN_NEW_SETTINGS, diag);
}

static int follow_store(Setup *setup, Join *join, Diag *diag) {
        _cleanup_(cluster_record_done) ClusterRecord known = { 0 };
        _cleanup_(freep) char *settings = NULL, *followed = NULL;
        int r = follow_ask(setup, join, diag);

        if (r < 0)
                return r;
        (void)cluster_record_load(&known, NULL);
        (void)state_read(STATE_JOIN_SETTINGS, &settings, NULL);
        if (join->cluster.epoch == known.epoch && is_renumbered(join, &known, settings))
                return follow_switch(setup, join, diag);
        followed = edit_get(settings, "followed");
        if (join->cluster.epoch == 0 && (!followed || known.epoch > 0 || authority_is_here()))
                return diag_set(
                        diag, -EALREADY,
                        "the store at %s has never been restored: give the address that 'fleetd restore' has printed",
                        join->host);
        if (join->cluster.epoch < known.epoch)
                return diag_set(
                        diag, -EALREADY,
                        "the store at %s has the epoch %" PRIu64
                        ", and this machine has followed a later restore, with the epoch %" PRIu64
                        ": run 'fleetd follow' there instead",
                        join->host, join->cluster.epoch, known.epoch);
        /* Also switch a former store member whose fleetd has found the restored store by itself. */
        return join->cluster.epoch > known.epoch || state_has(STATE_JOIN_NEW_SETTINGS) ||
                               (authority_is_here() &&
                                !cluster_record_member(&join->cluster, setup->identity.machine))
                       ? follow_switch(setup, join, diag)
                       : 0;
}

int command_follow(Setup *setup, Diag *diag) {
        _cleanup_(join_done) Join join = { 0 };
        _cleanup_(freep) char *pin = NULL;
        int r = pki_address_parse(setup->options.authority, &join.host, NULL, diag);

        if (r < 0)
                return r;
        if (state_read(STATE_PIN, &pin, NULL) == 0)
                (void)snprintf(join.token.pin, sizeof(join.token.pin), "%s", pin);
        join.credentials = setup_credentials(setup, join.token.pin, &join.certificate);
        if (join.credentials != CREDENTIALS_VALID)
                return diag_set(
                        diag, -EALREADY,
                        "this machine has no valid certificate: run 'fleetctl create-token' there, and here the 'fleetd join' command that it prints, with --force");
        r = is_own_authority(&join) ? 0 : follow_store(setup, &join, diag);
        r = r ?: service_start_fleet(setup, diag);
        if (r == 0)
                (void)printf("%s machine is a member of the cluster.\n",
                             setup->has_changed ? "This" : "Unchanged: this");
        return r;
}

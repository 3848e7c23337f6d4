/* SPDX-License-Identifier: Apache-2.0 */

/* fleetd init on a machine with a new address or ID. A member of the replicated store keeps its data:
 *
 *   sign for both addresses --> etcd's peer URL --> etcd.env --> restart etcd --> fleet.conf
 *   --> the record `cluster`
 *
 * The peer URL is changed through etcd's log, so no write is lost, but a quorum is needed. Two
 * members can talk as long as either can connect to the other. The record is changed last, so after
 * an interruption the next run repeats all steps. etcd takes its name from etcd.env at each start. */

#include <stdio.h>

#include "lib/store-server/serve.h"
#include "machine/address.h"
#include "programs/admin/join/etcd.h"
#include "programs/admin/members/admin.h"
#include "programs/admin/pki/machine.h"

enum { POLL_MS = 250, LISTEN_MAX_BYTES = 4096 };

/* Replaces the host of the first non-loopback listener by `address`, if the machine has lost it. */
static int move_listener(Setup *setup, const char *key, char *const *items, size_t n_items,
                         const char *address) {
        _cleanup_(buf_done) Buf text = buf_make(LISTEN_MAX_BYTES);
        bool has_seen = false, has_moved = false;
        int r = 0;

        for (size_t i = 0; r == 0 && i < n_items; i++) {
                const char *item = items[i];
                ServeAddress listener;
                HostAndPort moved;

                if (!has_seen && serve_address_parse(item, &listener, NULL) == 0 &&
                    !listener.is_loopback) {
                        has_seen = true;
                        has_moved = address_is_elsewhere(listener.host);
                        moved = address_join_port(address, listener.port);
                        item = has_moved ? moved.text : item;
                }
                r = buf_printf(&text, "%s%s", i > 0 ? "," : "", item);
        }
        if (r == 0 && has_moved)
                edit_set(&setup->edit, key, text.data);
        return r;
}

/* Is the certificate's first host, which the printed join command names, still right? It is if it
 * equals `address`, or if the admin has given names with --name. */
static bool shows_address(const char *address) {
        _cleanup_(authority_done) Authority authority = { 0 };
        _cleanup_(strlist_done) StrList hosts = { 0 };
        PkiCertificate own;

        return authority_load(&authority, &(Diag){ 0 }) < 0 ||
               authority.settings.hosts.n_items > 0 ||
               machine_read_certificate(STATE_MACHINE_CERTIFICATE, &own, &hosts, NULL) < 0 ||
               hosts.n_items == 0 || streq(hosts.items[0], address);
}

int renumber_prepare(Setup *setup, const char *address, Diag *diag) {
        const Config *config = &setup->config;

        setup->must_certify |= !shows_address(address);
        if (!address_is_elsewhere(address))
                return move_listener(setup, "store_listen", config->store_listen.items,
                                     config->store_listen.n_items, address)
                               ?: move_listener(setup, "api_listen", &config->api_listen, 1,
                                                address);
        if (*setup->options.address)
                return 0;

        /* Do not pick another address: it may be on a network where the store must not be exposed. */
        if ((peer_is_here() && !peer_is_behind_nat()) || !streq(address, config->public_ip))
                return diag_set(
                        diag, -EAGAIN,
                        CONFIG_DEFAULT_PATH
                        " names %s, which this machine does not have: wait for the network, or give --address",
                        address);
        (void)fprintf(
                stderr,
                "This machine does not have public_ip=%s. Unless that is due to NAT, give --address.\n",
                address);
        return 0;
}

/* ---- a member of the replicated store */

static int update_peer_url(const Setup *setup, const char *former, const char *address,
                           Diag *diag) {
        const Retry retry = retry_for(setup->options.timeout_us, POLL_MS);
        const EtcdUrl local = etcd_url("127.0.0.1", ETCD_CLIENT_PORT);
        const EtcdUrl peer = etcd_url(address, ETCD_PEER_PORT);
        AdminStatus status;
        int r;

        do
                r = admin_status(local.text, &status, diag)
                            ?: admin_update(local.text, status.id, peer.text, diag);
        while (r == -EAGAIN && retry_pause(&retry));
        if (r == -EAGAIN)
                return diag_wrap(
                        diag, r,
                        "the store needs a quorum to move this member from %s to %s. Start the other members; if they run, repeat this command. If they have new addresses, too, make the former ones reachable until all have moved; fleet's recovery.md says how",
                        former, address);
        return r < 0 ? diag_wrap(diag, r, "cannot move this member to %s", address) : 0;
}

/* This machine's member, as the record should list it, and as it may have been listed. */
typedef struct Renumbering {
        ClusterMember own;
        const char *former_machine; /* its name in etcd.env, or NULL */
} Renumbering;

/* Finds this member by its present ID, its former one, or its URL: an interrupted run may have written
 * etcd.env. */
static const ClusterMember *find_listed(const ClusterRecord *record, const Renumbering *change) {
        const ClusterMember *listed = cluster_record_member(record, change->own.machine);

        if (!listed && change->former_machine)
                listed = cluster_record_member(record, change->former_machine);
        for (size_t i = 0; !listed && i < record->n_members; i++)
                if (streq(record->members[i].url, change->own.url))
                        listed = &record->members[i];
        return listed;
}

/* A member that is being removed does not count: replacing its entry would undo the removal. */
static bool is_outdated(const ClusterRecord *record, const Renumbering *change) {
        const ClusterMember *listed = find_listed(record, change);

        return listed && !strlist_has(&record->removed, listed->machine) &&
               (!streq(listed->url, change->own.url) ||
                !streq(listed->machine, change->own.machine));
}

static int replace_entry(ClusterRecord *record, void *userdata, Diag *) {
        const Renumbering *change = userdata;

        if (!is_outdated(record, change))
                return 0;
        if (!cluster_record_member(record, change->own.machine))
                cluster_record_delete_member(record, find_listed(record, change)->machine);
        return cluster_record_add_member(record, &change->own);
}

static int move_member(Setup *setup, const char *former, const char *address, Renumbering *change,
                       Diag *diag) {
        const ClusterMember *own = &change->own;
        /* While this file exists, replicate_is_done() relies on etcd_servers, which changes below. */
        int r = state_remove(STATE_ETCD_UNUSED, diag);

        r = r ?: authority_certify_self(own->machine, address, NULL, diag);
        r = r ?: service_enable(setup, ETCD_UNIT, diag);
        r = r ?: update_peer_url(setup, former, address, diag);
        r = r ?: etcd_configure(setup, address, diag);
        r = r ?: service_do("restart", ETCD_UNIT, diag);
        /* Sign again, without the former address: the authority gives no other machine an address that
         * this certificate has. */
        r = r ?: authority_certify_self(own->machine, address, NULL, diag);
        edit_set(&setup->edit, "etcd_servers", own->url);
        r = r ?: service_note_restart(diag);
        r = r ?: replicate_resume(setup, address, diag);
        if (r < 0)
                return r;

        r = cluster_update(replace_entry, change, setup->options.timeout_us, diag);
        if (r < 0)
                return diag_wrap(diag, r, "cannot record the new address or ID of this member");
        if (streq(address, former))
                setup_report(setup, "announced the member of the store at %s", own->url);
        else
                setup_report(setup, "moved the member of the store to %s", own->url);
        return 0;
}

int renumber_member(Setup *setup, const char *address, Diag *diag) {
        _cleanup_(cluster_record_done) ClusterRecord known = { 0 };
        _cleanup_(freep) char *environment = NULL, *name = NULL;
        char former[CLUSTER_HOST_BYTES];
        EtcdUrl url;
        Renumbering change = { { setup->identity.machine, setup->identity.hostname, url.text } };

        if (!peer_own_host(former) || !etcd_has_data())
                return replicate_resume(setup, address, diag);
        if (!*setup->options.address && address_is_here(former))
                address = former;
        url = etcd_url(address, ETCD_CLIENT_PORT);
        (void)cluster_record_load(&known, NULL);
        (void)state_read(STATE_ETCD_ENVIRONMENT, &environment, NULL);
        change.former_machine = name = edit_get(environment, "ETCD_NAME");
        if ((address_is_elsewhere(address) && !*setup->options.address) ||
            (streq(address, former) && !is_outdated(&known, &change)))
                return replicate_resume(setup, address, diag);
        return move_member(setup, former, address, &change, diag);
}

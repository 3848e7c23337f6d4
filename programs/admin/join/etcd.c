/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/admin/join/etcd.h"

#include <stdio.h>
#include <unistd.h>

#include "lib/base/env.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "machine/address.h"

/* fleet-etcd.service uses the same paths. */
#define DATA_PATH        "/var/lib/fleet-etcd/member"
#define FIRST_START_PATH "/run/fleet-etcd.env"

enum { POLL_MS = 100 };

EtcdUrl etcd_url(const char *host, uint16_t port) {
        EtcdUrl url;

        (void)snprintf(url.text, sizeof(url.text), "https://%s",
                       address_join_port(host, port).text);
        return url;
}

bool etcd_has_data(void) {
        return access(DATA_PATH "/wal", F_OK) == 0;
}

int etcd_check_machine(char ret_version[static PEER_VERSION_BYTES], Diag *diag) {
        int r = peer_version(ret_version, diag);

        if (r < 0)
                return r;
        if (strverscmp(ret_version, "3.4") < 0)
                return diag_set(diag, -EPROTONOSUPPORT,
                                "etcd %s is installed, and the store needs 3.4 or later",
                                ret_version);
        for (uint16_t port = ETCD_CLIENT_PORT; port <= ETCD_PEER_PORT && !peer_is_here(); port++)
                if (configure_port_is_taken(address_join_port("0.0.0.0", port).text))
                        return diag_set(diag, -EADDRINUSE,
                                        "another program listens at port %u, which " ETCD_UNIT
                                        " needs: stop it",
                                        port);
        return 0;
}

int etcd_configure(const Setup *setup, const char *address, Diag *diag) {
        _cleanup_(freep) char *text = text_format(
                "ETCD_NAME=%s\nETCD_ADVERTISE_CLIENT_URLS=%s\nETCD_INITIAL_ADVERTISE_PEER_URLS=%s\n%s",
                setup->identity.machine, etcd_url(address, ETCD_CLIENT_PORT).text,
                etcd_url(address, ETCD_PEER_PORT).text,
                address_is_here(address) ? "" : PEER_NAT_LINE);

        return text ? state_write(STATE_ETCD_ENVIRONMENT, text, diag) : -ENOMEM;
}

int etcd_set_aside(Setup *setup, Diag *diag) {
        char to[sizeof(DATA_PATH) + 24];
        int r = service_do("stop", ETCD_UNIT, diag);

        (void)unlink(FIRST_START_PATH);
        if (r < 0 || access(DATA_PATH, F_OK) < 0)
                return r;
        for (unsigned long long stamp = env_system_wall_s();; stamp++) {
                (void)snprintf(to, sizeof(to), DATA_PATH ".%llu", stamp);
                if (access(to, F_OK) < 0)
                        break;
        }
        r = durable_rename(DATA_PATH, to, false);
        if (r < 0)
                return diag_set(diag, -EIO, "cannot rename " DATA_PATH ": %s", strerror(-r));
        setup_report(setup, "moved the former data of etcd to %s", to);
        return 0;
}

/* Writes the settings for etcd's first start. etcd derives its cluster ID from the token, so a unique
 * token keeps members of an earlier store at the same addresses from being taken for this store's. */
static int write_first_start(const char *members, bool is_first, Diag *diag) {
        _cleanup_(freep) char *text = text_format(
                "ETCD_INITIAL_CLUSTER=%s\nETCD_INITIAL_CLUSTER_STATE=%s\n"
                "ETCD_INITIAL_CLUSTER_TOKEN=fleet-%llu\n",
                members, is_first ? "new" : "existing",
                (unsigned long long)env_wall_us(env_system()));
        int r = text ? file_write(FIRST_START_PATH, text, strlen(text), 0644) : -ENOMEM;

        return r < 0 ? diag_set(diag, -EIO, "cannot write " FIRST_START_PATH ": %s", strerror(-r))
                     : 0;
}

int etcd_start_new(Setup *setup, const char *members, bool is_first, Diag *diag) {
        const Retry retry = retry_for(setup->options.timeout_us, POLL_MS);
        int r = write_first_start(members, is_first, diag);

        r = r ?: service_do("restart", ETCD_UNIT, diag);
        while (r == 0 && !etcd_has_data())
                if (!retry_pause(&retry))
                        r = diag_set(
                                diag, -ETIMEDOUT,
                                "etcd does not start. Check that its disk has room, and that no firewall blocks port %d between the members; see: journalctl -u " ETCD_UNIT,
                                ETCD_PEER_PORT);

        (void)unlink(FIRST_START_PATH);
        if (r == 0)
                setup_report(setup, "started " ETCD_UNIT);
        return r;
}

int etcd_retire(Setup *setup, Diag *diag) {
        static const StateFile names[] = { STATE_AUTHORITY_PEERS, STATE_PEER_CERTIFICATE,
                                           STATE_PEERS_CA, STATE_ETCD_UNUSED,
                                           STATE_ETCD_ENVIRONMENT };
        int r;

        if (!peer_is_here())
                return 0;
        r = service_do("disable", ETCD_UNIT, diag);
        r = r ?: etcd_set_aside(setup, diag);
        for (size_t i = 0; r == 0 && i < ELEMENTSOF(names); i++)
                r = state_remove(names[i], diag);
        if (r == 0)
                setup_report(setup, "disabled " ETCD_UNIT);
        return r;
}

/* ---- the record */

typedef struct Entry {
        ClusterMember member;
        bool is_first;
        bool is_new;
} Entry;

static int add_entry(ClusterRecord *record, void *userdata, Diag *diag) {
        Entry *entry = userdata;
        const ClusterMember *stored = cluster_record_member(record, entry->member.machine);
        int r;

        /* Do not add a listed member again: that would undo a removal that is under way. */
        if (stored || (entry->is_first && record->n_members > 0))
                return 0;
        entry->is_new = true;
        r = cluster_record_add_member(record, &entry->member);
        return r < 0 ? diag_set(diag, r, "%s", strerror(-r)) : 0;
}

int etcd_record(Setup *setup, bool is_first, Diag *diag) {
        char host[CLUSTER_HOST_BYTES];
        EtcdUrl url;
        Entry entry = { { setup->identity.machine, setup->identity.hostname, url.text }, is_first };
        int r;

        if (!peer_own_host(host))
                return diag_set(diag, -EBADMSG, "cannot read %s",
                                state_path(STATE_ETCD_ENVIRONMENT).text);
        (void)unlink(FIRST_START_PATH); /* an interrupted run may have left it behind */
        url = etcd_url(host, ETCD_CLIENT_PORT);
        r = cluster_update(add_entry, &entry, setup->options.timeout_us, diag);
        if (r < 0)
                return diag_wrap(diag, r, "cannot record this member of the store");
        if (entry.is_new)
                setup_report(setup, "announced the member of the store at %s", url.text);
        return 0;
}

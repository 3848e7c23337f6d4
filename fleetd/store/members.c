/* SPDX-License-Identifier: Apache-2.0 */

/* The daemon's copy of the record `cluster`, and the servers that follow from it. access/keys.c watches
 * the record and saves the copy.
 *
 * Until the store has been read, the configured servers are tried beside the members that were last
 * known. So an admin can point a machine to the store after all of those were replaced. */

#include <errno.h>

#include "fleetd/daemon-private.h"
#include "lib/base/log.h"

void daemon_load_cluster(Daemon *daemon) {
        Diag diag = { 0 };

        if (daemon_has_joined(daemon->config) &&
            cluster_record_load(&daemon->backend.cluster, &diag) < 0)
                log_line(LOG_WARNING, "Using only the configured servers: %s", diag.message);
}

/* `fleetd init` corrects the record through this daemon, which must not lose the store by reading it. */
static bool has_lost_member_address(const Daemon *daemon) {
        const ClusterMember *own = cluster_record_member(&daemon->backend.cluster,
                                                         daemon->identity->machine);
        char host[CLUSTER_HOST_BYTES];
        uint16_t port;

        return own && cluster_url_parse(own->url, host, &port) && !address_is_here(host);
}

int daemon_member_servers(const Daemon *daemon, const Config *config, StrList *urls) {
        const StrList *configured = &config->etcd_servers;
        int r = 0;

        /* With another certificate, the machine was pointed to an etcd that is not fleet's. */
        if (daemon_is_own_certificate(config->etcd_certfile))
                r = cluster_record_urls(&daemon->backend.cluster, urls);
        if (urls->n_items == 0 ||
            (daemon->backend.is_cluster_current && !has_lost_member_address(daemon) &&
             strlist_equals(configured, &daemon->config->etcd_servers)))
                return r;
        for (size_t i = 0; r >= 0 && i < configured->n_items; i++)
                r = strlist_add_once(urls, configured->items[i]);
        return r < 0 ? r : 0;
}

static int follow_members(Daemon *daemon, Diag *diag) {
        _cleanup_(strlist_done) StrList urls = { 0 };
        int r;

        if (daemon->sqlite)
                return 0;
        r = daemon_member_servers(daemon, daemon->config, &urls);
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
        /* Each restart and removal of a member begins with such a change. etcd can stall for 5 s when it
         * lets go of a member that has lost its power. */
        if (has_changed && daemon->membership)
                membership_renew_early(daemon->membership);
        daemon->backend.is_cluster_current = true;
        r = r ?: follow_members(daemon, &diag);
        if (r < 0)
                log_line(LOG_ERR, "Cannot follow the members of the store: %s",
                         *diag.message ? diag.message : strerror(-r));
        return has_changed;
}

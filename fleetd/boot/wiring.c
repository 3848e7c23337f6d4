/* SPDX-License-Identifier: Apache-2.0 */

/* Gives the agent a disk for the copy of its schedule, and tells it what only the daemon knows: which
 * cluster this is, and that the machine was removed. */

#include <errno.h>

#include "fleetd/boot/disk.h"
#include "fleetd/daemon-private.h"
#include "lib/base/log.h"
#include "lib/model/cluster-ttl.h"

enum { WORDS_MAX_BYTES = 64 * 1024 };

/* Without the store, the cluster's TTL is not known. */
static uint64_t boot_wait_us(const Daemon *daemon) {
        return daemon->config->agent_ttl_us ?: (uint64_t)CLUSTER_TTL_MIN_S * US_PER_S;
}

int daemon_make_disk(Daemon *daemon, AgentOptions *options) {
        _cleanup_(strlist_done) StrList addresses = { 0 };

        /* The file would be out of date if keep_schedule were set again later. */
        if (!daemon->config->keep_schedule) {
                (void)state_remove(STATE_SCHEDULE, NULL);
                return 0;
        }

        daemon_keep_answers(options);
        options->disk = daemon->disk = schedule_disk_new(daemon->loop);
        options->boot = (AgentBootRules){ .cluster = "", .wait_us = boot_wait_us(daemon) };
        return daemon->disk ? daemon_read_authority(daemon->pin, &addresses, daemon) : -ENOMEM;
}

/* The authority stays the same when the store moves or is restored. A cluster that was set up by hand
 * has only the addresses of its store. */
static int name_cluster(const Daemon *daemon, Buf *out) {
        const StrList *servers = daemon_servers(daemon, daemon->config);
        int r = 0;

        if (*daemon->pin || daemon->sqlite)
                return buf_append_string(out, *daemon->pin ? daemon->pin : "builtin");
        for (size_t i = 0; r == 0 && i < servers->n_items; i++)
                r = buf_printf(out, "%s ", servers->items[i]);
        return r;
}

void daemon_apply_boot_rules(Daemon *daemon) {
        _cleanup_(buf_done) Buf cluster = buf_make(WORDS_MAX_BYTES);
        AgentBootRules rules = { .wait_us = boot_wait_us(daemon),
                                 .max_age_us = daemon->config->schedule_max_age_us };
        int r;

        if (!daemon->disk)
                return;
        r = name_cluster(daemon, &cluster);
        rules.cluster = cluster.data ?: "";
        r = r ?: agent_set_boot_rules(daemon->agent, &rules);
        if (r < 0)
                log_line(LOG_ERR, "Cannot configure the schedule on disk: %s", strerror(-r));
}

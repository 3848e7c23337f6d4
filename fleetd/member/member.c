/* SPDX-License-Identifier: Apache-2.0 */

/* The connection to the store, and the membership. The machine joins the cluster when it first
 * reaches the store, and not before: a machine that is booting may have no address until then.
 */

#include <stdio.h>

#include "agent/queries.h"
#include "fleetd/daemon-private.h"
#include "lib/host/host.h"
#include "lib/model/cluster-ttl.h"

/* How long the store may be unreachable after the start before the log says so. */
constexpr uint64_t MEMBER_TIMEOUT_US = 3000 * US_PER_MS;

int64_t daemon_lease(const Daemon *daemon) {
        return daemon->membership ? membership_lease(daemon->membership) : 0;
}

const char *daemon_why_closed(const Daemon *daemon) {
        return daemon->membership ? membership_why_closed(daemon->membership) : NULL;
}

bool daemon_is_member(const Daemon *daemon) {
        return store_is_connected(daemon->store) && daemon_lease(daemon) != 0;
}

bool daemon_is_available(const Daemon *daemon) {
        return daemon_is_member(daemon) && !daemon_why_closed(daemon);
}

uint64_t daemon_ttl_us(const Daemon *daemon) {
        if (daemon->config->agent_ttl_us > 0)
                return daemon->config->agent_ttl_us;
        return daemon->membership ? membership_ttl_us(daemon->membership)
                                  : (uint64_t)CLUSTER_TTL_MIN_S * US_PER_S;
}

uint64_t daemon_others_ttl_us(const Daemon *daemon) {
        return daemon->config->agent_ttl_us == 0 && daemon->membership
                       ? membership_longest_ttl_us(daemon->membership)
                       : daemon_ttl_us(daemon);
}

static uint32_t cluster_ttl_s(void *userdata) {
        const Daemon *daemon = userdata;

        return daemon->is_closing ? 0 : engine_cluster_ttl_s(daemon->engine);
}

static void update_available(Daemon *daemon) {
        api_set_available(daemon->api, daemon_is_available(daemon));
        daemon_update_answers(daemon);
        daemon_update_network(daemon);
}

/* Gives the engine the lease under which it may lead; none while the store is closed. */
static void update_engine(Daemon *daemon) {
        engine_set_lease(daemon->engine, daemon_why_closed(daemon) ? 0 : daemon_lease(daemon));
}

static void on_up(int64_t lease, int64_t revision, void *userdata) {
        Daemon *daemon = userdata;

        if (daemon->is_closing)
                return;
        daemon_note_hardware(daemon);
        agent_set_alone_from(daemon->agent, membership_alone_us(daemon->membership));
        agent_set_lease(daemon->agent, lease, revision);
        if (membership_was_set_back(daemon->membership))
                engine_await_machines(daemon->engine, daemon_others_ttl_us(daemon));
        if (membership_was_restored_in_place(daemon->membership))
                (void)agent_note_restore(daemon->agent); /* one machine is enough */
        update_engine(daemon);
        update_available(daemon);
}

static void on_health(LoopTimer *timer) {
        /* If memory runs out, the record is corrected by its next update. */
        (void)daemon_update_member(container_of(timer, Daemon, health));
}

/* Runs with each renewal of the lease, so that it does not wake the daemon. A timer then updates
 * the machine's record, outside the membership's callback. An unhealthy machine does that at each
 * renewal, because its list of unstarted units may have changed. */
static void check_health(Daemon *daemon) {
        const bool has_changed = host_check_health(daemon->host, daemon_ttl_us(daemon));
        const char *why = host_health_to_string(host_health(daemon->host));

        if (has_changed && why)
                log_line(
                        LOG_WARNING,
                        "This machine is unhealthy: %s. Its units keep running, and new ones go to other machines",
                        why);
        else if (has_changed)
                log_line(LOG_NOTICE, "This machine is healthy again");
        daemon->health.fn = on_health;
        if (has_changed || why)
                timer_set_in(daemon->loop, &daemon->health, 0);
}

static void on_renewed(uint64_t until_us, uint64_t ttl_us, void *userdata) {
        Daemon *daemon = userdata;

        daemon->heartbeat_us = loop_now_us(daemon->loop);
        if (daemon->is_closing)
                return;
        agent_set_valid_until(daemon->agent, until_us, ttl_us);
        check_health(daemon);
        if (daemon_others_ttl_us(daemon) > daemon_ttl_us(daemon))
                daemon_update_answers(daemon);
        daemon_check_succession(daemon);
}

static void on_closed(bool is_closed, void *userdata) {
        Daemon *daemon = userdata;

        if (daemon->is_closing)
                return;
        api_set_closed(daemon->api, is_closed ? daemon_why_closed(daemon) : NULL);
        update_engine(daemon);
        update_available(daemon);
}

static void on_down(void *userdata) {
        Daemon *daemon = userdata;

        if (daemon->is_closing)
                return;
        agent_set_lease(daemon->agent, 0, 0);
        engine_set_lease(daemon->engine, 0);
        update_available(daemon);
}

/* Ends the daemon, so that its next run follows the restored store. */
static void on_restored(void *userdata) {
        daemon_close(userdata, DAEMON_EXIT_AGAIN);
}

/* This machine's record for the cluster; borrowed, in part from `url`. */
static MachineRecord machine_record(const Daemon *daemon, char url[static API_URL_BYTES]) {
        bool has_api = address_api_url(daemon->config->api_listen, daemon_address(daemon), url);

        return (MachineRecord){
                .api = has_api ? url : NULL,
                .address = daemon_address(daemon),
                .hostname = daemon->identity->hostname,
                .version = FLEET_VERSION,
                .boot_id = daemon->identity->boot_id,
                .metadata = daemon->config->metadata,
                .facts = daemon->identity->facts,
                .refused = *agent_refused(daemon->agent),
                .found = *agent_found(daemon->agent),
                .unhealthy = host_health_to_string(host_health(daemon->host))
                                     ?: daemon_network_fault(daemon),
                .is_leaving = daemon->leave.stage >= LEAVE_HANDS_OVER,
                .has_store = daemon->sqlite,
                .has_authority = daemon_has_authority(daemon),
                .declines_standby = daemon->config->disable_engine ||
                                    daemon->config->disable_watches,
                .level = LEVEL_CURRENT,
        };
}

static int become_member(Daemon *daemon) {
        const MembershipListener listener = { .on_up = on_up,
                                              .on_down = on_down,
                                              .on_kept = on_renewed,
                                              .on_closed = on_closed,
                                              .on_restored = on_restored,
                                              .cluster_ttl_s = cluster_ttl_s,
                                              .userdata = daemon };
        MembershipOptions options = {
                .machine = daemon->identity->machine,
                .ttl_us = daemon->config->agent_ttl_us,
                .lease_path = daemon->runtime->lease_path,
                .guarded_until_us = host_guarded_until_us(daemon->host),
        };
        char url[API_URL_BYTES];
        MachineRecord record;

        (void)daemon_find_address(daemon);
        if (!daemon_address(daemon))
                log_line(
                        LOG_WARNING,
                        "This machine knows no address by which others could reach it, neither towards the store nor on its default route, so fleetctl ssh cannot connect to it. Set public_ip");
        record = machine_record(daemon, url);
        agent_set_address(daemon->agent, record.address, record.hostname);
        options.record = &record;
        return membership_new(&daemon->membership, daemon->registry, &options, &listener);
}

void daemon_try_joining(Daemon *daemon) {
        const bool is_due = !daemon->membership && store_is_connected(daemon->store) &&
                            daemon_may_join(daemon);
        const int r = is_due ? become_member(daemon) : 0;

        if (r < 0) {
                log_line(LOG_ERR, "Cannot join the cluster: %s", strerror(-r));
                daemon_close(daemon, DAEMON_EXIT_AGAIN);
        }
}

int daemon_update_member(Daemon *daemon) {
        _cleanup_(refusals_done) Refusals unstarted = agent_list_unstarted(daemon->agent);
        char url[API_URL_BYTES];
        MachineRecord record;

        (void)daemon_find_address(daemon);
        daemon_update_network(daemon);
        if (!daemon->membership)
                return 0;

        record = machine_record(daemon, url);
        record.unstarted = unstarted;
        agent_set_address(daemon->agent, record.address, record.hostname);
        return membership_update(daemon->membership, &record, daemon->config->agent_ttl_us);
}

/* --- the store */

void daemon_note_removal(Daemon *daemon) {
        if (daemon->is_removed)
                return;
        daemon->is_removed = true;
        log_line(LOG_WARNING, "This machine was removed from the cluster: its key is revoked");
        daemon_stop_search(daemon);
        daemon_check_backups(daemon);
        agent_delete_copy(daemon->agent);
}

/* Passes the reason why the store is unreachable to the service manager; "" = it is reachable. */
static void note_trouble(Daemon *daemon, const char *why) {
        (void)snprintf(daemon->connection.trouble, sizeof(daemon->connection.trouble), "%s", why);
        daemon->status.is_outdated = true;
        if (*why && store_cause(daemon->store) == STORE_CAUSE_REVOKED)
                daemon_note_removal(daemon);
        if (*why)
                daemon_start_search(daemon);
}

static void on_connection(StoreListener *listener, bool is_connected, const char *detail) {
        Daemon *daemon = container_of(listener, Daemon, connection.listener);

        if (daemon->is_closing)
                return;

        detail = detail ?: "";
        if (is_connected)
                log_line(LOG_NOTICE, "Connected to %s: %s", daemon->backend.name, detail);
        else if (daemon->connection.was_connected)
                log_line(LOG_WARNING,
                         "Lost %s (%s); units keep running, the API answers 503 until it is back",
                         daemon->backend.name, detail);
        if (is_connected && daemon->membership) {
                membership_renew_early(daemon->membership);
                daemon_renew_address(daemon);
        }
        daemon_try_joining(daemon);
        if (daemon->is_closing)
                return;
        if (is_connected) {
                daemon->connection.was_connected = true;
                timer_clear(&daemon->connection.deadline);
                daemon_stop_search(daemon);
                daemon->is_removed = false;
        }
        strlist_done(&daemon->connection.unlogged);
        note_trouble(daemon, is_connected ? "" : detail);
        (void)snprintf(daemon->connection.endpoint, sizeof(daemon->connection.endpoint), "%s",
                       detail);
        update_available(daemon);
}

static void log_trouble(const Daemon *daemon, const char *why) {
        log_line(LOG_WARNING, "%s cannot be used: %s",
                 daemon->sqlite ? "The built-in store" : daemon->backend.name, why);
}

/* Logs why an endpoint fails. Right after the start the messages are delayed, since etcd may be
 * starting, too. */
static void on_trouble(StoreListener *listener, const char *why) {
        Daemon *daemon = container_of(listener, Daemon, connection.listener);

        if (daemon->is_closing)
                return;

        note_trouble(daemon, why);
        if (daemon->connection.was_connected || !timer_is_set(&daemon->connection.deadline) ||
            strlist_add(&daemon->connection.unlogged, why) < 0)
                log_trouble(daemon, why);
}

static void on_connect_deadline(LoopTimer *timer) {
        Daemon *daemon = container_of(timer, Daemon, connection.deadline);
        const StrList *servers = daemon_servers(daemon);

        log_line(
                LOG_WARNING,
                "The store cannot be reached yet (%s%s); units run, the API answers 503. Still trying",
                servers->items[0], servers->n_items > 1 ? " and others" : "");
        for (size_t i = 0; i < daemon->connection.unlogged.n_items; i++)
                log_trouble(daemon, daemon->connection.unlogged.items[i]);
        strlist_done(&daemon->connection.unlogged);
        daemon_start_search(daemon);
}

void daemon_start_member(Daemon *daemon) {
        daemon->connection.listener.on_trouble = on_trouble;
        store_listen(daemon->store, &daemon->connection.listener, on_connection);
        daemon->connection.deadline.fn = on_connect_deadline;

        /* An error in the built-in store's file is not transient, so it is logged at once. */
        if (!daemon->sqlite)
                timer_set_in(daemon->loop, &daemon->connection.deadline, MEMBER_TIMEOUT_US);
}

/* SPDX-License-Identifier: Apache-2.0 */

/* Connects agent/network/ to fleet-net, through the files of machine/network.h.
 *
 * While the network is off, none of this exists. It begins if the machine has such files, if the store
 * has a network when the daemon connects, or with a survey. */

#include "agent/network/network.h"

#include <sys/stat.h>
#include <unistd.h>

#include "fleetd/daemon-private.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/host/files/directory-watch.h"
#include "lib/host/systemd/systemd.h"
#include "machine/network.h"

enum { CLUSTER_MAX_WORDS_BYTES = 64 * 1024 };

struct DaemonNetwork {
        Daemon *daemon; /* borrowed */
        Network *network;
        DirectoryWatch watch;
        int error; /* of the last attempt to write the plan */
};

/* ---- the files */

static void read_report(DaemonNetwork *self) {
        _cleanup_(tunnel_record_done) TunnelRecord report = { 0 };

        /* After a failure, the plan is given again, and the report read again. */
        if (network_file_read(NETWORK_REPORT_PATH, &tunnel_record_schema, &report, NULL) == 0)
                (void)network_set_report(self->network, &report);
}

static void on_file(DirectoryWatch *watch, const char *name) {
        if (!name)
                directory_watch_stop(watch);
        if (!name || streq(name, NETWORK_REPORT_NAME))
                read_report(container_of(watch, DaemonNetwork, watch));
}

static int refuse_plan(DaemonNetwork *self, const NetworkPlan *plan) {
        TunnelRecord report = { plan->network.since_s, plan->network.stage, .asked = plan->asked };

        if (report.stage != NETWORK_OFF)
                report.fault =
                        "its fleetd has systemd_user, so it cannot change the machine's routes";
        return network_set_report(self->network, &report);
}

static int on_plan(const NetworkPlan *plan, void *userdata) {
        DaemonNetwork *self = userdata;
        int r = 0;

        if (self->daemon->config->systemd_user)
                return refuse_plan(self, plan);

        (void)mkdir(NETWORK_DIRECTORY, 0755);
        if (!self->watch.is_on)
                r = directory_watch_start(&self->watch, self->daemon->loop, NETWORK_DIRECTORY,
                                          on_file);
        r = network_file_write(NETWORK_PLAN_PATH, &network_plan_schema, plan) ?: r;
        if (r < 0 && r != self->error)
                log_line(LOG_ERR, "Cannot give fleet-net its plan in " NETWORK_DIRECTORY ": %s",
                         strerror(-r));
        self->error = r;
        read_report(self);
        return host_systemd_start_own(self->daemon->host, "fleet-net.service") ?: r;
}

/* ---- the daemon's side */

static void on_fault(void *userdata) {
        const DaemonNetwork *self = userdata;

        /* If memory runs out, the record is corrected by its next update. */
        (void)daemon_update_member(self->daemon);
}

static void on_end(void *userdata) {
        Daemon *daemon = ((const DaemonNetwork *)userdata)->daemon;

        daemon_stop_network(daemon);
        daemon_free_network(daemon);
        if (!daemon->config->systemd_user)
                (void)file_remove_tree(NETWORK_DIRECTORY);
}

static int add_port(ClearPorts *ports, const char *name, const char *url) {
        const char *scheme = strstr(url, "://"), *host = scheme ? scheme + strlen("://") : url;
        AddressParts parts;

        if (!address_split(host, strcspn(host, "/"), &parts) || parts.port == 0)
                return 0;
        return clear_ports_add(ports, name, parts.port);
}

static int list_ports(const Daemon *daemon, ClearPorts *ports) {
        const StrList *store = daemon->sqlite ? &daemon->config->store_listen
                                              : daemon_servers(daemon);
        int r = 0;

        for (size_t i = 0; r == 0 && i < store->n_items; i++)
                r = add_port(ports, "store", store->items[i]);
        return r ?: add_port(ports, "api", daemon->config->api_listen);
}

void daemon_update_network(Daemon *daemon) {
        const char *address = daemon_address(daemon);
        NetworkMember member = { .lease = daemon_why_closed(daemon) ? 0 : daemon_lease(daemon),
                                 .hostname = daemon->identity->hostname,
                                 .lacks_store = !store_is_connected(daemon->store) };
        int r;

        if (!daemon->network || daemon->is_closing)
                return;
        if (address && address_is_reachable(address))
                member.address = address;
        r = list_ports(daemon, &member.ports)
                    ?: network_set_member(daemon->network->network, &member);
        clear_ports_done(&member.ports);
        if (r < 0)
                log_line(LOG_ERR, "Cannot update this machine in the network: %s", strerror(-r));
}

static bool shares_word(const char *words, const char *others) {
        _cleanup_(freep) char *copy = strdup(words ?: "");

        for (char *rest = copy, *word; (word = strsep(&rest, " "));)
                if (*word && text_has_word(others, word))
                        return true;
        return false;
}

/* A plan from another cluster must not be taken for what a restore of this one has lost. */
static int load_known(Daemon *daemon, NetworkPlan *known) {
        _cleanup_(buf_done) Buf cluster = buf_make(CLUSTER_MAX_WORDS_BYTES);
        Diag diag = { 0 };
        int r = daemon->config->systemd_user ? -ENOENT : network_plan_load(known, &diag);

        if (r < 0 && r != -ENOENT)
                log_line(LOG_WARNING, "The network waits for the store: %s", diag_cause(&diag, r));
        r = daemon_name_cluster(daemon, &cluster);
        if (!shares_word(known->cluster, cluster.data) ||
            !streq_optional(known->machine, daemon->identity->machine))
                network_plan_done(known);
        free_text(TAKE(known->machine));
        free_text(TAKE(known->cluster));
        return r ?: text_copy(daemon->identity->machine, &known->machine)
                       ?: text_copy(cluster.data, &known->cluster);
}

static void begin(Daemon *daemon) {
        _cleanup_(network_plan_done) NetworkPlan known = { 0 };
        _cleanup_(freep) DaemonNetwork *self = calloc(1, sizeof(*self));
        const NetworkOptions options = { daemon->registry, on_plan, on_fault, on_end, self };
        int r = self ? load_known(daemon, &known) : -ENOMEM;

        r = r ?: network_new(&self->network, &options, &known);
        if (r != 0) {
                log_line(LOG_ERR,
                         "Cannot take part in the network: %s. Run 'systemctl restart fleet'",
                         strerror(-r));
                return;
        }
        self->daemon = daemon;
        daemon->network = TAKE(self);
        daemon_update_network(daemon);
}

void daemon_start_network(Daemon *daemon) {
        if (!daemon->config->systemd_user && !daemon->hardware.has_changed &&
            (access(NETWORK_DIRECTORY, F_OK) == 0 ||
             access(state_path(STATE_NETWORK).text, F_OK) == 0))
                begin(daemon);
}

void daemon_on_network(DoctorNetworkCause cause, int64_t revision, void *userdata) {
        Daemon *daemon = userdata;

        if (daemon->is_closing || daemon->hardware.has_changed)
                return;
        if (!daemon->network && cause != DOCTOR_NETWORK_RUN)
                begin(daemon);
        if (daemon->network && cause != DOCTOR_NETWORK_FOUND)
                network_survey(daemon->network->network, revision);
}

const char *daemon_network_fault(const Daemon *daemon) {
        return daemon->network ? network_fault(daemon->network->network) : NULL;
}

void daemon_stop_network(Daemon *daemon) {
        if (!daemon->network)
                return;
        network_stop(daemon->network->network);
        directory_watch_stop(&daemon->network->watch);
}

void daemon_free_network(Daemon *daemon) {
        if (daemon->network)
                network_free(daemon->network->network);
        free(TAKE(daemon->network));
}

/* SPDX-License-Identifier: Apache-2.0 */

/* This daemon's report in a doctor run: to the cluster when it asks (agent/requests/doctor.h), and over
 * its own API, even without a store. The record that asks for a report also signals reboot requests. */

#include <stdio.h>
#include <sys/param.h>
#include <sys/statvfs.h>

#include "agent/queries.h"
#include "api/doctor/checks.h"
#include "fleetd/daemon-private.h"
#include "lib/base/system/file.h"
#include "lib/base/system/state.h"
#include "lib/host/files/data.h"

enum { ENTRY_FAULTS_MAX_BYTES = 8192 /* of one file */ };

/* What to do if the store refuses a certificate that was installed by hand; or NULL. */
static const char *certificate_remedy(Daemon *daemon) {
        Certificate certificates[CERTIFICATES_MAX];
        size_t n = daemon_certificates(daemon, US_PER_S, certificates);
        uint64_t now_s = env_wall_us(loop_env(daemon->loop)) / US_PER_S;

        FOREACH_IN_ARRAY (const Certificate, certificate, certificates, n)
                if (streq(certificate->path, daemon->config->etcd_certfile) &&
                    certificate->expires_s <= now_s && !daemon_renews(daemon, certificate->path))
                        return "its certificate has expired: renew it, and replace the file of etcd_certfile";
        return NULL;
}

static const char *full_remedy(const Daemon *daemon) {
        if (daemon->backend.member_servers.n_items > 0)
                return check_remedy_quota;
        if (daemon->sqlite)
                return "make room on the disk of the built-in store. This machine then joins by itself";
        /* This machine has not joined, so it does not know which kind of store it is connected to. */
        return "make room on the disk of the built-in store; or compact and defragment etcd, and run 'etcdctl alarm disarm'. This machine then joins by itself";
}

ApiObstacle daemon_obstacle(void *userdata) {
        Daemon *daemon = userdata;
        const ApiObstacle judged = daemon_explain(daemon, true);

        if (daemon_is_member(daemon))
                return (ApiObstacle){ 0 };
        if (judged.why)
                return judged;
        if (!store_is_connected(daemon->store))
                return (ApiObstacle){ .remedy = certificate_remedy(daemon),
                                      .is_replicated = daemon->backend.member_servers.n_items > 0 };

        switch (daemon_phase(daemon)) {
        case PHASE_ID_CONFLICT:
                (void)snprintf(daemon->status.why_out, sizeof(daemon->status.why_out),
                               "another machine with its ID is in the cluster: %s",
                               membership_id_conflict(daemon->membership));
                return (ApiObstacle){
                        daemon->status.why_out,
                        "if both were made from one image, give the clone an ID of its own: " MACHINE_NEW_ID_COMMAND
                };
        case PHASE_FULL:
                return (ApiObstacle){ "the store is full", full_remedy(daemon) };
        case PHASE_JOINING:
                if (*daemon->connection.trouble)
                        return (ApiObstacle){
                                daemon->connection.trouble,
                                "check this machine's etcd user, and its permissions for etcd_key_prefix"
                        };
                return (ApiObstacle){
                        .remedy =
                                "wait a few seconds; if it still has not joined, see journalctl -u fleet"
                };
        default:
                return (ApiObstacle){ 0 };
        }
}

/* Why this machine is not a working member of the cluster; NULL if it is one. Borrowed. */
static const char *why_out(Daemon *daemon) {
        const char *closed = daemon_why_closed(daemon);
        const char *obstacle = daemon_obstacle(daemon).why;

        if (obstacle)
                return obstacle;
        if (closed) {
                (void)snprintf(daemon->status.why_out, sizeof(daemon->status.why_out),
                               "the store is closed: %s", closed);
                return daemon->status.why_out;
        }
        if (daemon_lease(daemon) != 0)
                return NULL;
        return *daemon->connection.trouble ? daemon->connection.trouble
                                           : "it has not joined the cluster yet";
}

/* The address at which this daemon serves or uses a store with neither a client certificate nor a
 * password; or NULL. The loopback counts, since every user and service of the machine reaches it. A
 * client cannot tell whether the store demands what it presents. */
static const char *open_store(const Daemon *daemon) {
        const Config *config = daemon->config;
        const bool needs_certificate = *config->store_cafile && !config->store_admit_plain;

        if (config->store_listen.n_items > 0)
                return needs_certificate ? NULL : config->store_listen.items[0];
        if (!strstr(daemon->connection.endpoint, "://") || *config->etcd_username)
                return NULL;
        return begins_with(daemon->connection.endpoint, "https:") && *config->etcd_certfile
                       ? NULL
                       : daemon->connection.endpoint;
}

/* A report may outlive the next one, so its texts are in buffers that are never freed. As static
 * arrays, they would cost each daemon a page. Returns NULL without memory. */
static char *lasting_buffer(char **buffer, size_t n_bytes) {
        *buffer = *buffer ?: malloc(n_bytes);
        return *buffer;
}

/* Returns the etcdctl command with which root reaches the store from this machine; NULL for a built-in
 * store that is not served. */
static const char *etcdctl(const Daemon *daemon) {
        constexpr size_t TEXT_BYTES = 4 * (size_t)PATH_MAX;
        static char *buffer;
        char *text = lasting_buffer(&buffer, TEXT_BYTES);
        const Config *config = daemon->config;
        const char *cafile = daemon->sqlite ? config->store_cafile : config->etcd_cafile,
                   *certfile = daemon->sqlite ? config->store_certfile : config->etcd_certfile,
                   *keyfile = daemon->sqlite ? config->store_keyfile : config->etcd_keyfile;
        const char *const flags[][2] = { { "cacert", cafile },
                                         { "cert", certfile },
                                         { "key", keyfile },
                                         { "user", daemon->sqlite ? "" : config->etcd_username } };
        const char *own = daemon_address(daemon) ?: "127.0.0.1";
        ServeAddress served;
        int n;

        if (!text)
                return NULL;
        if (!daemon->sqlite)
                n = snprintf(text, TEXT_BYTES, "etcdctl --endpoints=%s",
                             daemon->connection.endpoint);
        else if (config->store_listen.n_items > 0 &&
                 serve_address_parse(config->store_listen.items[0], &served, NULL) == 0)
                n = snprintf(text, TEXT_BYTES, "etcdctl --endpoints=http%s://%s",
                             *certfile ? "s" : "",
                             address_join_port(served.is_loopback || address_is_here(served.host)
                                                       ? served.host
                                                       : own,
                                               served.port)
                                     .text);
        else
                return NULL;
        for (size_t i = 0; i < ELEMENTSOF(flags) && (size_t)n < TEXT_BYTES; i++)
                if (*flags[i][1])
                        n += snprintf(text + n, TEXT_BYTES - (size_t)n, " --%s=%s", flags[i][0],
                                      flags[i][1]);
        return text;
}

/* The faults that the proxy units (units/entry) report on this machine, or NULL. */
static const char *entry_faults(void) {
        static const char paths[][48] = { "/run/fleet-entry/faults",
                                          "/run/fleet-entry-certificates/faults" };
        static char *buffer;
        char *text = lasting_buffer(&buffer, ELEMENTSOF(paths) * ENTRY_FAULTS_MAX_BYTES + 1);
        char *end = text;

        for (size_t i = 0; text && i < ELEMENTSOF(paths); i++) {
                _cleanup_(freep) char *lines = NULL;

                if (file_read(paths[i], ENTRY_FAULTS_MAX_BYTES, &lines, NULL) == 0)
                        end = stpcpy(end, lines);
        }
        return end > text ? text : NULL;
}

unsigned daemon_count_entry_faults(void) {
        unsigned n = 0;

        for (const char *c = entry_faults(); c && *c; c++)
                n += *c != '\n' && (c[1] == '\n' || !c[1]);
        return n;
}

/* Full is what a copy of data leaves free. The built-in store's disk has a finding of its own. */
static void report_data_disk(ReportRecord *report) {
        enum { FREE_MIN_BYTES = 1000 * 1000 * 1000, FREE_MIN_DIVISOR = 20 };
        struct statvfs disk;

        if (report->state_fault || report->why || report->disk_percent > 0 ||
            statvfs(state_path(STATE_DATA).text, &disk) < 0 ||
            (uint64_t)disk.f_bavail * disk.f_frsize >=
                    MIN((uint64_t)disk.f_blocks * disk.f_frsize / FREE_MIN_DIVISOR, FREE_MIN_BYTES))
                return;
        report->state_fault = "the disk of /var/lib has hardly any room left for local data";
        report->state_remedy = "make room, or take a unit off the machine: fleetctl data move UNIT";
}

void daemon_report(ReportRecord *ret_report, void *userdata) {
        Daemon *daemon = userdata;
        const StateDisk disk = daemon_store_disk(daemon);
        const ApiObstacle judged = daemon_explain(daemon, false);
        /* A clone reads the schedule of its original, but gives up the units. */
        const bool is_clone = state_is_same_id(daemon_judge(daemon)) ||
                              daemon->hardware.has_changed;
        const AgentStats stats = agent_stats(daemon->agent);

        *ret_report = (ReportRecord){
                .hostname = daemon->identity->hostname,
                .address = daemon_address(daemon),
                .version = FLEET_VERSION,
                .store = daemon->connection.endpoint,
                .open_store = open_store(daemon),
                .why = why_out(daemon),
                .state_fault = judged.why,
                .state_remedy = judged.remedy,
                .resolver_fault = host_resolver_fault(daemon->host),
                .entry_faults = entry_faults(),
                .etcdctl = etcdctl(daemon),
                .lacks_address = address_is_elsewhere(daemon->config->public_ip),
                .is_host_lost = !host_is_ready(daemon->host),
                .n_units = is_clone ? stats.n_leaving : stats.n_units,
                .n_late = agent_count_late(daemon->agent),
        };
        if (disk.size_bytes > 0)
                ret_report->disk_percent = 100 * (disk.size_bytes - disk.free_bytes) /
                                           disk.size_bytes;
        report_data_disk(ret_report);
        daemon_report_access(daemon, ret_report);
        daemon_report_backups(daemon, ret_report);
}

/* Adds the engine's report, which a quick doctor run needs from the leader. Returns the lease. */
static int64_t on_doctor(ReportRecord *ret_report, void *userdata) {
        Daemon *daemon = userdata;
        const int64_t lease = daemon->membership ? membership_held_lease(daemon->membership) : 0;

        daemon_report(ret_report, daemon);
        if (lease != 0)
                engine_report(daemon->engine, ret_report);
        return lease;
}

int daemon_read_local(ApiLocal *ret_local, void *userdata) {
        Daemon *daemon = userdata;
        MachineRecord *machine = &ret_local->machine;

        if (!host_is_ready(daemon->host))
                return -EAGAIN;
        /* Otherwise the address is chosen when the machine joins. */
        if (!daemon->membership)
                (void)daemon_find_address(daemon);
        *machine = (MachineRecord){ .address = daemon_address(daemon),
                                    .hostname = daemon->identity->hostname,
                                    .version = FLEET_VERSION,
                                    .facts = daemon->identity->facts };
        if (address_api_url(daemon->config->api_listen, machine->address, ret_local->url))
                machine->api = ret_local->url;
        return agent_dump(daemon->agent, &ret_local->units, &ret_local->n_units);
}

int daemon_measure(Usages *ret_usages, void *userdata) {
        const Daemon *daemon = userdata;

        return agent_usages(daemon->agent, "/", daemon->config->systemd_user, ret_usages);
}

static void on_notified(void *userdata) {
        Daemon *daemon = userdata;
        const RebootOptions options = {
                .registry = daemon->registry,
                .host = daemon->host,
                .machine = daemon->identity->machine,
                .boot_id = daemon->identity->boot_id,
                .needed_path = "/run/reboot-required",
                .ready_path = daemon->runtime->reboot_path,
                .has_store = daemon->sqlite,
        };

        data_wake_transfers(daemon->runtime->data_directory);
        if (daemon->reboot || reboot_new(&daemon->reboot, &options) == 0)
                reboot_check(daemon->reboot);
}

int daemon_start_doctor(Daemon *daemon) {
        const DoctorSource source = { .fill = on_doctor,
                                      .measure = daemon_measure,
                                      .on_notify = on_notified,
                                      .on_network = daemon_on_network,
                                      .userdata = daemon };

        return doctor_new(&daemon->doctor, daemon->registry, daemon->identity->machine, &source);
}

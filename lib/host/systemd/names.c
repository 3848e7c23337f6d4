/* SPDX-License-Identifier: Apache-2.0 */

/* fleet's names, for single services and for the whole machine.
 *
 * systemd starts the resolver with the first unit that wants it, and restarts its process. But it
 * does not try again if the socket cannot be bound, or after a stop by hand. So this file starts
 * the resolver whenever it may be down and something needs it. If that job fails, the result is
 * reported as the resolver's fault. */

#include <arpa/inet.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/backoff.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/log.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/host/files/drop-in.h"
#include "lib/host/files/generated.h"
#include "lib/host/files/origin.h"
#include "lib/host/systemd/state.h"
#include "lib/host/systemd/systemd.h"
#include "lib/unit/options/names.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/span.h"

enum { OWNER_MAX_BYTES = 128 };
constexpr uint64_t RETRY_MIN_US = US_PER_S;
constexpr uint64_t RETRY_MAX_US = 8 * US_PER_S;

static const char port_owner_path[] = "/run/fleet/dns-port-owner"; /* units/fleet-dns.socket.in */
static const char host_service[] = "fleet-host-names.service";
static const char host_service_directory[] =
        "/run/fleet-host-names"; /* exists while host_service is active */

/* Uses Wants= rather than Requires=, since a restart of the resolver must not stop the unit. */
#define DROP_IN                                                                  \
        "# Written by fleet: the unit has Names= or WaitFor= (fleet.unit(5)).\n" \
        "[Unit]\n"                                                               \
        "Wants=fleet-dns.service fleet-names.service\n"                          \
        "After=fleet-dns.service fleet-names.service\n"                          \
        "[Service]\n"                                                            \
        "BindReadOnlyPaths=" NAMES_DIRECTORY "/resolv.conf:/etc/resolv.conf\n"

/* Hides the sockets of systemd-resolved and nscd, which glibc prefers to resolv.conf. The "-" is there
 * because the mount sources exist only if the machine has the folders to hide. */
#define HIDE_SOCKETS                                                            \
        "BindReadOnlyPaths=-" NAMES_DIRECTORY "/resolve:/run/systemd/resolve\n" \
        "BindReadOnlyPaths=-" NAMES_DIRECTORY "/nscd:/run/nscd\n"

/* A service's own root has none of the machine's sockets, and may have no room for mount points. */
static bool has_own_root(const UnitFile *file) {
        return unit_file_has_any(file, "Service", "RootDirectory", "RootImage", NULL);
}

int systemd_names_admit(const HostSystemd *host, const UnitFile *file, Diag *why) {
        if (!host->use_user_manager || !file || names_wish(file) != NAMES_REQUIRED)
                return 0;
        return diag_set(
                why, HOST_E_LOAD,
                "Names=true needs the system's service manager, and this machine has systemd_user=true");
}

/* Sets HostUnit.needs_resolver. `generated` is the text of a Quadlet service, which has the Wants= in
 * its own file (programs/quadlet/names.c); NULL for other units, which have it in a drop-in. */
static void note_need(const HostSystemd *host, HostEntry *entry, const char *generated) {
        entry->unit.needs_resolver =
                generated ? strstr(generated, "\nWants=fleet-dns.service\n") != NULL
                          : drop_in_exists(host->link_directory, entry->unit.name, names_drop_in);
}

/* The service of a container or pod writes its address into the folder "addresses", which is next
 * to the folder of attached files. */
static int locate_recorded(const HostSystemd *host, const char *name, const char *suffix,
                           char ret_path[PATH_MAX]) {
        const char *files = host->files_directory;
        const char *last = files ? strrchr(files, '/') : NULL;
        QuadletName room;

        if (!last || path_format(ret_path, "%.*s/addresses/%s%s", (int)(last - files), files,
                                 quadlet_service(name, &room), suffix) < 0)
                return -ENOENT;
        return 0;
}

int systemd_names_bind(const HostSystemd *host, const char *name, const char *text,
                       const UnitFile *file) {
        const char *generated = text && generated_is_of(text, NULL) ? text : NULL;
        HostEntry *entry = host_entry_find(&host->base, name);
        const char *drop_in = NULL;
        char path[PATH_MAX];
        int r;

        if (!text && locate_recorded(host, name, ENDPOINT_NETWORK_SUFFIX, path) == 0)
                (void)unlink(path);
        if (host->use_user_manager)
                return 0;
        if (file && !generated && streq_optional(strrchr(name, '.'), ".service") &&
            names_are_given(file))
                drop_in = has_own_root(file) ? DROP_IN : DROP_IN HIDE_SOCKETS;
        r = drop_in_set(host->link_directory, name, names_drop_in, drop_in);
        if (entry)
                note_need(host, entry, generated);
        return r;
}

static int read_recorded(const Host *base, const char *name, const char *suffix, char **ret_text) {
        char path[PATH_MAX];

        return locate_recorded(systemd_of(base), name, suffix, path)
                       ?: file_read(path, SPAN_JOINED_MAX * SPAN_MEMBER_BYTES, ret_text, NULL);
}

/* The link is made before the address is recorded. A start under fleet 2.4.0 has left none. */
HostListening systemd_names_listener(const Host *base, const char *name, uint16_t port) {
        char path[PATH_MAX], address[INET6_ADDRSTRLEN];
        struct stat status;

        if (locate_recorded(systemd_of(base), name, ENDPOINT_NETWORK_SUFFIX, path) < 0 ||
            (systemd_names_address(base, name, address) == 0 && lstat(path, &status) < 0))
                return HOST_LISTENING_UNKNOWN;
        return listener_find_in(path, port);
}

int systemd_names_networks(const Host *base, const char *name, StrList *lines) {
        _cleanup_(freep) char *text = NULL;
        int r = read_recorded(base, name, SPAN_MEMBERS_SUFFIX, &text);

        for (char *rest = text, *line; r == 0 && (line = strsep(&rest, "\n"));)
                r = strlist_add(lines, line);
        return r == -ENOMEM ? r : 0;
}

int systemd_names_bridge(const Host *base, const char *name, Forwards *ret_forwards) {
        _cleanup_(freep) char *text = NULL;
        const int r = read_recorded(base, name, FORWARDS_SUFFIX, &text);

        return r < 0 ? r : forwards_parse(text, ret_forwards);
}

int systemd_names_address(const Host *base, const char *name, char ret_address[INET6_ADDRSTRLEN]) {
        _cleanup_(freep) char *text = NULL;
        const int r = read_recorded(base, name, "", &text);
        const char *address;

        if (r < 0)
                return r;
        address = text_trim(text);
        if (!address_is_numeric(address))
                return -EBADMSG;
        (void)snprintf(ret_address, INET6_ADDRSTRLEN, "%s", address);
        return 0;
}

/* Requests a job in the mode "fail", so that it never cancels the jobs of a shutdown. */
static int ask_job(HostSystemd *host, const char *method, const char *name,
                   sd_bus_message_handler_t on_reply) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        int r = systemd_manager_call(host, &call, method, "ss", name, "fail");

        return r < 0 ? r
                     : sd_bus_call_async(host->bus, NULL, call, on_reply, host,
                                         SYSTEMD_CALL_TIMEOUT_US);
}

static int on_own_job(sd_bus_message *, void *, sd_bus_error *) {
        return 0;
}

int host_systemd_start_own(Host *base, const char *name) {
        const int r = host_is_ready(base) ? ask_job(systemd_of(base), "StartUnit", name, on_own_job)
                                          : -ENOTCONN;

        return r < 0 ? r : 0;
}

/* The resolver */

/* Takes ownership of `fault` (NULL = none), and reports the affected units if it has changed. */
static void set_fault(HostSystemd *host, char *fault) {
        _cleanup_(freep) char *former = host->base.resolver_fault;

        host->base.resolver_fault = fault;
        if (!fault)
                host->n_resolver_tries = 0;
        if (streq_optional(fault, former))
                return;
        if (fault)
                log_line(LOG_ERR, "Names do not resolve, because %s", fault);
        FOREACH_IN_MAP (HostEntry, entry, &host->base.units, unit.node)
                if (entry->unit.needs_resolver && *entry->unit.load)
                        host_entry_changed(&host->base, entry);
}

/* A failed unit counts only while the resolver has a fault, which may have caused the failure and must
 * stay its reason. So failed units do not keep a working resolver from being stopped as unneeded. */
static bool is_resolver_needed(const HostSystemd *host) {
        FOREACH_IN_MAP (const HostUnit, unit, &host->base.units, node)
                if (unit->needs_resolver &&
                    (streq(unit->active, "failed") ? host->base.resolver_fault != NULL
                                                   : !streq(unit->active, "inactive")))
                        return true;
        return host->has_names && access(host_service_directory, F_OK) == 0;
}

static void on_resolver_timer(LoopTimer *timer);

static void start_resolver_later(HostSystemd *host) {
        host->resolver_timer.fn = on_resolver_timer;
        if (!timer_is_set(&host->resolver_timer))
                timer_set_in(host->base.loop, &host->resolver_timer,
                             backoff_us(host->n_resolver_tries, RETRY_MIN_US, RETRY_MAX_US));
}

static int on_resolver_job(sd_bus_message *reply, void *userdata, sd_bus_error *) {
        const sd_bus_error *error = sd_bus_message_get_error(reply);

        if (systemd_reply_is_void(userdata) || !error)
                return 0;
        /* Only masking is a fault. Other errors, such as a conflict with a stop, are temporary. */
        if (sd_bus_error_has_name(error, "org.freedesktop.systemd1.UnitMasked"))
                set_fault(
                        userdata,
                        strdup(NAMES_REASON
                               "it is masked; run 'systemctl unmask fleet-dns.socket fleet-dns.service'"));
        start_resolver_later(userdata);
        return 0;
}

static void on_resolver_timer(LoopTimer *timer) {
        HostSystemd *host = container_of(timer, HostSystemd, resolver_timer);

        if (host->connection != SYSTEMD_CONNECTION_READY || host->use_user_manager)
                return;
        if (!is_resolver_needed(host)) {
                set_fault(host, NULL);
                return;
        }
        host->n_resolver_tries++;
        if (ask_job(host, "StartUnit", systemd_resolver, on_resolver_job) < 0)
                start_resolver_later(host);
}

/* Returns a reason that names the program on port 53; NULL if the last bind did not find it taken. */
static char *explain_port(void) {
        _cleanup_(freep) char *owner = NULL;

        if (file_read(port_owner_path, OWNER_MAX_BYTES, &owner, NULL) < 0)
                return NULL;
        return text_format(
                NAMES_REASON
                "%s has port 53; have it listen only on its own addresses (for dnsmasq, add the line bind-dynamic)",
                owner);
}

void systemd_names_on_resolver(HostSystemd *host, const char *active) {
        if (STREQ_ANY(active, "inactive", "failed"))
                start_resolver_later(host);
}

void systemd_names_on_job(HostSystemd *host, const char *name, const char *result) {
        const HostUnit *unit = host_entry_unit(&host->base, name);

        if (!streq(name, systemd_resolver)) {
                /* A masked resolver gets no job that could fail, so check after its users' jobs. */
                if ((unit && unit->needs_resolver) || streq(name, host_service))
                        start_resolver_later(host);
        } else if (systemd_job_succeeded(result))
                set_fault(host, NULL);
        else {
                if (!streq(result, "canceled"))
                        set_fault(
                                host,
                                explain_port()
                                        ?: strdup(NAMES_REASON
                                                  "see 'journalctl -u fleet-dns.socket -u fleet-dns'"));
                start_resolver_later(host);
        }
}

void systemd_names_clear(HostSystemd *host) {
        timer_clear(&host->resolver_timer);
        free(TAKE(host->base.resolver_fault));
}

/* fleet's names for the whole machine (host_names) */

static int on_answer(sd_bus_message *reply, void *userdata, sd_bus_error *) {
        const sd_bus_error *error = sd_bus_message_get_error(reply);

        if (!systemd_reply_is_void(userdata) && error)
                log_line(LOG_ERR, "Cannot apply host_names: %s", error->message ?: error->name);
        return 0;
}

static void set_for_host(HostSystemd *host) {
        int r;

        if (host->use_user_manager && host->has_names)
                log_line(LOG_WARNING, "host_names has no effect with systemd_user");
        if (host->use_user_manager || host->is_given ||
            (!host->has_names && access(host_service_directory, F_OK) < 0))
                return;

        r = ask_job(host, host->has_names ? "StartUnit" : "StopUnit", host_service, on_answer);
        if (r < 0)
                log_line(LOG_ERR, "Cannot apply host_names: %s", strerror(-r));
}

static void adopt_unit(const HostSystemd *host, HostEntry *entry) {
        _cleanup_(freep) char *generated = NULL;

        if (host_origin_of(&host->base, entry->unit.name))
                (void)unit_directory_read(&host->directory, entry->unit.name, &generated, NULL);
        note_need(host, entry, generated);
}

void systemd_names_connect(HostSystemd *host) {
        if (!host->is_adopted && !host->use_user_manager) {
                /* Otherwise the units would be reported as healthy until the next try fails. */
                if (!host->base.resolver_fault)
                        host->base.resolver_fault = explain_port();
                FOREACH_IN_MAP (HostEntry, entry, &host->base.units, unit.node)
                        adopt_unit(host, entry);
        }
        set_for_host(host);
        on_resolver_timer(&host->resolver_timer);
}

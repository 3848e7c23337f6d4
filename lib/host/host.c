/* SPDX-License-Identifier: Apache-2.0 */

/* The front-end of the host: what every backend has in common. Requests are in requests.c, and the
 * map of units is in entries.c.
 *
 * The front-end knows nothing of files or systemd.
 */

#include "lib/host/host.h"

#include <assert.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/collections/pool.h"
#include "lib/host/facts.h"
#include "lib/host/files/origin.h"
#include "lib/host/files/secret-files.h"
#include "lib/host/front.h"
#include "lib/unit/quadlet.h"

/* Start and close */

static void host_on_finish(LoopDeferred *deferred) {
        Host *host = container_of(deferred, Host, finish);

        assert(host->n_pending == 0);

        host_report_changes(host);
        host->closed(host->closed_userdata);
}

static void host_on_answer(LoopDeferred *deferred) {
        Host *host = container_of(deferred, Host, answer);

        TAKE(host->on_end)(host->end, host->end_userdata);
}

void host_end_is(Host *host, HostEnd end) {
        if (!host->on_end || host->is_closing)
                return;

        host->end = end;
        loop_defer(host->loop, &host->answer);
}

void host_ask_end(Host *host, void (*on_end)(HostEnd end, void *userdata), void *userdata) {
        assert(!host->on_end);

        host->on_end = on_end;
        host->end_userdata = userdata;
        if (host_is_ready(host))
                host->vtable->ask_end(host);
        else
                host_end_is(host, HOST_END_UNKNOWN);
}

void host_init(Host *host, Loop *loop, const HostVtable *vtable) {
        uint64_t seed;

        assert(vtable->op_bytes >= sizeof(HostOp) && vtable->entry_bytes >= sizeof(HostEntry));

        env_random_bytes(loop_env(loop), &seed, sizeof(seed));
        host->vtable = vtable;
        host->loop = loop;
        host->units = (HashMap){ .seed = seed, .is_pooled = true };
        host->origins = hash_map_make(seed);
        host->queues = hash_map_make(seed);
        host->begin.fn = host_on_begin;
        host->report.fn = host_on_report;
        host->finish.fn = host_on_finish;
        host->answer.fn = host_on_answer;
}

int host_start(Host *host, const HostListener *listener) {
        int r;

        assert(!host->is_started && !host->is_closing);
        assert(listener->on_unit && listener->on_ready);

        host->listener = *listener;
        r = host->vtable->start(host);
        host->is_started = r >= 0;
        return r;
}

bool host_is_ready(const Host *host) {
        return host->is_ready && host->is_ready_reported && !host->is_closing;
}

void host_ping(Host *host) {
        if (host_is_ready(host) && host->pinged_us == 0 && host->vtable->ping)
                host->vtable->ping(host);
}

const char *host_why_no_reboot(const Host *host) {
        return host->owns_machine ? NULL : "its fleetd uses the systemd of a user (systemd_user)";
}

int host_reboot(Host *host, void (*refused)(const char *why, void *userdata), void *userdata) {
        if (!host->owns_machine)
                return -EOPNOTSUPP;
        if (!host_is_ready(host))
                return -ENOTCONN;

        host->reboot_refused = refused;
        host->reboot_userdata = userdata;
        return host->vtable->reboot(host);
}

uint64_t host_silence_us(const Host *host) {
        return host->pinged_us > 0 ? loop_now_us(host->loop) - host->pinged_us : 0;
}

uint64_t host_count_auto_restarts(const Host *host) {
        return host->n_auto_restarts;
}

const HostUnit *host_entry_unit(const Host *host, const char *name) {
        HostEntry *entry = host_entry_find(host, name);

        return entry ? &entry->unit : NULL;
}

const HostUnit *host_find(const Host *host, const char *name) {
        HostOrigin *origin = host_origin_find(host, name);

        if (origin)
                return host_origin_show(host, origin);
        return host_origin_of(host, name) ? NULL : host_entry_unit(host, name);
}

const char *host_check_reason(const Host *host, const char *name) {
        const HostUnit *unit = host_find(host, name);
        QuadletName room;

        if (!unit || unit->check != HOST_CHECK_FAILING)
                return NULL;
        return host->vtable->check_reason(host, quadlet_service(name, &room));
}

const char *host_resolver_fault(const Host *host) {
        return host->resolver_fault;
}

char *host_check_last_failure(const Host *host, const char *name) {
        QuadletName room;

        return host->vtable->last_failure
                       ? host->vtable->last_failure(host, quadlet_service(name, &room))
                       : NULL;
}

void host_renew_check(Host *host, const char *name) {
        QuadletName room;

        if (host->vtable->renew_check)
                host->vtable->renew_check(host, quadlet_service(name, &room));
}

HostListening host_find_listener(const Host *host, int family, uint16_t port, bool is_udp) {
        return host->vtable->find_listener ? host->vtable->find_listener(host, family, port, is_udp)
                                           : HOST_LISTENING_UNKNOWN;
}

HostListening host_find_inner_listener(const Host *host, const char *name, uint16_t port) {
        return host->vtable->find_inner_listener
                       ? host->vtable->find_inner_listener(host, name, port)
                       : HOST_LISTENING_UNKNOWN;
}

int host_read(const Host *host, const char *name, UnitFile **ret_file) {
        _cleanup_(freep) char *text = NULL;
        size_t n_bytes;
        int r = host_origin_read(host, name, &text, &n_bytes);

        return r < 0 ? r : unit_file_parse(text, n_bytes, ret_file, NULL);
}

int host_guard_until(Host *host, uint64_t until_us) {
        return host->vtable->guard_until(host, until_us);
}

uint64_t host_guarded_until_us(const Host *host) {
        return host->vtable->guarded_until_us(host);
}

int host_unit_address(const Host *host, const char *name, char ret_address[INET6_ADDRSTRLEN]) {
        *ret_address = '\0';
        return host->vtable->address(host, name, ret_address);
}

bool host_unit_bridge(const Host *host, const char *name, Forwards *ret_forwards) {
        *ret_forwards = (Forwards){ 0 };
        return host->vtable->bridge && host->vtable->bridge(host, name, ret_forwards) == 0;
}

int host_unit_networks(const Host *host, const char *name, StrList *lines) {
        return host->vtable->networks ? host->vtable->networks(host, name, lines) : 0;
}

int host_set_domain_check(Host *host, const char *name, bool is_on) {
        return host->vtable->set_domain_check ? host->vtable->set_domain_check(host, name, is_on)
                                              : 0;
}

char *host_resolve_alias(const Host *host, const char *name) {
        return host->vtable->resolve_alias ? host->vtable->resolve_alias(host, name) : NULL;
}

uint64_t host_stamp_us(const Host *host, const char *name) {
        return host->vtable->stamp_us(host, name);
}

int host_set_stamp(Host *host, const char *name, uint64_t wall_us) {
        return host->vtable->set_stamp(host, name, wall_us);
}

void host_close(Host *host, void (*closed)(void *userdata), void *userdata) {
        assert(!host->is_closing);

        host->is_closing = true;
        host->closed = closed;
        host->closed_userdata = userdata;
        loop_defer_cancel(&host->answer);
        host_end_all(host, -ECANCELED, "fleetd is disconnecting from the service manager");
        host->vtable->close(host);
        /* `finish` runs after the requests' callbacks, which were deferred first. */
        loop_defer(host->loop, &host->finish);
}

Host *host_free(Host *host) {
        if (!host)
                return NULL;

        assert(!host->is_started || host->is_closing);
        assert(host->n_pending == 0);

        host->is_closing = true;
        loop_defer_cancel(&host->begin);
        loop_defer_cancel(&host->report);
        loop_defer_cancel(&host->finish);
        loop_defer_cancel(&host->answer);
        host_report_changes(host);
        FOREACH_IN_MAP_SAFE (HostEntry, entry, &host->units, unit.node) {
                host_facts_done(&entry->unit);
                host_unit_forget_relations(&entry->unit);
                pool_release(entry);
        }
        hash_map_done(&host->units);
        hash_map_free_all(&host->origins);
        hash_map_done(&host->queues);
        host->vtable->free(host);
        return NULL;
}

bool host_has_secret(const Host *host, const char *name, const SecretUse *use) {
        char path[PATH_MAX];
        QuadletName room;

        return host->vtable->files_directory &&
               access(secret_files_path(host->vtable->files_directory(host),
                                        quadlet_service(name, &room), use, path),
                      F_OK) == 0;
}

int host_put_secret(const Host *host, const char *name, const SecretUse *use, const void *value,
                    size_t n_bytes, Diag *diag) {
        QuadletName room;

        if (!host->vtable->files_directory)
                return 0;
        return secret_files_put(host->vtable->files_directory(host), quadlet_service(name, &room),
                                use, value, n_bytes, diag);
}

void host_drop_secrets(const Host *host, const char *name) {
        QuadletName room;
        const char *service = quadlet_service(name, &room);

        /* If a service of this name is loaded, the secrets may belong to another unit: keep them. */
        if (host->vtable->files_directory && !host_entry_find(host, service))
                secret_files_tidy(host->vtable->files_directory(host), service, NULL);
}

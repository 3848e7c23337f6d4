/* SPDX-License-Identifier: Apache-2.0 */

/* The front-end of the host: what every backend has in common.
 *
 * A request becomes an operation (HostOp) in the queue of its unit's name. The first operation of a
 * queue begins from the loop, together with all others that became first in the same turn, so that
 * a backend can batch them; the next one begins when it has ended. An operation that ends leaves
 * its queue at once, and its callback runs in the next turn. A queue exists only while it holds
 * operations, so an idle unit costs only its entry in the map.
 *
 * Changed units are collected and reported once per turn, always before a request that ended
 * because of the change. A vanished unit stays in memory until that was reported. No callback of
 * the host's user ever runs from the stack of a backend.
 *
 * The front-end knows nothing of files or systemd.
 */

#include "lib/host/host.h"

#include <assert.h>
#include <stdarg.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/collections/pool.h"
#include "lib/base/text.h"
#include "lib/host/backend.h"
#include "lib/host/facts.h"
#include "lib/host/files/origin.h"
#include "lib/host/files/secret-files.h"
#include "lib/unit/quadlet.h"

const char *host_op_name(const HostOp *op) {
        assert(op->queue);

        return op->queue->node.key;
}

static HostOp *queue_first(const HostQueue *queue) {
        return container_of_optional(list_first(&queue->ops), HostOp, node);
}

static HostQueue *queue_find(const Host *host, const char *name) {
        return container_of_optional(hash_map_get(&host->queues, name), HostQueue, node);
}

HostOp *host_op_find(const Host *host, const char *name) {
        const HostQueue *queue = queue_find(host, name);
        HostOp *op = queue ? queue_first(queue) : NULL;

        return op && op->has_begun ? op : NULL;
}

/* Units, and reporting their changes */

HostEntry *host_entry_find(const Host *host, const char *name) {
        return container_of_optional(hash_map_get(&host->units, name), HostEntry, unit.node);
}

int host_entry_add(Host *host, const char *name, HostEntry **ret_entry) {
        size_t name_bytes = strlen(name) + 1;
        HostEntry *entry;
        int r;

        /* The name is stored right after the entry, which saves a second allocation. */
        entry = pool_allocate(host->vtable->entry_bytes + name_bytes);
        if (!entry)
                return -ENOMEM;

        entry->unit.name = memcpy((char *)entry + host->vtable->entry_bytes, name, name_bytes);
        entry->unit.load = entry->unit.active = entry->unit.sub = "";
        r = hash_map_put(&host->units, &entry->unit.node, entry->unit.name);
        if (r < 0) {
                pool_release(entry);
                return r;
        }

        *ret_entry = entry;
        return 0;
}

void host_entry_changed(Host *host, HostEntry *entry) {
        if (host->is_closing)
                return;

        list_append_once(&host->changed, &entry->changed);
        loop_defer(host->loop, &host->report);
}

static bool state_assign(const char **slot, const char *state) {
        if (!state || streq(*slot, state))
                return false;

        *slot = state;
        return true;
}

bool host_unit_is_restarting(const HostUnit *unit) {
        return begins_with(unit->sub, "auto-restart"); /* systemd 254 adds "auto-restart-queued" */
}

void host_entry_set_states(Host *host, HostEntry *entry, const char *load, const char *active,
                           const char *sub) {
        bool was_restarting = host_unit_is_restarting(&entry->unit);
        const HostPhase former = host_unit_phase(&entry->unit);
        bool is_changed = false;

        assert(!entry->unit.is_gone);

        if (state_assign(&entry->unit.active, active)) {
                is_changed = true;
                entry->unit.has_timed_out = false;
                entry->unit.has_finished = former == HOST_PHASE_RUNNING &&
                                           streq(active, "inactive") &&
                                           !entry->unit.was_interrupted;
                entry->unit.is_restart_queued = was_restarting && entry->unit.has_job &&
                                                streq(active, "inactive");
                if (STREQ_ANY(active, "activating", "active"))
                        entry->unit.was_interrupted = entry->unit.was_stopped =
                                entry->unit.has_job = false;
        }
        is_changed |= state_assign(&entry->unit.sub, sub);
        if (STREQ_ANY(entry->unit.active, "activating", "active"))
                entry->unit.was_active = streq(entry->unit.active, "active");
        if (!was_restarting && host_unit_is_restarting(&entry->unit)) {
                entry->unit.n_auto_restarts++;
                host->n_auto_restarts++;
        }
        if (is_changed) {
                entry->unit.may_restart = false;
                host_facts_follow(host, entry, former);
        }
        is_changed |= state_assign(&entry->unit.load, load);
        if (is_changed)
                host_entry_changed(host, entry);
}

void host_note_cancelled_job(Host *host, const char *name) {
        HostEntry *entry = host_entry_find(host, name);

        if (entry && streq(entry->unit.active, "activating"))
                entry->unit.was_interrupted = entry->unit.was_stopped = true;
}

static void host_relations_done(HostRelations *relations) {
        for (HostRelation i = 0; i < _HOST_RELATION_MAX; i++)
                free(TAKE(relations->names[i]));
}

static void unit_forget_relations(HostUnit *unit) {
        if (unit->relations)
                host_relations_done(unit->relations);
        free(TAKE(unit->relations));
}

void host_entry_set_relations(Host *host, HostEntry *entry, HostRelations *relations) {
        HostUnit *unit = &entry->unit;
        bool is_changed = false, has_any = false;

        for (HostRelation i = 0; i < _HOST_RELATION_MAX; i++) {
                is_changed |= !streq(host_unit_related(unit, i) ?: "", relations->names[i] ?: "");
                has_any |= relations->names[i] != NULL;
        }
        if (is_changed) {
                unit_forget_relations(unit);
                unit->relations = has_any ? calloc(1, sizeof(*relations)) : NULL;
                for (HostRelation i = 0; unit->relations && i < _HOST_RELATION_MAX; i++)
                        unit->relations->names[i] = TAKE(relations->names[i]);
                host_entry_changed(host, entry);
        }
        host_relations_done(relations);
}

void host_entry_remove(Host *host, HostEntry *entry) {
        assert(!entry->unit.is_gone);

        hash_map_remove(&host->units, &entry->unit.node);
        host->vtable->forget(host, entry);

        entry->unit.is_gone = true;
        entry->unit.load = entry->unit.active = entry->unit.sub = "";
        entry->unit.hash[0] = '\0';
        entry->unit.check = HOST_CHECK_NONE;
        host_facts_done(&entry->unit);
        unit_forget_relations(&entry->unit);
        host_entry_changed(host, entry);
        if (!list_node_is_linked(&entry->changed))
                pool_release(entry);
}

static void host_report_changes(Host *host) {
        ListNode *node;

        /* Report nothing while the view is incomplete; changes follow once the host is ready. */
        if (!host->is_ready && !host->is_closing)
                return;

        while ((node = list_pop(&host->changed))) {
                HostEntry *entry = container_of(node, HostEntry, changed);
                HostOrigin *origin = host_origin_of(host, entry->unit.name);

                if (!host->is_closing)
                        host->listener.on_unit(origin ? host_origin_show(host, origin)
                                                      : &entry->unit,
                                               host->listener.userdata);
                if (entry->unit.is_gone)
                        pool_release(entry);
        }
}

static void host_on_report(LoopDeferred *deferred) {
        Host *host = container_of(deferred, Host, report);

        host_report_changes(host);
        if (host->is_closing || host->is_ready == host->is_ready_reported)
                return;

        /* Quadlet units that an earlier daemon only prepared have no entry. */
        if (host->is_ready)
                FOREACH_IN_MAP (HostOrigin, origin, &host->origins, unit.node)
                        host->listener.on_unit(host_origin_show(host, origin),
                                               host->listener.userdata);
        host->is_ready_reported = host->is_ready;
        host->listener.on_ready(host->is_ready, host->lost_why, host->listener.userdata);
}

void host_set_ready(Host *host, bool is_ready, const char *why) {
        assert(is_ready == !why);

        host->is_ready = is_ready;
        host->lost_why = why;
        if (!host->is_closing)
                loop_defer(host->loop, &host->report);
}

/* Operations */

static void host_op_free(Host *host, HostOp *op) {
        host->vtable->release(host, op);
        free(op->origin);
        free(op->text);
        free(op->why);
        free(op);
}

static void host_on_completion(LoopDeferred *deferred) {
        HostRequest *request = container_of(deferred, HostRequest, completion);
        HostOp *op = request->op;
        Host *host = request->host;
        HostDone done = request->done;
        const char *why = NULL;

        /* The listener and `done` may close the host or give up the request, but both objects stay
         * valid until this function returns. */
        host_report_changes(host);

        if (op->status < 0)
                why = op->why ?: strerror(-op->status);
        else if (op->status > 0)
                why = op->why ?: strerror(ENOMEM);
        request->host = NULL;
        request->op = NULL;
        host->n_pending--;
        done(request, op->status, why);
        host_op_free(host, op);
}

static void host_on_begin(LoopDeferred *deferred) {
        Host *host = container_of(deferred, Host, begin);
        List batch = { 0 };
        ListNode *node;

        list_splice(&batch, &host->ready);
        while ((node = list_pop(&batch))) {
                HostOp *op = container_of(node, HostOp, ready);

                op->has_begun = true;
                op->began_us = loop_now_us(host->loop);
                host->vtable->begin(host, op);
        }
}

static void host_queue_advance(Host *host, HostQueue *queue) {
        HostOp *op = queue_first(queue);

        if (!op) {
                hash_map_remove(&host->queues, &queue->node);
                free(queue);
                return;
        }

        if (op->has_begun || list_node_is_linked(&op->ready))
                return;
        list_append(&host->ready, &op->ready);
        loop_defer(host->loop, &host->begin);
}

/* Truncates a reason to HOST_WHY_MAX_BYTES. It is written to the store in one transaction with the
 * states of many other units, and must not fill that transaction. */
static void cut_reason(char *why) {
        static const char rest[] = "...";
        size_t n_bytes = 0, n_more;

        if (strlen(why) <= HOST_WHY_MAX_BYTES)
                return;
        while ((n_more = utf8_sequence_bytes(why + n_bytes, 4)) > 0 &&
               n_bytes + n_more + strlen(rest) <= HOST_WHY_MAX_BYTES)
                n_bytes += n_more;
        memcpy(why + n_bytes, rest, sizeof(rest));
}

void host_op_end(HostOp *op, int status, const char *format, ...) {
        HostRequest *request = op->request;
        HostQueue *queue = op->queue;
        Host *host = request->host;

        assert(queue);
        assert((status == 0) == !format);

        if (format) {
                va_list args;

                va_start(args, format);
                op->why = text_vformat(format, args);
                va_end(args);
                if (op->why)
                        cut_reason(op->why);
        }

        if (op->verb == HOST_VERB_PREPARE && op->has_begun)
                host_facts_add_pull(host, op->origin, op->began_us);
        op->status = status;
        op->queue = NULL;
        list_remove(&op->node);
        list_remove(&op->ready);
        loop_defer(host->loop, &request->completion);
        host_queue_advance(host, queue);
}

static void host_op_break(Host *host, HostOp *op, int status, const char *why) {
        if (op->has_begun)
                host->vtable->abandon(host, op);
        host_op_end(op, status, "%s", why);
}

void host_end_all(Host *host, int status, const char *why) {
        HashNode *node;

        /* A queue is freed with its last operation. */
        while ((node = hash_map_first(&host->queues)))
                host_op_break(host, queue_first(container_of(node, HostQueue, node)), status, why);
}

static int host_op_fill(HostOp *op, const char *name, const char *text, size_t n_bytes) {
        if (quadlet_kind(name) != QUADLET_NONE && !(op->origin = strdup(name)))
                return -ENOMEM;
        if (!text)
                return 0;

        op->text = malloc(n_bytes + 1);
        if (!op->text)
                return -ENOMEM;
        memcpy(op->text, text, n_bytes);
        op->text[n_bytes] = '\0';
        op->n_bytes = n_bytes;
        return 0;
}

/* `text` is set only to load, reload or prepare. */
static int host_submit(Host *host, HostRequest *request, HostVerb verb, const char *name,
                       const char *text, size_t n_bytes, HostDone done) {
        QuadletName room;
        const char *service = quadlet_service(name, &room);
        HostQueue *queue = NULL;
        HostOp *op;

        assert(host->is_started);
        assert(done);
        assert(!request->host);

        if (host->is_closing)
                return -ESHUTDOWN;

        op = calloc(1, host->vtable->op_bytes);
        if (!op)
                return -ENOMEM;

        op->verb = verb;
        if (host_op_fill(op, name, text, n_bytes) == 0)
                queue = queue_find(host, service)
                                ?: hash_map_put_new(&host->queues, service, sizeof(HostQueue));
        if (!queue) {
                host_op_free(host, op);
                return -ENOMEM;
        }

        op->request = request;
        op->queue = queue;
        *request = (HostRequest){ .done = done,
                                  .on_conflict = request->on_conflict,
                                  .reports_stop = request->reports_stop,
                                  .goes_last = request->goes_last,
                                  .host = host,
                                  .op = op,
                                  .completion.fn = host_on_completion };
        list_append(&queue->ops, &op->node);
        host_queue_advance(host, queue);
        host->n_pending++;
        return 0;
}

int host_attach(Host *host, const char *name, const char *hash, const void *data, size_t n_bytes) {
        QuadletName room;

        return host->vtable->attach(host, quadlet_service(name, &room), hash, data, n_bytes);
}

int host_prepare(Host *host, HostRequest *request, const char *sources, size_t n_bytes,
                 HostDone done) {
        assert(quadlet_kind(sources) != QUADLET_NONE);
        return host_submit(host, request, HOST_VERB_PREPARE, sources, sources, n_bytes, done);
}

int host_load(Host *host, HostRequest *request, const char *name, const char *text, size_t n_bytes,
              HostDone done) {
        assert(text);
        return host_submit(host, request, HOST_VERB_LOAD, name, text, n_bytes, done);
}

int host_unit_reload(Host *host, HostRequest *request, const char *name, const char *text,
                     size_t n_bytes, HostDone done) {
        assert(text);
        return host_submit(host, request, HOST_VERB_RELOAD, name, text, n_bytes, done);
}

int host_unit_start(Host *host, HostRequest *request, const char *name, HostDone done) {
        return host_submit(host, request, HOST_VERB_START, name, NULL, 0, done);
}

int host_unit_restart(Host *host, HostRequest *request, const char *name, HostDone done) {
        return host_submit(host, request, HOST_VERB_RESTART, name, NULL, 0, done);
}

int host_unit_stop(Host *host, HostRequest *request, const char *name, HostDone done) {
        return host_submit(host, request, HOST_VERB_STOP, name, NULL, 0, done);
}

/* `r` is the result of host_submit(), whose operation begins only in the next turn. */
static int force(HostRequest *request, int r) {
        if (r == 0)
                request->op->is_forced = true;
        return r;
}

int host_unit_force_stop(Host *host, HostRequest *request, const char *name, HostDone done) {
        return force(request, host_unit_stop(host, request, name, done));
}

int host_unload(Host *host, HostRequest *request, const char *name, HostDone done) {
        return host_submit(host, request, HOST_VERB_UNLOAD, name, NULL, 0, done);
}

int host_force_unload(Host *host, HostRequest *request, const char *name, HostDone done) {
        return force(request, host_unload(host, request, name, done));
}

int host_set_stop_timeout(Host *host, uint64_t timeout_us) {
        return host->vtable->set_stop_timeout ? host->vtable->set_stop_timeout(host, timeout_us)
                                              : 0;
}

void host_unblock_stops(Host *host) {
        if (host->vtable->unblock_stops && host_is_ready(host))
                host->vtable->unblock_stops(host);
}

void host_hold(Host *host, const char *name) {
        QuadletName room;

        if (host->vtable->hold && host_is_ready(host))
                host->vtable->hold(host, quadlet_service(name, &room));
}

bool host_is_held(const Host *host, const char *name) {
        QuadletName room;

        return host->vtable->is_held && host->vtable->is_held(host, quadlet_service(name, &room));
}

void host_release(Host *host, const char *name, HostRelease how) {
        QuadletName room;

        if (host->vtable->release_hold)
                host->vtable->release_hold(host, quadlet_service(name, &room), how);
}

int host_find_conflict(Host *host, HostConflictQuery *query) {
        assert(!list_node_is_linked(&query->node));

        if (!host->vtable->find_conflict)
                return 0;
        return host_is_ready(host) ? host->vtable->find_conflict(host, query) : -ENOTCONN;
}

void host_cancel_query(Host *host, HostConflictQuery *query) {
        if (list_node_is_linked(&query->node))
                host->vtable->cancel_query(host, query);
}

void host_skip_starts(Host *host, const char *name, bool skips) {
        QuadletName room;

        if (host->vtable->skip_starts)
                host->vtable->skip_starts(host, quadlet_service(name, &room), skips);
}

void host_await_finish(Host *host, const char *name) {
        QuadletName room;
        HostEntry *entry = host_entry_find(host, quadlet_service(name, &room));

        if (!entry)
                return;
        entry->unit.has_finished = false;
        if (host->vtable->await_finish)
                host->vtable->await_finish(host, entry->unit.name);
}

void host_adopt_stop(Host *host, const char *name) {
        QuadletName room;
        HostEntry *entry = host_entry_find(host, quadlet_service(name, &room));

        if (entry && !STREQ_ANY(entry->unit.active, "activating", "active"))
                entry->unit.was_stopped = true;
}

void host_cancel(HostRequest *request) {
        if (request->op && request->op->queue)
                host_op_break(request->host, request->op, -ECANCELED, "the request was cancelled");
}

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
                unit_forget_relations(&entry->unit);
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

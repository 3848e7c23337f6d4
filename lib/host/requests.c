/* SPDX-License-Identifier: Apache-2.0 */

/* A request becomes an operation (HostOp) in the queue of its unit's name. The first operation of a
 * queue begins from the loop, together with all others that became first in the same turn, so that
 * a backend can batch them; the next one begins when it has ended. An operation that ends leaves
 * its queue at once, and its callback runs in the next turn. A queue exists only while it holds
 * operations, so an idle unit costs only its entry in the map. */

#include <assert.h>
#include <stdarg.h>

#include "lib/base/text.h"
#include "lib/host/facts.h"
#include "lib/host/files/origin.h"
#include "lib/host/front.h"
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

void host_on_begin(LoopDeferred *deferred) {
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

/* SPDX-License-Identifier: Apache-2.0 */

/* Barriers, by which fleet delays a start that systemd already has a job for.
 *
 * A barrier is a transient oneshot service that only sleeps, and that is Before= a unit. While its
 * start job exists, that of the unit waits, whoever has requested it. systemd can then merge and
 * order all the jobs that depend on the unit, as in one transaction.
 *
 * A hold (host_hold()) is a barrier for one unit. It never ends by itself, since a barrier that has
 * failed satisfies After= too. systemd is the only record of it: each connection lists the barriers.
 * Nobody waits for the answers to these calls. systemd handles them in order, and if it has refused a
 * barrier, the unit merely starts early; the agent notices that (agent/order/hold.c).
 *
 * The same kind of barrier delays the run after one that keeps its attached files (next-files.c).
 *
 * A barrier costs systemd about as much as the update of a unit. So once a few barriers exist, the
 * hold of a running unit gets one only if systemd says, before the stop, that the unit depends on
 * other units, or they on it.
 *
 * A batch is the starts and stops that begin in the same turn of the loop. None of their jobs runs
 * until systemd has them all, so their order does not depend on the order of the calls. One barrier
 * delays the starts. Only a stop job can delay another stop, so a second barrier is After= the units
 * that stop. It is started, and then gets a stop job that lasts until the barrier is killed.
 *
 * A barrier with Conflicts= ends at once. It only causes a stop job for its unit. One with Wants=
 * delays nothing either: it keeps the guard of Exclusive units running for a while. */

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/log.h"
#include "lib/base/text.h"
#include "lib/host/files/guard.h"
#include "lib/host/systemd/state.h"
#include "lib/unit/directive.h"
#include "lib/unit/unit-name.h"

#define PREFIX "fleet-barrier-"

static const char hold_description[] = "fleet: delays the start of ";
static const char files_description[] = "fleet: has new files for the next run of ";

/* The barriers of a batch end by themselves after this many seconds, in case this daemon dies. */
#define BATCH_SECONDS "10"

typedef struct BarrierKind {
        char type[8];      /* Type= */
        char relation[10]; /* to its units: Before, After, Conflicts or Wants */
        char seconds[9];   /* the argument of sleep(1) */
        char mode[20];     /* mode of the barrier's start job */
        int stop_signal;   /* KillSignal= */
} BarrierKind;

static const BarrierKind for_hold = { "oneshot", "Before", "infinity", "fail", SIGTERM };
static const BarrierKind for_starts = { "oneshot", "Before", BATCH_SECONDS, "fail", SIGTERM };
/* The start must not wait for other units' jobs. SIGCONT makes the stop last until barrier_kill(). */
static const BarrierKind for_stops = { "simple", "After", BATCH_SECONDS, "ignore-dependencies",
                                       SIGCONT };
static const BarrierKind for_conflict = { "oneshot", "Conflicts", "0", "replace", SIGTERM };
/* Lasts longer than a reload waits for files that others have changed (files.c). */
static const BarrierKind for_guard = { "simple", "Wants", "12", "replace", SIGTERM };

/* The most units whose start a barrier may delay at once over a message bus. Each takes two systemd
 * jobs, the barrier's and its own, beyond the SYSTEMD_BUS_JOBS_MAX that job.c allows. */
enum { BUS_HOLDS_MAX = SYSTEMD_BUS_JOBS_MAX / 4 };

/* Beyond this many holds, a running unit gets a barrier only if systemd says that it is related to
 * other units. Barriers for hundreds of independent units would triple systemd's work in an update. */
enum { UNASKED_HOLDS_MAX = 16 };

typedef struct BarrierName {
        char text[sizeof(PREFIX "0123456789abcdef.service")];
} BarrierName;

typedef struct Hold {
        HashNode node;       /* first; in HostSystemd.holds, by the name of the unit */
        BarrierName barrier; /* empty while systemd_hold_confirm() has yet to decide */
        uint64_t pulled;     /* digest_pulled() when we requested a restart job; 0 = no such job */
} Hold;

struct SystemdBatch {
        HostSystemd *host;
        BarrierName starts, stops; /* names of the two barriers; empty if not needed */
        size_t n_ops;              /* number of operations whose jobs systemd does not have yet */
        size_t n_early;            /* of those, the ones that the starts in `ops` wait for */
        List ops;                  /* SystemdOp.node; those that have not begun */
        ListNode node;             /* in HostSystemd.batches or `late_batches`, while it waits */
        sd_bus_slot *slot;         /* owned; the call that starts `stops`, or NULL */
};

/* Barriers */

bool systemd_name_is_barrier(const char *name) {
        return begins_with(name, PREFIX);
}

static void send_or_disconnect(HostSystemd *host, sd_bus_message *call, int r) {
        if (r < 0 || sd_bus_send(host->bus, call, NULL) < 0)
                systemd_disconnect(host);
}

static void stop(HostSystemd *host, const char *name, const char *mode) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        int r;

        if (!host->bus)
                return;
        r = systemd_manager_call(host, &call, "StopUnit", "ss", name, mode);
        send_or_disconnect(host, call, r);
}

/* In any other job mode, the barrier's stop would wait for the stops of the units that it delays. */
static void barrier_end(HostSystemd *host, const BarrierName *barrier) {
        stop(host, barrier->text, "ignore-dependencies");
}

static int append_properties(sd_bus_message *call, const BarrierKind *kind,
                             const char *description) {
        const char *const texts[][2] = {
                { "Description", description },
                { "Type", kind->type },
                { "CollectMode", "inactive-or-failed" },
                { "StandardOutput", "null" },
        };
        int r = sd_bus_message_append(call, "(sv)(sv)(sv)(sv)", "DefaultDependencies", "b", false,
                                      "IgnoreOnIsolate", "b", true, "LogLevelMax", "i", 4,
                                      "KillSignal", "i", kind->stop_signal);

        for (size_t i = 0; r >= 0 && i < ELEMENTSOF(texts); i++)
                r = sd_bus_message_append(call, "(sv)", texts[i][0], "s", texts[i][1]);
        /* The last argument stands for the prefix "-", so that being killed is no failure. */
        return r < 0 ? r
                     : sd_bus_message_append(call, "(sv)", "ExecStart", "a(sasb)", 1, "/bin/sleep",
                                             2, "/bin/sleep", kind->seconds, true);
}

/* Begins the call that starts a barrier. The caller appends the names of its units, as strings. */
static int barrier_open(HostSystemd *host, const BarrierKind *kind, const char *description,
                        BarrierName *ret_barrier, sd_bus_message **ret_call) {
        uint64_t id;
        int r;

        env_random_bytes(loop_env(host->base.loop), &id, sizeof(id));
        (void)snprintf(ret_barrier->text, sizeof(ret_barrier->text),
                       PREFIX "%016" PRIx64 ".service", id);
        r = systemd_manager_call(host, ret_call, "StartTransientUnit", "ss", ret_barrier->text,
                                 kind->mode);
        if (r >= 0)
                r = sd_bus_message_open_container(*ret_call, 'a', "(sv)");
        if (r >= 0)
                r = append_properties(*ret_call, kind, description);
        if (r >= 0)
                r = sd_bus_message_open_container(*ret_call, 'r', "sv");
        if (r >= 0)
                r = sd_bus_message_append_basic(*ret_call, 's', kind->relation);
        if (r >= 0)
                r = sd_bus_message_open_container(*ret_call, 'v', "as");
        return r < 0 ? r : sd_bus_message_open_container(*ret_call, 'a', "s");
}

/* Completes the call that barrier_open() began. A negative `r`, from an earlier step, is returned. */
static int barrier_close(sd_bus_message *call, int r) {
        enum { OPEN_CONTAINERS = 4 };

        for (int i = 0; r >= 0 && i < OPEN_CONTAINERS; i++)
                r = sd_bus_message_close_container(call);
        return r < 0 ? r : sd_bus_message_append(call, "a(sa(sv))", 0);
}

void systemd_stop_by_conflict(HostSystemd *host, const char *name) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        int r = barrier_open(host, &for_conflict, "fleet: stops a unit that refuses manual stops",
                             &(BarrierName){ 0 }, &call);

        if (r >= 0)
                r = sd_bus_message_append_basic(call, 's', name);
        send_or_disconnect(host, call, barrier_close(call, r));
}

void systemd_keep_guard(HostSystemd *host, const SystemdUnit *unit) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        const HostUnit *base = &unit->base.unit;
        int r;

        if (!host->bus || systemd_unit_is_down(base) ||
            (!unit->own_hash && STREQ_ANY(base->load, "loaded", "") &&
             guard_has_drop_in(host->link_directory, base->name)) ||
            !guard_is_bound(host->link_directory, base->name))
                return;
        r = barrier_open(host, &for_guard, "fleet: keeps the guard while a unit's file is put back",
                         &(BarrierName){ 0 }, &call);
        if (r >= 0)
                r = sd_bus_message_append_basic(call, 's', GUARD_SERVICE);
        send_or_disconnect(host, call, barrier_close(call, r));
}

/* Holds */

static Hold *hold_find(const HostSystemd *host, const char *name) {
        return container_of_optional(hash_map_get(&host->holds, name), Hold, node);
}

bool systemd_is_held(const Host *base, const char *name) {
        return hold_find(systemd_of(base), name);
}

static void hold_begin(HostSystemd *host, Hold *hold) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        char description[sizeof(hold_description) + UNIT_NAME_MAX_BYTES], room[PATH_MAX];
        const char *checker = systemd_data_checker(host, hold->node.key, room);
        int r;

        (void)snprintf(description, sizeof(description), "%s%s", hold_description, hold->node.key);
        r = barrier_open(host, &for_hold, description, &hold->barrier, &call);
        if (r >= 0)
                r = sd_bus_message_append_basic(call, 's', hold->node.key);
        /* In an update, the data that counts is that of the new file. */
        if (r >= 0 && checker)
                r = sd_bus_message_append_basic(call, 's', checker);
        send_or_disconnect(host, call, barrier_close(call, r));
}

void systemd_hold(Host *base, const char *name) {
        HostSystemd *host = systemd_of(base);
        const HostUnit *unit = host_entry_unit(base, name);
        Hold *hold;

        if (unit_name_check(name, NULL) < 0 || !systemd_name_can_be_loaded(name) ||
            hold_find(host, name))
                return;
        if (host->is_bus && host->holds.n_nodes >= BUS_HOLDS_MAX) {
                log_unit(
                        LOG_WARNING, name,
                        "Another unit may start it too early: over a message bus, fleet can delay only %d starts at a time",
                        BUS_HOLDS_MAX);
                return;
        }
        hold = hash_map_put_new(&host->holds, name, sizeof(*hold));
        if (hold &&
            (host->holds.n_nodes <= UNASKED_HOLDS_MAX || !unit || systemd_unit_is_down(unit)))
                hold_begin(host, hold);
}

void systemd_release(Host *base, const char *name, HostRelease how) {
        HostSystemd *host = systemd_of(base);
        const HostUnit *unit = host_entry_unit(base, name);
        Hold *hold = hold_find(host, name);

        if (!hold)
                return;
        if (how == HOST_RELEASE_CANCEL && unit && systemd_unit_is_down(unit))
                stop(host, name, "replace");
        if (*hold->barrier.text)
                barrier_end(host, &hold->barrier);
        hash_map_remove(&host->holds, &hold->node);
        free(hold);
}

/* Hashes the names of the units that get a job with a start, in whatever order. Never 0. */
static uint64_t digest_pulled(sd_bus_message *properties) {
        uint64_t sum = 0;

        FOREACH_DIRECTIVE (directive, DIRECTIVE_PULLS | DIRECTIVE_NEEDS | DIRECTIVE_EXCLUDES) {
                const char *name;

                if (!systemd_enter_names(properties, directive->name))
                        continue;
                while (sd_bus_message_read_basic(properties, 's', &name) > 0)
                        sum += text_digest(directive->effects, name, strlen(name));
        }
        return sum ?: 1;
}

static bool lists_any_unit(sd_bus_message *properties, const char *key) {
        const char *name;

        return systemd_enter_names(properties, key) &&
               sd_bus_message_read_basic(properties, 's', &name) > 0;
}

static bool lists_own_unit(const HostSystemd *host, sd_bus_message *properties, const char *key) {
        const char *name;

        if (!systemd_enter_names(properties, key))
                return false;
        while (sd_bus_message_read_basic(properties, 's', &name) > 0)
                if (host_entry_find(&host->base, name))
                        return true;
        return false;
}

/* Is the unit related to others? Units outside fleet count only if they need or trigger this one. */
static bool has_relations(const HostSystemd *host, sd_bus_message *properties) {
        FOREACH_DIRECTIVE (directive, DIRECTIVE_STOPS_WITH | DIRECTIVE_UPHOLDS)
                if (lists_any_unit(properties, directive->reverse))
                        return true;
        FOREACH_DIRECTIVE (directive, DIRECTIVE_PULLS)
                if (lists_own_unit(host, properties, directive->reverse))
                        return true;
        FOREACH_DIRECTIVE (directive, DIRECTIVE_STOPS_WITH | DIRECTIVE_AFTER | DIRECTIVE_BEFORE)
                if (lists_own_unit(host, properties, directive->name))
                        return true;
        return lists_any_unit(properties, "TriggeredBy");
}

bool systemd_hold_confirm(HostSystemd *host, const char *name, sd_bus_message *properties) {
        Hold *hold = hold_find(host, name);

        if (hold && !*hold->barrier.text && has_relations(host, properties))
                hold_begin(host, hold);
        if (!hold || !*hold->barrier.text) {
                systemd_release(&host->base, name, HOST_RELEASE_START);
                return false;
        }
        if (!sd_bus_message_is_method_error(properties, NULL))
                hold->pulled = digest_pulled(properties);
        return true;
}

bool systemd_hold_has_job(const HostSystemd *host, const char *name) {
        return hold_find(host, name) && hold_find(host, name)->pulled != 0;
}

uint32_t systemd_hold_find_job(const HostSystemd *host, const char *name,
                               sd_bus_message *properties) {
        if (!systemd_hold_has_job(host, name) || sd_bus_message_is_method_error(properties, NULL) ||
            hold_find(host, name)->pulled != digest_pulled(properties))
                return 0;
        return systemd_read_job(properties);
}

bool systemd_awaits_files(const HostSystemd *host, const char *name) {
        return hash_map_get(&host->file_holds, name);
}

int systemd_await_files(HostSystemd *host, const char *name) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        char description[sizeof(files_description) + UNIT_NAME_MAX_BYTES];
        Hold *hold;
        int r;

        if (systemd_awaits_files(host, name))
                return 0;
        hold = hash_map_put_new(&host->file_holds, name, sizeof(*hold));
        if (!hold)
                return -ENOMEM;
        (void)snprintf(description, sizeof(description), "%s%s", files_description, name);
        r = barrier_open(host, &for_hold, description, &hold->barrier, &call);
        if (r >= 0)
                r = sd_bus_message_append_basic(call, 's', name);
        send_or_disconnect(host, call, barrier_close(call, r));
        return 0;
}

void systemd_release_files(HostSystemd *host, const char *name) {
        Hold *hold = container_of_optional(hash_map_get(&host->file_holds, name), Hold, node);

        if (!hold)
                return;
        barrier_end(host, &hold->barrier);
        hash_map_remove(&host->file_holds, &hold->node);
        free(hold);
}

/* Recreates the hold of a barrier found in systemd, or ends the barrier if its unit is not ours. */
static void adopt(HostSystemd *host, const char *barrier, const char *description) {
        const bool is_for_files = begins_with(description, files_description);
        const char *prefix = is_for_files ? files_description : hold_description;
        const char *name = begins_with(description, prefix) ? description + strlen(prefix) : "";
        Hold *hold = NULL;
        BarrierName copy;

        if (strlen(barrier) + 1 != sizeof(copy.text))
                return;
        memcpy(copy.text, barrier, sizeof(copy.text));
        if (host_entry_find(&host->base, name))
                hold = hash_map_put_new(is_for_files ? &host->file_holds : &host->holds, name,
                                        sizeof(*hold));
        if (hold)
                hold->barrier = copy;
        else
                barrier_end(host, &copy);
}

static void on_listed(HostSystemd *host, sd_bus_message *reply) {
        const char *barrier, *description;
        const sd_bus_error *error = sd_bus_message_get_error(reply);
        uint32_t job;

        /* Reconnect to list the barriers again: a hold that we do not know of would never end. */
        if (systemd_error_is_timeout(error) || (error && systemd_error_is_lack(error)))
                systemd_disconnect(host);
        if (error || sd_bus_message_enter_container(reply, 'a', "(ssssssouso)") <= 0)
                return;
        while (sd_bus_message_read(reply, "(ssssssouso)", &barrier, &description, NULL, NULL, NULL,
                                   NULL, NULL, &job, NULL, NULL) > 0)
                if (job != 0)
                        adopt(host, barrier, description);
}

int systemd_holds_adopt(HostSystemd *host) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        int r = systemd_manager_call(host, &call, "ListUnitsByPatterns", "asas", 0, 1, PREFIX "*");

        return r < 0 ? r
                     : systemd_call_send(host, &host->holds_call, call, SYSTEMD_CALL_TIMEOUT_US,
                                         on_listed);
}

void systemd_holds_clear(HostSystemd *host) {
        systemd_call_drop(&host->holds_call);
        hash_map_free_all(&host->holds);
        hash_map_free_all(&host->file_holds);
}

/* Batches */

static bool op_starts(const SystemdOp *op) {
        return op->base.verb != HOST_VERB_STOP;
}

static bool op_stops(const SystemdOp *op) {
        const SystemdUnit *unit = systemd_op_unit(op);

        return op->base.verb != HOST_VERB_START && unit && !systemd_unit_is_down(&unit->base.unit);
}

/* Does the operation stop a non-Exclusive unit? No barrier may delay the guard's stop of the others. */
static bool op_stops_freely(const SystemdOp *op) {
        return op_stops(op) &&
               !guard_is_bound(systemd_of_op(op)->link_directory, host_op_name(&op->base));
}

static size_t count_ops(const List *ops, bool (*counts)(const SystemdOp *op)) {
        size_t n = 0;

        FOREACH_IN_LIST (const SystemdOp, op, ops, node)
                n += counts(op);
        return n;
}

/* Appends the delayed units to the call, and completes it. `r` is the result of barrier_open(). */
static int append_units(sd_bus_message *call, int r, const List *ops,
                        bool (*is_delayed)(const SystemdOp *op)) {
        FOREACH_IN_LIST (const SystemdOp, op, ops, node)
                if (r >= 0 && is_delayed(op))
                        r = sd_bus_message_append_basic(call, 's', host_op_name(&op->base));
        return barrier_close(call, r);
}

/* Stops of Exclusive units, which no barrier delays, go last, when the other jobs already exist. */
static bool op_goes_last(const SystemdOp *op) {
        return op->base.request->goes_last || (op_stops(op) && !op_stops_freely(op));
}

static void begin_ops(List *ops) {
        List first = { 0 }, last = { 0 };
        ListNode *node;

        while ((node = list_pop(ops))) {
                const SystemdOp *op = container_of(node, SystemdOp, node);

                list_append(op_goes_last(op) ? &last : &first, node);
        }
        while ((node = list_pop(&first) ?: list_pop(&last))) {
                SystemdOp *op = container_of(node, SystemdOp, node);

                op->then(op);
        }
}

static bool op_is_early(const SystemdOp *op) {
        return op->base.verb != HOST_VERB_START;
}

static bool op_restarts(const SystemdOp *op) {
        return op_stops(op) && (op->base.verb == HOST_VERB_RESTART ||
                                systemd_is_held(op->base.request->host, host_op_name(&op->base)));
}

/* No barrier delays the units that a start pulls in. So the starts wait until systemd has the restarts,
 * which would end these units again. */
static void batch_begin(SystemdBatch *batch) {
        List early = { 0 };

        if (count_ops(&batch->ops, op_restarts) == 0) {
                begin_ops(&batch->ops);
                return;
        }
        FOREACH_IN_LIST_SAFE (SystemdOp, op, &batch->ops, node)
                if (op_is_early(op)) {
                        list_remove(&op->node);
                        list_append(&early, &op->node);
                        batch->n_early++;
                }
        begin_ops(&early);
}

/* Called when the barrier for the stops has started, or failed to: begins the batch's operations. */
static void batch_continue(SystemdBatch *batch) {
        list_remove(&batch->node);
        batch->slot = sd_bus_slot_unref(batch->slot);
        stop(batch->host, batch->stops.text, "replace");
        batch_begin(batch);
}

static int on_stops_asked(sd_bus_message *reply, void *userdata, sd_bus_error *) {
        SystemdBatch *batch = userdata;

        if (!systemd_reply_is_void(batch->host) && sd_bus_message_is_method_error(reply, NULL))
                batch_continue(batch);
        return 0;
}

void systemd_batch_on_job(HostSystemd *host, const char *name) {
        FOREACH_IN_LIST (SystemdBatch, batch, &host->batches, node)
                if (streq(batch->stops.text, name)) {
                        batch_continue(batch);
                        return;
                }
}

static void batch_delay_starts(SystemdBatch *batch) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        const int r = barrier_open(batch->host, &for_starts, "fleet: starts units together",
                                   &batch->starts, &call);

        send_or_disconnect(batch->host, call, append_units(call, r, &batch->ops, op_starts));
}

/* Starts the barrier for the stops. Returns 0 if batch_continue() will run, or a negative errno. */
static int batch_delay_stops(SystemdBatch *batch) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        int r = barrier_open(batch->host, &for_stops, "fleet: stops units together", &batch->stops,
                             &call);

        r = append_units(call, r, &batch->ops, op_stops_freely);
        if (r >= 0)
                r = sd_bus_call_async(batch->host->bus, &batch->slot, call, on_stops_asked, batch,
                                      SYSTEMD_CALL_TIMEOUT_US);
        if (r < 0)
                return r;
        list_append(&batch->host->batches, &batch->node);
        return 0;
}

void systemd_batch_add(SystemdOp *op, SystemdThen then) {
        HostSystemd *host = systemd_of_op(op);

        op->then = then;
        list_append(&host->to_batch, &op->node);
        loop_defer(host->base.loop, &host->flush);
}

/* Without memory, the operations begin without barriers. */
void systemd_batch_flush(HostSystemd *host) {
        const ListNode *first;
        SystemdBatch *batch = NULL;

        for (ListNode *node; (node = list_pop(&host->late_batches));)
                begin_ops(&container_of(node, SystemdBatch, node)->ops);
        first = list_first(&host->to_batch);
        if (first && list_next(&host->to_batch, first))
                batch = calloc(1, sizeof(*batch));
        if (!batch) {
                begin_ops(&host->to_batch);
                return;
        }

        batch->host = host;
        list_splice(&batch->ops, &host->to_batch);
        FOREACH_IN_LIST (SystemdOp, op, &batch->ops, node) {
                op->batch = batch;
                batch->n_ops++;
        }
        if (count_ops(&batch->ops, op_starts) > 0)
                batch_delay_starts(batch);
        if (count_ops(&batch->ops, op_stops) < 2 || batch_delay_stops(batch) < 0)
                batch_begin(batch);
}

static void barrier_kill(HostSystemd *host, const BarrierName *barrier) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        int r;

        if (!host->bus)
                return;
        r = systemd_manager_call(host, &call, "KillUnit", "ssi", barrier->text, "main", SIGKILL);
        send_or_disconnect(host, call, r);
}

void systemd_batch_leave(HostSystemd *host, SystemdOp *op) {
        SystemdBatch *batch = TAKE(op->batch);

        if (batch && batch->n_early > 0 && op_is_early(op) && --batch->n_early == 0 && host->bus) {
                list_append(&host->late_batches, &batch->node);
                loop_defer(host->base.loop, &host->flush);
        }
        if (!batch || --batch->n_ops > 0)
                return;
        if (*batch->stops.text)
                barrier_kill(host, &batch->stops);
        if (*batch->starts.text)
                barrier_end(host, &batch->starts);
        list_remove(&batch->node);
        sd_bus_slot_unref(batch->slot);
        free(batch);
}

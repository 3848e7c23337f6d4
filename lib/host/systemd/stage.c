/* SPDX-License-Identifier: Apache-2.0 */

/* Calls that operations share.
 *
 * Each kind of call has a stage. Operations gather in it until the end of the turn or while a call
 * of that kind is in flight; then one call covers them all (at most SYSTEMD_BATCH_MAX). If a call
 * for several fails, it is unknown which unit caused that, so each is tried alone, and one bad unit
 * harms no other. A reload always concerns all units and covers all waiting operations; one that
 * arrives during a reload waits for the next.
 *
 * Linking also waits for loads of the same turn that are still probing whether systemd has their
 * unit loaded, so that they share the call. A reload waits until it does no harm to timers, nor to
 * units whose files somebody has removed or changed.
 */

#include <assert.h>

#include "lib/base/collections/foreach.h"
#include "lib/host/systemd/steps.h"

constexpr uint64_t RELOAD_RETRY_US = 5 * US_PER_S;

static const struct {
        char member[20];  /* the D-Bus method of systemd's manager */
        char failure[40]; /* the first words of the reason if the call fails */
} kinds[_SYSTEMD_STAGE_MAX] = {
        [SYSTEMD_STAGE_DISABLE] = { "DisableUnitFiles", "systemd cannot disable the unit" },
        [SYSTEMD_STAGE_LINK] = { "LinkUnitFiles", "systemd cannot link the unit file" },
        [SYSTEMD_STAGE_ENABLE] = { "EnableUnitFiles", "systemd cannot enable the unit" },
        [SYSTEMD_STAGE_RELOAD] = { "Reload", "systemd cannot reload its unit files" },
};

static SystemdStageId stage_id(const SystemdStage *stage) {
        return (SystemdStageId)(stage - stage->host->stages);
}

static bool stage_is_due(const SystemdStage *stage) {
        return stage->is_wanted || !list_is_empty(&stage->pending);
}

void systemd_stage_add(SystemdOp *op, SystemdStageId id, SystemdOnStage then) {
        HostSystemd *host = systemd_of_op(op);

        assert(!op->slot);

        op->on_stage = then;

        list_append(&host->stages[id].pending, &op->node);
        loop_defer(host->base.loop, &host->flush);
}

static void on_retry(LoopTimer *timer) {
        HostSystemd *host = container_of(timer, HostSystemd, reload_retry);

        if (!unit_directory_is_stale(&host->directory))
                return;
        host->stages[SYSTEMD_STAGE_RELOAD].is_wanted = true;
        loop_defer(host->base.loop, &host->flush);
        timer_set_in(host->base.loop, timer, RELOAD_RETRY_US);
}

void systemd_reload_later(HostSystemd *host) {
        (void)unit_directory_set_stale(&host->directory, true);
        host->reload_retry.fn = on_retry;
        timer_set_in(host->base.loop, &host->reload_retry, RELOAD_RETRY_US);
}

void systemd_stage_fail(SystemdOp *op, SystemdStageId id, const sd_bus_error *error) {
        systemd_op_end_by_error(op, systemd_error_is_lack(error) ? HOST_E_LACK : HOST_E_LOAD,
                                kinds[id].failure, error);
}

/* Moves the operations that the next call covers to `running`. */
static void stage_gather(SystemdStage *stage, size_t n_max) {
        ListNode *node;

        stage->covers = stage->host->n_changes;
        stage->n_sent = 0;
        while (stage->n_sent < n_max && (node = list_first(&stage->pending))) {
                bool is_alone = container_of(node, SystemdOp, node)->is_alone;

                if (is_alone && stage->n_sent > 0)
                        return;
                list_remove(node);
                list_append(&stage->running, node);
                stage->n_sent++;
                if (is_alone)
                        return;
        }
}

/* Makes the links that the call asks for, so that systemd has nothing to change
 * (lib/host/files/links.h). All at once, because systemd reads its folders again after each change
 * that it notices. */
static void stage_make_links(SystemdStage *stage) {
        FOREACH_IN_LIST (SystemdOp, op, &stage->running, node) {
                const UnitLinks links = systemd_links(stage->host, host_op_name(&op->base));

                if (stage_id(stage) == SYSTEMD_STAGE_LINK)
                        unit_links_link(&links);
                else if (stage_id(stage) == SYSTEMD_STAGE_ENABLE)
                        unit_links_enable(&links);
        }
}

/* Passes a reply on to the operations that waited for it. If a shared call was refused, each is
 * repeated alone, to find the one at fault. */
static void stage_answer(List *done, SystemdStageId id, bool is_shared, const sd_bus_error *error) {
        ListNode *node;

        while ((node = list_pop(done))) {
                SystemdOp *op = container_of(node, SystemdOp, node);

                op->is_alone = error && is_shared && !systemd_error_is_timeout(error);
                if (op->is_alone)
                        systemd_stage_add(op, id, op->on_stage);
                else
                        op->on_stage(op, id, error);
        }
}

/* Removes the links of the gathered units itself where no call is needed (lib/host/files/links.h), and
 * resumes their operations. */
static void stage_remove_links(SystemdStage *stage) {
        _cleanup_(strlist_done) StrList names = { 0 };
        List gathered = { 0 }, done = { 0 };
        ListNode *node;

        list_splice(&gathered, &stage->running);
        while ((node = list_pop(&gathered))) {
                const char *name = host_op_name(&container_of(node, SystemdOp, node)->base);
                const UnitLinks links = systemd_links(stage->host, name);
                bool is_ours = unit_links_can_disable(&links) && strlist_add(&names, name) == 0;

                list_append(is_ours ? &done : &stage->running, node);
        }
        if (names.n_items == 0 || links_disable(stage->host->link_directory, &names) < 0) {
                list_splice(&stage->running, &done);
                return;
        }

        stage->n_sent -= names.n_items;
        stage_answer(&done, SYSTEMD_STAGE_DISABLE, false, NULL);
        if (!list_is_empty(&stage->pending))
                loop_defer(stage->host->base.loop, &stage->host->flush);
}

static int stage_append_units(SystemdStage *stage, sd_bus_message *call) {
        const SystemdStageId id = stage_id(stage);
        int r = sd_bus_message_open_container(call, 'a', "s");

        FOREACH_IN_LIST (SystemdOp, op, &stage->running, node) {
                const char *name = host_op_name(&op->base);

                if (r >= 0)
                        r = id == SYSTEMD_STAGE_LINK ? systemd_append_path(stage->host, call, name)
                                                     : sd_bus_message_append_basic(call, 's', name);
        }
        if (r >= 0)
                r = sd_bus_message_close_container(call);
        if (r < 0)
                return r;
        /* "runtime" and, for the methods that have it, "force". */
        return sd_bus_message_append(call, id == SYSTEMD_STAGE_DISABLE ? "b" : "bb", true, true);
}

/* A reload has ended: it covers the file changes up to number `n_changes`. */
static void units_reloaded(HostSystemd *host, uint64_t n_changes) {
        bool is_stale = false;

        FOREACH_IN_MAP (SystemdUnit, unit, &host->base.units, base.unit.node) {
                if (unit->changed_at <= n_changes)
                        unit->changed_at = 0;
                is_stale |= unit->changed_at > 0;
        }

        if (!is_stale)
                (void)unit_directory_set_stale(&host->directory, false);
}

static int on_reply(sd_bus_message *reply, void *userdata, sd_bus_error *) {
        SystemdStage *stage = userdata;
        SystemdStageId id = stage_id(stage);
        const sd_bus_error *error = sd_bus_message_get_error(reply);
        List done = { 0 };
        bool is_shared = id != SYSTEMD_STAGE_RELOAD && stage->n_sent > 1;

        if (systemd_reply_is_void(stage->host))
                return 0;

        stage->slot = sd_bus_slot_unref(stage->slot);
        list_splice(&done, &stage->running);
        if (id == SYSTEMD_STAGE_RELOAD) {
                systemd_timers_clear(stage->host);
                if (!error)
                        units_reloaded(stage->host, stage->covers);
        }

        stage_answer(&done, id, is_shared, error);
        if (stage_is_due(stage))
                loop_defer(stage->host->base.loop, &stage->host->flush);
        return 0;
}

static int stage_send(SystemdStage *stage) {
        const bool is_reload = stage_id(stage) == SYSTEMD_STAGE_RELOAD;
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        int r = systemd_manager_call(stage->host, &call, kinds[stage_id(stage)].member, "");

        if (r >= 0 && !is_reload)
                r = stage_append_units(stage, call);
        if (r >= 0)
                r = sd_bus_call_async(stage->host->bus, &stage->slot, call, on_reply, stage,
                                      is_reload ? SYSTEMD_RELOAD_TIMEOUT_US
                                                : SYSTEMD_CALL_TIMEOUT_US);
        return r;
}

static void stage_flush(SystemdStage *stage) {
        ListNode *node;
        int r;

        stage_gather(stage, stage_id(stage) == SYSTEMD_STAGE_RELOAD ? SIZE_MAX : SYSTEMD_BATCH_MAX);
        if (stage_id(stage) == SYSTEMD_STAGE_DISABLE)
                stage_remove_links(stage);
        else
                stage_make_links(stage);
        if (list_is_empty(&stage->running) && !stage->is_wanted)
                return;

        stage->is_wanted = false;
        r = stage_send(stage);
        while (r < 0 && (node = list_pop(&stage->running)))
                systemd_op_end_by_errno(container_of(node, SystemdOp, node), r);
}

static bool stage_must_wait(const SystemdStage *stage) {
        size_t n = 0;

        if (stage->slot || !stage_is_due(stage))
                return true;
        if (stage_id(stage) == SYSTEMD_STAGE_RELOAD)
                return !systemd_files_allow_reload(stage->host) ||
                       !systemd_timers_keep(stage->host);
        if (stage_id(stage) != SYSTEMD_STAGE_LINK || stage->host->n_probing == 0)
                return false;

        FOREACH_IN_LIST (const SystemdOp, op, &stage->pending, node)
                if (++n == SYSTEMD_BATCH_MAX)
                        return false;
        return true;
}

void systemd_stages_flush(HostSystemd *host) {
        for (size_t i = 0; i < ELEMENTSOF(host->stages); i++)
                if (!stage_must_wait(&host->stages[i]))
                        stage_flush(&host->stages[i]);
        if (!stage_is_due(&host->stages[SYSTEMD_STAGE_RELOAD]))
                systemd_files_clear(host);
}

void systemd_stages_clear(HostSystemd *host) {
        systemd_files_clear(host);
        timer_clear(&host->reload_retry);
        for (size_t i = 0; i < ELEMENTSOF(host->stages); i++)
                host->stages[i].slot = sd_bus_slot_unref(host->stages[i].slot);
}

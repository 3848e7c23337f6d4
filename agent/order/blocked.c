/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: keeps a unit's process while systemd could not start the next one.
 *
 * A unit that waits for WaitFor= is held (hold.c), perhaps without limit, and so is every start that
 * systemd orders after it. So the stop for an update or a restart is deferred until that wait is over.
 * The unit reports the reason of the held one, so that clients treat both alike.
 *
 * The new content may add the dependency, so it is read first; but only while some unit here waits. */

#include <stdio.h>

#include "agent/order/assigned.h"
#include "agent/order/order.h"
#include "agent/units/units.h"
#include "lib/base/text.h"
#include "lib/model/readiness.h"
#include "lib/unit/needs.h"
#include "lib/unit/quadlet.h"

/* A running unit whose stop has been checked, or is being checked. It lasts until the stop is over:
 * later features may defer that, too, and must not be made to begin again by another read. */
typedef struct Blocked {
        ListNode node;   /* in blocked_units_of(), while `held` is set */
        AgentUnit *unit; /* back pointer */
        AssignedFile assigned;
        char *held;                     /* owned; the name of the unit that it waits for, or NULL */
        char text[WAIT_FOR_TEXT_BYTES]; /* reason to report in the state; empty = none */
        WaitCause cause;                /* of that */
        AgentObject object;
} Blocked;

DEFINE_AGENT_STATE(blocked_units_of, List, blocked_feature)
DEFINE_UNIT_OBJECT(blocked, Blocked, blocked_feature)

/* The units that a start waits for */

/* What a unit's file says about its start. */
typedef struct Order {
        const char *name; /* borrowed */
        StrList pulled, earlier;
        bool follows_pulled; /* as a target does by default */
} Order;

static void order_done(Order *order) {
        strlist_done(&order->pulled);
        strlist_done(&order->earlier);
}

/* podman's generator makes a unit require the Quadlet files that it names, and start after them. */
static int order_read(Order *order, const UnitFile *file) {
        order->follows_pulled =
                streq(strrchr(order->name, '.'), ".target") &&
                boolean_parse(unit_file_get_last(file, "Unit", "DefaultDependencies") ?: "yes") !=
                        0;
        return quadlet_named(file, order->name, &order->pulled)
                       ?: strlist_copy(&order->pulled, &order->earlier)
                       ?: unit_read_named(file, DIRECTIVE_PULLS, order->name, &order->pulled)
                       ?: unit_needs_after(file, order->name, &order->earlier);
}

/* A file that cannot be read names no units. A lack of memory must not look like that. */
static int only_no_memory(int r) {
        return r == -ENOMEM ? r : 0;
}

/* Would `other`, which is down, have a start job that comes first? Its own file may say so, too.
 * Returns 1, 0 or -ENOMEM. */
static int comes_first(const Order *order, const AgentUnit *other) {
        _cleanup_(strlist_done) StrList later = { 0 }, pulling = { 0 };
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        const HostUnit *host_unit = agent_host_unit(other);
        int r = agent_unit_read(other, &file);
        bool is_pulled;

        if (r == 0)
                r = only_no_memory(unit_needs_before(file, other->name, &later))
                            ?: unit_read_installed(file, DIRECTIVE_PULLS, other->name, &pulling);
        if (r == -ENOMEM)
                return r;
        is_pulled = unit_is_among(&order->pulled, other->name) ||
                    unit_is_among(&pulling, order->name);
        if (unit_is_among(&order->earlier, other->name) || unit_is_among(&later, order->name))
                return is_pulled || (host_unit && host_unit->has_job);
        return is_pulled && order->follows_pulled;
}

/* Returns 1 and the unit, 0, or -ENOMEM. */
static int find_held_first(const Agent *agent, const Order *order, const AgentUnit **ret_held) {
        FOREACH_IN_MAP (const AgentUnit, other, &agent->units, node) {
                const int r = agent_wait_for_reason(other) ? comes_first(order, other) : 0;

                if (r == 1)
                        *ret_held = other;
                if (r != 0)
                        return r;
        }
        return 0;
}

/* Adds the other units of this machine that the start would have to await. Returns 0 or -ENOMEM. */
static int add_earlier(const Agent *agent, const Order *order, StrList *names) {
        const StrList *named = order->follows_pulled ? &order->pulled : &order->earlier;

        for (size_t i = 0; i < named->n_items; i++) {
                const AgentUnit *other = agent_find_meant(agent, named->items[i]);
                int r = other && !agent_unit_is_running(other) ? comes_first(order, other) : 0;

                if (r == 1)
                        r = strlist_add_once(names, other->name);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* Finds the held unit that the start would wait for, directly or not, or NULL. Returns 0 or -ENOMEM. */
static int find_held(const Blocked *blocked, const AgentUnit **ret_held) {
        const Agent *agent = blocked->unit->agent;
        _cleanup_(strlist_done) StrList names = { 0 };
        const AgentUnit *service = agent_unit_has_type(blocked->unit, ".socket")
                                           ? agent_socket_service(blocked->unit)
                                           : NULL;
        int r = blocked->assigned.error ?: strlist_add(&names, blocked->unit->name);

        *ret_held = NULL;
        /* A socket's service is stopped for its start (agent/units/socket.c). */
        if (r == 0 && service && agent_unit_is_running(service))
                r = strlist_add(&names, service->name);
        for (size_t i = 0; r == 0 && !*ret_held && blocked->assigned.file && i < names.n_items;
             i++) {
                _cleanup_(order_done) Order order = { names.items[i] };
                _cleanup_(unit_file_freep) UnitFile *file = NULL;

                r = i > 0 ? agent_unit_read(agent_find(agent, order.name), &file) : 0;
                r = r ?: order_read(&order, file ?: blocked->assigned.file);
                r = r ?: find_held_first(agent, &order, ret_held);
                r = only_no_memory(r ?: add_earlier(agent, &order, &names));
        }
        return r;
}

/* Returns 0 or a negative errno. */
static int blocked_begin(AgentUnit *unit) {
        Blocked *blocked = calloc(1, sizeof(*blocked));

        if (!blocked)
                return -ENOMEM;
        blocked->unit = unit;
        blocked_attach(unit, blocked);
        return assigned_file_read(&blocked->assigned, unit);
}

static void blocked_free(AgentUnit *unit) {
        Blocked *blocked = blocked_detach(unit);

        if (!blocked)
                return;
        assigned_file_done(&blocked->assigned);
        list_remove(&blocked->node);
        free(blocked->held);
        free(blocked);
}

static void blocked_end(AgentUnit *unit) {
        if (blocked_of(unit) && *blocked_of(unit)->text)
                agent_mark_state(unit);
        blocked_free(unit);
}

/* Hooks */

static bool ends_process_for_start(const AgentUnit *unit, AgentStep step) {
        return (step == AGENT_STEP_STOP || step == AGENT_STEP_RESTART) && agent_assignment(unit) &&
               agent_assignment_starts(&unit->assignment) && unit->bar == AGENT_BAR_NONE &&
               agent_progress(agent_unit_active(unit)) > 0;
}

/* `held` is NULL if the unit need not wait. Returns 0 or -ENOMEM. */
static int note_held(Blocked *blocked, const AgentUnit *held) {
        char text[sizeof(blocked->text)] = "";

        blocked->cause = WAIT_CAUSE_NONE;
        if (held && *agent_wait_for_reason(held)) {
                (void)snprintf(text, sizeof(text), "%s", agent_wait_for_reason(held));
                blocked->cause = agent_wait_for_cause(held);
        } else if (held)
                (void)snprintf(text, sizeof(text), "waits for %s, which starts before it",
                               held->name);
        if (!streq(text, blocked->text))
                agent_mark_state(blocked->unit);
        memcpy(blocked->text, text, strlen(text) + 1);

        list_remove(&blocked->node);
        free(TAKE(blocked->held));
        if (!held)
                return 0;
        blocked->held = strdup(held->name);
        if (!blocked->held)
                return -ENOMEM;
        list_append(blocked_units_of(blocked->unit->agent), &blocked->node);
        return 0;
}

/* Is the awaited unit about to be unloaded? Until then, a start would pull it in, and leave it running
 * unseen. */
static bool is_held_leaving(const Blocked *blocked) {
        const AgentUnit *held = blocked->held ? agent_find(blocked->unit->agent, blocked->held)
                                              : NULL;
        const HostUnit *host_unit = held ? agent_host_unit(held) : NULL;

        return host_unit && *host_unit->hash && !agent_assignment(held) && !held->why &&
               !agent_unit_is_running(held);
}

static AgentStep blocked_filter(AgentUnit *unit, AgentStep step) {
        Blocked *blocked = blocked_of(unit);
        const AgentUnit *held;

        if (!ends_process_for_start(unit, step) ||
            (!blocked && !agent_wait_for_holds_any(unit->agent)))
                return step;
        if (blocked || blocked_begin(unit) == 0) {
                blocked = blocked_of(unit);
                if (!blocked->assigned.is_read || is_held_leaving(blocked))
                        return AGENT_STEP_DEFER;
                if (find_held(blocked, &held) == 0 && note_held(blocked, held) == 0)
                        return blocked->held ? AGENT_STEP_DEFER : step;
        }
        blocked_end(unit);
        agent_retry_later(unit);
        return AGENT_STEP_DEFER;
}

/* Has the units decide again that wait for the one with this name; or with NULL, all that wait. */
static void wake(const Agent *agent, const char *name) {
        FOREACH_IN_LIST (Blocked, blocked, blocked_units_of(agent), node)
                if (!name || streq(name, blocked->held))
                        agent_mark_work(blocked->unit);
}

static void blocked_planned(AgentUnit *unit, AgentStep step) {
        if (!ends_process_for_start(unit, step))
                blocked_end(unit);
        wake(unit->agent, unit->name);
}

static void blocked_on_assignment(AgentUnit *unit, const ScheduleRecord *former) {
        if (!streq(unit->assignment.file, former->file))
                blocked_end(unit);
        wake(unit->agent, NULL);
}

static void blocked_on_host_unit(AgentUnit *unit, const HostUnit *) {
        wake(unit->agent, NULL);
}

static void blocked_report(const AgentUnit *unit, StateRecord *state) {
        if (state->waits || !blocked_of(unit) || !*blocked_of(unit)->text)
                return;
        state->waits = blocked_of(unit)->text;
        state->wait_cause = blocked_of(unit)->cause;
}

static unsigned blocked_uses(const AgentUnit *unit) {
        return blocked_of(unit) && !blocked_of(unit)->assigned.is_read ? AGENT_USES_TIME : 0;
}

const AgentFeature blocked_feature = {
        .phase = AGENT_PHASE_DEFER,
        .agent_bytes = sizeof(List),
        .on_assignment = blocked_on_assignment,
        .on_host_unit = blocked_on_host_unit,
        .planned = blocked_planned,
        .filter = blocked_filter,
        .report = blocked_report,
        .uses = blocked_uses,
        .close = blocked_free,
        .free = blocked_free,
};

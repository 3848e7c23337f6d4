/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: announces a unit with Port= while the unit is up, its check is not failing, and other
 * machines can reach it. state.c writes the endpoint's record together with the unit's state.
 *
 * A run of the unit is announced from when one of its TCP ports listens, and its healthy period
 * begins when all do. A pod's ports are opened by its containers, so those wait for them, too.
 *
 * A container or pod in a network that spans machines is announced even without Port=. At first it is
 * *silent*: its short names prefer other copies, until it listens on any port or ANY_PORT_US have
 * passed. If its last run here listened, its healthy period waits for that, too. Without such a run,
 * it waits if the file says PortCheck=true. */

#include <stdio.h>
#include <sys/param.h>

#include "agent/core/state.h"
#include "agent/units/announcement.h"
#include "agent/units/units.h"
#include "lib/base/address.h"
#include "lib/base/log.h"
#include "lib/base/text.h"
#include "lib/unit/active-state.h"
#include "lib/unit/options/update.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/sandbox.h"

enum { POLL_SHARE = 32 }; /* polling lengthens a start by at most one part in this many */
constexpr uint64_t ANNOUNCE_REREAD_US = US_PER_S; /* delay after the unit file could not be read */

/* Between polls of ports that are not open to others yet. */
constexpr uint64_t POLL_MIN_US = 50 * US_PER_MS;
constexpr uint64_t POLL_MAX_US = 10 * US_PER_S;
/* A shorter wait for a port or an address is not mentioned. */
constexpr uint64_t QUIET_US = 3 * US_PER_S;
constexpr uint64_t ANY_PORT_US = 60 * US_PER_S;

DEFINE_AGENT_STATE(announcer_of, Announcer, announce_feature)
/* May this run be announced? One port has listened, or an earlier daemon has announced it. */
DEFINE_UNIT_STATE(has_begun_of, bool, announce_feature)
DEFINE_UNIT_OBJECT(announcement, Announcement, announce_feature)

Announcer *announcer_get(const Agent *agent) {
        return announcer_of(agent);
}

Announcement *announcement_get(const AgentUnit *unit) {
        return announcement_of(unit);
}

/* Announcing */

void agent_set_address(Agent *agent, const char *address, const char *hostname) {
        Announcer *announcer = announcer_of(agent);

        address = address && address_is_numeric(address) ? address : "";
        hostname = hostname ?: "";
        if (streq(announcer->address, address) && streq(announcer->hostname, hostname))
                return;
        (void)snprintf(announcer->address, sizeof(announcer->address), "%s", address);
        (void)snprintf(announcer->hostname, sizeof(announcer->hostname), "%s", hostname);
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                if (announcement_of(unit))
                        agent_mark_state(unit);
}

const char *agent_own_name(const AgentUnit *unit, MachineName *room) {
        const char *hostname = announcer_of(unit->agent)->hostname;

        *room = machine_name(unit->agent->machine, hostname, unit->assignment.shares_hostname);
        return hostname[0] != '\0' ? room->text : NULL;
}

static const char *address_of(const Announcement *announcement) {
        const EndpointPorts *ports = &announcement->ports;

        return *ports->address || ports->place == ENDPOINT_IN_CONTAINER
                       ? ports->address
                       : announcer_of(announcement->unit->agent)->address;
}

static bool is_serving(const HostUnit *host_unit) {
        return host_unit && active_state_is_up(host_unit->active) &&
               host_unit->check != HOST_CHECK_FAILING && host_unit->check != HOST_CHECK_PENDING;
}

bool agent_knows_down(const Agent *agent, const char *name) {
        return host_is_ready(agent->host) && !is_serving(host_find(agent->host, name));
}

bool announcement_is_possible(const Announcement *announcement) {
        return announcement && announcement->ports.n_items + announcement->networks.n_items > 0 &&
               *address_of(announcement) && *has_begun_of(announcement->unit) &&
               announcement->survey.reach != REACH_NONE &&
               is_serving(agent_host_unit(announcement->unit));
}

/* Other machines find a container on a bridge at the ports that fleet-forward has for it, if any. */
static void describe_bridge(const Announcement *announcement, EndpointRecord *record) {
        const char *machine = announcer_of(announcement->unit->agent)->address;

        record->local_address = record->address;
        FOREACH_IN_ARRAY (PortRecord, port, record->ports, record->n_ports) {
                const uint16_t outer = forwards_find(&announcement->forwards,
                                                     (uint16_t)port->number);

                if (port->is_udp || outer == 0 || !*machine)
                        continue;
                port->local_number = port->number;
                port->number = outer;
                record->address = machine;
                record->is_container = false;
        }
}

static bool announce_endpoint(const AgentUnit *unit, AgentEndpoint *ret_endpoint) {
        const Announcement *announcement = announcement_of(unit);
        const Announcer *announcer = announcer_of(unit->agent);

        if (!announcement_is_possible(announcement) ||
            announcement->withdrawal >= WITHDRAWAL_WRITING)
                return false;

        ret_endpoint->record = (EndpointRecord){
                .address = address_of(announcement),
                .hostname = announcer->hostname,
                .ports = ret_endpoint->ports,
                .n_ports = announcement->ports.n_items,
                .is_container = !streq(address_of(announcement), announcer->address),
                .routes = announcement->routes,
                .networks = announcement->networks,
                .is_silent = announcement->is_silent,
        };
        for (size_t i = 0; i < announcement->ports.n_items; i++) {
                const EndpointPort *port = &announcement->ports.items[i];

                ret_endpoint->ports[i] = (PortRecord){ port->name, port->number, port->is_udp };
        }
        if (announcement->is_on_bridge)
                describe_bridge(announcement, &ret_endpoint->record);
        return true;
}

static int read_networks(const AgentUnit *unit, StrList *lines) {
        strlist_done(lines);
        return quadlet_kind(unit->name) == QUADLET_NONE
                       ? 0
                       : host_unit_networks(unit->agent->host, unit->name, lines);
}

/* `ret_file` is set only if the unit may be announced. */
static int read_ports(const AgentUnit *unit, EndpointPorts *ret_ports, UnitFile **ret_file) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(strlist_done) StrList networks = { 0 };
        Diag diag;
        int r = read_networks(unit, &networks) ?: agent_unit_read(unit, &file);

        *ret_ports = (EndpointPorts){ 0 };
        if (r < 0 || (!endpoint_has_ports(file) && networks.n_items == 0))
                return r == -ENOMEM || r == -EMFILE || r == -ENFILE ? r : 0;
        *ret_file = TAKE(file);
        r = endpoint_check(*ret_file, unit->name, &diag);
        if (r != -EINVAL)
                return r < 0 ? r : endpoint_ports_read(*ret_file, unit->name, ret_ports, NULL);
        log_unit(LOG_WARNING, unit->name, "%s is not announced: %s", unit->name, diag.message);
        return 0;
}

static bool awaits_address(const Announcement *announcement) {
        return announcement->ports.place == ENDPOINT_IN_CONTAINER && !*announcement->ports.address;
}

static uint64_t waited_us(const Announcement *announcement) {
        return loop_now_us(announcement->unit->agent->loop) - announcement->since_us;
}

/* A container gets another address at each start, which may be recorded a moment after it. */
static void read_address(Announcement *announcement) {
        const AgentUnit *unit = announcement->unit;
        EndpointPorts *ports = &announcement->ports;

        if (read_networks(unit, &announcement->networks) < 0)
                timer_set_in(unit->agent->loop, &announcement->reread, ANNOUNCE_REREAD_US);
        if (ports->n_items == 0)
                ports->place = announcement->networks.n_items > 0 ? ENDPOINT_IN_CONTAINER
                                                                  : ENDPOINT_ON_MACHINE;
        if (ports->place == ENDPOINT_IN_CONTAINER) {
                (void)host_unit_address(unit->agent->host, unit->name, ports->address);
                /* Of a container that was started before 2.4.0, only the address is known. */
                announcement->is_on_bridge =
                        host_unit_bridge(unit->agent->host, unit->name, &announcement->forwards) ||
                        (forward_is_default_address(ports->address) &&
                         !announcement->is_on_fleet_network && announcement->networks.n_items == 0);
        }
        /* The machine's address is known once it has joined. */
        if (ports->n_items == 0 || *address_of(announcement) || !unit->agent->was_member ||
            announcement->has_warned ||
            (awaits_address(announcement) && waited_us(announcement) < QUIET_US))
                return;
        announcement->has_warned = true;
        log_unit(LOG_WARNING, unit->name, "%s is not announced: %s", unit->name,
                 ports->place == ENDPOINT_IN_CONTAINER
                         ? "it has no address of its own; publish its ports"
                         : "this machine knows no IP address of its own; set public_ip");
}

static const char *describe_opening(HostListening listening, int family) {
        if (listening == HOST_LISTENING_LOOPBACK)
                return "on the loopback";
        return family == AF_INET ? "for IPv6" : "for IPv4";
}

static int family_of(const Announcement *announcement) {
        return strchr(address_of(announcement), ':') ? AF_INET6 : AF_INET;
}

/* A socket counts as unreachable only if it is bound to the loopback or has the wrong address family:
 * any other address may be the target of a NAT. */
static HostListening find_listener(const Announcement *announcement, const EndpointPort *port) {
        const AgentUnit *unit = announcement->unit;
        const char *address = address_of(announcement);
        HostListening found;

        /* On the machine, podman holds a published port whether or not the program listens. */
        if (announcement->ports.place != ENDPOINT_ON_MACHINE)
                return port->is_udp || !announcement->checks_ports
                               ? HOST_LISTENING_UNKNOWN
                               : host_find_inner_listener(unit->agent->host, unit->name,
                                                          port->inner);
        found = host_find_listener(unit->agent->host, family_of(announcement), port->number,
                                   port->is_udp);
        if (found > HOST_LISTENING_NOWHERE &&
            (!*address || begins_with(address, "127.") || streq(address, "::1")))
                return HOST_LISTENING_OUTSIDE;
        return found;
}

static void explain_closed(const Announcement *announcement, const EndpointPort *port,
                           HostListening cause, Diag *ret_hint) {
        if (cause == HOST_LISTENING_NOWHERE)
                diag_set(
                        ret_hint, 0,
                        "port %u is in a network of its own; remove %s=, or let a socket unit listen for it",
                        port->number, announcement->own_network);
        else if (announcement->ports.place != ENDPOINT_ON_MACHINE)
                diag_set(
                        ret_hint, 0,
                        "port %u is open on the container's loopback only; set the program's bind or listen address to all addresses",
                        port->inner);
        else
                diag_set(
                        ret_hint, 0,
                        "port %u is open %s only; set ListenStream=, or the program's bind or listen address, to %s or to all addresses",
                        port->number, describe_opening(cause, family_of(announcement)),
                        address_of(announcement));
}

/* With REACH_SOME and REACH_NONE, `ret_hint` says what to change. */
static Survey survey_ports(const Announcement *announcement, Diag *ret_hint) {
        const EndpointPorts *ports = &announcement->ports;
        Survey survey = { .listens = LISTENS_NONE };
        size_t n_open = 0, n_maybe = 0;

        FOREACH_IN_ARRAY (const EndpointPort, port, ports->items, ports->n_items) {
                const HostListening found = find_listener(announcement, port);
                const bool is_open = found == HOST_LISTENING_OUTSIDE ||
                                     found == HOST_LISTENING_UNKNOWN;
                /* Whoever set up a NetworkNamespacePath= may have forwarded the port into it. */
                const bool may_be_open = found == HOST_LISTENING_NOWHERE &&
                                         streq_optional(announcement->own_network,
                                                        "NetworkNamespacePath");

                n_open += is_open;
                n_maybe += may_be_open;
                if (!is_open && !*ret_hint->message &&
                    (found != HOST_LISTENING_NOWHERE || announcement->own_network))
                        explain_closed(announcement, port, found, ret_hint);
                if (port->is_udp || !announcement->checks_ports)
                        continue;
                if (is_open || may_be_open)
                        survey.listens = LISTENS_SOME;
                else
                        survey.missing = survey.missing ?: port->inner;
                if (survey.listens == LISTENS_NONE && found != HOST_LISTENING_NOWHERE)
                        survey.listens = LISTENS_LOCALLY;
        }
        if (survey.missing == 0)
                survey.listens = LISTENS_ALL;
        if (*ret_hint->message)
                survey.reach = n_open + n_maybe > 0 ? REACH_SOME : REACH_NONE;
        else
                survey.reach = n_open == ports->n_items ? REACH_ALL : REACH_PENDING;
        return survey;
}

static void survey_any_port(Announcement *announcement) {
        const AgentUnit *unit = announcement->unit;
        HostListening found = HOST_LISTENING_UNKNOWN;

        if (announcement->ports.n_items == 0 && announcement->networks.n_items > 0 &&
            announcement->checks_ports)
                found = host_find_inner_listener(unit->agent->host, unit->name, 0);
        announcement->is_silent = found != HOST_LISTENING_UNKNOWN &&
                                  found != HOST_LISTENING_OUTSIDE &&
                                  waited_us(announcement) < ANY_PORT_US;
        if (!announcement->is_silent && found != HOST_LISTENING_UNKNOWN)
                announcement->habit = found == HOST_LISTENING_OUTSIDE ? HABIT_SERVES : HABIT_SILENT;
}

static bool awaits_any_port(const Announcement *announcement) {
        return announcement->is_silent &&
               (announcement->habit == HABIT_UNKNOWN ? announcement->is_meant_to_serve
                                                     : announcement->habit == HABIT_SERVES);
}

/* Unreachable ports are a failure at once only if the unit's health check has passed. Otherwise it may
 * still be setting itself up, as databases do on the loopback. */
static bool has_failed(const Announcement *announcement) {
        const HostUnit *host_unit = agent_host_unit(announcement->unit);

        return announcement->survey.reach == REACH_NONE && is_serving(host_unit) &&
               host_unit->check != HOST_CHECK_NONE;
}

static const char *reason_prefix(const Announcement *announcement) {
        if (has_failed(announcement))
                return ENDPOINT_REASON;
        if (announcement->survey.reach == REACH_NONE)
                return "waits to be announced";
        return "waits for a port that is announced";
}

/* Sets `reason` and `fault`. Without memory, the wait only lacks its text and its limit. */
static void describe_survey(Announcement *announcement, const char *hint) {
        static const char advice[] =
                "raise that if it needs longer, take the port out of Port=, or set PortCheck=false";
        const uint64_t limit_us = announcement->start_timeout_us;
        const uint16_t missing = announcement->survey.missing;
        const char *name = announcement->unit->name;
        char *reason = NULL;

        if (*hint)
                reason = text_format("%s: %s", reason_prefix(announcement), hint);
        else if (missing > 0 && waited_us(announcement) >= QUIET_US)
                reason = text_format("waits for its program to listen on port %u (Port=)", missing);
        else if (awaits_any_port(announcement) && waited_us(announcement) >= QUIET_US)
                reason = strdup("waits for its program to listen on a port, for at most a minute");
        if (*hint && reason && !streq_optional(reason, announcement->reason))
                log_unit(LOG_WARNING, name, "%s: %s", name, reason);
        free(announcement->reason);
        announcement->reason = reason;

        free(TAKE(announcement->fault));
        if (missing > 0 && limit_us > 0 && waited_us(announcement) >= limit_us)
                announcement->fault = text_format(ENDPOINT_PORT_REASON
                                                  "%u in time (TimeoutStartSec=): %s",
                                                  missing, *hint ? hint : advice);
}

/* Whose healthy period depends on these ports? The unit's own, and those of a pod's containers. */
static void mark_concerned(AgentUnit *unit) {
        agent_mark_work(unit);
        agent_mark_state(unit);
        if (quadlet_kind(unit->name) != QUADLET_POD)
                return;
        FOREACH_IN_MAP (AgentUnit, other, &unit->agent->units, node)
                if (agent_is_in_pod(other, unit)) {
                        agent_mark_work(other);
                        agent_mark_state(other);
                }
}

/* Checks the ports, and polls until all are reachable: a program may open them at any time. */
static void poll_ports(Announcement *announcement) {
        AgentUnit *unit = announcement->unit;
        const Survey former = announcement->survey, *survey = &announcement->survey;
        const bool had_fault = announcement->fault, had_reason = announcement->reason;
        const bool was_silent = announcement->is_silent;
        Diag hint = { 0 };

        announcement->since_us = announcement->since_us ?: loop_now_us(unit->agent->loop);
        read_address(announcement);
        announcement->survey = survey_ports(announcement, &hint);
        survey_any_port(announcement);
        *has_begun_of(unit) |= survey->listens >= LISTENS_SOME;
        announcement->has_listened |= survey->listens == LISTENS_ALL;
        describe_survey(announcement, hint.message);
        if (former.missing != survey->missing || had_fault != !!announcement->fault ||
            had_reason != !!announcement->reason || was_silent != announcement->is_silent)
                mark_concerned(unit);
        if (survey->reach != REACH_ALL || awaits_address(announcement) || announcement->is_silent) {
                const uint64_t us = MAX(waited_us(announcement) / POLL_SHARE, POLL_MIN_US);

                timer_set_in(unit->agent->loop, &announcement->reread, MIN(us, POLL_MAX_US));
        }
}

static void on_reread(LoopTimer *timer);

static Announcement *announcement_new(AgentUnit *unit) {
        Announcement *announcement = malloc(sizeof(*announcement));

        if (!announcement)
                return NULL;
        *announcement = (Announcement){ .unit = unit, .reread.fn = on_reread };
        store_scope_bind(&unit->agent->scope, &announcement->read.request);
        announcer_of(unit->agent)->n_units++;
        announcement_attach(unit, announcement);
        return announcement;
}

/* `file` is NULL if the unit is not to be announced. */
static int take_options(Announcement *announcement, const UnitFile *file) {
        _cleanup_(domain_claims_done) DomainClaims routes = { 0 };

        if (!file)
                return 0;
        if (domain_claims_read(file, announcement->unit->name, &routes, NULL) == -ENOMEM)
                return -ENOMEM;
        domain_claims_done(&announcement->routes);
        announcement->routes = routes;
        routes = (DomainClaims){ 0 };
        announcement->own_network = sandbox_own_network(file);
        announcement->checks_ports = endpoint_checks_ports(file);
        announcement->is_meant_to_serve = unit_file_is_true(file, "X-Fleet", "PortCheck");
        announcement->start_timeout_us = unit_start_timeout_ms(file) * US_PER_MS;
        announcement->has_own_domain = domain_is_of_instance(file);
        announcement->delay = stop_delay_read(file);
        announcement->is_on_fleet_network = forward_is_on_fleet_network(file);
        return 0;
}

static void forget_run(AgentUnit *unit) {
        Announcement *announcement = announcement_of(unit);

        *has_begun_of(unit) = false;
        if (!announcement)
                return;
        announcement->has_listened = announcement->has_warned = false;
        announcement->since_us = 0;
}

/* A unit whose file was removed by hand keeps its ports. */
static void read_announcement(AgentUnit *unit, const HostUnit *host_unit) {
        Announcement *announcement = announcement_of(unit);
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        EndpointPorts ports;
        int r;

        if (!active_state_is_up(host_unit->active) || !*host_unit->hash)
                return;
        if (announcement && streq(announcement->hash, host_unit->hash)) {
                poll_ports(announcement);
                return;
        }

        r = read_ports(unit, &ports, &file);
        if (!announcement && r == 0 && !file)
                return;
        announcement = announcement ?: announcement_new(unit);
        if (!announcement)
                log_unit(LOG_ERR, unit->name, "Cannot announce %s: %s", unit->name,
                         strerror(ENOMEM));
        else if (r < 0 || take_options(announcement, file) < 0)
                timer_set_in(unit->agent->loop, &announcement->reread, ANNOUNCE_REREAD_US);
        else {
                if (*announcement->hash && !endpoint_ports_are_same(&announcement->ports, &ports))
                        forget_run(unit);
                announcement->ports = ports;
                memcpy(announcement->hash, host_unit->hash, sizeof(announcement->hash));
                announcement->is_on_bridge = false;
                poll_ports(announcement);
        }
}

static void announce_on_host_unit(AgentUnit *unit, const HostUnit *host_unit) {
        if (*host_unit->active && !active_state_is_up(host_unit->active))
                forget_run(unit);
        read_announcement(unit, host_unit);
}

/* Takes NULL. */
static void reread(AgentUnit *unit) {
        if (!unit || !announcement_of(unit) || !agent_host_unit(unit))
                return;
        read_announcement(unit, agent_host_unit(unit));
        agent_mark_state(unit);
}

static void on_reread(LoopTimer *timer) {
        reread(container_of(timer, Announcement, reread)->unit);
}

/* The host may report a quick restart as no change of state. */
static bool announce_ended(AgentUnit *unit, AgentStep step, AgentOutcome outcome) {
        if (step == AGENT_STEP_RESTART && outcome == AGENT_SUCCEEDED) {
                forget_run(unit);
                reread(unit);
        }
        return false;
}

void agent_announce_adopt(AgentUnit *unit, const StateRecord *state) {
        *has_begun_of(unit) |= state->endpoint != 0 && !agent_knows_down(unit->agent, unit->name);
}

/* The ports in a healthy period */

/* The pod with Port= that the unit is a container of, or NULL. */
static AgentUnit *find_pod(const AgentUnit *unit) {
        if (quadlet_kind(unit->name) != QUADLET_CONTAINER)
                return NULL;
        FOREACH_IN_MAP (AgentUnit, pod, &unit->agent->units, node)
                if (announcement_of(pod) && agent_is_in_pod(unit, pod))
                        return pod;
        return NULL;
}

static bool has_container(const AgentUnit *pod, bool is_down) {
        FOREACH_IN_MAP (const AgentUnit, unit, &pod->agent->units, node)
                if (agent_is_in_pod(unit, pod) && agent_unit_is_to_run(unit) &&
                    (!is_down || !agent_unit_is_running(unit)))
                        return true;
        return false;
}

/* An update may start the container that listens only after the pod, or another container, has passed.
 * So a pod waits for its ports only when it moves with its containers, and a container only for ports
 * that were open before, while none of the others is down. Returns NULL if no port is awaited. */
static const Announcement *find_awaited(const AgentUnit *unit) {
        const Announcement *own = announcement_of(unit);
        const AgentUnit *pod;

        if (own && (own->survey.missing > 0 || awaits_any_port(own)) &&
            (quadlet_kind(unit->name) != QUADLET_POD ||
             ((unit->assignment.update == 0 || unit->assignment.is_on_trial) &&
              has_container(unit, false))))
                return own;
        pod = find_pod(unit);
        return pod && announcement_of(pod)->survey.missing > 0 &&
                               announcement_of(pod)->has_listened && !has_container(pod, true)
                       ? announcement_of(pod)
                       : NULL;
}

bool agent_awaits_ports(const AgentUnit *unit) {
        return find_awaited(unit);
}

void agent_renew_ports(AgentUnit *unit) {
        reread(unit);
        reread(find_pod(unit));
}

/* Each healthy period has the whole time limit. */
static void announce_request_done(AgentUnit *unit) {
        AgentUnit *pod;

        if (unit->assignment.healthy_ms == 0 || unit->agent->is_closing)
                return;
        pod = find_pod(unit);
        if (pod)
                announcement_of(pod)->since_us = 0;
        if (announcement_of(unit))
                announcement_of(unit)->since_us = 0;
        agent_renew_ports(unit);
}

static void announce_report(const AgentUnit *unit, StateRecord *state) {
        const Announcement *announcement = announcement_of(unit), *awaited;
        const bool had_failed = state->why;

        if (!state->waits && announcement && announcement->withdrawal >= WITHDRAWAL_WRITING &&
            withdrawal_is_waiting(announcement->withdrawal))
                state->waits = "waits for its clients to turn to other endpoints before it stops";
        if (!active_state_is_up(state->active))
                return;
        if (announcement && !*has_begun_of(unit) && announcement->survey.listens == LISTENS_NONE)
                state->is_unready = true;
        state->has_closed_port = announcement && announcement->survey.missing > 0;
        awaited = agent_is_provisional(unit) ? find_awaited(unit) : NULL;
        if (awaited) {
                state->is_unready = true;
                state->why = state->why ?: awaited->fault;
                announcement = awaited;
        }
        if (announcement && has_failed(announcement))
                state->why = state->why ?: announcement->reason;
        else if (announcement && agent_unit_is_done(unit))
                state->waits = state->waits ?: announcement->reason;
        state->is_observed |= state->why && !had_failed;
}

static unsigned announce_uses(const AgentUnit *unit) {
        const Announcement *announcement = announcement_of(unit);

        return announcement && registry_read_is_pending(&announcement->read) ? AGENT_USES_OBJECT
                                                                             : 0;
}

static void announce_close(AgentUnit *unit) {
        Announcement *announcement = announcement_of(unit);

        if (!announcement)
                return;
        timer_clear(&announcement->timer);
        timer_clear(&announcement->reread);
        list_remove(&announcement->node);
}

static void announce_free(AgentUnit *unit) {
        withdraw_take_back(unit);
        if (!announcement_of(unit))
                return;
        if (withdrawal_is_waiting(announcement_of(unit)->withdrawal) && !unit->agent->is_closing)
                agent_mark_work(announcement_of(unit)->stopper);
        announce_close(unit);
        announcer_of(unit->agent)->n_units--;
        free(announcement_of(unit)->reason);
        free(announcement_of(unit)->fault);
        strlist_done(&announcement_of(unit)->networks);
        domain_claims_done(&announcement_of(unit)->routes);
        free(announcement_detach(unit));
}

const AgentFeature announce_feature = {
        .phase = AGENT_PHASE_RECHECK,
        .unit_bytes = sizeof(bool),
        .agent_bytes = sizeof(Announcer),
        .on_assignment = withdraw_on_assignment,
        .on_host_unit = announce_on_host_unit,
        .turn = withdraw_turn,
        .planned = withdraw_planned,
        .filter = withdraw_filter,
        .ended = announce_ended,
        .request_done = announce_request_done,
        .report = announce_report,
        .endpoint = announce_endpoint,
        .uses = announce_uses,
        .close = announce_close,
        .free = announce_free,
};

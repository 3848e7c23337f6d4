/* SPDX-License-Identifier: Apache-2.0 */

/*   store --watch--> stored --merge--> plan --on_plan()--> fleet-net
 *     ^                                  |                     |
 *     +---- lost records, own entry -----+------ report -------+
 *
 * One write is under way at a time. After a write of the watched records, the next one waits until the
 * watch has reported something: until then, it would only meet the same conflict. */

#include "agent/network/network.h"

#include "agent/network/merge.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/log.h"
#include "lib/registry/follow.h"

enum { WRITE_BACK_MAX = 64 }; /* peers in one transaction */
constexpr uint64_t RETRY_US = 2 * US_PER_S;

/* What the store has of the report. */
typedef enum ReportState {
        REPORT_OUTDATED,
        REPORT_SENT, /* the pending write has the current one */
        REPORT_STORED,
} ReportState;

struct Network {
        NetworkOptions options;
        NetworkPlan plan;
        StoredNetwork stored;
        TunnelRecord report;
        const char *hostname; /* owned, or NULL */
        char *fault;          /* owned, or NULL */
        int64_t lease;

        RegistryFollow follow;
        RegistryWrite write;
        LoopTimer work;
        LoopTimer pause;  /* no write begins while it is set */
        LoopTimer remind; /* set while no report answers the plan */
        ReportState report_state;

        /* These are independent of each other. */
        bool has_report;
        bool is_plan_due; /* on_plan() has yet to get it */
        bool has_news;    /* the watch has reported something since the last write began */
        bool may_outbid;  /* see NetworkSelf; once for each lease */
        bool lacks_number;
        bool is_stopped;
};

static Loop *loop_of(const Network *network) {
        return registry_loop(network->options.registry);
}

static void mark(Network *network) {
        if (!network->is_stopped)
                timer_set_in(loop_of(network), &network->work, 0);
}

static void pause_writes(Network *network) {
        timer_set_in(loop_of(network), &network->pause,
                     registry_retry_us(network->options.registry, RETRY_US));
}

static void on_pause_over(LoopTimer *timer) {
        mark(container_of(timer, Network, pause));
}

/* ---- the plan */

static bool is_applied(const Network *network) {
        return network->has_report && network->report.since_s == network->plan.network.since_s &&
               network->report.stage == network->plan.network.stage;
}

static void on_remind(LoopTimer *timer) {
        Network *network = container_of(timer, Network, remind);

        network->is_plan_due = true;
        mark(network);
}

static void hand_over(Network *network) {
        const NetworkPlan *plan = &network->plan;

        /* Without the store, a machine that knows of no network must not take one down. */
        if (plan->network.stage == NETWORK_OFF && !registry_follow_is_synced(&network->follow))
                return;
        if (network->is_plan_due)
                network->is_plan_due = network->options.on_plan(plan, network->options.userdata) <
                                       0;
        if (!network->is_plan_due && is_applied(network) && network->report.asked == plan->asked)
                timer_clear(&network->remind);
        else if (!timer_is_set(&network->remind))
                timer_set_in(loop_of(network), &network->remind, RETRY_US);
}

static const char *find_fault(const Network *network) {
        if (!network_is_on(&network->plan.network))
                return NULL;
        if (network->lacks_number)
                return "the network has no number left for it";
        if (network->report.fault || !network->report.is_isolated)
                return network->report.fault;
        return "no other machine answers through the tunnel; open UDP port 4446";
}

static void note_fault(Network *network) {
        const char *fault = find_fault(network);

        if (streq_optional(fault, network->fault))
                return;
        free(network->fault);
        network->fault = fault ? strdup(fault) : NULL;
        network->options.on_fault(network->options.userdata);
}

/* ---- writes */

static void log_failure(int status) {
        if (status != 0 && status != REGISTRY_E_CONFLICT)
                log_line(LOG_DEBUG, "Cannot write a record of the network: %s",
                         registry_outcome_to_string(status));
}

static void on_records_written(RegistryWrite *write, int status, int64_t) {
        Network *network = container_of(write, Network, write);

        registry_write_clear(write);
        if (network->is_stopped)
                return;
        log_failure(status);
        if (!network->has_news || (status != 0 && status != REGISTRY_E_CONFLICT))
                pause_writes(network);
        mark(network);
}

static void on_report_written(RegistryWrite *write, int status, int64_t revision) {
        Network *network = container_of(write, Network, write);

        if (network->report_state == REPORT_SENT)
                network->report_state = status == 0 ? REPORT_STORED : REPORT_OUTDATED;
        network->has_news |= status == 0;
        on_records_written(write, status, revision);
}

static void put_peer(Network *network, const PeerRecord *peer) {
        const PeerName name = peer_name(peer->number);
        const RecordKey key = { RECORD_PEER, .unit = name.text };

        registry_write_if_modified_at(&network->write, key,
                                      network->stored.peers[peer->number].revision);
        registry_write_put(&network->write, &(Record){ key, .peer = *peer });
}

static bool put_lost(Network *network) {
        const NetworkPlan *plan = &network->plan;
        size_t n = 0;

        if (network_is_lost(plan, &network->stored)) {
                registry_write_put(&network->write,
                                   &(Record){ { RECORD_NETWORK }, .network = plan->network });
                return true;
        }
        FOREACH_IN_ARRAY (const PeerRecord, peer, plan->peers, plan->n_peers)
                if (network_peer_is_lost(peer, &network->stored) && n++ < WRITE_BACK_MAX)
                        put_peer(network, peer);
        return n > 0;
}

static bool put_own(Network *network) {
        const NetworkSelf self = { network->hostname, is_applied(network) ? &network->report : NULL,
                                   network->may_outbid };
        const uint64_t now_s = env_wall_us(loop_env(loop_of(network))) / US_PER_S;
        NetworkOwn own = NETWORK_OWN_CURRENT;
        PeerRecord peer;

        if (network->plan.network.stage != NETWORK_OFF)
                own = network_next_own(&network->plan, &self, now_s, &peer);
        network->lacks_number = own == NETWORK_OWN_NO_NUMBER;
        network->may_outbid = false;
        if (own == NETWORK_OWN_WRITE)
                put_peer(network, &peer);
        return own == NETWORK_OWN_WRITE;
}

/* A network that is taken down has no report. */
static bool put_report(Network *network) {
        const RecordKey key = { RECORD_TUNNEL, network->plan.machine };
        const TunnelRecord *report = &network->report;

        if (!network->has_report || network->report_state != REPORT_OUTDATED)
                return false;
        if (report->stage == NETWORK_OFF && !report->fault)
                registry_write_delete(&network->write, key);
        else if (network->lease != 0)
                registry_write_put(&network->write,
                                   &(Record){ key, .lease = network->lease, .tunnel = *report });
        else
                return false;
        network->report_state = REPORT_SENT;
        return true;
}

static void write_next(Network *network) {
        RegistryWrite *write = &network->write;
        RegistryWriteDone done = NULL;
        int r;

        registry_write_begin(write, network->options.registry);
        registry_write_if_open(write);
        registry_write_if_modified_at(write, (RecordKey){ RECORD_NETWORK },
                                      network->stored.revision);
        if (network->lease != 0 && (put_lost(network) || put_own(network)))
                done = on_records_written;
        else if (put_report(network))
                done = on_report_written;
        if (!done) {
                registry_write_clear(write);
                return;
        }
        network->has_news = false;
        r = registry_write_commit(write, done);
        if (r < 0)
                done(write, r, 0);
}

/* ---- each turn */

static void on_work(LoopTimer *timer) {
        Network *network = container_of(timer, Network, work);
        const bool is_synced = registry_follow_is_synced(&network->follow);
        const int r = is_synced ? network_merge(&network->plan, &network->stored) : 0;

        network->is_plan_due |= r != 0;
        if (r < 0)
                pause_writes(network);
        hand_over(network);
        if (is_synced && !timer_is_set(&network->pause) &&
            !registry_write_is_pending(&network->write))
                write_next(network);
        note_fault(network);
        if (network->plan.network.stage == NETWORK_OFF && is_synced && is_applied(network) &&
            !network->report.fault && network->report_state == REPORT_STORED &&
            !registry_write_is_pending(&network->write))
                network->options.on_end(network->options.userdata);
}

static void on_reset(RegistryFollow *follow) {
        stored_network_done(&container_of(follow, Network, follow)->stored);
}

static void on_synced(RegistryFollow *follow) {
        Network *network = container_of(follow, Network, follow);

        network->has_news = true;
        timer_clear(&network->pause);
        mark(network);
}

static void on_record(RegistryFollow *follow, const Record *record) {
        if (stored_network_take(&container_of(follow, Network, follow)->stored, record) < 0)
                registry_follow_restart(follow);
        else
                on_synced(follow);
}

/* ---- public functions */

int network_new(Network **ret_network, const NetworkOptions *options, const NetworkPlan *known) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_synced = on_synced };
        const RegistryFollowKey keys[] = { { .key.kind = RECORD_NETWORK },
                                           { .key.kind = RECORD_PEER } };
        _cleanup_(network_freep) Network *network = malloc(sizeof(*network));
        int r;

        if (!network)
                return -ENOMEM;
        *network = (Network){ .options = *options,
                              .work.fn = on_work,
                              .pause.fn = on_pause_over,
                              .remind.fn = on_remind,
                              .is_plan_due = true };
        r = network_plan_copy(known, &network->plan)
                    ?: registry_follow_start(options->registry, &network->follow, keys,
                                             ELEMENTSOF(keys), &fns);
        if (r < 0)
                return r;

        network->plan.asked = 0; /* it may be a revision of another store */
        mark(network);
        *ret_network = TAKE(network);
        return 0;
}

int network_set_member(Network *network, const NetworkMember *member) {
        NetworkPlan wanted = network->plan, copy;
        const char *hostname;

        /* Until it is a member, a machine may not know its address. */
        if (member->address || member->lease != 0)
                wanted.address = member->address;
        wanted.ports = member->ports;
        wanted.lacks_store = member->lacks_store;
        if (!network_plan_equals(&wanted, &network->plan)) {
                if (network_plan_copy(&wanted, &copy) < 0)
                        return -ENOMEM;
                network_plan_done(&network->plan);
                network->plan = copy;
                network->is_plan_due = true;
        }
        if (member->lease != network->lease) {
                network->lease = member->lease;
                network->report_state = REPORT_OUTDATED;
                network->may_outbid = true;
                network_survey(network,
                               0); /* the records may have moved to a store with other revisions */
        }
        mark(network);
        if (text_copy(member->hostname, &hostname) < 0)
                return -ENOMEM;
        free_text(network->hostname);
        network->hostname = hostname;
        return 0;
}

int network_set_report(Network *network, const TunnelRecord *report) {
        TunnelRecord copy;

        if (network->has_report && tunnel_record_equals(report, &network->report))
                return 0;
        if (tunnel_record_copy(report, &copy) < 0)
                return -ENOMEM;
        tunnel_record_done(&network->report);
        network->report = copy;
        network->has_report = true;
        network->report_state = REPORT_OUTDATED;
        mark(network);
        return 0;
}

void network_survey(Network *network, int64_t revision) {
        network->is_plan_due |= network->plan.asked != (uint64_t)revision;
        network->plan.asked = (uint64_t)revision;
        mark(network);
}

const NetworkPlan *network_plan(const Network *network) {
        return &network->plan;
}

const char *network_fault(const Network *network) {
        return network->fault;
}

void network_stop(Network *network) {
        network->is_stopped = true;
        timer_clear(&network->work);
        timer_clear(&network->pause);
        timer_clear(&network->remind);
        registry_follow_stop(&network->follow);
        registry_write_cancel(&network->write);
}

Network *network_free(Network *network) {
        if (!network)
                return NULL;

        registry_write_clear(&network->write);
        network_plan_done(&network->plan);
        stored_network_done(&network->stored);
        tunnel_record_done(&network->report);
        free_text(network->hostname);
        free(network->fault);
        free(network);
        return NULL;
}

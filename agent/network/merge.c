/* SPDX-License-Identifier: Apache-2.0 */

#include "agent/network/merge.h"

#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"

/* ---- the store's side */

static void drop_stored(PeerRecord **slot) {
        if (*slot)
                peer_record_done(*slot);
        free(TAKE(*slot));
}

int stored_network_take(StoredNetwork *stored, const Record *record) {
        const int64_t revision = record->is_deleted ? 0 : record->mod_revision;
        const bool has_value = !record->is_deleted && !record->is_bad;
        PeerRecord **slot;
        uint32_t number;

        if (record->key.kind == RECORD_NETWORK) {
                network_record_done(&stored->network);
                stored->revision = revision;
                return has_value ? network_record_copy(&record->network, &stored->network) : 0;
        }

        number = peer_number(record->key.unit);
        slot = &stored->peers[number].record;
        drop_stored(slot);
        stored->peers[number].revision = revision;
        if (!has_value || record->peer.number != number)
                return 0;
        *slot = malloc(sizeof(**slot));
        if (*slot && peer_record_copy(&record->peer, *slot) == 0)
                return 0;
        free(TAKE(*slot));
        return -ENOMEM;
}

void stored_network_done(StoredNetwork *stored) {
        network_record_done(&stored->network);
        for (size_t i = 0; i < ELEMENTSOF(stored->peers); i++)
                drop_stored(&stored->peers[i].record);
        *stored = (StoredNetwork){ 0 };
}

/* ---- the later one wins */

bool network_is_lost(const NetworkPlan *plan, const StoredNetwork *stored) {
        const NetworkRecord *ours = &plan->network, *theirs = &stored->network;

        return ours->since_s == theirs->since_s ? ours->stage > theirs->stage
                                                : ours->since_s > theirs->since_s;
}

bool network_peer_is_lost(const PeerRecord *peer, const StoredNetwork *stored) {
        const PeerRecord *theirs = stored->peers[peer->number].record;

        return !theirs || theirs->since_s != peer->since_s || theirs->serial < peer->serial;
}

static bool is_before(const void *peer, const void *number) {
        return ((const PeerRecord *)peer)->number < *(const uint32_t *)number;
}

static size_t position_of(const NetworkPlan *plan, uint32_t number) {
        return sorted_position(&number, plan->peers, plan->n_peers, sizeof(PeerRecord), is_before);
}

static PeerRecord *find_number(const NetworkPlan *plan, uint32_t number) {
        const size_t i = position_of(plan, number);

        return i < plan->n_peers && plan->peers[i].number == number ? &plan->peers[i] : NULL;
}

static int merge_network(NetworkPlan *plan, const StoredNetwork *stored) {
        NetworkRecord copy;

        if (network_is_lost(plan, stored) ||
            network_record_equals(&plan->network, &stored->network))
                return 0;
        if (network_record_copy(&stored->network, &copy) < 0)
                return -ENOMEM;
        while (plan->network.since_s != copy.since_s && plan->n_peers > 0)
                peer_record_done(&plan->peers[--plan->n_peers]);
        network_record_done(&plan->network);
        plan->network = copy;
        return 1;
}

static int merge_peer(NetworkPlan *plan, const PeerRecord *theirs) {
        PeerRecord *ours = find_number(plan, theirs->number), copy;

        if (ours && (ours->serial > theirs->serial || peer_record_equals(ours, theirs)))
                return 0;
        if (peer_record_copy(theirs, &copy) < 0)
                return -ENOMEM;
        ours = ours ?: ARRAY_INSERT(plan->peers, plan->n_peers, position_of(plan, theirs->number));
        peer_record_done(ours ?: &copy);
        if (!ours)
                return -ENOMEM;
        *ours = copy;
        return 1;
}

int network_merge(NetworkPlan *plan, const StoredNetwork *stored) {
        int has_changed = merge_network(plan, stored);

        for (uint32_t i = 1; has_changed >= 0 && i <= NETWORK_MACHINES_MAX; i++) {
                const PeerRecord *theirs = stored->peers[i].record;

                if (theirs && theirs->since_s == plan->network.since_s)
                        has_changed = merge_peer(plan, theirs) ?: has_changed;
        }
        return has_changed;
}

/* ---- this machine's own entry */

/* Each machine begins its search elsewhere. So machines that arrive together rarely want the same
 * number, and a newcomer rarely takes one that a restore has lost. Returns 0 if none is free. */
static uint32_t choose_number(const NetworkPlan *plan) {
        const uint64_t first = text_digest(1, plan->machine, strlen(plan->machine)) >> 16;
        uint32_t unused = 0, vacated = 0;

        for (uint32_t i = 0; i < NETWORK_MACHINES_MAX; i++) {
                const uint32_t number = 1 + (uint32_t)((first + i) % NETWORK_MACHINES_MAX);
                const PeerRecord *peer = find_number(plan, number);

                if (!peer)
                        unused = unused ?: number;
                else if (streq(peer->machine, plan->machine))
                        return number;
                else if (peer->is_removed)
                        vacated = vacated ?: number;
        }
        return unused ?: vacated;
}

/* The serial that a new entry has to exceed, to win its number and its address. */
static uint64_t serial_to_beat(const NetworkPlan *plan, uint32_t number) {
        uint64_t serial = 0;

        FOREACH_IN_ARRAY (const PeerRecord, peer, plan->peers, plan->n_peers)
                if (peer->serial > serial &&
                    (peer->number == number ||
                     (plan->address && streq_optional(peer->address, plan->address))))
                        serial = peer->serial;
        return serial;
}

NetworkOwn network_next_own(const NetworkPlan *plan, const NetworkSelf *self, uint64_t now_s,
                            PeerRecord *ret_peer) {
        const PeerRecord *own = network_plan_self(plan);
        PeerRecord next = own ? *own : (PeerRecord){ .number = choose_number(plan) };

        FOREACH_IN_ARRAY (const PeerRecord, peer, plan->peers, plan->n_peers)
                if (peer != own && !peer->is_removed && streq(peer->machine, plan->machine)) {
                        *ret_peer = peer_record_removed(peer, now_s);
                        return NETWORK_OWN_WRITE;
                }
        if (next.number == 0)
                return NETWORK_OWN_NO_NUMBER;

        next.since_s = plan->network.since_s;
        next.machine = plan->machine;
        next.address = plan->address;
        next.hostname = self->hostname;
        if (self->report && self->report->since_s == next.since_s) {
                next.key = self->report->key;
                next.mtu = self->report->mtu ?: next.mtu;
                next.ports = self->report->ports;
        }
        if (own && peer_record_equals(own, &next) &&
            (!self->may_outbid || !own->address || network_plan_reaches(plan, own)))
                return NETWORK_OWN_CURRENT;

        next.serial = network_next_serial(serial_to_beat(plan, next.number), now_s);
        *ret_peer = next;
        return NETWORK_OWN_WRITE;
}

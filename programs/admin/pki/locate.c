/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-admin locate, which fleetd runs while it cannot reach the store (fleetd/jobs/locate.c). If
 * the authority says that the store is now replicated, the command writes the members to this
 * machine's copy of the record `cluster`, and succeeds. With --replicated, fleetd already knows the
 * members, and the command only asks whether this machine's key is revoked. */

#include "lib/base/env.h"
#include "lib/model/record/cluster.h"
#include "programs/admin/commands.h"
#include "programs/admin/pki/machine.h"

constexpr uint64_t ATTEMPT_US = 3 * US_PER_S;

int command_locate(int argc, char **argv, Diag *diag) {
        _cleanup_(cluster_record_done) ClusterRecord known = { 0 }, told = { 0 };
        _cleanup_(pki_grant_done) PkiGrant grant = { 0 };
        const bool is_replicated = argc > 1 && streq(argv[1], "--replicated");
        const char *json;
        int r;

        if (argc > 1 + is_replicated)
                return diag_set(diag, -EINVAL, "Usage: fleet-admin locate [--replicated]");
        r = machine_ask("", ATTEMPT_US, &grant, diag);
        if (r < 0)
                return r == -EKEYREVOKED ? LOCATE_EXIT_REVOKED : r;
        json = pki_message_get(&grant.reply, "cluster");
        r = json ? cluster_record_decode(json, strlen(json), &told, diag) : 0;
        if (r < 0)
                return r;
        (void)cluster_record_load(&known, NULL);
        if (is_replicated || told.n_members == 0 || told.epoch < known.epoch)
                return diag_set(diag, -ENOENT, "the store has not moved");
        return state_write(STATE_CLUSTER, json, diag);
}

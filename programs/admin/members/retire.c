/* SPDX-License-Identifier: Apache-2.0 */

#include <glob.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/env.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/model/record/operation.h"
#include "programs/admin/join/etcd.h"
#include "programs/admin/members/private.h"
#include "programs/admin/pki/machine.h"

constexpr uint64_t FIRST_ASK_US = 3 * US_PER_S;
constexpr uint64_t ASK_INTERVAL_US = 30 * US_PER_S;
constexpr uint64_t ASK_US = 3 * US_PER_S;
enum { PROGRESS_MAX_BYTES = 1024 * 1024 };

/* How far this machine is on its way out of the cluster. */
typedef enum Standing {
        STANDING_MEMBER,
        STANDING_DRAINING, /* the record `cluster` lacks it, but it still has units */
        STANDING_LISTED,   /* it has none, but etcd lists it, as when it joins again */
        STANDING_REMOVED,
} Standing;

/* Is this machine missing from etcd's own list of members? A machine that joins again appears there
 * before the record `cluster` has it, at first only by its peer URL. */
static bool ask_is_unlisted(const Keeper *keeper) {
        char own[CLUSTER_HOST_BYTES];

        if (!peer_own_host(own))
                return false;
        for (size_t i = 0; i < keeper->cluster.n_members; i++) {
                AdminMembers members;

                if (admin_list(keeper->cluster.members[i].url, &members, &(Diag){ 0 }) == 0)
                        return !admin_find(&members, keeper->machine,
                                           etcd_url(own, ETCD_PEER_PORT).text);
        }
        return false;
}

/* Asks the authority whether this machine's key is revoked. A member that was off when it was removed
 * cannot learn that from the store, which refuses it without giving a reason. */
static bool ask_is_refused(void) {
        _cleanup_(pki_grant_done) PkiGrant grant = { 0 };

        return machine_ask("", ASK_US, &grant, &(Diag){ 0 }) == -EKEYREVOKED;
}

static bool has_moved_all(const ProgressRecord *progress) {
        for (size_t i = 0; i < progress->units.n_items; i++)
                if (progress->units.items[i].state == PROGRESS_STUCK ||
                    progress->units.items[i].state == PROGRESS_MISFIT)
                        return false;
        return progress->is_done;
}

/* Updates keeper->is_drained, unless fleetd does not answer. A member whose etcd is down is taken out
 * before its machine is drained, and stopping fleet then would end the units that are still here. */
static void look_at_drain(Keeper *keeper) {
        _cleanup_(progress_record_done) ProgressRecord progress = { 0 };
        _cleanup_(freep) char *path = text_format("drains/%s", keeper->machine);
        _cleanup_(buf_done) Buf body = buf_make(PROGRESS_MAX_BYTES);
        const int status = path ? local_call("GET", path, NULL, ASK_US, &body, NULL) : -ENOMEM;

        if (status == 202 || status == 204)
                keeper->is_drained = status == 204;
        else if (status == 200 && body.data &&
                 progress_record_decode(body.data, body.n_bytes, &progress, NULL) == 0)
                keeper->is_drained = has_moved_all(&progress);
}

static Standing ask_standing(const Keeper *keeper) {
        Standing standing = STANDING_MEMBER;

        if (rules_is_taken_out(&keeper->cluster, keeper->machine))
                standing = keeper->is_drained ? STANDING_LISTED : STANDING_DRAINING;
        if ((standing == STANDING_LISTED && ask_is_unlisted(keeper)) || ask_is_refused())
                return STANDING_REMOVED;
        return standing;
}

/* A member asks the authority only now and then, while the store stays unreachable and fleet runs. */
static bool take_turn_to_ask(Keeper *keeper, bool has_store) {
        const uint64_t now_us = env_system_us();

        if (has_store) {
                keeper->ask_after_us = 0;
                return false;
        }
        if (keeper->ask_after_us == 0)
                keeper->ask_after_us = now_us + FIRST_ASK_US;
        if (now_us < keeper->ask_after_us)
                return false;
        keeper->ask_after_us = now_us + ASK_INTERVAL_US;
        return service_is_active("fleet.service");
}

/* Deletes the copies of this key that `fleetd follow` has set aside, since a restored cluster still
 * uses the key. Set-aside keys of other clusters stay. */
static void remove_copies(StateFile file) {
        _cleanup_(freep) char *pattern = text_format("%s.*/%s", state_path(STATE_AUTHORITY).text,
                                                     strchr(state_name(file), '/') + 1);
        _cleanup_(pki_secret_freep) char *key = NULL;
        glob_t found;

        if (!pattern || state_read(file, &key, NULL) < 0 || glob(pattern, 0, NULL, &found) != 0)
                return;
        for (size_t i = 0; i < found.gl_pathc; i++) {
                _cleanup_(pki_secret_freep) char *copy = NULL;

                if (file_read(found.gl_pathv[i], strlen(key), &copy, NULL) == 0 && streq(copy, key))
                        (void)unlink(found.gl_pathv[i]);
        }
        globfree(&found);
}

/* If this is interrupted before etcd_retire() has ended, the next run repeats it. The backups are
 * deleted because they contain the authorities' keys, encrypted with a key that this machine knows.
 * Stopping fleet closes its connections to the store, so that two remaining members need no restart. */
static int retire(Setup *setup, Diag *diag) {
        int r = service_stop_authority(diag);

        for (StateFile file = STATE_AUTHORITY_MACHINES; file <= STATE_AUTHORITY_PEERS; file++)
                remove_copies(file);
        r = r ?: state_remove(STATE_AUTHORITY, diag);
        r = r ?: state_remove(STATE_BACKUPS, diag);
        r = r ?: service_do("disable", "fleet.service", diag);
        r = r ?: etcd_retire(setup, diag);
        return r ?: service_do("stop", "fleet.service", diag);
}

int retire_if_removed(Keeper *keeper, bool has_store, Diag *diag) {
        _cleanup_(setup_close) Setup setup = { .lock_fd = -1 };
        int r;

        if (!rules_is_taken_out(&keeper->cluster, keeper->machine)) {
                keeper->is_drained = false;
                if (!take_turn_to_ask(keeper, has_store))
                        return 0;
        } else if (has_store)
                look_at_drain(keeper);

        switch (ask_standing(keeper)) {
        case STANDING_MEMBER:
                return 0;
        case STANDING_DRAINING:
                return diag_set(
                        diag, -EAGAIN,
                        "This machine was taken out of the store, and waits until it is drained");
        case STANDING_LISTED:
                return diag_set(diag, -EAGAIN, "This machine is not a member of the store yet");
        case STANDING_REMOVED:
                break;
        }

        /* Check again with the setup lock held: `fleetd join` may be making this machine a member. */
        r = setup_open(&setup, diag);
        if (r < 0 || ask_standing(keeper) != STANDING_REMOVED)
                return r;
        (void)fputs(
                "This machine was removed from the cluster: stopping etcd and fleet, and deleting the keys of the authorities\n",
                stderr);
        return retire(&setup, diag);
}

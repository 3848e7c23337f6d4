/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Handles a machine whose daemon previously ran under another machine ID, or in another cluster,
 * and whose units still run. It withdraws the records of the old identity in the right order, so
 * that each unit soon has a single place again and an Exclusive unit never runs twice. */

#include "agent/member/lease-file.h"
#include "lib/registry/write.h"

/* The state of an identity change. */
typedef enum IdentityChangeState {
        IDENTITY_CHANGE_NONE,    /* nothing to withdraw, or done */
        IDENTITY_CHANGE_OPEN,    /* the machine is not registered yet */
        IDENTITY_CHANGE_HOLDING, /* moving the locks of its Exclusive units to the new ID */
        IDENTITY_CHANGE_ENDING,  /* revoking the old lease */
} IdentityChangeState;

typedef struct IdentityChange IdentityChange;

/* Embed it, and zero it before identity_change_init(). Members are read-only for the owner. */
struct IdentityChange {
        Registry *registry; /* borrowed */
        const char *heir;   /* borrowed: the machine's current ID */
        void (*changed)(IdentityChange *change);
        EarlierRun run;
        uint64_t guarded_until_us;
        int64_t old_revision; /* revision of the old ID's record, which is on the old lease */
        int64_t revision;     /* of the last write that moved locks; 0 = none */
        RegistryRead read;
        RegistryWrite write;
        StoreRequest revocation;
        LoopTimer retry;
        IdentityChangeState state;
};

/* Initialise it. `run` is the result of lease_file_read(); the guard lets that run's
 * Exclusive units run until `guarded_until_us` (env_now_us()). `changed` runs from the loop when
 * the state has changed and when it is time to retry. */
void identity_change_init(IdentityChange *change, Registry *registry, const char *heir,
                          const EarlierRun *run, uint64_t guarded_until_us,
                          void (*changed)(IdentityChange *change));

/* Take the next step unless one is in progress. `is_registered`: the machine is registered under
 * its new ID. Returns whether the caller must wait before its own next step: registering, or
 * counting as a member. */
bool identity_change_must_wait(IdentityChange *change, bool is_registered);

/* Cancel everything in progress; no callback runs afterwards. The memory must stay valid until the
 * store has closed. Then identity_change_done() frees what it owns. */
void identity_change_stop(IdentityChange *change);
void identity_change_done(IdentityChange *change);

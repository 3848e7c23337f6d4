/* SPDX-License-Identifier: Apache-2.0 */

#include "machine/state/judge.h"

#include <assert.h>
#include <stdio.h>

#include "lib/base/macro.h"
#include "lib/model/record/machine.h"

static_assert(_STATE_FILE_MAX <= 64, "StateFiles has a bit for each");

bool state_has_witness(const StateFacts *facts) {
        return facts->witness.revision > 0 && streq(facts->witness.machine, facts->machine) &&
               facts->witness.epoch >= facts->epoch;
}

/* Has the built-in store lost records? Older versions of fleet wrote no witness; without one, backups
 * or a damaged witness show that a store existed. */
static bool is_builtin_lost(const StateFacts *facts) {
        if (!facts->has_builtin)
                return false;
        if (state_has_witness(facts) && facts->witness.file != 0)
                return facts->file != facts->witness.file ||
                       facts->revision < facts->witness.revision;
        return facts->file == 0 && (facts->has_backups || facts->is_witness_damaged);
}

bool state_is_on_other_hardware(const StateFacts *facts) {
        return facts->hardware == HARDWARE_OTHER ||
               (facts->hardware == HARDWARE_OTHER_NEW_ID && facts->serves_store);
}

static StateVerdict judge_keys(const StateFacts *facts, StateFile *ret_file) {
        const StateFiles own = facts->damaged & ~STATE_FILES(STATE_SECRETS_KEY);
        const StateFiles of_authority = own & ~(STATE_FILES(STATE_AUTHORITY) - 1);

        if (state_is_on_other_hardware(facts)) {
                *ret_file = facts->hardware == HARDWARE_OTHER ? STATE_HARDWARE : STATE_STORE;
                return VERDICT_OTHER_MACHINE;
        }
        if (facts->has_none)
                return VERDICT_NOT_JOINED;
        if (facts->is_foreign)
                return VERDICT_OTHER_CLUSTER;
        if (own) {
                *ret_file = (StateFile)__builtin_ctzll(of_authority ?: own);
                return of_authority ? VERDICT_AUTHORITY_DAMAGED : VERDICT_DAMAGED;
        }
        if (facts->holder && !streq(facts->holder, facts->machine))
                return facts->has_schedule || state_has_witness(facts) ? VERDICT_SHARED_KEY
                                                                       : VERDICT_OTHER_MACHINE;
        if (facts->has_original) {
                *ret_file = STATE_CLONE;
                return VERDICT_OTHER_MACHINE;
        }
        if (facts->has_expired)
                return VERDICT_EXPIRED;
        return facts->is_premature ? VERDICT_CLOCK_BEHIND : VERDICT_SOUND;
}

static StateVerdict judge_store(const StateFacts *facts) {
        if (facts->is_revoked)
                return VERDICT_REMOVED;
        if (facts->is_store_replaced)
                return VERDICT_REPLACED;
        if (facts->is_store_behind)
                return facts->accepts_on_restart ? VERDICT_ETCD_LOST : VERDICT_STORE_LOST;
        if (is_builtin_lost(facts))
                return VERDICT_STORE_LOST;
        if (facts->is_member_empty)
                return VERDICT_MEMBER_LOST;
        return facts->is_member_elsewhere ? VERDICT_OTHER_ADDRESS : VERDICT_SOUND;
}

static StateVerdict judge_rest(const StateFacts *facts) {
        if (facts->damaged)
                return VERDICT_SECRETS_KEY_DAMAGED;
        if (facts->is_restoring)
                return VERDICT_RESTORE_UNFINISHED;
        if (facts->is_joining)
                return facts->was_restored ? VERDICT_FORMER_MEMBER : VERDICT_JOIN_UNFINISHED;
        return facts->is_replacing ? VERDICT_REPLACEMENT_UNFINISHED : VERDICT_SOUND;
}

StateJudgement state_judge(const StateFacts *facts) {
        StateJudgement judgement = { .file = STATE_SECRETS_KEY,
                                     .has_authority = facts->has_authority,
                                     .lacks_config = facts->has_builtin && facts->has_joined_other,
                                     .is_still_open = facts->has_builtin && facts->is_still_open };

        judgement.verdict = judge_keys(facts, &judgement.file);
        if (judgement.verdict == VERDICT_SOUND)
                judgement.verdict = judge_store(facts);
        if (judgement.verdict == VERDICT_SOUND)
                judgement.verdict = judge_rest(facts);
        return judgement;
}

bool state_is_same_id(StateJudgement judgement) {
        return judgement.verdict == VERDICT_OTHER_MACHINE && judgement.file == STATE_CLONE;
}

#define DAMAGED " is missing, damaged, or of another cluster"
#define CLONED  "its key belongs to another machine: it is a clone, or its ID has changed"
#define JOIN_AGAIN \
        "run 'fleetd join --force' here, with a token from 'fleetctl create-token' on a member"
#define CLONE_OR_INIT             \
        "on a clone, " JOIN_AGAIN \
        "; if the other machine is gone for good, or only the ID has changed, run 'fleetd init --force'"

static const struct Explanation {
        const char *cause; /* if it begins with a blank, the file's path is put before it */
        const char *remedy;
        const char *with_authority; /* another remedy for a machine with the authorities, or NULL */
} explanations[VERDICT_SOUND + 1] = {
        [VERDICT_AUTHORITY_DAMAGED] = { DAMAGED,
                                        "run 'fleetd init' here, which takes it from the newest backup" },
        [VERDICT_DAMAGED] = { DAMAGED, JOIN_AGAIN, "run 'fleetd init' here" },
        [VERDICT_OTHER_MACHINE] = { CLONED, JOIN_AGAIN, CLONE_OR_INIT },
        [VERDICT_SHARED_KEY] = { CLONED, JOIN_AGAIN, CLONE_OR_INIT },
        [VERDICT_EXPIRED] = { "its certificate has expired, or its clock is ahead",
                              "check the clock. If it is right, run 'fleetctl create-token' on a member, and here the 'fleetd join' command that it prints. This machine keeps its ID and its units" },
        [VERDICT_CLOCK_BEHIND] = { "its clock is behind, so that its certificate is not valid yet",
                                   "set the clock; fleet then recovers by itself" },
        [VERDICT_REMOVED] = { "it was removed from the cluster", "to come back, " JOIN_AGAIN },
        [VERDICT_REPLACED] = { "its store has a lower epoch than this machine knows: a restore has replaced it",
                               "run 'fleetd follow ADDRESS' here, with the address of the restored store" },
        [VERDICT_STORE_LOST] = { "the store has lost its records: it is missing, empty, damaged or older than it was",
                                 "run 'fleetd restore' on the machine with the store, or on one with a copy of its backups; with --force if the store still answers. fleet's recovery.md has other ways, and how to begin with an empty store" },
        [VERDICT_ETCD_LOST] = { "etcd was emptied or restored",
                                "after 'fleetd restore', run the 'fleetd follow' that it has printed. Otherwise, to continue with etcd as it is, run 'systemctl restart fleet' on every machine, which stops the units that etcd does not know. If this is the wrong etcd, bring the right one back; or go back to a backup with 'fleetd restore'" },
        [VERDICT_MEMBER_LOST] = { "its member of the store has lost its data",
                                  "if other members run, 'fleetctl remove' this one, and run 'fleetd join --store --force' here; otherwise run 'fleetd restore --replicated'" },
        [VERDICT_OTHER_ADDRESS] = { "it no longer has the address of its member of the store",
                                    "give it that address back, or run 'fleetd init --address ADDRESS' here with the new one" },
        [VERDICT_SECRETS_KEY_DAMAGED] = { DAMAGED,
                                          "run 'fleetd secrets-key import' here, with that file of another machine as its input. If all lack the key, import your copy of a former one, or set the secrets again" },
        [VERDICT_JOIN_UNFINISHED] = { "it has the keys of the authorities, but is no member of the store",
                                      "repeat the 'fleetd join --store' that was interrupted here. After a change of the machine ID, repeat 'fleetd init --force' first" },
        [VERDICT_FORMER_MEMBER] = { "it has the keys of the authorities, but is no member of the store, which has been restored",
                                    "run 'fleetd follow ADDRESS' here, with the address of a member. To make it a member, run 'fleetd join --store' afterwards" },
        [VERDICT_RESTORE_UNFINISHED] = { "'fleetd restore' has not finished",
                                         "repeat that command here" },
        [VERDICT_REPLACEMENT_UNFINISHED] = { "the authorities are being replaced, and the former ones still count",
                                             "run 'fleetd replace-authorities --finish' here, which names the machines that have yet to join" },
};

static const struct Explanation lost_config = {
        "it has joined a cluster, but its fleet.conf no longer names the store",
        "bring that file back and restart fleet; or run 'fleetctl create-token' on a member, and here the 'fleetd join' command that it prints"
};

static const struct Explanation still_open = {
        "the store has lost its records on disk: its file was removed or replaced, but fleetd still has it open",
        "before fleetd restarts, run 'fleetctl backup FILE' here, and then 'fleetd restore --force FILE'"
};

#define NEW_ID "give it an ID of its own: " MACHINE_NEW_ID_COMMAND

static const struct Explanation same_id = {
        "it is a clone: another machine was in the cluster with its ID",
        NEW_ID "; or, if this is the original, stop fleet on the other. Then " JOIN_AGAIN,
        NEW_ID ". Then " JOIN_AGAIN
               ". If the other machine is gone for good, run 'fleetd init --force' instead"
};

#define MOVED "it is a clone, or its disk was moved: it was a member on other hardware"
#define CONFIRM \
        ". If it replaces the former machine, which must never start again, run 'rm /var/lib/fleet/hardware'"

static const struct Explanation other_hardware = { MOVED, "if it is a clone, " NEW_ID CONFIRM };

static const struct Explanation copied_store = {
        MOVED ", and has that machine's store",
        "if it is a clone, run 'fleetd join --force' here, or give it the fleet.conf of an ordinary member" CONFIRM
};

static const struct Explanation *find_explanation(StateJudgement judgement) {
        if (judgement.verdict == VERDICT_STORE_LOST && judgement.is_still_open)
                return &still_open;
        if (judgement.verdict == VERDICT_STORE_LOST && judgement.lacks_config)
                return &lost_config;
        if (state_is_same_id(judgement))
                return &same_id;
        if (judgement.verdict == VERDICT_OTHER_MACHINE && judgement.file == STATE_HARDWARE)
                return &other_hardware;
        if (judgement.verdict == VERDICT_OTHER_MACHINE && judgement.file == STATE_STORE)
                return &copied_store;
        return &explanations[judgement.verdict < VERDICT_SOUND ? judgement.verdict : VERDICT_SOUND];
}

const char *state_explain(StateJudgement judgement, char ret_why[static STATE_WHY_BYTES]) {
        const struct Explanation *found = find_explanation(judgement);
        const char *cause = found->cause ?: "";

        (void)snprintf(ret_why, STATE_WHY_BYTES, "%.160s%s",
                       *cause == ' ' ? state_path(judgement.file).text : "", cause);
        return judgement.has_authority && found->with_authority ? found->with_authority
                                                                : found->remedy;
}

/* SPDX-License-Identifier: Apache-2.0 */

#include "machine/judge.h"

#include <assert.h>
#include <stdio.h>

#include "lib/base/macro.h"
#include "lib/base/text.h"

#define JOIN_AGAIN \
        "run 'fleetd join --force' here, with a token from 'fleetctl create-token' on a member"

static_assert(_STATE_FILE_MAX <= 64, "StateFiles has a bit for each");

bool state_has_witness(const StateFacts *facts) {
        return facts->witness.revision > 0 && streq(facts->witness.machine, facts->machine) &&
               facts->witness.epoch >= facts->epoch;
}

/* Older versions kept no witness, but their backups also show that there was a store. */
static bool is_builtin_lost(const StateFacts *facts) {
        if (!facts->has_builtin)
                return false;
        if (state_has_witness(facts) && facts->witness.file != 0)
                return facts->file != facts->witness.file ||
                       facts->revision < facts->witness.revision;
        return facts->file == 0 && (facts->has_backups || facts->is_witness_damaged);
}

static StateVerdict judge_keys(const StateFacts *facts, StateFile *ret_file) {
        const StateFiles own = facts->damaged & ~STATE_FILES(STATE_SECRETS_KEY);
        const StateFiles of_authority = own & ~(STATE_FILES(STATE_AUTHORITY) - 1);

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
        if (facts->has_original)
                return VERDICT_OTHER_MACHINE;
        return facts->has_expired    ? VERDICT_EXPIRED
               : facts->is_premature ? VERDICT_CLOCK_BEHIND
                                     : VERDICT_SOUND;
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

StateJudgement state_judge(const StateFacts *facts) {
        StateJudgement judgement = { .file = STATE_SECRETS_KEY,
                                     .has_authority = facts->has_authority };

        judgement.verdict = judge_keys(facts, &judgement.file);
        if (judgement.verdict == VERDICT_SOUND)
                judgement.verdict = judge_store(facts);
        if (judgement.verdict == VERDICT_SOUND)
                judgement.verdict = facts->damaged        ? VERDICT_SECRETS_KEY_DAMAGED
                                    : facts->is_restoring ? VERDICT_RESTORE_UNFINISHED
                                    : facts->is_joining   ? VERDICT_JOIN_UNFINISHED
                                    : facts->is_replacing ? VERDICT_REPLACEMENT_UNFINISHED
                                                          : VERDICT_SOUND;
        return judgement;
}

static const char *cause_of(StateVerdict verdict) {
        switch (verdict) {
        case VERDICT_AUTHORITY_DAMAGED:
        case VERDICT_DAMAGED:
        case VERDICT_SECRETS_KEY_DAMAGED:
                return " is missing, damaged, or of another cluster";
        case VERDICT_OTHER_MACHINE:
        case VERDICT_SHARED_KEY:
                return "its key belongs to another machine: it is a clone, or its ID has changed";
        case VERDICT_EXPIRED:
                return "its certificate has expired, or its clock is ahead";
        case VERDICT_CLOCK_BEHIND:
                return "its clock is behind, so that its certificate is not valid yet";
        case VERDICT_REMOVED:
                return "it was removed from the cluster";
        case VERDICT_REPLACED:
                return "its store has a lower epoch than this machine knows: a restore has replaced it";
        case VERDICT_STORE_LOST:
                return "the store has lost its records: it is missing, empty, damaged or older than it was";
        case VERDICT_ETCD_LOST:
                return "etcd was emptied or restored";
        case VERDICT_MEMBER_LOST:
                return "its member of the store has lost its data";
        case VERDICT_OTHER_ADDRESS:
                return "it no longer has the address of its member of the store";
        case VERDICT_JOIN_UNFINISHED:
                return "it has the keys of the authorities, but is no member of the store";
        case VERDICT_RESTORE_UNFINISHED:
                return "'fleetd restore' has not finished";
        case VERDICT_REPLACEMENT_UNFINISHED:
                return "the authorities are being replaced, and the former ones still count";
        default:
                return "";
        }
}

static const char *remedy_of(StateJudgement judgement) {
        switch (judgement.verdict) {
        case VERDICT_AUTHORITY_DAMAGED:
                return "run 'fleetd init' here, which takes it from the newest backup";
        case VERDICT_DAMAGED:
                return judgement.has_authority ? "run 'fleetd init' here" : JOIN_AGAIN;
        case VERDICT_OTHER_MACHINE:
        case VERDICT_SHARED_KEY:
                return judgement.has_authority
                               ? "on a clone, " JOIN_AGAIN
                                 "; if the other machine is gone for good, or only the ID has changed, run 'fleetd init --force'"
                               : JOIN_AGAIN;
        case VERDICT_EXPIRED:
                return "check the clock. If it is right, run 'fleetctl create-token' on a member, and here the 'fleetd join' command that it prints. This machine keeps its ID and its units";
        case VERDICT_CLOCK_BEHIND:
                return "set the clock; fleet then recovers by itself";
        case VERDICT_REMOVED:
                return "to come back, " JOIN_AGAIN;
        case VERDICT_REPLACED:
                return "run 'fleetd follow ADDRESS' here, with the address of the restored store";
        case VERDICT_STORE_LOST:
                return "run 'fleetd restore' on the machine with the store, or on one with a copy of its backups; with --force if the store still answers. fleet's recovery.md has other ways, and how to begin with an empty store";
        case VERDICT_ETCD_LOST:
                return "to continue with etcd as it is, run 'systemctl restart fleet' on every machine, which stops the units that etcd does not know. If this is the wrong etcd, bring the right one back; or go back to a backup with 'fleetd restore'";
        case VERDICT_MEMBER_LOST:
                return "if other members run, 'fleetctl remove' this one, and run 'fleetd join --store --force' here; otherwise run 'fleetd restore --replicated'";
        case VERDICT_OTHER_ADDRESS:
                return "give it that address back, or run 'fleetd init --address ADDRESS' here with the new one";
        case VERDICT_SECRETS_KEY_DAMAGED:
                return "run 'fleetd secrets-key import' here, with that file of another machine as its input. If all lack the key, import your copy of a former one, or set the secrets again";
        case VERDICT_JOIN_UNFINISHED:
                return "repeat the 'fleetd join --store' that was interrupted here";
        case VERDICT_RESTORE_UNFINISHED:
                return "repeat that command here";
        case VERDICT_REPLACEMENT_UNFINISHED:
                return "run 'fleetd replace-authorities --finish' here, which names the machines that have yet to join";
        default:
                return NULL;
        }
}

const char *state_explain(StateJudgement judgement, char ret_why[static STATE_WHY_BYTES]) {
        const char *cause = cause_of(judgement.verdict);

        (void)snprintf(ret_why, STATE_WHY_BYTES, "%.160s%s",
                       *cause == ' ' ? state_path(judgement.file).text : "", cause);
        return remedy_of(judgement);
}

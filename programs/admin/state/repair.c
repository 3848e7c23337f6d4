/* SPDX-License-Identifier: Apache-2.0 */

/* Repairs damaged files before the usual steps of `fleetd init`, which rewrite most other files. */

#include "programs/admin/backup/folder.h"
#include "programs/admin/join/etcd.h"
#include "programs/admin/state/facts.h"

typedef struct Repair {
        Setup *setup;
        StateFiles wanted;
        const char *backup;
} Repair;

static int take_file(const BackupEntry *entry, void *userdata, Diag *diag) {
        _cleanup_(pki_secret_freep) char *text = NULL;
        _cleanup_(freep) char *name = NULL;
        const Repair *repair = userdata;
        int r = entry->type == BACKUP_ENCRYPTED
                        ? backup_authority_decrypt(entry, NULL, &name, &text, diag)
                        : 0;

        for (StateFile file = STATE_AUTHORITY; r == 0 && name && file < _STATE_FILE_MAX; file++) {
                if (!(repair->wanted & STATE_FILES(file)) || !streq(name, state_name(file)))
                        continue;
                r = state_is_replaceable(file) ? 0
                                               : setup_set_aside(repair->setup, file, name, diag);
                r = r ?: state_write(file, text, diag);
                if (r == 0)
                        setup_report(repair->setup, "took %s from %s", name, repair->backup);
        }
        return r;
}

static StateJudgement look(const Setup *setup, StateSurvey *survey) {
        state_survey(survey, setup->identity.machine, &setup->config, NULL);
        survey->facts.has_none &= !authority_is_here() ||
                                  !state_is_path(STATE_MACHINE_CERTIFICATE,
                                                 setup->config.api_certfile);
        return state_judge(&survey->facts);
}

static bool is_clone(StateJudgement judgement) {
        return judgement.verdict == VERDICT_OTHER_MACHINE ||
               judgement.verdict == VERDICT_SHARED_KEY;
}

/* Restores damaged files of the authorities from the newest backup; an older backup may have
 * authorities that were replaced since. Damaged settings are removed, because init writes them
 * again. Without a backup, the keys stay damaged. */
static int repair_authority(Setup *setup, StateFiles damaged, Diag *diag) {
        char path[PATH_MAX];
        int r = 0;

        for (StateFile file = STATE_AUTHORITY; r == 0 && file < _STATE_FILE_MAX; file++)
                if (damaged & STATE_FILES(file) && state_is_replaceable(file))
                        r = state_remove(file, diag);
        if (r == 0 && backup_folder_newest(path, NULL, NULL) == 0)
                (void)backup_read(path, NULL, take_file, &(Repair){ setup, damaged, path }, diag);
        return r;
}

static int repair_member(const Setup *setup, Diag *diag) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
        const ClusterMember *own;
        char host[CLUSTER_HOST_BYTES];
        int r;

        (void)cluster_record_load(&cluster, NULL);
        own = cluster_record_member(&cluster, setup->identity.machine);
        if (!own || !cluster_url_parse(own->url, host, NULL))
                return 0;
        r = etcd_configure(setup, host, diag);
        if (r == 0)
                r = authority_certify_self(own->machine, host, NULL, diag);
        /* Restart etcd, since its sandbox still has the old folder if that was replaced. */
        return r ?: service_do("try-restart", ETCD_UNIT, diag);
}

int repair_files(Setup *setup, Diag *diag) {
        const bool is_forced = setup->options.is_forced;
        StateSurvey survey;
        const StateFacts *facts = &survey.facts;
        StateJudgement judgement;
        char why[STATE_WHY_BYTES];
        int r = 0;

        state_look_for_original();
        judgement = look(setup, &survey);
        /* Nothing to repair: a run was interrupted, or the machine has never had the authorities. */
        if (facts->has_none || !facts->has_authority || secure_is_pending())
                return 0;
        if (judgement.verdict == VERDICT_AUTHORITY_DAMAGED &&
            !(is_forced && !authority_is_here())) {
                r = repair_authority(setup, facts->damaged, diag);
                judgement = look(setup, &survey);
        }
        (void)state_explain(judgement, why);
        if (r == 0 && facts->damaged & STATE_AUTHORITY_KEYS)
                return is_forced
                               ? join_retire_authorities(setup, diag)
                               : diag_set(
                                         diag, -EALREADY,
                                         "%s, and no backup here has it: put a copy there, or run 'fleetd restore'. --force begins a new cluster, also on a machine that was removed, and all machines and people need new tokens",
                                         why);
        if (r == 0 && is_clone(judgement) && !is_forced)
                return diag_set(diag, -EALREADY, "%s; %s", why, state_explain(judgement, why));
        if (r == 0 && is_clone(judgement) && peer_is_here() && state_original_answers())
                return diag_set(
                        diag, -ENOTUNIQ,
                        "this is a clone of a member of the store that still runs, and would break it: switch that one off for good, or give this one an ID of its own and run 'fleetd join --force'");
        if (r == 0 && facts->damaged & STATE_FILES(STATE_SECRETS_KEY)) {
                if (!is_forced)
                        return diag_set(
                                diag, -EALREADY,
                                "%s is missing or damaged: run 'fleetd secrets-key import' here, with that file of another machine as its input. --force makes a new key, which reads no present secret or backup",
                                state_path(STATE_SECRETS_KEY).text);
                r = setup_set_aside(setup, STATE_SECRETS_KEY, "secrets key", diag);
        }

        if (r == 0 && (facts->damaged & STATE_FILES(STATE_MACHINE_KEY) || is_clone(judgement)))
                r = setup_set_aside(setup, STATE_MACHINE_KEY, "key of this machine", diag);
        if (r == 0 && facts->damaged & STATE_FILES(STATE_ETCD_ENVIRONMENT))
                r = repair_member(setup, diag);
        setup->must_certify = facts->damaged || judgement.verdict < VERDICT_EXPIRED;
        return r == 0 && setup->must_certify ? service_note_restart(diag) : r;
}

/* STATE_WITNESS is removed last, so that a repeat of an interrupted run still finds the store lost. */
int repair_begin_afresh(Setup *setup, Diag *diag) {
        int r = service_note_restart(diag);

        r = r ?: setup_set_aside(setup, STATE_STORE, "store", diag);
        r = r ?: setup_set_aside(setup, STATE_BACKUPS, "backups", diag);
        r = r ?: state_remove(STATE_KEY_TABLE, diag);
        return r ?: state_remove(STATE_WITNESS, diag);
}

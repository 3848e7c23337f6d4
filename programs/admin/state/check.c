/* SPDX-License-Identifier: Apache-2.0 */

/* `fleet-admin check`: judges the files of the state directory, together with what only the network
 * and the store can tell. It repairs what a renewal of the certificate can repair.
 *
 *   fleet-admin check [--clone] ADDRESS     --clone: a member of the cluster has this machine's ID */

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/base/system/keyring.h"
#include "lib/model/entity/secret.h"
#include "machine/address.h"
#include "machine/state/runtime.h"
#include "programs/admin/commands.h"
#include "programs/admin/join/etcd.h"
#include "programs/admin/pki/authority.h"
#include "programs/admin/pki/machine.h"
#include "programs/admin/restore/peers.h"
#include "programs/admin/state/facts.h"

constexpr uint64_t STORE_WAIT_US = 5 * US_PER_S;

bool state_original_answers(void) {
        _cleanup_(strlist_done) StrList hosts = { 0 };
        _cleanup_(freep) char *pin = NULL;
        PkiCertificate own;
        _cleanup_(peers_done) Peers peers = { .machine = own.name };

        /* The sandbox of fleet-etcd.service hides the authorities. */
        if (!(authority_is_here() || peer_is_here()) || state_read(STATE_PIN, &pin, NULL) < 0 ||
            machine_read_certificate(STATE_MACHINE_CERTIFICATE, &own, &hosts, NULL) < 0)
                return false;
        for (size_t i = 0; i < hosts.n_items; i++)
                if (!address_is_here(hosts.items[i]))
                        peers_add(&peers, hosts.items[i], PKI_PORT);
        (void)peers_ask(&peers, text_trim(pin));
        for (size_t i = 0; i < peers.n_items; i++)
                if (peers.items[i].is_same_machine && !address_is_here(peers.items[i].host))
                        return true;
        return false;
}

void state_look_for_original(void) {
        PkiCertificate own;

        if (machine_read_certificate(STATE_MACHINE_CERTIFICATE, &own, NULL, NULL) < 0 ||
            state_is_known_clone(&own) || !state_original_answers())
                return;
        state_note_clone(&own);
        /* It may have started before the network was up. Its next start waits for another key. */
        if (peer_is_here() && service_is_active(ETCD_UNIT))
                (void)service_do("try-restart", ETCD_UNIT, NULL);
}

/* Can a renewal repair the files? It needs only the key and the certificate, and rewrites the rest. It
 * always changes the certificate, so a file that is newer was written by somebody else. */
static bool is_repairable(const StateSurvey *survey) {
        const StateFiles needed = STATE_FILES(STATE_MACHINE_KEY) |
                                  STATE_FILES(STATE_MACHINE_CERTIFICATE) |
                                  STATE_FILES(STATE_ETCD_ENVIRONMENT);
        const StateVerdict verdict = state_judge(&survey->facts).verdict;

        if (verdict == VERDICT_DAMAGED)
                return !(survey->facts.damaged & needed) &&
                       streq(survey->own.name, survey->facts.machine);
        return verdict == VERDICT_SOUND &&
               state_was_changed_after(STATE_PEOPLE_CA, STATE_MACHINE_CERTIFICATE);
}

/* Only the store knows which secrets keys belong to the cluster. It is asked only if the key's file
 * has changed since the machine joined, so that thousands of booting machines do not all list the
 * secrets. */
static bool is_secrets_key_foreign(void) {
        _cleanup_(secret_list_done) SecretList list = { 0 };
        _cleanup_(keyring_done) Keyring keyring = { 0 };

        if (!state_was_changed_after(STATE_SECRETS_KEY, STATE_MACHINE_KEY) ||
            local_get("secrets", &secret_list_schema, &list, STORE_WAIT_US, NULL) < 0 ||
            keyring_read(state_path(STATE_SECRETS_KEY).text, &keyring, NULL) < 0)
                return false;
        for (size_t i = 0; i < list.keys.n_items; i++)
                if (keyring_find(&keyring, list.keys.items[i]))
                        return false;
        return list.keys.n_items > 0;
}

int state_renew(const char *machine, const char *address, Diag *diag) {
        if (!authority_is_here())
                return machine_renew(address, diag);
        return state_check_authority(machine, diag)
                       ?: authority_certify_self(machine, address, NULL, diag);
}

static void print_judgement(StateJudgement judgement) {
        (void)printf("%d %d %d\n", judgement.verdict, judgement.file, judgement.has_authority);
}

/* While a command changes the files, they need not match, and fleetd joins without a verdict. But it
 * must not do so with the key of another machine. A command that replaces the key restarts fleetd. */
static int check_holder(Diag *diag) {
        _cleanup_(identity_done) Identity identity = { 0 };
        const int r = identity_read(&identity, "", diag);
        StateSurvey survey;

        if (r < 0)
                return r;
        state_survey(&survey, identity.machine, NULL, NULL);
        survey.facts.damaged = 0;
        survey.facts.has_original = false;
        if (state_judge(&survey.facts).verdict == VERDICT_OTHER_MACHINE)
                print_judgement(state_judge(&survey.facts));
        return 0;
}

int command_check(int argc, char **argv, Diag *diag) {
        _cleanup_(identity_done) Identity identity = { 0 };
        _cleanup_(config_done) Config config = { 0 };
        const int lock_fd = open(SETUP_LOCK_PATH, O_RDONLY | O_CLOEXEC);
        const bool is_clone = argc == 3 && streq(argv[1], "--clone");
        StateSurvey survey;
        int r;

        if (argc != 2 + is_clone)
                return diag_set(diag, -EINVAL, "fleet-admin check is run by fleetd");
        if (lock_fd >= 0 && flock(lock_fd, LOCK_EX | LOCK_NB) < 0)
                return check_holder(diag);
        r = identity_read(&identity, "", diag) ?: config_load(&config, NULL, environ, NULL, diag);
        if (r < 0)
                return r;

        state_look_for_original();
        state_survey(&survey, identity.machine, &config, NULL);
        if (is_clone && *survey.own.fingerprint) {
                state_note_clone(&survey.own);
                state_survey(&survey, identity.machine, &config, NULL);
        } else if (is_repairable(&survey)) {
                (void)state_renew(identity.machine, argv[argc - 1], diag);
                state_survey(&survey, identity.machine, &config, NULL);
        }
        fd_closep(&lock_fd);
        survey.facts.has_none = false; /* fleet.conf names the files, so they should exist */
        if (state_judge(&survey.facts).verdict == VERDICT_SOUND && is_secrets_key_foreign())
                survey.facts.damaged |= STATE_FILES(STATE_SECRETS_KEY);
        print_judgement(state_judge(&survey.facts));
        return 0;
}

int command_check_member(int argc, char **argv, Diag *diag) {
        StateFacts facts = { .has_authority = true, .serves_store = true };
        PkiCertificate own;

        if (argc != 2)
                return diag_set(diag, -EINVAL, "fleet-admin check-member is run by systemd");
        facts.machine = argv[1];
        facts.hardware = hardware_compare("", facts.machine);
        facts.has_original = machine_read_certificate(STATE_MACHINE_CERTIFICATE, &own, NULL,
                                                      NULL) == 0 &&
                             state_is_known_clone(&own);
        /* Only at a boot: asking may take seconds, for which a restart could cost the quorum. */
        if (!facts.has_original && facts.hardware == HARDWARE_SAME &&
            access(RUNTIME_DEFAULT_PATH "/" RUNTIME_LEASE_NAME, F_OK) < 0)
                facts.has_original = state_original_answers();
        return state_check_clone(&facts, diag);
}

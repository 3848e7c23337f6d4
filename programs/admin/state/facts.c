/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/admin/state/facts.h"

#include <stdio.h>
#include <sys/stat.h>

#include "agent/boot/copy.h"
#include "lib/base/system/file.h"
#include "lib/base/system/keyring.h"
#include "machine/address.h"
#include "programs/admin/join/etcd.h"
#include "programs/admin/pki/machine.h"

/* The texts of the small files; NULL for one that is missing. */
typedef struct Texts {
        char *of[_STATE_FILE_MAX];
} Texts;

static void texts_done(Texts *texts) {
        for (StateFile file = 0; file < _STATE_FILE_MAX; file++)
                pki_secret_freep(&texts->of[file]);
}

static void expect(StateSurvey *survey, StateFile file, bool is_sound) {
        survey->facts.damaged |= is_sound ? 0 : STATE_FILES(file);
}

static bool is_whole(const char *text) {
        return text && *text && text[strlen(text) - 1] == '\n';
}

bool state_was_changed_after(StateFile a, StateFile b) {
        struct stat first, second;

        return stat(state_path(a).text, &first) == 0 && stat(state_path(b).text, &second) == 0 &&
               first.st_ctime > second.st_ctime;
}

/* Parses the certificate in `text`. The result is zeroed if the text is NULL or damaged. */
static PkiCertificate certificate_in(const char *text) {
        PkiCertificate certificate;

        return text && pki_certificate_read(text, &certificate) == 0 ? certificate
                                                                     : (PkiCertificate){ 0 };
}

static bool has_key_of(const char *text, const PkiCertificate *certificate) {
        char fingerprint[PKI_DIGEST_BYTES];

        return text && pki_key_fingerprint(text, fingerprint) == 0 &&
               streq(fingerprint, certificate->fingerprint);
}

static int verify(const Texts *texts, StateFile certificate, StateFile authority) {
        if (!texts->of[certificate] || !texts->of[authority])
                return -EKEYREJECTED;
        return pki_certificate_verify(texts->of[certificate], texts->of[authority],
                                      env_system_wall_s());
}

/* Is the list of authorities from another cluster? fleet writes the list just before the certificate.
 * A list that was changed later must at least name the authority that the machine has joined. */
static bool is_list_foreign(const Texts *texts) {
        _cleanup_(freep) char *joined = edit_get(texts->of[STATE_JOIN_SETTINGS], "host");
        _cleanup_(strlist_done) StrList list = { 0 };

        if (!joined || state_read_lines(STATE_AUTHORITIES, &list, NULL) < 0)
                return false;
        for (size_t i = 0; i < list.n_items; i++) {
                _cleanup_(freep) char *host = NULL;

                if (pki_address_parse(list.items[i], &host, NULL, NULL) == 0 && streq(host, joined))
                        return false;
        }
        return state_was_changed_after(STATE_AUTHORITIES, STATE_MACHINE_CERTIFICATE);
}

/* If the pin file, the authority's certificate and the machine's certificate disagree about the
 * cluster, the two that agree are believed. */
static void survey_machine(StateSurvey *survey, const Texts *texts, const char *expected) {
        const PkiCertificate authority = certificate_in(texts->of[STATE_MACHINES_CA]);
        const int validity = verify(texts, STATE_MACHINE_CERTIFICATE, STATE_MACHINES_CA);
        const char *pin = texts->of[STATE_PIN] ? text_trim(texts->of[STATE_PIN]) : "";
        const bool trusts_pin = validity == -EKEYREJECTED && fingerprint_is_valid(pin);
        StateFacts *facts = &survey->facts;

        (void)snprintf(survey->pin, sizeof(survey->pin), "%s",
                       trusts_pin ? pin : authority.fingerprint);
        survey->own = certificate_in(texts->of[STATE_MACHINE_CERTIFICATE]);
        facts->has_none = !*survey->pin && !*survey->own.name;
        facts->is_foreign = expected && *survey->pin && !streq(expected, pin) &&
                            !streq(expected, authority.fingerprint);
        facts->holder = *survey->own.name ? survey->own.name : NULL;
        facts->has_expired = validity == -EKEYEXPIRED;
        facts->is_premature = validity == -ETIME;

        expect(survey, STATE_MACHINES_CA,
               *survey->pin && streq(authority.fingerprint, survey->pin));
        expect(survey, STATE_MACHINE_CERTIFICATE,
               facts->holder && (validity != -EKEYREJECTED || facts->damaged));
        expect(survey, STATE_MACHINE_KEY,
               has_key_of(texts->of[STATE_MACHINE_KEY], &survey->own) ||
                       (texts->of[STATE_MACHINE_KEY] &&
                        pki_key_fingerprint(texts->of[STATE_MACHINE_KEY],
                                            (char[PKI_DIGEST_BYTES]){ 0 }) == 0 &&
                        facts->damaged & STATE_FILES(STATE_MACHINE_CERTIFICATE)));
        expect(survey, STATE_PEOPLE_CA, *certificate_in(texts->of[STATE_PEOPLE_CA]).name);
        expect(survey, STATE_PIN, streq(pin, survey->pin));
        expect(survey, STATE_AUTHORITIES,
               is_whole(texts->of[STATE_AUTHORITIES]) && !is_list_foreign(texts));
}

/* Checks an authority against the separate copy of its certificate. If they differ, the file that
 * was written last counts as damaged. */
static void survey_pair(StateSurvey *survey, const Texts *texts, StateFile key, StateFile copy) {
        const PkiCertificate own = certificate_in(texts->of[key]),
                             other = certificate_in(texts->of[copy]);

        if (!has_key_of(texts->of[key], &own))
                expect(survey, key, false);
        else if (!streq(own.fingerprint, other.fingerprint))
                expect(survey, *other.name && state_was_changed_after(key, copy) ? key : copy,
                       false);
}

static void survey_authority(StateSurvey *survey, const Texts *texts) {
        const PkiCertificate own = certificate_in(texts->of[STATE_AUTHORITY_MACHINES]);
        const char *settings = texts->of[STATE_AUTHORITY_SETTINGS],
                   *join = texts->of[STATE_AUTHORITY_JOIN_CONF];
        _cleanup_(freep) char *prefix = edit_get(join, "etcd_key_prefix");
        _cleanup_(authority_done) Authority authority = { 0 };
        StateFiles before;

        /* If pki/ belongs to another authority and another machine, blame it, and not the authority. */
        if (*own.name && survey->facts.holder &&
            !streq(survey->facts.holder, survey->facts.machine) &&
            !streq(own.fingerprint, survey->pin)) {
                survey->facts.damaged |= STATE_FILES(STATE_MACHINE_KEY) |
                                         STATE_FILES(STATE_ETCD_ENVIRONMENT) |
                                         STATE_FILES(STATE_MACHINE_CERTIFICATE);
                memcpy(survey->pin, own.fingerprint, sizeof(survey->pin));
        }
        before = survey->facts.damaged;
        expect(survey, STATE_AUTHORITY_MACHINES,
               has_key_of(texts->of[STATE_AUTHORITY_MACHINES], &own) &&
                       (!*survey->pin || streq(own.fingerprint, survey->pin)));
        survey_pair(survey, texts, STATE_AUTHORITY_PEOPLE, STATE_PEOPLE_CA);
        expect(survey, STATE_AUTHORITY_SETTINGS,
               settings && *settings &&
                       (survey->facts.damaged != before || authority_load(&authority, NULL) == 0));
        expect(survey, STATE_AUTHORITY_JOIN_CONF, prefix && is_whole(join));
}

static void survey_member(StateSurvey *survey, const Texts *texts) {
        const char *environment = texts->of[STATE_ETCD_ENVIRONMENT];
        _cleanup_(freep) char *name = edit_get(environment, "ETCD_NAME"),
                              *url = edit_get(environment, "ETCD_INITIAL_ADVERTISE_PEER_URLS");
        char host[CLUSTER_HOST_BYTES];
        const bool has_url = url && cluster_url_parse(url, host, NULL);

        survey_pair(survey, texts, STATE_AUTHORITY_PEERS, STATE_PEERS_CA);
        expect(survey, STATE_PEER_CERTIFICATE,
               verify(texts, STATE_PEER_CERTIFICATE, STATE_PEERS_CA) != -EKEYREJECTED);
        expect(survey, STATE_ETCD_ENVIRONMENT,
               has_url && is_whole(environment) && name &&
                       (streq(name, survey->own.name) || streq(name, survey->facts.machine)));
        survey->facts.is_member_empty = !etcd_has_data();
        survey->facts.is_member_elsewhere = has_url && !address_is_here(host) &&
                                            !peer_is_behind_nat();
}

static bool has_schedule_of(const char *machine) {
        _cleanup_(freep) char *text = NULL;
        _cleanup_(copy_done) Copy copy = { 0 };
        const CopyEntry *owner;
        size_t n_bytes = 0;

        if (file_read(state_path(STATE_SCHEDULE).text, COPY_MAX_BYTES, &text, &n_bytes) < 0 ||
            copy_parse(&copy, text, n_bytes) < 0)
                return false;
        owner = copy_find(&copy, "machine", "");
        return owner && streq(owner->value, machine);
}

/* An unfinished plan is ignored if the machine has since moved to a store with another epoch. */
static bool is_restore_unfinished(uint64_t epoch) {
        _cleanup_(freep) char *plan = NULL, *done = NULL, *planned = NULL;

        (void)state_read(STATE_RESTORE_PLAN, &plan, NULL);
        done = edit_get(plan, "done");
        planned = edit_get(plan, "epoch");
        return !done && planned && strtoull(planned, NULL, 10) == epoch;
}

void state_note_clone(const PkiCertificate *own) {
        (void)state_write(STATE_CLONE, own->fingerprint, NULL);
}

bool state_is_known_clone(const PkiCertificate *own) {
        _cleanup_(freep) char *fingerprint = NULL;

        return state_read(STATE_CLONE, &fingerprint, NULL) == 0 && *fingerprint &&
               streq(fingerprint, own->fingerprint);
}

void state_survey(StateSurvey *survey, const char *machine, const Config *config, const char *pin) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
        _cleanup_(keyring_done) Keyring keyring = { 0 };
        _cleanup_(texts_done) Texts texts = { 0 };
        StateFacts *facts = &survey->facts;
        bool is_member, is_changing;

        for (StateFile file = STATE_PKI; file < _STATE_FILE_MAX; file++)
                (void)state_read(file, &texts.of[file], NULL);
        (void)cluster_record_load(&cluster, NULL);
        *survey = (StateSurvey){ .facts = { machine, .epoch = cluster.epoch } };
        (void)witness_read(&facts->witness);
        survey_machine(survey, &texts, pin);
        facts->has_original = state_is_known_clone(&survey->own);
        expect(survey, STATE_SECRETS_KEY,
               keyring_read(state_path(STATE_SECRETS_KEY).text, &keyring, NULL) == 0);
        if (facts->holder && !streq(facts->holder, machine))
                facts->has_schedule = has_schedule_of(machine);

        /* Skip the checks while a command is unfinished: its files do not match until it is rerun. */
        is_member = cluster_record_member(&cluster, machine) &&
                    !strlist_has(&cluster.removed, machine);
        is_changing = texts.of[STATE_AUTHORITY_REPLACED_PIN] || texts.of[STATE_ETCD_UNUSED] ||
                      (cluster.n_members > 0 && !is_member);
        facts->has_authority = is_member || state_has(STATE_AUTHORITY) ||
                               (config &&
                                state_is_path(STATE_MACHINE_CERTIFICATE, config->store_certfile));
        facts->is_replacing = texts.of[STATE_AUTHORITY_REPLACED_PIN];
        facts->is_restoring = is_restore_unfinished(cluster.epoch);
        facts->was_restored = cluster.epoch > 0;
        facts->is_joining = cluster.n_members > 0 && !cluster_record_member(&cluster, machine) &&
                            !strlist_has(&cluster.removed, machine) && authority_is_here();
        if (facts->has_authority && !is_changing)
                survey_authority(survey, &texts);
        if (is_member && !is_changing)
                survey_member(survey, &texts);
}

int state_check_authority(const char *machine, Diag *diag) {
        char why[STATE_WHY_BYTES];
        StateJudgement judgement;
        StateSurvey survey;
        const char *remedy;

        state_survey(&survey, machine, NULL, NULL);
        survey.facts.damaged &= STATE_AUTHORITY_KEYS;
        judgement = state_judge(&survey.facts);
        remedy = state_explain(judgement, why);
        return judgement.verdict == VERDICT_AUTHORITY_DAMAGED
                       ? diag_set(diag, -EBADMSG, "%s; %s", why, remedy)
                       : 0;
}

int state_check_clone(const StateFacts *facts, Diag *diag) {
        char why[STATE_WHY_BYTES];
        const char *remedy = state_explain(state_judge(facts), why);

        return remedy ? diag_set(diag, -ENOTUNIQ, "this machine stays out: %s; %s", why, remedy)
                      : 0;
}

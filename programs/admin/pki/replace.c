/* SPDX-License-Identifier: Apache-2.0 */

/* fleetd replace-authorities (docs/guides/authority.md) has two steps; either may be repeated. After
 * the first, the store admits machines of both the old and the new authority, and its own certificate
 * is valid under both. A machine that joins again trusts only the new authorities, so the second step
 * (--finish) changes nothing on other machines. */

#include <stdio.h>

#include "lib/base/system/keyring.h"
#include "lib/model/machine-name.h"
#include "lib/pki/sign.h"
#include "programs/admin/commands.h"
#include "programs/admin/join/setup.h"
#include "programs/admin/pki/authority.h"
#include "programs/admin/pki/machine.h"
#include "programs/admin/state/facts.h"

constexpr uint64_t STORE_US = 30 * US_PER_S;

static const char usage[] =
        "Usage: fleetd replace-authorities [--finish [--force]]\n"
        "\n"
        "Makes new authorities and a new key for secrets, discards all tokens and roles,\n"
        "and prints the command by which each machine joins again. No unit is touched.\n"
        "\n"
        "  --finish   once they have joined: stop trusting the former authorities\n"
        "  --force    finish although members have not joined again, and cut them off\n";

typedef enum Stage {
        STAGE_NONE,
        STAGE_PREPARED, /* the first step was interrupted */
        STAGE_BEGUN,
} Stage;

/* ---- fleetd */

/* Refuses if the store has other members: they would keep signing with the old keys, and trust them. */
static int check_alone(Diag *diag) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
        int r = peer_is_here() ? cluster_get(&cluster, diag) : 0;

        if (r < 0 || cluster.n_members <= 1)
                return r;
        return diag_set(
                diag, -EBUSY,
                "the store has %zu members, and each has the authorities' keys. Take the others out with 'fleetctl remove', replace the authorities, and add them again with 'fleetd join --force --store'",
                cluster.n_members);
}

static int invite_machines(const Setup *setup, const char *pin, Diag *diag) {
        _cleanup_(freep) char *authorities = NULL, *host = NULL;
        char token[PKI_TOKEN_BYTES];
        int r = init_create_token(setup, pin, false, token, diag)
                        ?: state_read(STATE_AUTHORITIES, &authorities, diag);

        if (r < 0)
                return r;
        authorities[strcspn(authorities, "\n")] = '\0';
        (void)pki_address_parse(authorities, &host, NULL, NULL);
        (void)printf("The authorities are new. The store still admits the former certificates.\n"
                     "There is a new key in %s; " KEYRING_COPY_ADVICE ".\n"
                     "On every other machine, run:   fleetd join --force %s %s\n"
                     "Then run here:                 fleetd replace-authorities --finish\n",
                     state_path(STATE_SECRETS_KEY).text, host ? host : "ADDRESS", token);
        return 0;
}

static bool has_joined(const KeyList *keys, const char *machine, uint64_t since_s) {
        for (size_t i = 0; i < keys->n_items; i++) {
                const KeyRecord *key = &keys->items[i].key;

                if (key->kind == HOLDER_MACHINE && streq_optional(key->name, machine) &&
                    key->issued_s >= since_s && key->revoked_s == 0)
                        return true;
        }
        return false;
}

static const char *hostname_of(const KeyList *keys, const char *id) {
        for (size_t i = 0; i < keys->n_items; i++)
                if (streq_optional(keys->items[i].key.name, id) && keys->items[i].key.hostname)
                        return keys->items[i].key.hostname;
        return NULL;
}

/* Prints the machines that have not joined again since `since_s`. Returns their number, or an error. */
static int list_behind(uint64_t since_s, Diag *diag) {
        _cleanup_(key_list_done) KeyList keys = { 0 };
        _cleanup_(machine_walk_done) MachineWalk walk = { STORE_US };
        int n = 0;

        walk.error = local_get("keys", &key_list_schema, &keys, STORE_US, diag);
        for (const Machine *machine; (machine = machine_walk_next(&walk, diag));) {
                if (has_joined(&keys, machine->id, since_s))
                        continue;
                (void)fprintf(stderr, "Has not joined again: %s (%s)\n",
                              machine_name(machine->id, hostname_of(&keys, machine->id), true).text,
                              machine->primary_ip ?: "no address");
                n++;
        }
        return walk.error ?: n;
}

/* ---- files */

/* Adds a secrets key only once, even if the command is repeated: the ID of the previous first key is
 * saved beforehand, so a different first key shows that the new one exists. */
static int add_secrets_key(Diag *diag) {
        const StatePath path = state_path(STATE_SECRETS_KEY);
        _cleanup_(keyring_done) Keyring keyring = { 0 };
        _cleanup_(freep) char *former = NULL;
        int r = keyring_read(path.text, &keyring, diag);

        if (r < 0 && r != -ENOENT)
                return r;
        if (state_read(STATE_AUTHORITY_REPLACED_KEY, &former, NULL) == 0 &&
            !streq(former, keyring.keys[0].id))
                return 0;
        r = state_write(STATE_AUTHORITY_REPLACED_KEY, keyring.keys[0].id, diag);
        r = r ?: keyring_generate(&keyring, env_system(), diag);
        return r ?: keyring_write(path.text, &keyring, diag);
}

/* Writes the new authorities. The last write changes the stage from STAGE_PREPARED to STAGE_BEGUN. */
static int write_successors(const Authority *former, Diag *diag) {
        _cleanup_(pki_secret_freep) char *machines = NULL, *people = NULL;
        _cleanup_(freep) char *cross = NULL;
        uint64_t now_s = env_system_wall_s();
        int r;

        if (pki_authority_new("machines", now_s, &machines) < 0 ||
            pki_authority_new("people", now_s, &people) < 0 ||
            pki_authority_cross_sign(former->keys[PKI_MACHINE], machines, now_s, &cross) < 0)
                return diag_set(diag, -ENOMEM, "cannot make the new authorities");

        r = state_write(STATE_AUTHORITY_ONLY_TOKENS, "", diag);
        r = r ?: state_write(STATE_AUTHORITY_FORMER, former->certificates[PKI_MACHINE], diag);
        r = r ?: state_write(STATE_AUTHORITY_CROSS, cross, diag);
        r = r ?: state_write(STATE_AUTHORITY_PEOPLE, people, diag);
        return r ?: state_write(STATE_AUTHORITY_MACHINES, machines, diag);
}

static int change_own_key(const Setup *setup, Diag *diag) {
        PkiCertificate own;
        int r = authority_change_own_key(&own, diag);

        /* etcd reads the authorities only when it starts. */
        if (r == 0 && peer_is_here())
                r = service_do("restart", "fleet-etcd.service", diag);
        return r ?: init_record_key(setup, &own, diag);
}

/* ---- the steps */

static int look(Authority *authority, PkiCertificate *ret_present, Stage *ret_stage, Diag *diag) {
        _cleanup_(freep) char *replaced = NULL;
        int r;

        authority_done(authority);
        r = authority_load(authority, diag);
        r = r ?: pki_certificate_read(authority->certificates[PKI_MACHINE], ret_present);
        if (r < 0)
                return r;
        r = state_read(STATE_AUTHORITY_REPLACED_PIN, &replaced, diag);
        if (!replaced)
                *ret_stage = STAGE_NONE;
        else if (streq(replaced, ret_present->fingerprint))
                *ret_stage = STAGE_PREPARED;
        else
                *ret_stage = STAGE_BEGUN;
        return r == -ENOENT ? 0 : r;
}

/* At STAGE_BEGUN, a repeat discards no tokens: the one that the first run printed may be in use. */
static int begin(const Setup *setup, Authority *authority, PkiCertificate *present, Stage stage,
                 Diag *diag) {
        int r = 0;

        if (stage == STAGE_NONE && state_has(STATE_AUTHORITY_ONLY_TOKENS))
                return diag_set(diag, -EBUSY,
                                "the store is still open: let every machine join first");
        if (stage != STAGE_BEGUN) {
                r = check_alone(diag) ?: local_send("POST", "discard", "{}", STORE_US, NULL, diag);
                if (r == 0 && stage == STAGE_NONE)
                        r = state_remove(STATE_AUTHORITY_REPLACED_KEY, diag)
                                    ?: state_write(STATE_AUTHORITY_REPLACED_PIN,
                                                   present->fingerprint, diag);
                r = r ?: add_secrets_key(diag);
                if (r == 0 && peer_is_here())
                        r = authority_create_peers(diag);
                r = r ?: write_successors(authority, diag);
                r = r ?: look(authority, present, &stage, diag);
        }
        return r ?: change_own_key(setup, diag) ?: invite_machines(setup, present->fingerprint, diag);
}

static int finish(const Setup *setup, const PkiCertificate *present, bool is_forced, Diag *diag) {
        int r = list_behind(present->expires_s - PKI_AUTHORITY_LIFETIME_S, diag);

        if (r > 0 && !is_forced)
                return diag_set(
                        diag, -EBUSY,
                        "these members would be cut off: run 'fleetd join' on them, remove them, or add --force");
        if (r >= 0)
                r = state_remove(STATE_AUTHORITY_FORMER, diag);
        r = r ?: state_remove(STATE_AUTHORITY_CROSS, diag);
        r = r ?: change_own_key(setup, diag);
        /* The restart closes the connections that use former certificates, over which tokens could
         * still be written. */
        r = r ?: service_do("restart", "fleet.service", diag);
        r = r ?: local_send("POST", "discard", "{}", STORE_US, NULL, diag);
        r = r ?: state_remove(STATE_AUTHORITY_ONLY_TOKENS, diag);
        r = r ?: state_write(STATE_BACKUP_DUE, "", diag);
        r = r ?: state_remove(STATE_AUTHORITY_REPLACED_PIN, diag);
        if (r == 0)
                (void)puts(
                        "The former authorities are no longer trusted. Invite people again, and give every secret a new value.");
        return r;
}

int command_replace(int argc, char **argv, Diag *diag) {
        _cleanup_(authority_done) Authority authority = { 0 };
        _cleanup_(setup_close) Setup setup = { .options = { .timeout_us = STORE_US,
                                                            .token_ttl_s = TOKEN_TTL_DEFAULT_S },
                                               .lock_fd = -1 };
        bool is_finish = false, is_forced = false;
        PkiCertificate present;
        Stage stage;
        int r;

        if (argc == 2 && STREQ_ANY(argv[1], "--help", "-h"))
                return fputs(usage, stdout) < 0 ? -EIO : 0;
        for (int i = 1; i < argc; i++) {
                is_finish |= streq(argv[i], "--finish");
                is_forced |= streq(argv[i], "--force");
        }
        if (argc != 1 + is_finish + is_forced || (is_forced && !is_finish))
                return diag_set(diag, -EINVAL, "%.*s", (int)strcspn(usage, "\n"), usage);
        if (!authority_is_here())
                return diag_set(
                        diag, -ENOENT,
                        "this machine does not hold the authorities: run this where 'fleetd init' was run");
        r = setup_open(&setup, diag) ?: state_check_authority(setup.identity.machine, diag);
        r = r ?: look(&authority, &present, &stage, diag);
        if (r < 0)
                return r;
        if (is_finish && stage == STAGE_NONE && state_has(STATE_AUTHORITY_REPLACED_KEY))
                return puts("Unchanged: the former authorities are no longer trusted.") < 0 ? -EIO
                                                                                            : 0;
        if (!is_finish)
                return begin(&setup, &authority, &present, stage, diag);
        if (stage != STAGE_BEGUN)
                return diag_set(
                        diag, -ENOENT,
                        "there is nothing to finish: run 'fleetd replace-authorities' first");
        return finish(&setup, &present, is_forced, diag);
}

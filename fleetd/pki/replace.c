/* SPDX-License-Identifier: Apache-2.0 */

/* fleetd replace-authorities (docs/authority.md). Between its two steps the store admits machines of either
 * authority, and its own certificate is valid under both. A machine that joins trusts only the new ones, so the
 * second step concerns no other machine. Either step may be repeated. */

#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fleetd/pki/authority.h"
#include "fleetd/pki/cluster.h"
#include "fleetd/pki/command.h"
#include "fleetd/pki/local.h"
#include "fleetd/pki/machine.h"
#include "fleetd/pki/peers.h"
#include "lib/base/keyring.h"
#include "lib/base/spawn.h"
#include "lib/base/text.h"
#include "lib/model/entity/access.h"
#include "lib/model/entity/entity.h"
#include "lib/model/machine-name.h"
#include "lib/pki/files.h"
#include "lib/pki/sign.h"

/* Exists from the first step to the end of the second, with the pin that is being replaced. */
#define REPLACED_PIN "authority/replaced-pin"

enum { CALL_US = 60 * US_PER_S, BODY_MAX_BYTES = 16 * 1024 * 1024, STORE_TRIES_MAX = 30 };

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

/* Waits for the store, which a daemon may not have reached yet. */
static int call(const char *method, const char *path, const char *json, Buf *body, Diag *diag) {
        int status = 503;

        for (unsigned i = 0; status == 503 && i < STORE_TRIES_MAX; i++) {
                (void)poll(NULL, 0, i > 0 ? 1000 : 0);
                status = local_call(method, path, json, CALL_US, body, diag);
        }
        return status < 0 ? status : status >= 300 ? -EIO : 0;
}

static int restart(const char *unit, Diag *diag) {
        char *const words[] = { (char *)"systemctl", (char *)"restart", (char *)unit, NULL };
        pid_t pid = spawn_program(&(Spawn){ .fds = { -1, -1, -1 } }, words, NULL);
        int status;

        if (pid < 0 || waitpid(pid, &status, 0) < 0 || status != 0)
                return diag_set(diag, -EIO, "cannot restart %s: see journalctl -u %s", unit, unit);
        return 0;
}

/* etcd reads the authorities only when it starts. */
static int restart_member(Diag *diag) {
        return peer_is_here() ? restart("fleet-etcd.service", diag) : 0;
}

/* Other members would keep signing with the former keys, and trusting them. */
static int check_alone(Diag *diag) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
        int r = peer_is_here() ? cluster_get(&cluster, diag) : 0;

        if (r < 0 || cluster.n_members <= 1)
                return r;
        return diag_set(diag, -EBUSY,
                        "the store has %zu members, and each has the authorities' keys. Take the "
                        "others out with 'fleetctl remove', replace the authorities, and add them "
                        "again with 'fleetd join --force --store'",
                        cluster.n_members);
}

static int invite_machines(const char *pin, Diag *diag) {
        _cleanup_(buf_done) Buf json = buf_make(BODY_MAX_BYTES);
        _cleanup_(freep) char *authorities = NULL, *host = NULL;
        char hash[PKI_DIGEST_BYTES], text[PKI_TOKEN_BYTES];
        PkiToken token;
        uint16_t port;
        int r;

        if (pki_token_new(pin, &token) < 0 || pki_token_hash(&token, hash) < 0 ||
            token_request_encode(&(TokenRequest){ .token = { hash, HOLDER_MACHINE } }, &json) < 0)
                return diag_set(diag, -ENOMEM, "cannot make a token");
        (void)snprintf(text, sizeof(text), "tokens/%s", token.id);
        r = call("PUT", text, json.data, NULL, diag);
        (void)snprintf(text, sizeof(text), "%s:%s\n", token.id, hash);
        if (r == 0)
                r = pki_file_write(machine_directory(), AUTHORITY_ONLY_TOKENS, text, 0600, diag);
        if (r == 0)
                r = pki_file_read(machine_directory(), MACHINE_AUTHORITIES, &authorities, diag);
        if (r < 0)
                return r;

        authorities[strcspn(authorities, "\n")] = '\0';
        (void)pki_address_parse(authorities, &host, &port, NULL);
        pki_token_format(&token, text);
        (void)printf("The authorities are new. The store still admits the former certificates.\n"
                     "On every other machine, run:   fleetd join --force %s %s\n"
                     "Then run here:                 fleetd replace-authorities --finish\n",
                     host ? host : "ADDRESS", text);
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

/* Returns how many members have not joined since then, and names them. */
static int list_behind(uint64_t since_s, Diag *diag) {
        _cleanup_(buf_done) Buf body = buf_make(BODY_MAX_BYTES), path = buf_make(BODY_MAX_BYTES);
        _cleanup_(key_list_done) KeyList keys = { 0 };
        int n = 0, r = call("GET", "keys", NULL, &body, diag);

        if (r == 0)
                r = key_list_decode(body.data, body.n_bytes, &keys, diag);
        if (r == 0)
                r = buf_append_string(&path, "machines");
        while (r == 0 && path.n_bytes > 0) {
                _cleanup_(page_done) Page page = { 0 };

                r = call("GET", path.data, NULL, &body, diag);
                if (r == 0)
                        r = page_decode(body.data, body.n_bytes, &page, diag);
                for (size_t i = 0; i < page.n_machines; i++) {
                        const Machine *machine = &page.machines[i];

                        if (has_joined(&keys, machine->id, since_s))
                                continue;
                        (void)fprintf(
                                stderr, "Has not joined again: %s (%s)\n",
                                machine_name(machine->id, hostname_of(&keys, machine->id), true)
                                        .text,
                                machine->primary_ip ? machine->primary_ip : "no address");
                        n++;
                }
                buf_clear(&path);
                for (const char *c = page.next_page_token; r == 0 && c && *c; c++)
                        r = buf_printf(
                                &path, "%s%%%02X",
                                path.n_bytes ? "" : "machines?nextPageToken=", (unsigned char)*c);
        }
        return r < 0 ? r : n;
}

/* ---- files */

static int remove_file(const char *name, Diag *diag) {
        _cleanup_(freep) char *path = text_format("%s/%s", machine_directory(), name);

        if (!path || (unlink(path) < 0 && errno != ENOENT))
                return diag_set(diag, -errno, "cannot remove %s/%s: %s", machine_directory(), name,
                                strerror(errno));
        return 0;
}

static int add_secrets_key(Diag *diag) {
        _cleanup_(freep) char *path = text_format("%s/" MACHINE_KEYRING, machine_directory());
        _cleanup_(keyring_done) Keyring keyring = { 0 };
        int r = path ? keyring_read(path, &keyring, diag) : -ENOMEM;

        if (r == 0 || r == -ENOENT)
                r = keyring_generate(&keyring, env_system(), diag);
        return r < 0 ? r : keyring_write(path, &keyring, diag);
}

/* The last write ends STAGE_PREPARED. */
static int write_successors(const Authority *former, const char *pin, Diag *diag) {
        _cleanup_(pki_secret_freep) char *machines = NULL, *people = NULL;
        _cleanup_(freep) char *cross = NULL;
        uint64_t now_s = machine_now_s();
        int r = 0;

        if (pki_authority_new(PKI_MACHINE, now_s, &machines) < 0 ||
            pki_authority_new(PKI_PERSON, now_s, &people) < 0 ||
            pki_authority_cross_sign(former->keys[PKI_MACHINE], machines, now_s, &cross) < 0)
                return diag_set(diag, -ENOMEM, "cannot make the new authorities");

        const char *const files[][2] = {
                { REPLACED_PIN, pin },
                { AUTHORITY_ONLY_TOKENS, "" },
                { AUTHORITY_FORMER, former->certificates[PKI_MACHINE] },
                { AUTHORITY_CROSS, cross },
                { AUTHORITY_PEOPLE, people },
                { AUTHORITY_MACHINES, machines },
        };

        for (size_t i = 0; r == 0 && i < ELEMENTSOF(files); i++)
                r = pki_file_write(machine_directory(), files[i][0], files[i][1], 0600, diag);
        return r;
}

/* Gives this machine a new key, and records it. */
static int certify_anew(Diag *diag) {
        _cleanup_(buf_done) Buf json = buf_make(BODY_MAX_BYTES);
        char hostname[HOST_NAME_MAX + 1] = "";
        PkiCertificate own;
        int r = authority_change_own_key(&own, diag);

        if (r == 0)
                r = restart_member(diag);
        if (r < 0)
                return r;
        (void)gethostname(hostname, sizeof(hostname) - 1);
        r = key_request_encode(&(KeyRequest){ own.fingerprint, HOLDER_MACHINE, own.name,
                                              pki_name_is_valid(hostname) ? hostname : NULL },
                               &json);
        return r < 0 ? r : call("POST", "renewals", json.data, NULL, diag);
}

/* ---- the steps */

static int look(Authority *authority, PkiCertificate *ret_present, Stage *ret_stage, Diag *diag) {
        _cleanup_(freep) char *replaced = NULL;
        int r;

        authority_done(authority);
        r = authority_load(authority, diag);
        if (r == 0)
                r = pki_certificate_read(authority->certificates[PKI_MACHINE], ret_present);
        if (r < 0)
                return r;
        r = pki_file_read(machine_directory(), REPLACED_PIN, &replaced, diag);
        *ret_stage = !replaced                                   ? STAGE_NONE
                     : streq(replaced, ret_present->fingerprint) ? STAGE_PREPARED
                                                                 : STAGE_BEGUN;
        return r == -ENOENT ? 0 : r;
}

static int begin(Authority *authority, PkiCertificate *present, Stage stage, Diag *diag) {
        _cleanup_(freep) char *listed = NULL;
        int r;

        if (stage == STAGE_NONE &&
            pki_file_read(machine_directory(), AUTHORITY_ONLY_TOKENS, &listed, NULL) == 0)
                return diag_set(diag, -EBUSY,
                                "the store is still open: let every machine join first");
        r = stage == STAGE_BEGUN ? 0 : check_alone(diag);
        if (r == 0)
                r = call("POST", "discard", "{}", NULL, diag);
        if (r == 0 && stage != STAGE_BEGUN) {
                r = add_secrets_key(diag);
                if (r == 0 && peer_is_here())
                        r = peer_authority_create(diag);
                if (r == 0)
                        r = write_successors(authority, present->fingerprint, diag);
                if (r == 0)
                        r = look(authority, present, &stage, diag);
        }
        if (r == 0)
                r = certify_anew(diag);
        return r < 0 ? r : invite_machines(present->fingerprint, diag);
}

static int finish(const PkiCertificate *present, bool is_forced, Diag *diag) {
        int r = list_behind(present->issued_s, diag);

        if (r > 0 && !is_forced)
                return diag_set(diag, -EBUSY,
                                "these members would be cut off: run 'fleetd join' on them, remove "
                                "them, or add --force");
        if (r >= 0)
                r = remove_file(AUTHORITY_FORMER, diag);
        if (r == 0)
                r = remove_file(AUTHORITY_CROSS, diag);
        if (r == 0)
                r = certify_anew(diag);
        /* It closes the connections of former certificates, over which tokens could still be written. */
        if (r == 0)
                r = restart("fleet.service", diag);
        if (r == 0)
                r = call("POST", "discard", "{}", NULL, diag);
        if (r == 0)
                r = remove_file(AUTHORITY_ONLY_TOKENS, diag);
        if (r == 0)
                r = remove_file(REPLACED_PIN, diag);
        if (r == 0)
                (void)puts("The former authorities are no longer trusted. Invite people again, and "
                           "give every secret a new value.");
        return r;
}

int command_replace(int argc, char **argv, Diag *diag) {
        _cleanup_(authority_done) Authority authority = { 0 };
        bool is_finish = false, is_forced = false;
        PkiCertificate present;
        Stage stage;
        int r;

        if (argc == 2 && (streq(argv[1], "--help") || streq(argv[1], "-h")))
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
                        "this machine does not hold the authorities: run this where 'fleetd "
                        "init' was run");
        r = look(&authority, &present, &stage, diag);
        if (r < 0)
                return r;
        if (!is_finish)
                return begin(&authority, &present, stage, diag);
        if (stage != STAGE_BEGUN)
                return diag_set(
                        diag, -ENOENT,
                        "there is nothing to finish: run 'fleetd replace-authorities' first");
        return finish(&present, is_forced, diag);
}

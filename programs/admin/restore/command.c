/* SPDX-License-Identifier: Apache-2.0 */

/* fleetd restore: builds a built-in store from a backup, and then does what `fleetd init` does.
 *
 *   check, and maybe refuse --> write the store --> install the authorities --> save the plan
 *   --> carry it out
 *
 * The plan is a file in the syntax of fleet.conf that describes the remaining work. Until it is saved,
 * nothing that fleetd uses has changed, and an interrupted run begins again. After that the backup is
 * no longer needed, and a further run only finishes the work. */

#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/system/file.h"
#include "lib/base/system/keyring.h"
#include "lib/model/machine-name.h"
#include "machine/config/config-keys.h"
#include "programs/admin/backup/folder.h"
#include "programs/admin/commands.h"
#include "programs/admin/join/etcd.h"
#include "programs/admin/pki/machine.h"
#include "programs/admin/restore/private.h"
#include "programs/admin/state/facts.h"

typedef struct Restore {
        char path[PATH_MAX];        /* of the backup */
        char pin[PKI_DIGEST_BYTES]; /* pin of the restored cluster's authority; "" = a new one */
        char own_pin[PKI_DIGEST_BYTES]; /* pin of the authority that this machine trusts, or "" */
        PkiCertificate own;
        Contents contents;
        Former former;
        Edit plan;
        char *secrets_key; /* the content of the file of --secrets-key, or NULL */
} Restore;

static void restore_done(Restore *restore) {
        contents_done(&restore->contents);
        former_done(&restore->former);
        edit_done(&restore->plan);
        pki_secret_freep(&restore->secrets_key);
}

static uint64_t plan_number(const Edit *plan, const char *key) {
        _cleanup_(freep) char *text = edit_get(plan->text, key);

        return text ? strtoull(text, NULL, 10) : 0;
}

static void plan_set_number(Edit *plan, const char *key, uint64_t number) {
        char text[24];

        (void)snprintf(text, sizeof(text), "%" PRIu64, number);
        edit_set(plan, key, text);
}

static int plan_write(const Edit *plan, Diag *diag) {
        return plan->error ?: state_write(STATE_RESTORE_PLAN, plan->text, diag);
}

/* ---- looking */

/* Should this run continue the plan on disk? Not if it is for another backup, or a later restore has
 * happened. A finished plan is continued only without --force, and while its store works. */
static bool resumes(const Setup *setup, Restore *restore) {
        _cleanup_(cluster_record_done) ClusterRecord known = { 0 }, stored = { 0 };
        const Edit *plan = &restore->plan;
        BackupHead head;

        if (state_read(STATE_RESTORE_PLAN, &restore->plan.text, NULL) < 0)
                return false;
        (void)cluster_record_load(&known, NULL);
        if (known.epoch > plan_number(plan, "epoch"))
                return false;
        if (setup->options.backup &&
            (backup_read(setup->options.backup, &head, NULL, NULL, NULL) < 0 ||
             head.at_s != plan_number(plan, "at") ||
             head.revision != plan_number(plan, "revision")))
                return false;
        return plan_number(plan, "done") == 0 ||
               (!setup->options.is_forced && service_is_active("fleet.service") &&
                local_get("cluster?writable=true", &cluster_record_schema, &stored, 0, NULL) == 0 &&
                stored.epoch == plan_number(plan, "epoch"));
}

/* Reads the key without installing it: a restore that is refused must leave no file behind. */
static int read_secrets_key(const char *from, char **ret_text, Diag *diag) {
        _cleanup_(keyring_done) Keyring keyring = { 0 };
        int r = file_read(from, KEYRING_TEXT_BYTES, ret_text, NULL);

        if (r < 0)
                return diag_set(diag, -EINVAL, "--secrets-key: cannot read %s: %s", from,
                                strerror(-r));
        r = keyring_parse(*ret_text, strlen(*ret_text), &keyring, diag);
        return r < 0 ? diag_wrap(diag, -EINVAL, "--secrets-key") : 0;
}

static int install_secrets_key(const Restore *restore, Diag *diag) {
        const char *text = restore->secrets_key;

        return text ? keyring_install(state_path(STATE_SECRETS_KEY).text, text, strlen(text), diag)
                    : 0;
}

static void read_own(Restore *restore) {
        _cleanup_(freep) char *keys = NULL;
        const StatePath path = state_path(STATE_KEY_TABLE);
        PkiCertificate authority;
        size_t n_bytes = 0;
        struct stat st;

        if (machine_read_certificate(STATE_MACHINES_CA, &authority, NULL, NULL) == 0)
                memcpy(restore->own_pin, authority.fingerprint, PKI_DIGEST_BYTES);
        if (machine_read_certificate(STATE_MACHINE_CERTIFICATE, &restore->own, NULL, NULL) == 0)
                restore->contents.own_key = restore->own.fingerprint;
        if (stat(path.text, &st) < 0 ||
            file_read(path.text, KEY_TABLE_TEXT_MAX_BYTES, &keys, &n_bytes) < 0)
                return;
        key_table_parse(&restore->contents.known, keys, n_bytes);
        restore->contents.known_s = restore->contents.known.is_incomplete ? 0
                                                                          : (uint64_t)st.st_mtime;
}

static int read_pin(const Contents *contents, char ret_pin[static PKI_DIGEST_BYTES]) {
        PkiCertificate authority;

        if (!contents->files[FILE_MACHINES] || !contents->files[FILE_PEOPLE] ||
            pki_certificate_read(contents->files[FILE_MACHINES], &authority) < 0)
                return -EBADMSG;
        memcpy(ret_pin, authority.fingerprint, PKI_DIGEST_BYTES);
        return 0;
}

/* Were the authorities replaced after the backup? That adds a secrets key, and keeps the old ones. */
static bool predates_replacement(const Restore *restore) {
        _cleanup_(keyring_done) Keyring keyring = { 0 };
        char pin[PKI_DIGEST_BYTES];

        return *restore->own_pin && read_pin(&restore->contents, pin) == 0 &&
               !streq(pin, restore->own_pin) &&
               keyring_read(state_path(STATE_SECRETS_KEY).text, &keyring, NULL) == 0 &&
               keyring_find(&keyring, restore->contents.key) &&
               strcmp(restore->contents.key, keyring.keys[0].id) < 0;
}

static int read_backup(const Setup *setup, Restore *restore, Diag *diag) {
        Contents *contents = &restore->contents;
        char newest[PATH_MAX];
        int r = 0;

        if (setup->options.backup)
                (void)snprintf(restore->path, PATH_MAX, "%s", setup->options.backup);
        else
                r = backup_folder_newest(restore->path, &contents->head, diag);
        if (r == -ENOENT)
                return diag_set(
                        diag, r,
                        "this machine has no backup in %s: name a file, or run this on a machine that has one",
                        backup_folder_path("", newest));
        r = r ?: contents_read(contents, restore->path, diag);
        if (r == 0 && contents->head.n_encrypted > 0)
                r = contents_read_files(contents, restore->path, diag);
        if (r == -ENOEXEC)
                return diag_wrap(
                        diag, r,
                        "name another file. Only for one of 'fleetd store backup', use 'fleetd store restore'");
        if ((r == -ENOKEY || r == -EKEYREJECTED) && setup->options.is_forced) {
                (void)puts(
                        "The authorities in the backup cannot be decrypted, so only its records are restored. Its secrets cannot, either: import their key, or set them again.");
                return 0;
        }
        /* Replace the error message of the decryption, whose advice needs a running cluster. */
        if (r == -ENOKEY || r == -EKEYREJECTED)
                return diag_set(
                        diag, -EPERM,
                        "%s the secrets key %s, with which the backup's authorities are encrypted: give --secrets-key, with a copy of %s that has it, from another machine or from before it was pruned. --force restores the units without those authorities, and without usable secrets",
                        restore->secrets_key ? "this machine and the given file lack"
                                             : "this machine lacks",
                        contents->key, state_path(STATE_SECRETS_KEY).text);

        /* Do not restore authorities that were replaced since: somebody else may have their keys. */
        if (r == 0 && predates_replacement(restore)) {
                for (AuthorityFile file = 0; file < _AUTHORITY_FILE_MAX; file++)
                        pki_secret_freep(&contents->files[file]);
                memset(contents->files, 0, sizeof(contents->files));
                contents->has_own_key = true;
        }
        /* A backup by `fleetctl backup` has no authorities: take them from the newest automatic one. */
        if (r == 0 && !contents->files[FILE_MACHINES] && !authority_is_here() &&
            backup_folder_newest(newest, NULL, NULL) == 0)
                r = contents_read_files(contents, newest, diag);
        return r;
}

static int choose_authority(const Setup *setup, Restore *restore, Diag *diag) {
        char *const *files = restore->contents.files;

        if (!files[FILE_MACHINES] && authority_is_here())
                memcpy(restore->pin, restore->own_pin, PKI_DIGEST_BYTES);
        else if (files[FILE_MACHINES] && read_pin(&restore->contents, restore->pin) < 0)
                return diag_set(diag, -EBADMSG, "the authorities in the backup are damaged");
        if (!*restore->own_pin || streq(restore->own_pin, restore->pin))
                return 0;

        /* The roles that this machine knows belong to another authority, so do not restore them. */
        restore->contents.known_s = 0;
        if (setup->options.is_forced && *restore->pin)
                (void)puts(
                        "The backup has other authorities than this machine. Machines that trust this machine's need 'fleetd join --force'. If those of the backup were replaced, run 'fleetd replace-authorities' again.");
        if (setup->options.is_forced)
                return 0;
        return diag_set(
                diag, -EALREADY, "%s",
                *restore->pin
                        ? "the backup is of another cluster than this machine, or from before the authorities were replaced. --force uses the authorities of the backup"
                        : "the backup has no authorities, and this machine has no automatic one to take them from: run this on a machine that has. --force makes new ones, and all machines and people need new tokens");
}

static int check_machine(const Setup *setup, Diag *diag) {
        const HostAndPort listen = address_join_port("0.0.0.0", SETUP_STORE_PORT);
        char version[PEER_VERSION_BYTES];
        const Config *config = &setup->config;
        int r = configure_check_certificate(setup, "store_certfile", config->store_certfile,
                                            "the other machines must run 'fleetd join --force'",
                                            diag);

        if (r == 0)
                r = configure_check_certificate(setup, "api_certfile", config->api_certfile,
                                                "people need an invitation", diag);
        if (r < 0 || setup->options.wants_store)
                return r ?: etcd_check_machine(version, diag);

        if (config->store_listen.n_items == 0 && configure_port_is_taken(listen.text))
                return diag_set(
                        diag, -EADDRINUSE,
                        "another program listens at %s, such as the distribution's etcd: stop it, or give --replicated",
                        listen.text);
        return 0;
}

/* ---- making the plan */

/* Returns the machine's host name for a command, or its ID if that is ambiguous or needs quoting. */
static const char *word_for(const Contents *contents, const FormerMachine *machine,
                            const Identity *own) {
        static const char safe[] =
                "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
        const char *hostname = machine->hostname;
        bool is_shared = machine_hostnames_equal(hostname, own->hostname);

        FOREACH_IN_ARRAY (const FormerMachine, other, contents->machines, contents->n_machines)
                is_shared |= other != machine && machine_hostnames_equal(hostname, other->hostname);
        return hostname && hostname[0] != '-' && hostname[strspn(hostname, safe)] == '\0' &&
                               streq(machine_name(machine->id, hostname, is_shared).text, hostname)
                       ? hostname
                       : machine->id;
}

static void make_plan(const Setup *setup, Restore *restore) {
        const Contents *contents = &restore->contents;
        const uint64_t epoch = registry_next_epoch(restore->former.epoch, contents->head.revision,
                                                   env_system_wall_s());
        Edit *plan = &restore->plan;

        edit_done(plan);
        plan_set_number(plan, "epoch", epoch);
        plan_set_number(plan, "at", contents->head.at_s);
        plan_set_number(plan, "revision", contents->head.revision);
        plan_set_number(plan, "needs_tokens",
                        !contents->files[FILE_MACHINES] &&
                                !(*restore->pin && contents->has_own_key));
        edit_set(plan, "etcd_key_prefix", contents->head.prefix);
        configure_copy_shared(plan, contents->files[FILE_JOIN_CONF], &setup->edit);
        FOREACH_IN_ARRAY (const FormerMachine, former, contents->machines, contents->n_machines)
                if (former->has_store && contents_awaits(former, setup->identity.machine))
                        edit_set(plan, "lost", word_for(contents, former, &setup->identity));
}

static int build_store(const Setup *setup, Restore *restore, Diag *diag) {
        _cleanup_(freep) char *limit = edit_get(restore->plan.text, "eviction_limit");
        const StatePath path = state_path(STATE_STORE_BUILDING);
        Staging staging = { .backup = restore->path,
                            .store = path.text,
                            .machine = setup->identity.machine,
                            .epoch = plan_number(&restore->plan, "epoch"),
                            .now_s = env_system_wall_s(),
                            .eviction_limit = setup->config.eviction_limit };
        int r = state_remove(STATE_RESTORE_PLAN, diag);

        if (limit)
                (void)config_value_evictions(limit, &staging.eviction_limit, NULL);
        r = r ?: state_remove(STATE_STORE_BUILDING, diag);

        return r ?: contents_stage(&restore->contents, &staging, diag);
}

/* Does this machine have the key of another, of which it is a clone? */
static bool has_copied_key(const Setup *setup) {
        PkiCertificate own;

        return machine_read_certificate(STATE_MACHINE_CERTIFICATE, &own, NULL, NULL) == 0 &&
               (!streq(own.name, setup->identity.machine) || state_is_known_clone(&own));
}

static int install_authorities(Setup *setup, Restore *restore, Diag *diag) {
        const bool is_same = *restore->pin && streq(restore->pin, restore->own_pin);
        char *const *files = restore->contents.files;
        _cleanup_(edit_done) Edit settings = { .text = strdup(files[FILE_SETTINGS] ?: "") };
        int r = settings.text ? 0 : -ENOMEM;

        if (r == 0 && (!is_same || restore->contents.is_own_key_revoked || has_copied_key(setup)))
                r = setup_set_aside(setup, STATE_MACHINE_KEY, "key of this machine", diag);
        if (r < 0 || !files[FILE_MACHINES] ||
            (is_same && authority_is_here() &&
             state_check_authority(setup->identity.machine, NULL) == 0))
                return r;

        /* Drop the host names in the settings, which belong to the machine that made the backup. */
        edit_delete(&settings, "host");
        r = settings.error;
        if (r == 0 && authority_is_here())
                r = join_retire_authorities(setup, diag);
        for (AuthorityFile file = 0; r == 0 && file < _AUTHORITY_FILE_MAX; file++)
                if (files[file])
                        r = state_write(authority_files[file],
                                        file == FILE_SETTINGS ? settings.text : files[file], diag);
        if (r == 0)
                setup_report(setup, "installed the authorities in %s",
                             state_path(STATE_AUTHORITY).text);
        return r;
}

/* Saves the other machines' addresses for succession.c: one of them may restore the store again. */
static int note_peers(const Contents *contents, Diag *diag) {
        _cleanup_(buf_done) Buf text = buf_make(contents->n_machines * ADDRESS_BYTES + 1);
        int r = 0;

        for (size_t i = 0; r == 0 && i < contents->n_machines; i++)
                if (contents->machines[i].address &&
                    address_is_reachable(contents->machines[i].address))
                        r = buf_printf(&text, "%s\n", contents->machines[i].address);
        return r ?: state_write(STATE_PEERS, text.data ?: "", diag);
}

static void report_backup(Setup *setup, const Restore *restore) {
        const Contents *contents = &restore->contents;
        const time_t at = (time_t)contents->head.at_s;
        char when[32] = "";
        struct tm tm;

        if (gmtime_r(&at, &tm))
                (void)strftime(when, sizeof(when), "%F %T UTC", &tm);
        setup_report(setup, "restored %zu unit%s as of %s from %s", contents->head.n_units,
                     contents->head.n_units == 1 ? "" : "s", when, restore->path);
        if (contents->has_secrets && !state_has(STATE_SECRETS_KEY))
                (void)puts(
                        "This machine lacks the key of the secrets in the backup, so units that use them do not start here. Add it with 'fleetd secrets-key'.");
}

/* A restore neither closes the store of a machine with this one's ID, nor waits for its units. */
static int check_own_id(const Setup *setup, Diag *diag) {
        PkiCertificate own;

        if (setup->options.is_forced ||
            machine_read_certificate(STATE_MACHINE_CERTIFICATE, &own, NULL, NULL) < 0 ||
            !streq(own.name, setup->identity.machine) ||
            !(state_is_known_clone(&own) || state_original_answers()))
                return 0;
        return diag_set(
                diag, -EALREADY,
                "this is a clone, with the ID of another machine. Give it one of its own: " MACHINE_NEW_ID_COMMAND
                ". If the other is gone for good, give --force");
}

/* An original without the authorities cannot be asked for its ID, so its address must do. */
static int check_own_address(const Setup *setup, const Contents *contents, Diag *diag) {
        const char *address = setup->options.is_forced ? NULL
                                                       : former_find_original(setup, contents);

        if (!address)
                return 0;
        return diag_set(
                diag, -EALREADY,
                "the backup has this machine's ID at %s, where another machine still listens on fleet's port. If this is its clone, give it an ID of its own: " MACHINE_NEW_ID_COMMAND
                ". Otherwise give --force",
                address);
}

static int begin(Setup *setup, Restore *restore, Diag *diag) {
        int r = check_own_id(setup, diag) ?: check_machine(setup, diag);

        read_own(restore);
        r = r ?: read_backup(setup, restore, diag);
        r = r ?: check_own_address(setup, &restore->contents, diag);
        r = r ?: choose_authority(setup, restore, diag);
        if (r == 0)
                r = former_find(&restore->former, setup, &restore->contents, restore->pin,
                                restore->own_pin, diag);
        if (r < 0)
                return r;

        make_plan(setup, restore);
        r = install_secrets_key(restore, diag) ?: build_store(setup, restore, diag);
        r = r ?: former_close(&restore->former, setup, diag);
        former_done(&restore->former);
        r = r ?: install_authorities(setup, restore, diag);
        r = r ?: note_peers(&restore->contents, diag);
        r = r ?: plan_write(&restore->plan, diag);
        if (r == 0)
                report_backup(setup, restore);
        return r;
}

/* ---- carrying it out */

static void edit_config(Setup *setup, const Edit *plan) {
        _cleanup_(freep) char *prefix = edit_get(plan->text, "etcd_key_prefix");

        configure_no_etcd(setup);
        if (setup->config.store_listen.n_items > 0 &&
            !state_is_path(STATE_MACHINE_CERTIFICATE, setup->config.store_certfile))
                configure_no_serving(setup);
        edit_delete(&setup->edit, "store_admit_plain");
        edit_set(&setup->edit, "store", "builtin");
        if (prefix && !streq(prefix, setup->config.etcd_key_prefix))
                edit_set(&setup->edit, "etcd_key_prefix", prefix);
        configure_copy_shared(&setup->edit, plan->text, NULL);
}

/* Is it left to the next start of fleetd to put the file in place, and to remove the witness? A running
 * one keeps trying to open its lost store. It would serve what it finds without knowing of the restore,
 * and stop the units that are newer. */
static bool must_stage(const Setup *setup) {
        return state_has(STATE_STORE) || state_has(STATE_STORE_STAGED) ||
               (configure_uses_builtin(setup) && service_is_active("fleet.service"));
}

/* Puts the restored store in place first, so that fleet.conf never selects an older built-in store. */
static int switch_store(Setup *setup, Edit *plan, Diag *diag) {
        _cleanup_(freep) char *json = NULL;
        const bool is_staged = must_stage(setup);
        const StatePath from = state_path(STATE_STORE_BUILDING),
                        to = state_path(is_staged ? STATE_STORE_STAGED : STATE_STORE);
        int r = cluster_record_encode(&(ClusterRecord){ .epoch = plan_number(plan, "epoch") },
                                      &json);

        /* Move away any write-ahead log of a lost store file: SQLite would apply it to the new file. */
        if (r == 0 && !is_staged)
                r = state_set_aside(STATE_STORE, &(StatePath){ 0 }, diag);
        if (r == 0 && state_has(STATE_STORE_BUILDING) &&
            (r = durable_rename(from.text, to.text, true)) < 0)
                r = diag_set(diag, -EIO, "cannot rename %s: %s", from.text, strerror(-r));
        r = r ?: state_write(STATE_BACKUP_DUE, "", diag);
        r = r ?: state_write(STATE_CLUSTER, json, diag);
        if (r == 0 && !is_staged)
                r = state_remove(STATE_WITNESS, diag);
        r = r ?: etcd_retire(setup, diag);
        r = r ?: service_note_restart(diag);
        edit_config(setup, plan);
        r = r ?: configure_write(setup, diag);
        plan_set_number(plan, "switched", 1);
        return r ?: plan_write(plan, diag);
}

static void conclude(const Setup *setup, const Edit *plan, const char *address, const char *token) {
        _cleanup_(freep) char *lost = edit_get(plan->text, "lost");

        (void)printf("%s machine has the restored store. On every other machine, run:\n\n",
                     setup->has_changed ? "This" : "Unchanged: this");
        if (*token)
                (void)printf("    fleetd join --force %s %s\n\n", address, token);
        else
                (void)printf("    fleetd follow %s\n\n", address);
        (void)puts(
                "Exclusive units wait until each has done so, or was removed with 'fleetctl remove'.");
        if (lost)
                (void)printf("If the one that had the store will not return: fleetctl remove %s\n",
                             lost);
        (void)puts(
                "'fleetctl doctor' names these machines, and the units and secrets that are newer than the backup.");
}

/* Refuses, unless forced, if the old store has come back since the restore was interrupted. */
static int resume(const Setup *setup, const Restore *restore, Diag *diag) {
        _cleanup_(cluster_record_done) ClusterRecord stored = { 0 };

        if (!setup->options.is_forced && !service_has_lost_store() && former_answers_here(setup) &&
            cluster_get(&stored, &(Diag){ 0 }) == 0 &&
            stored.epoch < plan_number(&restore->plan, "epoch"))
                return diag_set(
                        diag, -EALREADY,
                        "the former store answers again. --force finishes the restore, and discards all changes since the backup. To keep that store, 'fleetctl remove' this machine on another one, and run 'fleetd join --force' here");
        return install_secrets_key(restore, diag);
}

int command_restore(Setup *setup, Diag *diag) {
        _cleanup_(restore_done) Restore restore = { 0 };
        char address[ADDRESS_BYTES], token[PKI_TOKEN_BYTES] = "";
        Edit *plan = &restore.plan;
        const char *key = restore.contents.secrets_key = setup->options.secrets_key;
        int r = key ? read_secrets_key(key, &restore.secrets_key, diag) : 0;

        r = r ?: setup_check_copied_store(setup, diag);
        if (r == 0)
                r = resumes(setup, &restore) ? resume(setup, &restore, diag)
                                             : begin(setup, &restore, diag);
        if (r == 0 && plan_number(plan, "switched") == 0)
                r = switch_store(setup, plan, diag);
        if (r < 0)
                return r;

        setup->options.is_forced = true;
        setup->must_certify = plan_number(plan, "done") == 0;
        r = init_restored(setup, address, plan_number(plan, "needs_tokens") ? token : NULL, diag);
        plan_set_number(plan, "done", 1);
        r = r ?: plan_write(plan, diag);
        if (r == 0)
                conclude(setup, plan, address, token);
        return r;
}

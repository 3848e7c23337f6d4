/* SPDX-License-Identifier: Apache-2.0 */

#include <unistd.h>

#include "api/keys/table.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/system/file.h"
#include "lib/pki/sign.h"
#include "programs/admin/join/setup.h"
#include "programs/admin/members/private.h"

/* In the runtime directory of fleet-members.service, so a full disk cannot keep etcd from starting. */
#define CRL_PATH  "/run/fleet-members/revoked.crl"
#define KEYS_PATH "/run/fleet-members/keys" /* the key table from which the CRL was made */
/* Exists while a restart is due. systemd removes this runtime directory whenever etcd stops. */
#define RESTART_PATH "/run/fleet-etcd/restart"

/* A missing file is an empty table. If the file is damaged, its readable entries are used. */
static int read_table(const char *path, KeyTable *ret_table) {
        _cleanup_(freep) char *text = NULL;
        size_t n_bytes = 0;
        int r = file_read(path, KEY_TABLE_TEXT_MAX_BYTES, &text, &n_bytes);

        if (r == 0)
                key_table_parse(ret_table, text, n_bytes);
        return r == -ENOENT ? 0 : r;
}

/* Append the keys that are revoked in `table`, and not in `except`. */
static int list_revoked(const KeyTable *table, const KeyTable *except, StrList *fingerprints) {
        FOREACH_IN_ARRAY (const KnownKey, key, table->items, table->n_items) {
                const KnownKey *other = key_table_find(except, key->fingerprint);

                if (key->is_revoked && !(other && other->is_revoked) &&
                    strlist_add(fingerprints, key->fingerprint) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* Asks fleetd, since the key table on disk does not say who holds a key. Returns false if in doubt. */
static bool are_all_of_people(const StrList *fingerprints) {
        _cleanup_(key_list_done) KeyList keys = { 0 };
        size_t n = 0;

        if (service_get("keys", &key_list_schema, &keys, &(Diag){ 0 }) < 0)
                return false;
        for (size_t i = 0; i < keys.n_items; i++)
                n += keys.items[i].key.kind == HOLDER_PERSON &&
                     strlist_has(fingerprints, keys.items[i].fingerprint);
        return n == fingerprints->n_items;
}

static int write_crl(const StrList *fingerprints, Diag *diag) {
        _cleanup_(buf_done) Buf crl = buf_make(KEY_TABLE_TEXT_MAX_BYTES);
        _cleanup_(pki_secret_freep) char *authority = NULL;
        int r = state_read(STATE_AUTHORITY_MACHINES, &authority, diag);

        if (r < 0)
                return r;
        r = pki_crl_sign(authority, fingerprints, env_system_wall_s(), &crl);
        r = r ?: file_write(CRL_PATH, crl.data, crl.n_bytes, 0644);
        return r < 0 ? diag_set(diag, r, "cannot make " CRL_PATH ": %s", strerror(-r)) : 0;
}

/* The table is written last, so that an interrupted run is repeated. */
static int note_installed(const KeyTable *table, const StrList *added) {
        _cleanup_(buf_done) Buf text = buf_make(KEY_TABLE_TEXT_MAX_BYTES);
        int r = 0;

        if (added->n_items > 0 && access("/run/fleet-etcd", F_OK) == 0 && !are_all_of_people(added))
                r = file_write(RESTART_PATH, "", 0, 0600);
        if (r < 0 && r != -ENOENT)
                return r;
        r = key_table_format(table, &text);
        return r ?: file_write(KEYS_PATH, text.data, text.n_bytes, 0600);
}

int revoked_install(bool always, Diag *diag) {
        _cleanup_(key_table_done) KeyTable table = { 0 }, installed = { 0 };
        _cleanup_(strlist_done) StrList all = { 0 }, added = { 0 };
        int r = read_table(state_path(STATE_KEY_TABLE).text, &table);

        r = r ?: read_table(KEYS_PATH, &installed);
        r = r ?: list_revoked(&table, &(KeyTable){ 0 }, &all);
        r = r ?: list_revoked(&table, &installed, &added);
        if (r < 0)
                return diag_set(diag, r, "cannot read the revoked keys: %s", strerror(-r));
        if (!always && added.n_items == 0)
                return 0;

        r = write_crl(&all, diag);
        if (r < 0)
                return r;
        /* Without KEYS_PATH this is the first CRL since boot, which etcd reads as it starts. */
        r = note_installed(&table, access(KEYS_PATH, F_OK) == 0 ? &added : &(StrList){ 0 });
        return r < 0 ? diag_set(diag, r, "cannot write " KEYS_PATH ": %s", strerror(-r)) : 0;
}

bool revoked_restart_is_due(void) {
        return access(RESTART_PATH, F_OK) == 0;
}

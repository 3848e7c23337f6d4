/* SPDX-License-Identifier: Apache-2.0 */

/* The value of an entry is the ID of the key, a blank, and the ciphertext. That is bound to the file's
 * name, which no secret can have, so no unit can be given one of these. */

#include "lib/base/text.h"
#include "lib/loop/cipher.h"
#include "programs/admin/backup/folder.h"
#include "programs/admin/pki/machine.h"

#define FOLDER "authority/"

extern const CipherEngine fleet_cipher_engine;

/* The caller frees the result. */
static int run_job(const CipherJob *job, const char *keyring, CipherResult **ret_result,
                   Diag *diag) {
        CipherResult *result = calloc(1, sizeof(*result) + CIPHER_DATA_MAX_BYTES + 1);
        int r;

        *ret_result = result;
        if (!result)
                return -ENOMEM;
        r = fleet_cipher_engine.run(job, keyring ?: state_path(STATE_SECRETS_KEY).text, result);
        if (r < 0)
                return diag_set(diag, r, "cannot %s %s: %s",
                                job->verb == CIPHER_ENCRYPT ? "encrypt" : "decrypt", job->name,
                                result->why.message);
        return 0;
}

static bool is_file_name(const char *name) {
        return *name && *name != '.' &&
               !name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789.-_")];
}

static int write_file(BackupWriter *writer, StateFile file, Diag *diag) {
        const char *name = state_name(file);
        _cleanup_(freep) char *value = NULL;
        _cleanup_(pki_secret_freep) char *text = NULL;
        _cleanup_(freep) CipherResult *result = NULL;
        BackupEntry entry;
        int r = state_read(file, &text, diag);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        r = run_job(
                &(CipherJob){ CIPHER_ENCRYPT, name, .input = text, .n_input_bytes = strlen(text) },
                NULL, &result, diag);
        if (r < 0)
                return r;
        value = text_format("%s %s", result->key, result->data);
        if (!value)
                return -ENOMEM;
        entry = backup_entry(BACKUP_ENCRYPTED, name, value);
        return backup_write_entry(writer, &entry, diag);
}

int backup_authority_write(BackupWriter *writer, Diag *diag) {
        int r = 0;

        for (StateFile file = 0; r == 0 && file < _STATE_FILE_MAX; file++)
                if (begins_with(state_name(file), FOLDER))
                        r = write_file(writer, file, diag);
        return r;
}

static int keep_text(const void *value, size_t n_bytes, void *userdata, Diag *diag) {
        char **text = userdata;

        *text = strndup(value, n_bytes);
        return *text ? 0 : diag_set(diag, -ENOMEM, "out of memory");
}

int backup_authority_decrypt(const BackupEntry *entry, const char *keyring, char **ret_name,
                             char **ret_text, Diag *diag) {
        _cleanup_(freep) char *name = strndup(entry->name, entry->n_name_bytes);
        _cleanup_(freep) CipherResult *result = NULL;
        char key[KEYRING_ID_BYTES] = "";
        int r;

        if (!name)
                return -ENOMEM;
        if (!begins_with(name, FOLDER) || !is_file_name(name + strlen(FOLDER)) ||
            entry->n_value_bytes < sizeof(key))
                return diag_set(diag, -EKEYREJECTED, "an encrypted file in the backup is damaged");
        memcpy(key, entry->value, sizeof(key) - 1);
        r = run_job(&(CipherJob){ CIPHER_DECRYPT, name, .key = key,
                                  .input = entry->value + sizeof(key),
                                  .n_input_bytes = entry->n_value_bytes - sizeof(key),
                                  .use = keep_text, .userdata = ret_text },
                    keyring, &result, diag);
        if (r == 0)
                *ret_name = TAKE(name);
        return r;
}

/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/pki/files.h"

#include "lib/base/macro.h"
#include "lib/base/system/durable.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/pki/key.h"

enum { FILE_MAX_BYTES = 64 * 1024 };

int pki_file_read(const char *directory, const char *name, char **ret_text, Diag *diag) {
        _cleanup_(freep) char *path = text_format("%s/%s", directory, name);
        int r = path ? file_read(path, FILE_MAX_BYTES, ret_text, NULL) : -ENOMEM;

        return r < 0 ? diag_set(diag, r, "cannot read %s/%s: %s", directory, name, strerror(-r))
                     : 0;
}

int pki_file_write(const char *directory, const char *name, const char *text, mode_t mode,
                   Diag *diag) {
        _cleanup_(freep) char *path = text_format("%s/%s", directory, name);
        int r = path ? 0 : -ENOMEM;

        if (path && !file_has_text(path, text))
                r = durable_write(path, text, strlen(text), mode);
        return r < 0 ? diag_set(diag, r, "cannot write %s/%s: %s", directory, name, strerror(-r))
                     : 0;
}

int pki_file_key(const char *directory, const char *name, char **ret_key, Diag *diag) {
        _cleanup_(pki_secret_freep) char *key = NULL;
        char fingerprint[PKI_DIGEST_BYTES];
        int r = pki_file_read(directory, name, &key, diag);

        if (r == -ENOENT)
                r = pki_key_new(&key) < 0 ? diag_set(diag, -ENOMEM, "cannot make a key")
                                          : pki_file_write(directory, name, key, 0600, diag);
        if (r < 0)
                return r;
        if (pki_key_fingerprint(key, fingerprint) < 0)
                return diag_set(diag, -EBADMSG, "%s/%s holds no P-256 key: remove it", directory,
                                name);
        *ret_key = TAKE(key);
        return 0;
}

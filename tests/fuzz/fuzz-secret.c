/* SPDX-License-Identifier: Apache-2.0 */

/* Secrets: the input is a keyring, and also a unit file. */

#include <errno.h>

#include "lib/base/system/keyring.h"
#include "lib/unit/options/secret.h"
#include "tests/fuzz/fuzz.h"

static void require_keyring(const char *bytes, size_t n_bytes) {
        char text[KEYRING_TEXT_BYTES];
        Keyring keyring, again;

        if (keyring_parse(bytes, n_bytes, &keyring, NULL) < 0)
                return;
        fuzz_require(keyring_parse(text, keyring_print(&keyring, text), &again, NULL) == 0 &&
                             keyring_merge(&again, &keyring, NULL) == 0 &&
                             again.n_keys == keyring.n_keys,
                     "a keyring survives printing");
}

static uint64_t lookup(const char *name, void *) {
        fuzz_require(secret_name_is_valid(name), "only valid names are looked up");
        return *name == 'p' ? 0 : strlen(name);
}

static void require_uses(const UnitFile *file) {
        _cleanup_(secret_uses_done) SecretUses uses = { 0 };
        Diag diag = { 0 };
        int r = secret_check_pinned(file, &diag);

        fuzz_require(r == 0 || (r == -EINVAL && *diag.message), "a refusal has a reason");
        if (r < 0)
                return;
        fuzz_require(secret_uses_read(file, &uses, NULL) == 0, "what was checked can be read");
        for (size_t i = 0; i < uses.n_items; i++)
                fuzz_require(secret_name_is_valid(uses.items[i].name) && uses.items[i].version &&
                                     !strpbrk(uses.items[i].target, " \n\\%:,=\"'$"),
                             "a use can be written into a unit file as it is");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        require_keyring((const char *)data, n_bytes);
        if (unit_file_parse((const char *)data, n_bytes, &file, NULL) < 0)
                return 0;
        require_uses(file);
        fuzz_require(secret_pin(file, lookup, NULL) == 0, "a file can be pinned");
        require_uses(file);
        (void)secret_leave_podmans(file);
        return 0;
}

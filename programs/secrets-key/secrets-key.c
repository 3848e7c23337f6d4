/* SPDX-License-Identifier: Apache-2.0 */

/* The daemon's children read the keyring for each secret, so a change needs no reload. */

#include "programs/secrets-key/secrets-key.h"

#include <stdio.h>
#include <unistd.h>

#include "lib/base/buf.h"
#include "lib/base/system/file.h"
#include "lib/loop/cipher.h"

static const char help[] =
        "Usage: fleetd secrets-key SUBCOMMAND\n"
        "\n"
        "  create   create this machine's first key, unless it has one\n"
        "  add      add a new key, which encrypts from now on\n"
        "  list     print the IDs of its keys; the first one encrypts\n"
        "  export   print its keys, if it has any, for import on another machine\n"
        "  import   read keys from standard input; other keys of this machine stay\n"
        "  prune    remove all keys but the first: what they encrypted can no longer be read\n"
        "  decrypt  read NAME VERSION KEY CIPHERTEXT from standard input, and print the value\n"
        "\n"
        "fleetctl secrets-key changes the keys on all machines, over SSH.\n";

static int run_create(const char *path, Keyring *, Diag *diag) {
        return keyring_create(path, diag);
}

static int run_add(const char *path, Keyring *keyring, Diag *diag) {
        int r = keyring_read(path, keyring, diag);

        r = r ?: keyring_generate(keyring, env_system(), diag);
        r = r ?: keyring_write(path, keyring, diag);
        if (r == 0)
                (void)fprintf(stderr, "Added a key to %s; " KEYRING_COPY_ADVICE ".\n", path);
        return r;
}

static int run_list(const char *path, Keyring *keyring, Diag *diag) {
        int r = keyring_read(path, keyring, diag);

        for (size_t i = 0; i < keyring->n_keys; i++)
                (void)puts(keyring->keys[i].id);
        return r;
}

static int run_export(const char *path, Keyring *keyring, Diag *diag) {
        char text[KEYRING_TEXT_BYTES];
        int r = keyring_read(path, keyring, diag);

        if (r < 0 && r != -ENOENT)
                return r;
        if (isatty(STDOUT_FILENO))
                return diag_set(diag, -EINVAL, "keys are not printed on a terminal; use a pipe");
        (void)fwrite(text, 1, keyring_print(keyring, text), stdout);
        return 0;
}

static int run_import(const char *path, Keyring *keyring, Diag *diag) {
        _cleanup_(buf_done) Buf text = buf_make((size_t)2 * KEYRING_TEXT_BYTES);
        int r = buf_append_fd(&text, STDIN_FILENO);

        if (r < 0)
                return diag_set(diag, r, "cannot read standard input: %s",
                                r == -ENOBUFS ? "it is too long" : strerror(-r));
        r = keyring_parse(text.data, text.n_bytes, keyring, diag);
        return r < 0 ? diag_wrap(diag, r, "standard input")
                     : keyring_install(path, text.data, text.n_bytes, diag);
}

static int run_prune(const char *path, Keyring *keyring, Diag *diag) {
        int r = keyring_read(path, keyring, diag);

        keyring->n_keys = 1;
        return r < 0 ? r : keyring_write(path, keyring, diag);
}

static int print_value(const void *value, size_t n_bytes, void *, Diag *diag) {
        const int r = file_write_all(STDOUT_FILENO, value, n_bytes);

        return r < 0 ? diag_set(diag, r, "cannot print the value: %s", strerror(-r)) : 0;
}

static int run_decrypt(const char *path, Keyring *, Diag *diag) {
        _cleanup_(buf_done) Buf text = buf_make((size_t)2 * CIPHER_DATA_MAX_BYTES);
        _cleanup_(freep)
                CipherResult *result = calloc(1, sizeof(*result) + CIPHER_DATA_MAX_BYTES + 1);
        char *rest = buf_append_fd(&text, STDIN_FILENO) == 0 ? text.data : NULL;
        const char *name = strsep(&rest, " "), *version = strsep(&rest, " "),
                   *key = strsep(&rest, " ");

        if (!result)
                return diag_set(diag, -ENOMEM, "out of memory");
        if (!rest)
                return diag_set(diag, -EINVAL,
                                "expected NAME VERSION KEY CIPHERTEXT on standard input");
        cipher_run(&(CipherJob){ CIPHER_DECRYPT, name, strtoull(version, NULL, 10), key, rest,
                                 strcspn(rest, "\n"), print_value },
                   NULL, path, result);
        *diag = result->why;
        return result->status;
}

int secrets_key_main(int argc, char **argv) {
        const struct {
                const char *name;
                int (*run)(const char *path, Keyring *keyring, Diag *diag);
        } subcommands[] = {
                { "create", run_create },   { "add", run_add },       { "list", run_list },
                { "export", run_export },   { "import", run_import }, { "prune", run_prune },
                { "decrypt", run_decrypt },
        };
        _cleanup_(keyring_done) Keyring keyring = { 0 };
        const char *last = argv[argc - 1];
        char path[PATH_MAX];
        Diag diag = { 0 };

        if (STREQ_ANY(last, "--help", "-h", "help")) {
                (void)fputs(help, stdout);
                return fflush(stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
        }
        for (size_t i = 0; argc == 2 && i < ELEMENTSOF(subcommands); i++) {
                if (!streq(last, subcommands[i].name))
                        continue;
                if (subcommands[i].run(keyring_path(NULL, path), &keyring, &diag) >= 0)
                        return fflush(stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
                (void)fprintf(stderr, "fleetd secrets-key %s: %s\n", last, diag.message);
                return EXIT_FAILURE;
        }
        (void)fputs(help, stderr);
        return EXIT_FAILURE;
}

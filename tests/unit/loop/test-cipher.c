/* SPDX-License-Identifier: Apache-2.0 */

/* The keyring and the cipher, with the module in real children. */

#include "lib/loop/cipher.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/unit/fault.h"

static char directory[] = "/tmp/fleet-cipher-XXXXXX", path[PATH_MAX];
static char value[CIPHER_VALUE_MAX_BYTES + 1], key[KEYRING_ID_BYTES];
static char data[CIPHER_DATA_MAX_BYTES + 1];
static size_t n_value_bytes;
static int status;
static Cipher cipher = { .directory = directory, .module = CIPHER_MODULE };

static void on_done(const CipherResult *result, void *) {
        status = result->status;
        ck_assert(status == 0 || *result->why.message);
        if (status == 0 && *result->data) {
                memcpy(key, result->key, sizeof(key));
                memcpy(data, result->data, strlen(result->data) + 1);
        }
}

static int compare(const void *bytes, size_t n_bytes, void *, Diag *diag) {
        return n_bytes == n_value_bytes && memcmp(bytes, value, n_bytes) == 0
                       ? 0
                       : diag_set(diag, -EDOM, "another value");
}

/* Each job waits behind one that is cancelled. */
static int run(CipherVerb verb, const char *name, uint64_t version) {
        const bool is_clear = verb == CIPHER_ENCRYPT;
        const CipherJob job = { verb,
                                name,
                                version,
                                key,
                                is_clear ? value : data,
                                is_clear ? n_value_bytes : strlen(data),
                                compare };
        CipherCall *first, *call;

        status = 1;
        ck_assert_int_eq(cipher_call(&cipher, &job, NULL, &first), 0);
        ck_assert_int_eq(cipher_call(&cipher, &job, on_done, &call), 0);
        (void)cipher_cancel(first);
        while (status == 1)
                ck_assert_int_eq(loop_turn(cipher.loop, US_PER_S), 0);
        return status;
}

START_TEST(test_cipher_returns_any_value) {
        static const size_t sizes[] = { 0, 1, 255, 256, CIPHER_VALUE_MAX_BYTES };
        struct stat file;

        ck_assert_int_eq(run(CIPHER_ENCRYPT, "a", 1), -ENOKEY);
        ck_assert_int_eq(keyring_create(path, NULL), 1);
        ck_assert_int_eq(keyring_create(path, NULL), 0);
        ck_assert(stat(path, &file) == 0 && (file.st_mode & 0777) == 0600);
        for (size_t i = 0; i < sizeof(value); i++)
                value[i] = (char)(i % 2 ? 0 : 0x80);
        for (size_t i = 0; i < ELEMENTSOF(sizes); i++) {
                n_value_bytes = sizes[i];
                ck_assert_int_eq(run(CIPHER_ENCRYPT, "a", 1), 0);
                ck_assert_uint_eq(strlen(data), 2 * (28 + (sizes[i] / 256 + 1) * 256));
                ck_assert_int_eq(run(CIPHER_DECRYPT, "a", 1), 0);
        }
        n_value_bytes++;
        ck_assert_int_eq(run(CIPHER_ENCRYPT, "a", 1), -EFBIG);
}
END_TEST

START_TEST(test_cipher_refuses_what_was_moved_or_changed) {
        n_value_bytes = 9;
        ck_assert_int_ge(keyring_create(path, NULL), 0);
        ck_assert_int_eq(run(CIPHER_ENCRYPT, "a", 1), 0);
        ck_assert_int_eq(run(CIPHER_DECRYPT, "b", 1), -EKEYREJECTED);
        ck_assert_int_eq(run(CIPHER_DECRYPT, "a", 2), -EKEYREJECTED);
        data[30] = data[30] == '0' ? '1' : '0';
        ck_assert_int_eq(run(CIPHER_DECRYPT, "a", 1), -EKEYREJECTED);
        data[8] = '\0';
        ck_assert_int_eq(run(CIPHER_DECRYPT, "a", 1), -EKEYREJECTED);
}
END_TEST

START_TEST(test_cipher_key_is_replaced) {
        Keyring old, new = { 0 }, both;
        char text[KEYRING_TEXT_BYTES];

        n_value_bytes = 9;
        ck_assert_int_ge(keyring_create(path, NULL), 0);
        ck_assert_int_eq(keyring_read(path, &old, NULL), 0);
        ck_assert_int_eq(run(CIPHER_ENCRYPT, "a", 1), 0);

        new = old;
        ck_assert_int_eq(keyring_generate(&new, env_system(), NULL), 0);
        ck_assert_str_gt(new.keys[0].id, old.keys[0].id);
        new.n_keys = 1;
        ck_assert_int_eq(keyring_install(path, text, keyring_print(&new, text), NULL), 0);
        ck_assert_int_eq(keyring_install(path, text, 40, NULL), -EBADMSG);
        ck_assert(keyring_read(path, &both, NULL) == 0 && both.n_keys == 2);
        ck_assert_int_eq(run(CIPHER_REENCRYPT, "a", 1), 0);
        ck_assert_str_eq(key, new.keys[0].id);

        ck_assert_int_eq(keyring_write(path, &old, NULL), 0);
        ck_assert_int_eq(run(CIPHER_DECRYPT, "a", 1), -ENOKEY);
        ck_assert_int_eq(keyring_write(path, &new, NULL), 0);
        ck_assert_int_eq(run(CIPHER_DECRYPT, "a", 1), 0);
        new.keys[0].bytes[0] ^= 1;
        ck_assert_int_eq(keyring_merge(&both, &new, NULL), -EEXIST);
        ck_assert_int_eq(keyring_write(path, &new, NULL), 0);
        ck_assert_int_eq(run(CIPHER_DECRYPT, "a", 1), -EKEYREJECTED);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_cipher_returns_any_value,
                                       test_cipher_refuses_what_was_moved_or_changed,
                                       test_cipher_key_is_replaced };
        int code;

        if (!mkdtemp(directory) || loop_new(&cipher.loop, env_system()) < 0)
                return EXIT_FAILURE;
        (void)keyring_path(directory, path);
        tests_ignore_leaks();
        code = tests_run("cipher", tests, ELEMENTSOF(tests));
        (void)loop_free(cipher.loop);
        (void)unlink(path);
        (void)rmdir(directory);
        return code;
}

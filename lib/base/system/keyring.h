/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The keys that encrypt secrets. The keyring file has one line per key: its ID, a blank and the key,
 * both in hexadecimal. The first key encrypts; all keys decrypt. fleetd's own process never reads the
 * file. */

#include <limits.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/diag.h"
#include "lib/base/env.h"

/* The sizes of the file and its parts. */
enum {
        KEYRING_KEYS_MAX = 16,
        KEYRING_ID_BYTES = 17,  /* in hex, with a NUL: the creation time, then random digits */
        KEYRING_KEY_BYTES = 32, /* for AES-256 */
        KEYRING_LINE_BYTES = KEYRING_ID_BYTES + 2 * KEYRING_KEY_BYTES + 1,
        KEYRING_TEXT_BYTES = KEYRING_KEYS_MAX * KEYRING_LINE_BYTES + 1, /* with its NUL */
};

/* The advice that is printed for the user after a new key has been made. */
#define KEYRING_COPY_ADVICE \
        "renew your copy of that file outside the cluster, since new backups need it"

/* One key. */
typedef struct KeyringKey {
        char id[KEYRING_ID_BYTES];
        uint8_t bytes[KEYRING_KEY_BYTES];
} KeyringKey;

/* Zeroed means empty. */
typedef struct Keyring {
        KeyringKey keys[KEYRING_KEYS_MAX];
        size_t n_keys;
} Keyring;

/* Write the path of the keyring's file to `room`, and return it. `directory` is a list like
 * $STATE_DIRECTORY, whose first entry is used. If it is NULL, that variable is used, or else
 * /var/lib/fleet. */
const char *keyring_path(const char *directory, char room[PATH_MAX]);

/* Overwrite the keys with zeros. */
void keyring_done(Keyring *keyring);

/* Parse the text of a keyring file. Returns 0, or -EBADMSG with a message that quotes none of it. */
[[nodiscard]] int keyring_parse(const char *text, size_t n_bytes, Keyring *ret_keyring, Diag *diag);

/* Write the keyring as the text of its file. Returns the length of the text. */
size_t keyring_print(const Keyring *keyring, char ret_text[KEYRING_TEXT_BYTES]);

/* The key with this ID, or NULL. Borrowed. */
const KeyringKey *keyring_find(const Keyring *keyring, const char *id);

/* Put a new, random key first; its ID sorts after all others. Returns 0, or -E2BIG with a message. */
[[nodiscard]] int keyring_generate(Keyring *keyring, Env *env, Diag *diag);

/* Append the keys of `other` that `keyring` lacks. Returns 0; or, with a message, -E2BIG for too many
 * keys, or -EEXIST if two different keys have the same ID. */
[[nodiscard]] int keyring_merge(Keyring *keyring, const Keyring *other, Diag *diag);

/* The following functions block, and set a message with each error. */

/* Read the file. Returns 0, -ENOENT, -EBADMSG, or another negative errno. */
[[nodiscard]] int keyring_read(const char *path, Keyring *ret_keyring, Diag *diag);

/* Replace the file atomically, for its owner only, and wait for the disk. Creates its folder. Returns
 * 0 or a negative errno. */
[[nodiscard]] int keyring_write(const char *path, const Keyring *keyring, Diag *diag);

/* Create the file with a new key, unless it exists. Returns 1 if it was created, 0 if it exists and is
 * valid, or a negative errno. */
[[nodiscard]] int keyring_create(const char *path, Diag *diag);

/* Install the text of another machine's keyring file. Keys that only this machine has are kept, after
 * the others; an invalid local file is replaced. Returns 0 or a negative errno. */
[[nodiscard]] int keyring_install(const char *path, const char *text, size_t n_bytes, Diag *diag);

/* Write 2 * n_bytes hexadecimal digits in lower case, and a NUL. */
void keyring_hex_encode(const uint8_t *bytes, size_t n_bytes, char *ret_text);

/* Decode 2 * n_bytes hexadecimal digits in lower case. Returns false at any other character. */
bool keyring_hex_decode(const char *text, size_t n_bytes, uint8_t *ret_bytes);

/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/system/keyring.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/system/state.h"

static const char digits[] = "0123456789abcdef";

void keyring_hex_encode(const uint8_t *bytes, size_t n_bytes, char *ret_text) {
        for (size_t i = 0; i < n_bytes; i++) {
                *ret_text++ = digits[bytes[i] >> 4];
                *ret_text++ = digits[bytes[i] & 15];
        }
        *ret_text = '\0';
}

bool keyring_hex_decode(const char *text, size_t n_bytes, uint8_t *ret_bytes) {
        for (size_t i = 0; i < n_bytes; i++, text += 2) {
                const char *high = memchr(digits, text[0], 16);
                const char *low = high ? memchr(digits, text[1], 16) : NULL;

                if (!low)
                        return false;
                ret_bytes[i] = (uint8_t)((high - digits) << 4 | (low - digits));
        }
        return true;
}

const char *keyring_path(const char *directory, char room[PATH_MAX]) {
        const size_t n = strlen(state_directory(directory, room));

        (void)snprintf(room + n, PATH_MAX - n, "/%s", state_name(STATE_SECRETS_KEY));
        return room;
}

void keyring_done(Keyring *keyring) {
        explicit_bzero(keyring, sizeof(*keyring));
}

const KeyringKey *keyring_find(const Keyring *keyring, const char *id) {
        for (size_t i = 0; i < keyring->n_keys; i++)
                if (streq(keyring->keys[i].id, id))
                        return &keyring->keys[i];
        return NULL;
}

static bool add_line(Keyring *keyring, const char *line, size_t n_bytes) {
        KeyringKey *key = &keyring->keys[keyring->n_keys];
        uint8_t id[KEYRING_ID_BYTES / 2];

        if (keyring->n_keys == KEYRING_KEYS_MAX || n_bytes != KEYRING_LINE_BYTES - 1 ||
            !keyring_hex_decode(line, sizeof(id), id) || line[KEYRING_ID_BYTES - 1] != ' ' ||
            !keyring_hex_decode(line + KEYRING_ID_BYTES, sizeof(key->bytes), key->bytes))
                return false;
        keyring_hex_encode(id, sizeof(id), key->id);
        if (keyring_find(keyring, key->id))
                return false;
        keyring->n_keys++;
        return true;
}

int keyring_parse(const char *text, size_t n_bytes, Keyring *ret_keyring, Diag *diag) {
        unsigned number = 1;

        *ret_keyring = (Keyring){ 0 };
        for (size_t i = 0; i < n_bytes; number++) {
                const char *line = text + i, *end = memchr(line, '\n', n_bytes - i);
                size_t n = end ? (size_t)(end - line) : n_bytes - i;

                i += n + 1;
                /* Text that has passed through a terminal has carriage returns. */
                n -= n > 0 && line[n - 1] == '\r';
                if (n > 0 && !add_line(ret_keyring, line, n)) {
                        keyring_done(ret_keyring);
                        return diag_set(diag, -EBADMSG, "line %u is not a secrets key", number);
                }
        }
        return ret_keyring->n_keys > 0 ? 0 : diag_set(diag, -EBADMSG, "it has no secrets key");
}

size_t keyring_print(const Keyring *keyring, char ret_text[KEYRING_TEXT_BYTES]) {
        char *line = ret_text;

        for (size_t i = 0; i < keyring->n_keys; i++, line += KEYRING_LINE_BYTES) {
                memcpy(line, keyring->keys[i].id, KEYRING_ID_BYTES);
                line[KEYRING_ID_BYTES - 1] = ' ';
                keyring_hex_encode(keyring->keys[i].bytes, KEYRING_KEY_BYTES,
                                   line + KEYRING_ID_BYTES);
                line[KEYRING_LINE_BYTES - 1] = '\n';
        }
        *line = '\0';
        return (size_t)(line - ret_text);
}

static int too_many(Diag *diag) {
        return diag_set(diag, -E2BIG, "there can be at most %d secrets keys; prune the old ones",
                        KEYRING_KEYS_MAX);
}

int keyring_generate(Keyring *keyring, Env *env, Diag *diag) {
        uint64_t id = (env_wall_us(env) / US_PER_S) << 24 | env_random_below(env, 1 << 24);

        if (keyring->n_keys == KEYRING_KEYS_MAX)
                return too_many(diag);
        for (size_t i = 0; i < keyring->n_keys; i++) {
                const uint64_t other = strtoull(keyring->keys[i].id, NULL, 16);

                if (id <= other && other < UINT64_MAX)
                        id = other + 1;
        }
        memmove(keyring->keys + 1, keyring->keys, keyring->n_keys++ * sizeof(*keyring->keys));
        (void)snprintf(keyring->keys->id, KEYRING_ID_BYTES, "%016" PRIx64, id);
        env_random_bytes(env, keyring->keys->bytes, KEYRING_KEY_BYTES);
        return 0;
}

int keyring_merge(Keyring *keyring, const Keyring *other, Diag *diag) {
        for (const KeyringKey *key = other->keys; key < other->keys + other->n_keys; key++) {
                const KeyringKey *own = keyring_find(keyring, key->id);
                unsigned difference = 0;

                for (size_t i = 0; own && i < KEYRING_KEY_BYTES; i++)
                        difference |= (unsigned)(own->bytes[i] ^ key->bytes[i]);
                if (difference != 0)
                        return diag_set(diag, -EEXIST, "two different secrets keys have the ID %s",
                                        key->id);
                if (!own && keyring->n_keys == KEYRING_KEYS_MAX)
                        return too_many(diag);
                if (!own)
                        keyring->keys[keyring->n_keys++] = *key;
        }
        return 0;
}

int keyring_read(const char *path, Keyring *ret_keyring, Diag *diag) {
        _cleanup_(freep) char *text = NULL;
        size_t n_bytes;
        int r = file_read(path, (size_t)2 * KEYRING_TEXT_BYTES, &text, &n_bytes);

        *ret_keyring = (Keyring){ 0 };
        if (r < 0)
                return diag_set(diag, r, "cannot read %s: %s", path, strerror(-r));
        r = keyring_parse(text, n_bytes, ret_keyring, diag);
        explicit_bzero(text, n_bytes);
        return r < 0 ? diag_wrap(diag, r, "%s", path) : 0;
}

int keyring_write(const char *path, const Keyring *keyring, Diag *diag) {
        char text[KEYRING_TEXT_BYTES];
        const int r = durable_write(path, text, keyring_print(keyring, text), 0600);

        explicit_bzero(text, sizeof(text));
        return r < 0 ? diag_set(diag, r, "cannot write %s: %s", path, strerror(-r)) : 0;
}

int keyring_create(const char *path, Diag *diag) {
        _cleanup_(keyring_done) Keyring keyring = { 0 };
        int r = keyring_read(path, &keyring, diag);

        if (r != -ENOENT)
                return r;
        r = keyring_generate(&keyring, env_system(), diag);
        if (r == 0)
                r = keyring_write(path, &keyring, diag);
        return r < 0 ? r : 1;
}

int keyring_install(const char *path, const char *text, size_t n_bytes, Diag *diag) {
        _cleanup_(keyring_done) Keyring given = { 0 }, own = { 0 };
        int r = keyring_parse(text, n_bytes, &given, diag);

        if (r < 0)
                return r;
        r = keyring_read(path, &own, diag);
        if (r == 0)
                r = keyring_merge(&given, &own, diag);
        if (r < 0 && r != -ENOENT && r != -EBADMSG)
                return r;
        return keyring_write(path, &given, diag);
}

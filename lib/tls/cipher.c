/* SPDX-License-Identifier: Apache-2.0 */

/* The module behind lib/loop/cipher.h: AES-256-GCM with a random nonce. The additional data is
 * "NAME/VERSION", so a ciphertext that was copied to another record does not decrypt. The value
 * is padded as in ISO/IEC 7816-4, so that the length of a password does not show. */

#include "lib/loop/cipher.h"

#include <inttypes.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include "lib/base/text.h"

enum { FRAME_BYTES = CIPHER_NONCE_BYTES + CIPHER_TAG_BYTES, PADDING_MARK = 0x80 };

/* A nonce, a value or its ciphertext, and a tag. */
typedef struct Message {
        uint8_t bytes[CIPHER_DATA_MAX_BYTES / 2];
        size_t n_value_bytes; /* with the padding */
} Message;

/* Encrypts or decrypts in place. */
static bool transform(const CipherJob *job, const KeyringKey *key, bool encrypts,
                      Message *message) {
        _cleanup_(freep) char *bound = text_format("%s/%" PRIu64, job->name, job->version);
        uint8_t *value = message->bytes + CIPHER_NONCE_BYTES, *tag = value + message->n_value_bytes;
        EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
        int n;
        const bool is_done =
                bound && context &&
                (!encrypts || RAND_bytes(message->bytes, CIPHER_NONCE_BYTES) == 1) &&
                EVP_CipherInit_ex(context, EVP_aes_256_gcm(), NULL, key->bytes, message->bytes,
                                  encrypts) == 1 &&
                EVP_CipherUpdate(context, NULL, &n, (uint8_t *)bound, (int)strlen(bound)) == 1 &&
                EVP_CipherUpdate(context, value, &n, value, (int)message->n_value_bytes) == 1 &&
                (encrypts ||
                 EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, CIPHER_TAG_BYTES, tag) == 1) &&
                EVP_CipherFinal_ex(context, tag, &n) == 1 &&
                (!encrypts ||
                 EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, CIPHER_TAG_BYTES, tag) == 1);

        EVP_CIPHER_CTX_free(context);
        return is_done;
}

static int decrypt(const CipherJob *job, const Keyring *keyring, const char *path, Message *message,
                   Diag *why) {
        const KeyringKey *key = keyring_find(keyring, job->key);
        const size_t n_bytes = job->n_input_bytes / 2;
        uint8_t id[KEYRING_ID_BYTES / 2];

        if (strlen(job->key) != KEYRING_ID_BYTES - 1 ||
            !keyring_hex_decode(job->key, sizeof(id), id) || job->n_input_bytes % 2 != 0 ||
            n_bytes < FRAME_BYTES || n_bytes > sizeof(message->bytes) ||
            !keyring_hex_decode(job->input, n_bytes, message->bytes))
                return diag_set(why, -EKEYREJECTED, "its record in the store is damaged");
        if (!key)
                return diag_set(
                        why, -ENOKEY,
                        "it is encrypted with the key %s, which is not in %s on this machine; run: fleetctl secrets-key install",
                        job->key, path);
        message->n_value_bytes = n_bytes - FRAME_BYTES;
        if (!transform(job, key, false, message))
                return diag_set(
                        why, -EKEYREJECTED,
                        "the key %s in %s on this machine does not decrypt it: the key is wrong, or the record in the store was changed",
                        job->key, path);
        return 0;
}

/* Copies the input into the message and pads it. Relies on the message being zeroed. */
static void pad(const CipherJob *job, Message *message) {
        uint8_t *value = message->bytes + CIPHER_NONCE_BYTES;

        memcpy(value, job->input, job->n_input_bytes);
        value[job->n_input_bytes] = PADDING_MARK;
        message->n_value_bytes = (job->n_input_bytes / CIPHER_BLOCK_BYTES + 1) * CIPHER_BLOCK_BYTES;
}

static int use_unpadded(const CipherJob *job, const Message *message, Diag *why) {
        const uint8_t *value = message->bytes + CIPHER_NONCE_BYTES;
        const uint8_t *mark = memrchr(value, PADDING_MARK, message->n_value_bytes);

        if (!mark)
                return diag_set(why, -EKEYREJECTED, "its record in the store is damaged");
        return job->use ? job->use(value, (size_t)(mark - value), job->userdata, why) : 0;
}

static int run_with(const CipherJob *job, const Keyring *keyring, const char *path,
                    Message *message, CipherResult *result) {
        if (job->verb != CIPHER_ENCRYPT) {
                int r = decrypt(job, keyring, path, message, &result->why);

                if (r < 0)
                        return r;
        } else if (job->n_input_bytes > CIPHER_VALUE_MAX_BYTES)
                return diag_set(&result->why, -EFBIG, "a secret can have at most %d bytes",
                                CIPHER_VALUE_MAX_BYTES);
        else
                pad(job, message);
        if (job->verb == CIPHER_DECRYPT)
                return use_unpadded(job, message, &result->why);

        if (!transform(job, keyring->keys, true, message))
                return diag_set(&result->why, -EIO, "OpenSSL cannot encrypt with AES-256-GCM");
        memcpy(result->key, keyring->keys->id, sizeof(result->key));
        keyring_hex_encode(message->bytes, FRAME_BYTES + message->n_value_bytes, result->data);
        return 0;
}

static int run(const CipherJob *job, const char *path, CipherResult *result) {
        _cleanup_(keyring_done) Keyring keyring = { 0 };
        Message *message;
        int r = keyring_read(path, &keyring, &result->why);

        if (r == -ENOENT)
                return diag_set(
                        &result->why, -ENOKEY,
                        "this machine has no secrets key (%s); run: fleetctl secrets-key install; or, if it is the only machine: fleetd secrets-key create",
                        path);
        if (r < 0)
                return -ENOKEY;

        message = calloc(1, sizeof(*message));
        if (!message)
                return diag_set(&result->why, -ENOMEM, "out of memory");
        r = run_with(job, &keyring, path, message, result);
        explicit_bzero(message, sizeof(*message));
        free(message);
        return r;
}

extern const CipherEngine fleet_cipher_engine;
__attribute__((visibility("default")))
const CipherEngine fleet_cipher_engine = { { FLEET_VERSION }, run };

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Encrypts and decrypts secrets, one at a time, each in a child process. Only the child loads OpenSSL
 * (lib/tls/cipher.c) and reads the keyring; decrypted values never return to the parent. */

#include <stdint.h>

#include "lib/base/collections/list.h"
#include "lib/base/diag.h"
#include "lib/base/system/keyring.h"
#include "lib/base/system/module.h"
#include "lib/loop/loop.h"

/* The sizes of a ciphertext and its parts. */
enum {
        CIPHER_VALUE_MAX_BYTES = 64 * 1024,
        CIPHER_NONCE_BYTES = 12,
        CIPHER_TAG_BYTES = 16,
        CIPHER_BLOCK_BYTES = 256, /* a value is padded to a multiple of this, by at least a byte */
        /* The longest ciphertext: nonce, padded value and tag in hexadecimal. */
        CIPHER_DATA_MAX_BYTES = 2 * (CIPHER_NONCE_BYTES + CIPHER_VALUE_MAX_BYTES +
                                     CIPHER_BLOCK_BYTES + CIPHER_TAG_BYTES),
};

/* The kind of a job. */
typedef enum CipherVerb {
        CIPHER_ENCRYPT,   /* `input` is the plain value; uses the keyring's first key */
        CIPHER_REENCRYPT, /* `input` is ciphertext, to be encrypted with the first key instead */
        CIPHER_DECRYPT,   /* `input` is ciphertext; CipherJob.use gets the value */
} CipherVerb;

/* One job. The ciphertext is bound to the name and the version. */
typedef struct CipherJob {
        CipherVerb verb;
        const char *name;
        uint64_t version;
        const char *key; /* ID of the key that encrypted `input`; NULL for CIPHER_ENCRYPT */
        const void *input;
        size_t n_input_bytes;
        /* Gets the decrypted value, in the child; must not touch the loop. Returns 0, or a negative
         * errno with a message. May be NULL. */
        int (*use)(const void *value, size_t n_bytes, void *userdata, Diag *diag);
        void *userdata;
} CipherJob;

/* The outcome of a job. */
typedef struct CipherResult {
        /* 0; -ENOKEY if the machine lacks the key; -EKEYREJECTED if the key is wrong or the ciphertext
         * is damaged; -EFBIG; an error of `use`; or another negative errno. */
        int status;
        Diag why;                   /* on error: a message for people */
        char key[KEYRING_ID_BYTES]; /* ID of the key that has encrypted `data` */
        char data[]; /* on success: the ciphertext, as a string; empty for CIPHER_DECRYPT */
} CipherResult;

/* What the module exports as CIPHER_ENGINE_SYMBOL. */
typedef struct CipherEngine {
        ModuleHead head;
        /* Do a job, with the keyring at this path. Fills a zeroed result, which has room for the
         * longest ciphertext, and returns its status. */
        int (*run)(const CipherJob *job, const char *keyring, CipherResult *result);
} CipherEngine;

/* The symbol under which the module exports its CipherEngine. */
#define CIPHER_ENGINE_SYMBOL "fleet_cipher_engine"

/* Load the module at `module` (NULL = the installed one), and run a job in this process. Blocks. The
 * other arguments are as for CipherEngine.run. */
void cipher_run(const CipherJob *job, const char *module, const char *keyring,
                CipherResult *result);

/* A queue of jobs. Embed it, set all members but `calls`, and zero that. Idle, it owns no memory. */
typedef struct Cipher {
        Loop *loop;
        const char *directory;      /* borrowed: the state directory, as for keyring_path() */
        const char *module;         /* borrowed: path of the module; NULL = the installed one */
        const CipherEngine *engine; /* for simulations: does the jobs without a child; or NULL */
        List calls;
} Cipher;

typedef struct CipherCall CipherCall;

/* Runs once, from the loop, with a borrowed result. The call is freed afterwards. */
typedef void (*CipherDone)(const CipherResult *result, void *userdata);

/* Queue a copy of a job, with its strings and input; the copy is wiped when the call ends. `done` gets
 * the job's userdata. Returns 0 or -ENOMEM. */
[[nodiscard]] int cipher_call(Cipher *cipher, const CipherJob *job, CipherDone done,
                              CipherCall **ret_call);

/* Cancel and free a call before its callback, which then never runs. Takes NULL; returns NULL. */
CipherCall *cipher_cancel(CipherCall *call);

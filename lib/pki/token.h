/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Tokens: "fleet1-ID-SECRET-PIN", all in lower-case hex. The cluster stores the ID and the hash of
 * the secret. The pin is the fingerprint of the machines' authority. */

#include "lib/base/diag.h"
#include "lib/pki/key.h"

enum {
        PKI_TOKEN_ID_BYTES = 13,     /* 12 digits, and NUL */
        PKI_TOKEN_SECRET_BYTES = 33, /* 32 digits, and NUL */
        PKI_TOKEN_BYTES = 7 + PKI_TOKEN_ID_BYTES + PKI_TOKEN_SECRET_BYTES + PKI_DIGEST_BYTES,
        PKI_TOKEN_LINE_BYTES = 4096, /* buffer for a token with white space around it */
};

/* A token, in its parts. */
typedef struct PkiToken {
        char id[PKI_TOKEN_ID_BYTES];
        char secret[PKI_TOKEN_SECRET_BYTES];
        char pin[PKI_DIGEST_BYTES];
} PkiToken;

/* Make a token with a random ID and secret. `pin` may be "", to be filled in before it is
 * formatted. Returns 0, or -EIO without random numbers. */
[[nodiscard]] int pki_token_new(const char *pin, PkiToken *ret_token);

/* Parse a token; white space around it is ignored. Returns 0, or -EINVAL with a message that does
 * not quote the token. */
[[nodiscard]] int pki_token_parse(const char *text, PkiToken *ret_token, Diag *diag);

/* Returns where a token begins in `text`, or NULL. The token may be incomplete. */
char *pki_token_find(const char *text);

/* Overwrite the tokens in a program's arguments, which every user sees in the process list. `argv` then
 * points to copies, which last until the program ends. Returns 0 or -ENOMEM. */
[[nodiscard]] int pki_token_hide(char **argv);

/* Read a line from standard input, after a prompt if that is a terminal. Returns 0, or -EINVAL with a
 * message if there is none. */
[[nodiscard]] int pki_token_ask(char ret_line[static PKI_TOKEN_LINE_BYTES], Diag *diag);

/* Write the token as text. */
void pki_token_format(const PkiToken *token, char ret_text[static PKI_TOKEN_BYTES]);

/* The hash that the cluster stores: the SHA-256 of the secret's digits. Returns 0 or -ENOMEM. */
[[nodiscard]] int pki_token_hash(const PkiToken *token, char ret_hash[static PKI_DIGEST_BYTES]);

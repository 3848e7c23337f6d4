/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/pki/token.h"

#include <openssl/rand.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/system/keyring.h"
#include "lib/pki/private.h"

#define PREFIX "fleet1"
#define BLANKS " \t\r\n"

int pki_token_new(const char *pin, PkiToken *ret_token) {
        unsigned char id[PKI_TOKEN_ID_BYTES / 2], secret[PKI_TOKEN_SECRET_BYTES / 2];

        if (RAND_bytes(id, sizeof(id)) != 1 || RAND_priv_bytes(secret, sizeof(secret)) != 1)
                return -EIO;
        keyring_hex_encode(id, sizeof(id), ret_token->id);
        keyring_hex_encode(secret, sizeof(secret), ret_token->secret);
        (void)snprintf(ret_token->pin, sizeof(ret_token->pin), "%s", pin);
        return 0;
}

/* Consumes a dash and exactly `n_bytes` - 1 hex digits from `*text`, and copies the digits. */
static bool take_part(const char **text, char *ret_part, size_t n_bytes) {
        if (**text != '-' || strspn(*text + 1, "0123456789abcdef") != n_bytes - 1)
                return false;
        memcpy(ret_part, *text + 1, n_bytes - 1);
        ret_part[n_bytes - 1] = '\0';
        *text += n_bytes;
        return true;
}

int pki_token_parse(const char *text, PkiToken *ret_token, Diag *diag) {
        text += strspn(text, BLANKS);
        if (!begins_with(text, PREFIX "-"))
                return diag_set(diag, -EINVAL,
                                "this is not a token: a token begins with " PREFIX "-");
        text += strlen(PREFIX);
        if (!take_part(&text, ret_token->id, sizeof(ret_token->id)) ||
            !take_part(&text, ret_token->secret, sizeof(ret_token->secret)) ||
            !take_part(&text, ret_token->pin, sizeof(ret_token->pin)) || text[strspn(text, BLANKS)])
                return diag_set(diag, -EINVAL,
                                "the token is incomplete or damaged: copy all its %d characters",
                                PKI_TOKEN_BYTES - 1);
        return 0;
}

char *pki_token_find(const char *text) {
        char id[PKI_TOKEN_ID_BYTES];

        for (char *at = strstr(text, PREFIX "-"); at; at = strstr(at + 1, PREFIX "-"))
                if (take_part(&(const char *){ at + strlen(PREFIX) }, id, sizeof(id)))
                        return at;
        return NULL;
}

int pki_token_hide(char **argv) {
        for (; *argv; argv++) {
                char *token = pki_token_find(*argv);

                if (!token)
                        continue;
                *argv = strdup(*argv);
                if (!*argv)
                        return -ENOMEM;
                memset(token, 'x', strlen(token));
        }
        return 0;
}

/* Reads one line, so that a token that is pasted needs no Ctrl-D. */
int pki_token_ask(char ret_line[static PKI_TOKEN_LINE_BYTES], Diag *diag) {
        if (isatty(STDIN_FILENO))
                (void)fputs("Token: ", stderr);
        if (fgets(ret_line, PKI_TOKEN_LINE_BYTES, stdin))
                return 0;
        return diag_set(
                diag, -EINVAL,
                "give the token after the address, with --token-file, or on standard input");
}

void pki_token_format(const PkiToken *token, char ret_text[static PKI_TOKEN_BYTES]) {
        (void)snprintf(ret_text, PKI_TOKEN_BYTES, PREFIX "-%.12s-%.32s-%.64s", token->id,
                       token->secret, token->pin);
}

int pki_token_hash(const PkiToken *token, char ret_hash[static PKI_DIGEST_BYTES]) {
        unsigned char digest[SHA256_DIGEST_LENGTH];

        if (!SHA256((const unsigned char *)token->secret, strlen(token->secret), digest))
                return -ENOMEM;
        keyring_hex_encode(digest, sizeof(digest), ret_hash);
        return 0;
}

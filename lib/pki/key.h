/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Keys (P-256) and certificates. Both are passed as PEM text, so no caller needs OpenSSL's types.
 * Returned strings belong to the caller. */

#include <stdint.h>
#include <sys/types.h>

#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"

enum {
        PKI_DIGEST_BYTES = 65, /* a SHA-256 in hex, and NUL */
        PKI_NAME_BYTES = 65,   /* the longest common name, and NUL */
        PKI_BACKDATE_S = 3600, /* certificates are valid this long before issue, for slow clocks */
        PKI_YEAR_S = 365 * 86400,
        PKI_LIFETIME_MIN_S = 120,
        PKI_LIFETIME_MAX_S = 10 * PKI_YEAR_S,
};

/* Whom a certificate, a token or an authority is for. */
typedef enum PkiKind {
        PKI_MACHINE,
        PKI_PERSON,
        _PKI_KIND_MAX,
} PkiKind;

/* "machine" or "person". */
const char *pki_kind_name(PkiKind kind);

/* For _cleanup_() on a string that holds a key or another secret: overwrites it, then frees it. */
void pki_secret_freep(char **text);

/* Compare two strings, in a time that depends only on their lengths. */
bool pki_secret_equals(const char *a, const char *b);

/* Make a private key. Returns 0 or -ENOMEM. */
[[nodiscard]] int pki_key_new(char **ret_key);

/* The fingerprint of a private key: the SHA-256 of its public key in DER. Returns 0, or -EBADMSG if the
 * text holds no P-256 key. */
[[nodiscard]] int pki_key_fingerprint(const char *key,
                                      char ret_fingerprint[static PKI_DIGEST_BYTES]);

/* What a certificate says. Times are seconds since 1970. */
typedef struct PkiCertificate {
        char name[PKI_NAME_BYTES]; /* the common name: a machine's ID, or a person's name */
        char fingerprint[PKI_DIGEST_BYTES]; /* of its key; for the machines' CA, clients pin it */
        uint64_t issued_s; /* PKI_BACKDATE_S after the certificate's validity begins */
        uint64_t expires_s;
} PkiCertificate;

/* Read the first certificate in `text`, without verifying it. Returns 0, or -EBADMSG, also if its
 * key is not P-256. */
[[nodiscard]] int pki_certificate_read(const char *text, PkiCertificate *ret_certificate);

/* Append the addresses and host names of the first certificate in `text`. Returns 0, -EBADMSG,
 * -ENOMEM. */
[[nodiscard]] int pki_certificate_hosts(const char *text, StrList *hosts);

/* The time at which the certificate is due for renewal: after a third of its lifetime. */
uint64_t pki_certificate_due_s(const PkiCertificate *certificate);

/* Check that one of `authorities` has signed the first certificate in `text`, and that it is valid at
 * `now_s`. Returns 0, -EKEYEXPIRED, -ETIME if it is not valid yet, or -EKEYREJECTED. */
[[nodiscard]] int pki_certificate_verify(const char *text, const char *authorities, uint64_t now_s);

/* Files of keys and certificates. A write is atomic, and survives a power cut. */

/* Read `directory`/`name`; the caller frees the text. Returns 0, or a negative errno with a message. */
[[nodiscard]] int pki_file_read(const char *directory, const char *name, char **ret_text,
                                Diag *diag);

/* Create or replace `directory`/`name`, unless it has this text already. Missing directories are
 * made, with mode 0700. Returns 0, or a negative errno with a message. */
[[nodiscard]] int pki_file_write(const char *directory, const char *name, const char *text,
                                 mode_t mode, Diag *diag);

/* Read the private key in that file; if there is no file, make a key and write it. A repeated
 * request to the authority thus uses the same key. Returns as pki_file_write(). */
[[nodiscard]] int pki_file_key(const char *directory, const char *name, char **ret_key, Diag *diag);

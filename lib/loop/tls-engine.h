/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What stream-tls.c needs from a TLS library. The only engine (lib/tls/openssl.c) is a separate module,
 * loaded only if TLS is configured, so that other programs do not carry libssl and libcrypto. An engine
 * reads the files it is given and does no other I/O; bytes come and go through its caller.
 */

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/base/system/module.h"

/* The symbol under which a module exports its TlsEngine. */
#define TLS_ENGINE_SYMBOL "fleet_tls_engine"

/* The TLS state of one connection. */
typedef struct TlsSession TlsSession;

/* How a session proves who we are and checks who the peer is. Borrowed for the call. */
typedef struct TlsIdentity {
        const char *ca_path;   /* PEM; NULL = the system's certificate authorities; on a server:
                                  NULL = clients need not prove anything */
        const char *cert_path; /* PEM, our certificate and its chain; NULL = none (a client) */
        const char *key_path;  /* PEM, its key; NULL = none */
        const char *name;      /* host name or address that the server's certificate must name; NULL
                                  = we are the server */
        const char *protocol;  /* application protocol to agree on by ALPN */
        bool is_protocol_implied; /* a peer without ALPN is assumed to speak `protocol` */
} TlsIdentity;

enum {
        TLS_NAME_MAX_BYTES = 120,   /* longest common name or organisation in a certificate */
        TLS_FINGERPRINT_BYTES = 65, /* a SHA-256 in hexadecimal, and NUL */
};

/* Whom a certificate names. Each name is UTF-8 without control characters, of 1 to TLS_NAME_MAX_BYTES
 * bytes. */
typedef struct TlsHolder {
        char *name;            /* owned: the common name */
        StrList organisations; /* owned */
        uint64_t expires_s;    /* when the certificate expires, in seconds since 1970 */
} TlsHolder;

/* When the first and the last of a file's certificates expire, in seconds since 1970. */
typedef struct TlsExpiry {
        uint64_t first_s, last_s;
} TlsExpiry;

/* Where a session writes. `send` takes all of the bytes, or returns a negative errno. */
typedef struct TlsSink {
        int (*send)(const void *bytes, size_t n_bytes, void *userdata);
        void *userdata;
} TlsSink;

/* Received bytes; the engine advances `bytes` past those that it has consumed. */
typedef struct TlsInput {
        const uint8_t *bytes;
        size_t n_bytes;
} TlsInput;

/* The functions of the engine. A client gets -EKEYREVOKED in place of -EPROTO if the server says that
 * the client's certificate is revoked. `diag` gets a message for people with every -EPROTO and every
 * error of a file. After any error only close() may be called. */
typedef struct TlsEngine {
        ModuleHead head; /* must be the first member: see module_load() */

        /* Make a session; reads the files again each time. Returns 0, -ENOMEM, or a negative errno
         * with a message that names the file. */
        int (*open)(TlsSession **ret_session, const TlsIdentity *identity, const TlsSink *sink,
                    Diag *diag);

        /* Continue the handshake. Returns 1 when it is done and the peer is authenticated, 0 while
         * more input is needed, -ENOMEM, or -EPROTO. */
        int (*handshake)(TlsSession *session, TlsInput *input, Diag *diag);

        /* Decrypt. Returns how many bytes were put into `buffer`; 0 when all input is taken and
         * more is needed; -ENODATA when the peer has closed its side; -ENOMEM; -EPROTO. */
        ssize_t (*read)(TlsSession *session, TlsInput *input, void *buffer, size_t n_bytes,
                        Diag *diag);

        /* Encrypt and send all the bytes. Returns 0, -ENOMEM, -EPROTO. */
        int (*write)(TlsSession *session, const void *bytes, size_t n_bytes, Diag *diag);

        /* Tell the peer that nothing follows, if the session can still send, and free it. */
        void (*close)(TlsSession *session);

        /* Read the certificate that the peer presented in the handshake. Returns 0, -ENOMEM, or -EPROTO
         * if it lacks exactly one common name, or a name breaks the rules of TlsHolder. */
        int (*holder)(TlsSession *session, TlsHolder *ret_holder, Diag *diag);

        /* Write the SHA-256 of the peer's public key in DER, or an empty string if the peer presented
         * no key. Returns 0 or -ENOMEM. */
        int (*fingerprint)(const TlsSession *session, char ret_text[static TLS_FINGERPRINT_BYTES]);

        /* Read when the certificates in a file expire. Returns like open(). */
        int (*expiry)(const char *path, TlsExpiry *ret_expiry, Diag *diag);

        /* Before the handshake: has a CRL in the session's CA file expired? If so, `diag` gets a
         * sentence for the log. */
        bool (*warning)(const TlsSession *session, Diag *diag);
} TlsEngine;

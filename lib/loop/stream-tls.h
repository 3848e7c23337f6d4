/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A stream over TLS 1.2 or later. A client always requires a certificate for exactly the host name or
 * address that it asked for. A server requires client certificates if it is given their CAs.
 *
 * The TLS library is in a module that is loaded with the first such stream. */

#include "lib/base/diag.h"
#include "lib/loop/stream.h"
#include "lib/loop/tls-engine.h"

/* Options of a client. Borrowed for the call; the files are read again for every stream. */
typedef struct StreamTls {
        const char *module;    /* path of the module; NULL = the installed one */
        const char *ca_path;   /* PEM, CAs trusted for the server; NULL = the system's */
        const char *cert_path; /* PEM, our certificate and its chain up to the CA; or NULL */
        const char *key_path;  /* PEM, its key; NULL exactly if `cert_path` is */
        const char *protocol;  /* protocol to speak over TLS (ALPN) */
} StreamTls;

/* Options of a server. */
typedef struct StreamTlsServer {
        const char *module;         /* path of the module; NULL = the installed one */
        const char *cert_path;      /* PEM, our certificate and its chain up to the CA */
        const char *key_path;       /* PEM, its key */
        const char *client_ca_path; /* PEM, CAs trusted for clients, which must then present a
                                       certificate; NULL = clients need none */
        const char *protocol;       /* protocol to speak over TLS (ALPN) */
        bool is_protocol_implied;   /* a client without ALPN is assumed to speak `protocol` */
} StreamTlsServer;

/* Connect as stream_connect_tcp() does, then do the handshake; `timeout_us` bounds both together.
 * STREAM_CONNECTED comes once the server has proven to be `host`: the configured name or address. Any
 * failure before, including a missing file or module, is a STREAM_CLOSED, and stream_explanation()
 * gives the cause. Returns 0, -ENOMEM, or -EINVAL (no address). */
[[nodiscard]] int stream_connect_tls(Stream **ret_stream, Loop *loop, const char *host,
                                     const AddressList *addresses, const StreamTls *options,
                                     uint64_t timeout_us, StreamFn fn, void *userdata);

/* Do the handshake as a server, on a connected socket, within `timeout_us`; takes the descriptor,
 * also on error. STREAM_CONNECTED comes once the client has authenticated, if it has to. Any
 * failure is a STREAM_CLOSED, and stream_explanation() gives the cause. Returns 0 or a negative
 * errno. */
[[nodiscard]] int stream_accept_tls(Stream **ret_stream, Loop *loop, int fd,
                                    const StreamTlsServer *options, uint64_t timeout_us,
                                    StreamFn fn, void *userdata);

/* Check that a server can use these options with the files as they are. Returns 0, or a negative
 * errno with a message. */
[[nodiscard]] int stream_tls_server_check(const StreamTlsServer *options, Diag *diag);

/* Read the peer's identity from its certificate. The stream must be connected. Returns as
 * TlsEngine.holder. */
[[nodiscard]] int stream_tls_holder(const Stream *stream, TlsHolder *ret_holder, Diag *diag);

/* Write the fingerprint of the peer's key, as TlsEngine.fingerprint. The stream must be connected. */
[[nodiscard]] int stream_tls_fingerprint(const Stream *stream,
                                         char ret_text[static TLS_FINGERPRINT_BYTES]);

/* Read when the certificates in a PEM file expire. Returns 0, -ENOMEM, or a negative errno with a
 * message. */
[[nodiscard]] int stream_tls_expiry(const char *path, TlsExpiry *ret_expiry, Diag *diag);

/* How often this process has begun a handshake or read certificates. Wraps around. */
unsigned stream_tls_uses(void);

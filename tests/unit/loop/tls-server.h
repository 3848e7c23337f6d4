/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A server for TLS tests, in a process of its own that serves one connection and exits. */

#include <stdint.h>
#include <sys/types.h>

/* What it does with the connection. */
typedef enum TlsServerKind {
        TLS_SERVER_ECHO,         /* echoes until the client says that nothing follows */
        TLS_SERVER_WANTS_CLIENT, /* the same, but requires a certificate from ca.pem */
        TLS_SERVER_OLD,          /* speaks TLS 1.1 at most */
        TLS_SERVER_TLS_1_2,      /* echoes, and speaks TLS 1.2 at most */
        TLS_SERVER_NO_ALPN,      /* echoes, and agrees on no protocol */
        TLS_SERVER_TEXT,         /* answers in plain text */
        TLS_SERVER_CLOSES,       /* closes at once */
        TLS_SERVER_SILENT,       /* accepts the connection, and does nothing */
        TLS_SERVER_NAGS,         /* asks for one handshake after another, and reads nothing */
        TLS_SERVER_LEAVES,       /* waits for bytes, says "answer", and closes without reading */
} TlsServerKind;

/* The process. */
typedef struct TlsServer {
        pid_t pid;
        uint16_t port; /* on 127.0.0.1 */
} TlsServer;

/* Start a server that presents FOLDER/CERTIFICATE.pem. Fails the test if it cannot. */
TlsServer tls_server_start(TlsServerKind kind, const char *folder, const char *certificate);

/* Wait for its exit, or end it if it does not exit by itself. Returns whether the client said that
 * nothing follows (close_notify). */
bool tls_server_stop(TlsServer *server, bool ends_by_itself);

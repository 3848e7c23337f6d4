/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Who a client of the HTTP server is. The server finds that out before it reads the first request of a
 * connection. */

#include <stdint.h>
#include <sys/types.h>

#include "lib/base/address.h"
#include "lib/base/collections/strlist.h"
#include "lib/loop/tls-engine.h"

typedef enum HttpPeerKind {
        HTTP_PEER_UNKNOWN,   /* not found out yet; no request comes from such a peer */
        HTTP_PEER_ANONYMOUS, /* plain TCP */
        HTTP_PEER_OWNER,     /* a unix socket: root, or the user of this process */
        HTTP_PEER_USER,      /* a unix socket: another user */
        HTTP_PEER_UID,       /* the same, but the user database has not answered */
        HTTP_PEER_CERT,      /* TLS */
} HttpPeerKind;

/* A client. Members that its kind does not have are zero. */
typedef struct HttpPeer {
        HttpPeerKind kind;
        uid_t uid;
        char *name;         /* owned: the user's name, or else number; or the common name */
        StrList groups;     /* owned: the user's groups, or the certificate's organisations */
        uint64_t expires_s; /* of the certificate, since 1970 */
        char address[ADDRESS_BYTES];
        char fingerprint[TLS_FINGERPRINT_BYTES]; /* of the certificate's key */
        uint64_t since_us;                       /* loop_now_us() at the end of the TLS handshake */
} HttpPeer;

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Who a client of the HTTP server is. This is determined before the first request is read. */

#include <stdint.h>
#include <sys/types.h>

#include "lib/base/address.h"
#include "lib/base/collections/strlist.h"
#include "lib/loop/tls-engine.h"

typedef enum HttpPeerKind {
        HTTP_PEER_UNKNOWN,   /* not identified yet; no request is read from such a peer */
        HTTP_PEER_ANONYMOUS, /* plain TCP */
        HTTP_PEER_OWNER,     /* a unix socket: root, or the user of this process */
        HTTP_PEER_USER,      /* a unix socket: another user */
        HTTP_PEER_UID,       /* a unix socket: another user, whose name could not be looked up */
        HTTP_PEER_CERT,      /* TLS, with a client certificate */
} HttpPeerKind;

/* A client. Members that do not apply to its kind are zero. */
typedef struct HttpPeer {
        HttpPeerKind kind;
        uid_t uid;
        char *name; /* owned: the user's name (else the UID), or the certificate's common name */
        StrList groups;     /* owned: the user's groups, or the certificate's organisations */
        uint64_t expires_s; /* when the certificate expires, in seconds since 1970 */
        char address[ADDRESS_BYTES];
        char fingerprint[TLS_FINGERPRINT_BYTES]; /* hash of the certificate's key */
        uint64_t since_us;                       /* loop_now_us() at the end of the TLS handshake */
} HttpPeer;

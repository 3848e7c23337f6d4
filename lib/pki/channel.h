/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A TLS 1.3 connection to or from the authority, on a socket that does not block.
 *
 * The server signs the handshake with the key of the machines' authority itself, and the client
 * compares that key with its pin. So the proof does not depend on any member, host name or clock.
 * The client signs with the key that it wants certified; on the server, the caller decides whether
 * to accept the client's certificate. The caller must ignore SIGPIPE. */

#include "lib/base/macro.h"
#include "lib/pki/message.h"

typedef struct PkiSide PkiSide;
typedef struct PkiChannel PkiChannel;

/* Create the settings of one side, for any number of channels: a client if `pin` is given, else a
 * server. The arguments are copied. Returns 0, -ENOMEM or -EBADMSG. */
[[nodiscard]] int pki_side_new(PkiSide **ret_side, const char *key, const char *certificate,
                               const char *pin);

/* Free the settings; a server's channels stay usable. Accepts NULL; returns NULL. */
PkiSide *pki_side_free(PkiSide *side);
DEFINE_CLEANUP(PkiSide, pki_side_free)

/* Begin a connection. Takes ownership of `fd`, even on error. Returns 0 or -ENOMEM. */
[[nodiscard]] int pki_channel_new(PkiChannel **ret_channel, const PkiSide *side, int fd);

/* Close and free the channel. Accepts NULL; returns NULL. */
PkiChannel *pki_channel_free(PkiChannel *channel);
DEFINE_CLEANUP(PkiChannel, pki_channel_free)

/* Send or receive a message; the first call also does the handshake. They return 0 when done; POLLIN
 * or POLLOUT to be called again when the socket is ready; -ENOKEY if the server lacks the pinned key;
 * -EPROTO if the peer does not speak TLS 1.3; -ECONNRESET; or an error of pki_message_feed(). */
[[nodiscard]] int pki_channel_send(PkiChannel *channel, const PkiMessage *message);
[[nodiscard]] int pki_channel_receive(PkiChannel *channel, PkiMessage *message, size_t max_bytes);

/* Get the peer's certificate; the handshake proved that the peer has its key. Returns 0 or -ENOMEM. */
[[nodiscard]] int pki_channel_peer(const PkiChannel *channel, char **ret_certificate);

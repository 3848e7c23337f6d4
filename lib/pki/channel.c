/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/pki/channel.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/pki/private.h"

enum { CERTIFICATES_MAX_BYTES = 16 * 1024 };

struct PkiSide {
        SSL_CTX *context;
        char pin[PKI_DIGEST_BYTES]; /* "" on a server */
};

struct PkiChannel {
        SSL *ssl;
        int fd;
};

static int check_server(X509_STORE_CTX *verification, void *pin) {
        char fingerprint[PKI_DIGEST_BYTES];

        if (pki_fingerprint(X509_get0_pubkey(X509_STORE_CTX_get0_cert(verification)),
                            fingerprint) &&
            streq(fingerprint, pin))
                return 1;
        X509_STORE_CTX_set_error(verification, X509_V_ERR_CERT_UNTRUSTED);
        return 0;
}

/* Accept any client here. The caller checks it later, when a refusal can include the reason. */
static int admit_client(X509_STORE_CTX *, void *) {
        return 1;
}

int pki_side_new(PkiSide **ret_side, const char *key, const char *certificate, const char *pin) {
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *own_key = pki_parse_key(key);
        _cleanup_(X509_freep) X509 *own = pki_parse_certificate(certificate);
        _cleanup_(pki_side_freep) PkiSide *side = calloc(1, sizeof(*side));
        SSL_CTX *context;

        if (!side)
                return -ENOMEM;
        context = side->context = SSL_CTX_new(pin ? TLS_client_method() : TLS_server_method());
        if (!context || SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) != 1)
                return -ENOMEM;
        if (!own_key || !own || SSL_CTX_use_cert_and_key(context, own, own_key, NULL, 1) != 1) {
                ERR_clear_error();
                return -EBADMSG;
        }

        (void)snprintf(side->pin, sizeof(side->pin), "%s", pin ? pin : "");
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
        SSL_CTX_set_cert_verify_callback(context, pin ? check_server : admit_client, side->pin);
        (void)SSL_CTX_set_max_cert_list(context, CERTIFICATES_MAX_BYTES);
        (void)SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
        (void)SSL_CTX_set_num_tickets(context, 0);
        (void)SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
        (void)SSL_CTX_set_options(context, SSL_OP_IGNORE_UNEXPECTED_EOF);
        *ret_side = TAKE(side);
        return 0;
}

PkiSide *pki_side_free(PkiSide *side) {
        if (side)
                SSL_CTX_free(side->context);
        free(side);
        return NULL;
}

int pki_channel_new(PkiChannel **ret_channel, const PkiSide *side, int fd) {
        _cleanup_(pki_channel_freep) PkiChannel *channel = malloc(sizeof(*channel));

        if (!channel) {
                (void)close(fd);
                return -ENOMEM;
        }
        *channel = (PkiChannel){ .ssl = SSL_new(side->context), .fd = fd };
        if (!channel->ssl || SSL_set_fd(channel->ssl, fd) != 1)
                return -ENOMEM;
        if (SSL_is_server(channel->ssl))
                SSL_set_accept_state(channel->ssl);
        else
                SSL_set_connect_state(channel->ssl);
        *ret_channel = TAKE(channel);
        return 0;
}

PkiChannel *pki_channel_free(PkiChannel *channel) {
        if (channel) {
                SSL_free(channel->ssl);
                (void)close(channel->fd);
        }
        free(channel);
        return NULL;
}

static int explain(const PkiChannel *channel, int result) {
        int error = SSL_get_error(channel->ssl, result);

        ERR_clear_error();
        if (error == SSL_ERROR_WANT_READ)
                return POLLIN;
        if (error == SSL_ERROR_WANT_WRITE)
                return POLLOUT;
        if (SSL_get_verify_result(channel->ssl) != X509_V_OK)
                return -ENOKEY;
        return error == SSL_ERROR_SSL ? -EPROTO : -ECONNRESET;
}

int pki_channel_send(PkiChannel *channel, const PkiMessage *message) {
        size_t n_written;
        int result;

        if (message->is_short || !message->bytes.data)
                return -ENOMEM;
        ERR_clear_error();
        /* The NUL that follows the bytes of a Buf ends the message. */
        result = SSL_write_ex(channel->ssl, message->bytes.data, message->bytes.n_bytes + 1,
                              &n_written);
        return result == 1 ? 0 : explain(channel, result);
}

int pki_channel_receive(PkiChannel *channel, PkiMessage *message, size_t max_bytes) {
        char piece[4096];
        int r = 0;

        while (r == 0) {
                size_t n_read;
                int result;

                ERR_clear_error();
                result = SSL_read_ex(channel->ssl, piece, sizeof(piece), &n_read);
                if (result != 1)
                        return explain(channel, result);
                r = pki_message_feed(message, piece, n_read, max_bytes);
                explicit_bzero(piece, n_read);
        }
        return r < 0 ? r : 0;
}

int pki_channel_peer(const PkiChannel *channel, char **ret_certificate) {
        const X509 *certificate = SSL_get0_peer_certificate(channel->ssl);

        return certificate ? pki_print(NULL, certificate, ret_certificate) : -ENOMEM;
}

/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/pki/relay.h"

#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <unistd.h>

#include "lib/base/system/keyring.h"

struct PkiRelay {
        SSL_CTX *context;
        SSL *ssl;
        char digest[PKI_DIGEST_BYTES];
};

/* One direction. It reads again only when it has passed everything on. */
typedef struct Flow {
        char bytes[SSL3_RT_MAX_PLAIN_LENGTH];
        size_t n_bytes, n_passed;
        struct pollfd awaited;
} Flow;

typedef enum FlowStep { FLOW_MOVED, FLOW_WAITS, FLOW_ENDED, FLOW_BROKEN } FlowStep;

static bool digest_of(const X509 *certificate, char ret_digest[static PKI_DIGEST_BYTES]) {
        unsigned char digest[SHA256_DIGEST_LENGTH];

        if (!certificate || X509_pubkey_digest(certificate, EVP_sha256(), digest, NULL) != 1)
                return false;
        keyring_hex_encode(digest, sizeof(digest), ret_digest);
        return true;
}

static int check_peer(X509_STORE_CTX *verification, void *expected) {
        char digest[PKI_DIGEST_BYTES];

        if (digest_of(X509_STORE_CTX_get0_cert(verification), digest) &&
            streq_optional(digest, expected))
                return 1;
        X509_STORE_CTX_set_error(verification, X509_V_ERR_CERT_UNTRUSTED);
        return 0;
}

int pki_relay_new(PkiRelay **ret_relay, const char *certificate_path, const char *key_path,
                  Diag *diag) {
        _cleanup_(pki_relay_freep) PkiRelay *relay = calloc(1, sizeof(*relay));
        SSL_CTX *context = relay ? SSL_CTX_new(TLS_method()) : NULL;

        if (!context)
                return diag_set(diag, -ENOMEM, "out of memory");
        relay->context = context;
        if (SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) != 1 ||
            SSL_CTX_use_certificate_file(context, certificate_path, SSL_FILETYPE_PEM) != 1 ||
            SSL_CTX_use_PrivateKey_file(context, key_path, SSL_FILETYPE_PEM) != 1 ||
            !digest_of(SSL_CTX_get0_certificate(context), relay->digest))
                return diag_set(diag, -EBADMSG, "cannot use the certificate %s with the key %s",
                                certificate_path, key_path);
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
        (void)SSL_CTX_set_num_tickets(context, 0);
        *ret_relay = TAKE(relay);
        return 0;
}

PkiRelay *pki_relay_free(PkiRelay *relay) {
        if (relay) {
                SSL_free(relay->ssl);
                SSL_CTX_free(relay->context);
        }
        free(relay);
        return NULL;
}

const char *pki_relay_digest(const PkiRelay *relay) {
        return relay->digest;
}

int pki_relay_open(PkiRelay *relay, int fd, bool is_server, const char *peer_digest) {
        SSL_CTX_set_cert_verify_callback(relay->context, check_peer, (void *)peer_digest);
        relay->ssl = SSL_new(relay->context);
        if (!relay->ssl || SSL_set_fd(relay->ssl, fd) != 1)
                return -ENOMEM;
        if ((is_server ? SSL_accept(relay->ssl) : SSL_connect(relay->ssl)) != 1)
                return -EKEYREJECTED;
        return 0;
}

static FlowStep step_tls(Flow *flow, SSL *ssl, bool reads) {
        int result;

        ERR_clear_error();
        if (reads)
                result = SSL_read_ex(ssl, flow->bytes, sizeof(flow->bytes), &flow->n_bytes);
        else
                result = SSL_write_ex(ssl, flow->bytes, flow->n_bytes, &flow->n_passed);
        switch (SSL_get_error(ssl, result)) {
        case SSL_ERROR_NONE:
                return FLOW_MOVED;
        case SSL_ERROR_WANT_READ:
                flow->awaited = (struct pollfd){ SSL_get_fd(ssl), POLLIN };
                return FLOW_WAITS;
        case SSL_ERROR_WANT_WRITE:
                flow->awaited = (struct pollfd){ SSL_get_fd(ssl), POLLOUT };
                return FLOW_WAITS;
        case SSL_ERROR_ZERO_RETURN:
                return FLOW_ENDED;
        default:
                return FLOW_BROKEN;
        }
}

static FlowStep step_plain(Flow *flow, int fd, bool reads) {
        const ssize_t n = reads ? read(fd, flow->bytes, sizeof(flow->bytes))
                                : write(fd, flow->bytes + flow->n_passed,
                                        flow->n_bytes - flow->n_passed);

        flow->awaited = (struct pollfd){ fd, reads ? POLLIN : POLLOUT };
        if (n < 0 && errno == EAGAIN)
                return FLOW_WAITS;
        if (n <= 0)
                return FLOW_ENDED;
        if (reads)
                flow->n_bytes = (size_t)n;
        else
                flow->n_passed += (size_t)n;
        return FLOW_MOVED;
}

static FlowStep step(Flow *flow, SSL *ssl, int fd, bool is_outgoing) {
        const bool reads = flow->n_passed == flow->n_bytes;

        if (reads)
                flow->n_passed = flow->n_bytes = 0;
        return reads == is_outgoing ? step_plain(flow, fd, reads) : step_tls(flow, ssl, reads);
}

int pki_relay_run(PkiRelay *relay, int in, int out) {
        const int fds[] = { in, out, SSL_get_fd(relay->ssl) };
        Flow outgoing = { 0 }, incoming = { 0 };

        for (size_t i = 0; i < ELEMENTSOF(fds); i++)
                (void)fcntl(fds[i], F_SETFL, O_NONBLOCK);
        for (;;) {
                const FlowStep sent = step(&outgoing, relay->ssl, in, true);
                const FlowStep received = step(&incoming, relay->ssl, out, false);

                if (sent == FLOW_ENDED || received == FLOW_ENDED) {
                        (void)SSL_shutdown(relay->ssl);
                        return 0;
                }
                if (sent == FLOW_BROKEN || received == FLOW_BROKEN)
                        return -EIO;
                if (sent == FLOW_WAITS && received == FLOW_WAITS)
                        (void)poll((struct pollfd[]){ outgoing.awaited, incoming.awaited }, 2, -1);
        }
}

/* SPDX-License-Identifier: Apache-2.0 */

/* A message to or from the authority, with its token, addresses and certificate. */

#include "lib/pki/client.h"
#include "lib/pki/sign.h"
#include "programs/admin/pki/signer.h"
#include "tests/fuzz/fuzz.h"

#define STORE_ID "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"

static char *key, *peer; /* made once */

static void check_request(const PkiMessage *message) {
        static char address[] = "192.0.2.1", *addresses[] = { address };
        const Issuer issuer = { { "", "" }, STORE_ID, &(StrList){ addresses, 1 }, 1 };
        _cleanup_(applicant_done) Applicant applicant = { 0 };
        char text[PKI_TOKEN_BYTES];
        Diag diag = { 0 };

        if (applicant_read(&applicant, message, peer, &issuer, &diag) < 0) {
                fuzz_require(*diag.message, "a refusal has a reason");
                return;
        }
        fuzz_require(applicant.has_token, "a certificate of no authority is not renewed");
        pki_token_format(&applicant.token, text);
        fuzz_require(strstr(pki_message_get(message, "token"), text),
                     "the token is as it was sent");
        fuzz_require(!streq(applicant.name, STORE_ID) &&
                             !strlist_has(&applicant.addresses, address),
                     "nobody gets the name or address of the store's machine");
        for (size_t i = 0; i < applicant.addresses.n_items; i++)
                fuzz_require(pki_host_is_valid(applicant.addresses.items[i]),
                             "addresses are valid");
}

static void check_reply(const PkiMessage *message) {
        const char *certificate = pki_message_get(message, "certificate");
        const char *address = pki_message_get(message, "host");
        _cleanup_(strlist_done) StrList hosts = { 0 };
        _cleanup_(freep) char *host = NULL;
        PkiCertificate read;
        uint16_t port;

        if (address && pki_address_parse(address, &host, &port, NULL) == 0)
                fuzz_require(pki_host_is_valid(host) && port > 0, "a host and a port");
        if (certificate && pki_certificate_read(certificate, &read) == 0 &&
            pki_certificate_hosts(certificate, &hosts) == 0)
                fuzz_require(pki_certificate_due_s(&read) <= read.expires_s, "due before its end");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        _cleanup_(pki_message_done) PkiMessage message = { 0 };
        size_t half = n_bytes / 2;

        if (!peer)
                fuzz_require(pki_key_new(&key) == 0 && pki_self_sign(key, &peer) == 0, "a key");
        if (pki_message_feed(&message, data, half, APPLICANT_REQUEST_MAX_BYTES) == 0)
                (void)pki_message_feed(&message, data + half, n_bytes - half,
                                       APPLICANT_REQUEST_MAX_BYTES);
        check_request(&message);
        check_reply(&message);
        return 0;
}

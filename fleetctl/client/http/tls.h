/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* TLS for https:// endpoints: which authorities to trust, and which certificate to present. */

#include <curl/curl.h>

#include "fleetctl/client/http/endpoint.h"
#include "fleetctl/options/options.h"
#include "lib/base/diag.h"
#include "lib/pki/crl-check.h"

/* Check the TLS files of `options` before connecting, so that the message can name one that cannot be
 * read. Without TLS they have no effect; for http:// that is logged as a warning. Returns 0, or a
 * negative errno with a message. */
[[nodiscard]] int http_tls_check(const Options *options, const Endpoint *endpoint, Diag *diag);

/* Read the CRLs of --ca-file into a zeroed `crls`, and warn if one has expired. Returns 0, or a
 * negative errno with a message. */
[[nodiscard]] int http_tls_read_crls(const Options *options, Crls *crls, Diag *diag);

/* The check of one transfer against CRLs. Both members are borrowed. */
typedef struct TlsCheck {
        CURL *easy;
        const Crls *crls;
} TlsCheck;

/* Configure `check->easy` to use the TLS files of `options` and to verify the server. `check` must
 * outlive the transfer, which ends unsent with CURLE_ABORTED_BY_CALLBACK if the server is revoked. */
void http_tls_apply(TlsCheck *check, const Options *options);

/* Have the handle trust the system's certificate authorities, wherever the distribution keeps them. */
void http_tls_trust_system(CURL *easy);

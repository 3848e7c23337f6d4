/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* This machine's key and certificates, in the state directory. Functions return 0 or a negative
 * errno with a message. */

#include "lib/base/system/state.h"
#include "lib/pki/client.h"

enum { MACHINE_ADDRESSES_MAX = 16 }; /* the most addresses in one certificate */

/* Append `first` (may be NULL or ""), then the addresses of this machine's interfaces that others
 * can reach, except temporary ones, until the list has `n_max` items. */
[[nodiscard]] int machine_addresses(const char *first, size_t n_max, StrList *addresses,
                                    Diag *diag);

/* Install the files of a grant, and its `key`. A file whose text is NULL is left unchanged. */
[[nodiscard]] int machine_install(const PkiGrant *grant, const char *key, Diag *diag);

/* Read a machine's or an authority's certificate from a file. Append its names and addresses to
 * `hosts`, unless that is NULL. Returns -EBADMSG if the file is damaged. */
[[nodiscard]] int machine_read_certificate(StateFile file, PkiCertificate *ret_certificate,
                                           StrList *hosts, Diag *diag);

/* Does this machine's certificate name the host? */
bool machine_certificate_names(const char *host);

/* Send a request to the authority as pki_request() does, with this machine's key and certificates. */
[[nodiscard]] int machine_request(PkiRequest request, PkiGrant *ret_grant, Diag *diag);

/* Ask for a renewed certificate, and install nothing. `attempt_us` as in PkiRequest. */
[[nodiscard]] int machine_ask(const char *address, uint64_t attempt_us, PkiGrant *ret_grant,
                              Diag *diag);

/* Renew the installed certificate at the authority of another machine. `address` is the address by
 * which others know this machine, or "". */
[[nodiscard]] int machine_renew(const char *address, Diag *diag);

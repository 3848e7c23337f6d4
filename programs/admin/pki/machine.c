/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/admin/pki/machine.h"

#include <ifaddrs.h>
#include <linux/if_addr.h>
#include <stdio.h>

#include "lib/base/address.h"
#include "lib/base/env.h"
#include "lib/base/system/file.h"
#include "lib/base/system/keyring.h"
#include "lib/model/record/cluster.h"
#include "lib/pki/crl-check.h"
#include "programs/admin/pki/authority.h"

/* Short enough for several attempts between renewal and expiry, even with the shortest lifetime. */
constexpr uint64_t RENEW_ATTEMPT_US = 10 * US_PER_S;

/* Is this a temporary IPv6 address, which is replaced every day for privacy? getifaddrs(3) does not
 * say, so look in /proc (proc(5)). */
static bool is_temporary(const struct sockaddr *address) {
        FILE *table = address->sa_family == AF_INET6 ? fopen("/proc/net/if_inet6", "re") : NULL;
        char wanted[33], listed[33];
        struct sockaddr_in6 v6;
        bool is = false;

        if (!table)
                return false;
        memcpy(&v6, address, sizeof(v6));
        keyring_hex_encode(v6.sin6_addr.s6_addr, sizeof(v6.sin6_addr), wanted);
        for (unsigned flags; fscanf(table, "%32s %*x %*x %*x %x %*s", listed, &flags) == 2;)
                is |= streq(listed, wanted) && (flags & IFA_F_TEMPORARY);
        (void)fclose(table);
        return is;
}

int machine_addresses(const char *first, size_t n_max, StrList *addresses, Diag *diag) {
        struct ifaddrs *all;
        int r = first && *first ? strlist_add_once(addresses, first) : 0;

        if (getifaddrs(&all) < 0)
                return diag_set(diag, -errno, "cannot list the addresses of this machine: %s",
                                strerror(errno));
        for (const struct ifaddrs *one = all; one && r == 0; one = one->ifa_next) {
                char text[ADDRESS_BYTES];

                if (addresses->n_items < n_max && one->ifa_addr &&
                    address_format(one->ifa_addr, text) && address_is_reachable(text) &&
                    !is_temporary(one->ifa_addr))
                        r = strlist_add_once(addresses, text);
        }
        freeifaddrs(all);
        return r < 0 ? diag_set(diag, r, "out of memory") : 0;
}

int machine_read_certificate(StateFile file, PkiCertificate *ret_certificate, StrList *hosts,
                             Diag *diag) {
        _cleanup_(pki_secret_freep) char *text = NULL;
        const int r = state_read(file, &text, diag);

        if (r == 0 && (pki_certificate_read(text, ret_certificate) < 0 ||
                       (hosts && pki_certificate_hosts(text, hosts) < 0)))
                return diag_set(diag, -EBADMSG, "%s is damaged", state_path(file).text);
        return r;
}

bool machine_certificate_names(const char *host) {
        _cleanup_(strlist_done) StrList hosts = { 0 };
        PkiCertificate own;

        return machine_read_certificate(STATE_MACHINE_CERTIFICATE, &own, &hosts, NULL) == 0 &&
               strlist_has(&hosts, host);
}

/* Rewrites a CA file. It keeps its CRLs, or it would admit what they revoke. */
static int install_authority(StateFile file, const char *authority, Diag *diag) {
        enum { OLD_MAX_BYTES = 16 * 1024 * 1024, NEW_MAX_BYTES = 2 * OLD_MAX_BYTES };
        _cleanup_(buf_done) Buf next = buf_make(NEW_MAX_BYTES);
        _cleanup_(freep) char *old = NULL;
        size_t n_bytes;
        int r;

        if (!authority)
                return 0;
        r = buf_append_string(&next, authority);
        r = r ?: file_read(state_path(file).text, OLD_MAX_BYTES, &old, &n_bytes);
        r = r ?: crls_carry_over(old, n_bytes, authority, &next);
        if (r < 0 && r != -ENOENT)
                return diag_set(diag, r, "cannot keep the CRLs of %s: %s", state_path(file).text,
                                strerror(-r));
        return state_write(file, next.data, diag);
}

int machine_install(const PkiGrant *grant, const char *key, Diag *diag) {
        char pin[PKI_DIGEST_BYTES + 1];
        const struct {
                StateFile file;
                const char *text;
        } files[] = {
                { STATE_MACHINE_KEY, key },
                { STATE_MACHINE_CERTIFICATE, grant->certificate },
                { STATE_PIN, pin },
        };
        PkiCertificate authority;
        int r = 0;

        if (pki_certificate_read(grant->machines_ca, &authority) < 0)
                return diag_set(diag, -EBADMSG, "the certificate of the authority is damaged");
        (void)snprintf(pin, sizeof(pin), "%s\n", authority.fingerprint);

        if (grant->keyring)
                r = keyring_install(state_path(STATE_SECRETS_KEY).text, grant->keyring,
                                    strlen(grant->keyring), diag);
        r = r ?: install_authority(STATE_MACHINES_CA, grant->machines_ca, diag);
        r = r ?: install_authority(STATE_PEOPLE_CA, grant->people_ca, diag);
        /* Before the certificate: a list that is newer counts as written by somebody else. */
        r = r ?: state_write_lines(STATE_AUTHORITIES, &grant->authorities, diag);
        for (size_t i = 0; r == 0 && i < ELEMENTSOF(files); i++)
                if (files[i].text)
                        r = state_write(files[i].file, files[i].text, diag);
        return r;
}

/* Takes the authorities from the members of the replicated store. A member leaves itself out: it signs
 * its own certificate directly, and its own authority would refuse the request. */
static int follow_members(StrList *authorities) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
        char own[CLUSTER_HOST_BYTES];
        int r;

        if (cluster_record_load(&cluster, NULL) < 0)
                return 0;
        if (!peer_own_host(own))
                return cluster_record_authorities(&cluster, authorities);
        strlist_done(authorities);
        r = cluster_record_authorities(&cluster, authorities);
        strlist_remove(authorities, address_join_port(own, PKI_PORT).text);
        return r;
}

/* A join may replace the key while a renewal is under way. */
static bool is_for_installed_key(const PkiGrant *grant) {
        _cleanup_(pki_secret_freep) char *key = NULL;
        char fingerprint[PKI_DIGEST_BYTES];

        return state_read(STATE_MACHINE_KEY, &key, NULL) == 0 &&
               pki_key_fingerprint(key, fingerprint) == 0 &&
               streq(fingerprint, grant->issued.fingerprint);
}

int machine_request(PkiRequest request, PkiGrant *ret_grant, Diag *diag) {
        _cleanup_(freep) char *certificate = NULL, *machines_ca = NULL;
        _cleanup_(pki_secret_freep) char *key = NULL;
        int r = state_read(STATE_MACHINE_KEY, &key, diag);

        r = r ?: state_read(STATE_MACHINE_CERTIFICATE, &certificate, diag);
        r = r ?: state_read(STATE_MACHINES_CA, &machines_ca, diag);
        request.kind = PKI_MACHINE;
        request.key = key;
        request.certificate = certificate;
        request.machines_ca = machines_ca;
        return r ?: pki_request(&request, ret_grant, diag);
}

int machine_ask(const char *address, uint64_t attempt_us, PkiGrant *ret_grant, Diag *diag) {
        _cleanup_(strlist_done) StrList authorities = { 0 }, addresses = { 0 };
        const PkiRequest request = { .authorities = &authorities,
                                     .addresses = &addresses,
                                     .attempt_us = attempt_us };
        int r = state_read_lines(STATE_AUTHORITIES, &authorities, diag);

        r = r ?: follow_members(&authorities);
        r = r ?: machine_addresses(address, MACHINE_ADDRESSES_MAX, &addresses, diag);
        return r ?: machine_request(request, ret_grant, diag);
}

int machine_renew(const char *address, Diag *diag) {
        _cleanup_(pki_grant_done) PkiGrant grant = { 0 };
        int r = machine_ask(address, RENEW_ATTEMPT_US, &grant, diag);

        return r < 0 || !is_for_installed_key(&grant) ? r : machine_install(&grant, NULL, diag);
}

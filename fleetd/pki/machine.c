/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetd/pki/machine.h"

#include <ifaddrs.h>
#include <limits.h>
#include <stdio.h>

#include "fleetd/pki/peers.h"
#include "lib/base/address.h"
#include "lib/base/env.h"
#include "lib/base/keyring.h"
#include "lib/base/state-directory.h"
#include "lib/base/text.h"
#include "lib/model/record/cluster.h"
#include "lib/pki/files.h"

/* Several attempts fit into what is left of the shortest lifetime. */
enum { RENEW_ATTEMPT_US = 10 * US_PER_S };

const char *machine_directory(void) {
        static char first[PATH_MAX];

        return state_directory(NULL, first);
}

uint64_t machine_now_s(void) {
        return env_wall_us(env_system()) / US_PER_S;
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
                    address_format(one->ifa_addr, text) && address_is_reachable(text))
                        r = strlist_add_once(addresses, text);
        }
        freeifaddrs(all);
        return r < 0 ? diag_set(diag, r, "out of memory") : 0;
}

static int install_keyring(const char *text, Diag *diag) {
        _cleanup_(freep) char *path = text_format("%s/" MACHINE_KEYRING, machine_directory());

        return path ? keyring_install(path, text, strlen(text), diag) : -ENOMEM;
}

static int write_files(const PkiGrant *grant, const char *key, const char *pin,
                       const char *authorities, Diag *diag) {
        const struct {
                const char *name, *text;
                mode_t mode;
        } files[] = {
                { MACHINES_CA, grant->machines_ca, 0644 },
                { PEOPLE_CA, grant->people_ca, 0644 },
                { MACHINE_KEY, key, 0600 },
                { MACHINE_CERTIFICATE, grant->certificate, 0644 },
                { MACHINE_PIN, pin, 0644 },
                { MACHINE_AUTHORITIES, authorities, 0644 },
        };
        int r = grant->keyring ? install_keyring(grant->keyring, diag) : 0;

        for (size_t i = 0; r == 0 && i < ELEMENTSOF(files); i++)
                if (files[i].text)
                        r = pki_file_write(machine_directory(), files[i].name, files[i].text,
                                           files[i].mode, diag);
        return r;
}

int machine_install(const PkiGrant *grant, const char *key, Diag *diag) {
        _cleanup_(buf_done) Buf authorities = buf_make(PKI_MESSAGE_MAX_BYTES);
        char pin[PKI_DIGEST_BYTES + 1];
        PkiCertificate authority;

        if (pki_certificate_read(grant->machines_ca, &authority) < 0)
                return diag_set(diag, -EBADMSG, "the certificate of the authority is damaged");
        (void)snprintf(pin, sizeof(pin), "%s\n", authority.fingerprint);
        for (size_t i = 0; i < grant->authorities.n_items; i++)
                if (buf_printf(&authorities, "%s\n", grant->authorities.items[i]) < 0)
                        return diag_set(diag, -ENOMEM, "out of memory");
        return write_files(grant, key, pin, authorities.data ? authorities.data : "", diag);
}

/* A member of the store signs for itself, and its authority refuses to sign for it. */
static int follow_members(StrList *authorities) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
        _cleanup_(strlist_done) StrList own = { 0 };
        int r;

        if (cluster_record_load(machine_directory(), &cluster, NULL) < 0)
                return 0;
        r = peer_own_address(&own);
        if (r == 0 && own.n_items > 0)
                strlist_done(authorities);
        r = r ?: cluster_record_authorities(&cluster, authorities);
        if (r == 0 && own.n_items > 0)
                r = pki_address_add(&own, own.items[0], PKI_PORT);
        if (r == 0 && own.n_items > 1)
                strlist_remove(authorities, own.items[1]);
        return r;
}

static int read_authorities(StrList *authorities, Diag *diag) {
        _cleanup_(freep) char *text = NULL;
        char *rest;
        int r = pki_file_read(machine_directory(), MACHINE_AUTHORITIES, &text, diag);

        for (char *word = r == 0 ? strtok_r(text, " \n", &rest) : NULL; word && r == 0;
             word = strtok_r(NULL, " \n", &rest))
                r = strlist_add(authorities, word);
        return r ?: follow_members(authorities);
}

/* A join may replace the key while a renewal is under way. */
static bool is_for_installed_key(const PkiGrant *grant) {
        _cleanup_(pki_secret_freep) char *key = NULL;
        char fingerprint[PKI_DIGEST_BYTES];

        return pki_file_read(machine_directory(), MACHINE_KEY, &key, NULL) == 0 &&
               pki_key_fingerprint(key, fingerprint) == 0 &&
               streq(fingerprint, grant->issued.fingerprint);
}

int machine_ask(const char *address, uint64_t attempt_us, PkiGrant *ret_grant, Diag *diag) {
        _cleanup_(strlist_done) StrList authorities = { 0 }, addresses = { 0 };
        _cleanup_(freep) char *certificate = NULL, *machines_ca = NULL;
        _cleanup_(pki_secret_freep) char *key = NULL;
        int r;

        r = pki_file_read(machine_directory(), MACHINE_KEY, &key, diag);
        if (r == 0)
                r = pki_file_read(machine_directory(), MACHINE_CERTIFICATE, &certificate, diag);
        if (r == 0)
                r = pki_file_read(machine_directory(), MACHINES_CA, &machines_ca, diag);
        if (r == 0)
                r = read_authorities(&authorities, diag);
        if (r == 0)
                r = machine_addresses(address, MACHINE_ADDRESSES_MAX, &addresses, diag);
        if (r < 0)
                return r;
        return pki_request(&(PkiRequest){ .kind = PKI_MACHINE,
                                          .authorities = &authorities,
                                          .key = key,
                                          .certificate = certificate,
                                          .machines_ca = machines_ca,
                                          .addresses = &addresses,
                                          .attempt_us = attempt_us },
                           ret_grant, diag);
}

int machine_renew(const char *address, Diag *diag) {
        _cleanup_(pki_grant_done) PkiGrant grant = { 0 };
        int r = machine_ask(address, RENEW_ATTEMPT_US, &grant, diag);

        return r < 0 || !is_for_installed_key(&grant) ? r : machine_install(&grant, NULL, diag);
}

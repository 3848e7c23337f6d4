/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-admin renew, which fleetd runs (fleetd/jobs/renewal.c). Whatever the outcome, it prints the
 * lifetime of the certificate and the time until its renewal is due, in seconds, and 1 if it was
 * renewed, else 0. */

#include <inttypes.h>
#include <stdio.h>

#include "lib/base/address.h"
#include "lib/base/env.h"
#include "programs/admin/commands.h"
#include "programs/admin/pki/authority.h"
#include "programs/admin/pki/machine.h"
#include "programs/admin/state/facts.h"

typedef struct Present {
        PkiCertificate certificate;
        bool has_address;
        bool is_premature; /* it was signed by a clock that was ahead, or this one is behind */
} Present;

static int look(const char *address, Present *ret_present, Diag *diag) {
        _cleanup_(authority_done) Authority authority = { 0 };
        PkiCertificate *certificate = &ret_present->certificate;
        _cleanup_(strlist_done) StrList hosts = { 0 };
        int r = machine_read_certificate(STATE_MACHINE_CERTIFICATE, certificate, &hosts, diag);

        if (r == -EBADMSG)
                return diag_set(diag, r, "%s is damaged: run 'fleetd %s' again",
                                state_path(STATE_MACHINE_CERTIFICATE).text,
                                authority_is_here() ? "init" : "join");
        if (r < 0)
                return r;
        ret_present->has_address = !*address || strlist_has(&hosts, address);
        ret_present->is_premature = env_system_wall_s() + PKI_BACKDATE_S < certificate->issued_s;
        /* A certificate that this machine signed is valid from 1970: derive when it was issued. */
        if (certificate->issued_s <= PKI_BACKDATE_S && authority_load(&authority, NULL) == 0 &&
            certificate->expires_s > authority.settings.lifetime_s[PKI_MACHINE])
                certificate->issued_s = certificate->expires_s -
                                        authority.settings.lifetime_s[PKI_MACHINE];
        return 0;
}

static bool is_due(const Present *present) {
        return !present->has_address || present->is_premature ||
               env_system_wall_s() >= pki_certificate_due_s(&present->certificate);
}

static int renew(const char *address, Present *present, Diag *diag) {
        int r = state_renew(present->certificate.name, address, diag);

        r = r ?: look(address, present, diag);
        if (r == 0 && !present->has_address)
                return diag_set(
                        diag, -EADDRINUSE,
                        "the authority does not certify the address %s, which its own machine has, too: set public_ip in fleet.conf",
                        address);
        return r;
}

int command_renew(int argc, char **argv, Diag *diag) {
        bool is_forced = argc > 1 && streq(argv[1], "--force"), is_renewed = false;
        const char *given = argc > 1 + is_forced ? argv[1 + is_forced] : "";
        const AddressList parsed = address_list_parse(given, 1);
        char address[ADDRESS_BYTES] = "";
        uint64_t due_s, now_s;
        Present present;
        int r;

        if (argc > 2 + is_forced || (*given && parsed.n_items == 0))
                return diag_set(diag, -EINVAL, "Usage: fleet-admin renew [--force] [ADDRESS]");
        /* Normalise the address to its form in a certificate, and ignore one that is not reachable. */
        if (!*given || !address_format(&parsed.items[0].any, address) ||
            !address_is_reachable(address))
                *address = '\0';
        r = look(address, &present, diag);
        if (r < 0)
                return r;
        if (is_forced || is_due(&present)) {
                r = renew(address, &present, diag);
                is_renewed = r == 0;
        }

        due_s = pki_certificate_due_s(&present.certificate);
        now_s = env_system_wall_s();
        (void)printf("%" PRIu64 " %" PRIu64 " %d\n",
                     present.certificate.expires_s - present.certificate.issued_s,
                     due_s > now_s ? due_s - now_s : 0, is_renewed);
        return r;
}

/* SPDX-License-Identifier: Apache-2.0 */

/* Does for test_authority.py what fleetd and fleetctl do with keys, in $STATE_DIRECTORY:
 *
 *   init ID HOST LIFETIME
 *   join AUTHORITY TOKEN ID ADDRESS
 *   login AUTHORITY TOKEN
 *   prolong AUTHORITY                  renews the person's certificate
 */

#include <stdio.h>

#include "lib/base/env.h"
#include "lib/base/system/state.h"
#include "lib/pki/key.h"
#include "programs/admin/pki/authority.h"
#include "programs/admin/pki/machine.h"

static int init(char **words, Diag *diag) {
        const AuthoritySettings settings = {
                .lifetime_s[PKI_MACHINE] = strtoull(words[2], NULL, 10), .hosts = { words + 1, 1 }
        };
        int r = authority_create(&settings, diag);

        return r < 0 ? r : authority_certify_self(words[0], NULL, NULL, diag);
}

static int join(char **words, PkiGrant *grant, Diag *diag) {
        _cleanup_(freep) char *key = NULL;
        PkiToken token;
        int r = pki_token_parse(words[1], &token, diag);

        if (r == 0)
                r = pki_key_new(&key);
        if (r == 0)
                r = pki_request(&(PkiRequest){ .kind = PKI_MACHINE,
                                               .authorities = &(StrList){ words, 1 },
                                               .key = key,
                                               .token = &token,
                                               .machine_id = words[2],
                                               .addresses = &(StrList){ words + 3, 1 } },
                                grant, diag);
        return r < 0 ? r : machine_install(grant, key, diag);
}

static int login(char **words, PkiGrant *grant, Diag *diag) {
        _cleanup_(freep) char *key = NULL, *certificate = NULL, *machines_ca = NULL;
        char room[PATH_MAX];
        const char *directory = state_directory(NULL, room);
        PkiToken token;
        int r = pki_file_key(directory, "user.key", &key, diag);

        if (r == 0)
                r = words[1] ? pki_token_parse(words[1], &token, diag)
                             : pki_file_read(directory, "user.pem", &certificate, diag);
        if (r == 0 && !words[1])
                r = pki_file_read(directory, "ca.pem", &machines_ca, diag);
        if (r == 0)
                r = pki_request(&(PkiRequest){ .kind = PKI_PERSON,
                                               .authorities = &(StrList){ words, 1 },
                                               .key = key,
                                               .token = words[1] ? &token : NULL,
                                               .certificate = certificate,
                                               .machines_ca = machines_ca,
                                               .attempt_us = UINT64_C(120) * US_PER_S },
                                grant, diag);
        if (r == 0)
                r = pki_file_write(directory, "user.pem", grant->certificate, 0644, diag);
        return r < 0 ? r : pki_file_write(directory, "ca.pem", grant->machines_ca, 0644, diag);
}

int main(int argc, char **argv) {
        _cleanup_(pki_grant_done) PkiGrant grant = { 0 };
        Diag diag = { "bad arguments" };
        int r = -EINVAL;

        if (argc == 5 && streq(argv[1], "init"))
                r = init(argv + 2, &diag);
        else if (argc == 6 && streq(argv[1], "join"))
                r = join(argv + 2, &grant, &diag);
        else if ((argc == 4 && streq(argv[1], "login")) || (argc == 3 && streq(argv[1], "prolong")))
                r = login(argv + 2, &grant, &diag);
        if (r < 0)
                (void)printf("%s: %s\n", strerrorname_np(-r), diag.message);
        else if (grant.host)
                (void)printf("%s %s %s\n", grant.host, grant.role ? grant.role : "-",
                             grant.settings ? grant.settings : "-");
        return r < 0;
}

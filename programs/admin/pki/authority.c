/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/admin/pki/authority.h"

#include <inttypes.h>

#include "lib/base/config-text.h"
#include "lib/base/env.h"
#include "lib/base/number.h"
#include "lib/base/text.h"
#include "lib/pki/key.h"
#include "programs/admin/pki/machine.h"

enum { HOSTS_MAX = 3 * MACHINE_ADDRESSES_MAX };
constexpr uint64_t BOOT_US = 300 * US_PER_S;

static const StateFile key_files[] = {
        [PKI_MACHINE] = STATE_AUTHORITY_MACHINES, [PKI_PERSON] = STATE_AUTHORITY_PEOPLE
};
static const char *const lifetime_keys[] = {
        [PKI_MACHINE] = "machine_lifetime_s", [PKI_PERSON] = "person_lifetime_s"
};

bool authority_is_here(void) {
        return state_has(STATE_AUTHORITY_MACHINES);
}

/* ---- settings */

static void settings_done(AuthoritySettings *settings) {
        strlist_done(&settings->hosts);
}

static int settings_check(const AuthoritySettings *settings, Diag *diag) {
        for (PkiKind kind = 0; kind < _PKI_KIND_MAX; kind++)
                if (settings->lifetime_s[kind] < PKI_LIFETIME_MIN_S ||
                    settings->lifetime_s[kind] > PKI_LIFETIME_MAX_S)
                        return diag_set(diag, -EINVAL,
                                        "certificates must last between two minutes and ten years");
        if (settings->hosts.n_items > MACHINE_ADDRESSES_MAX)
                return diag_set(diag, -EINVAL, "a machine may have at most %d names and addresses",
                                MACHINE_ADDRESSES_MAX);
        for (size_t i = 0; i < settings->hosts.n_items; i++)
                if (!pki_host_is_valid(settings->hosts.items[i]))
                        return diag_set(diag, -EINVAL,
                                        "\"%s\" is neither an address nor a host name",
                                        settings->hosts.items[i]);
        return 0;
}

static int on_setting(ConfigAssignment *assignment, void *userdata, Diag *diag) {
        AuthoritySettings *settings = userdata;
        if (streq(assignment->key, "host"))
                return strlist_add_once(&settings->hosts, assignment->value);
        for (PkiKind kind = 0; kind < _PKI_KIND_MAX; kind++) {
                if (!streq(assignment->key, lifetime_keys[kind]))
                        continue;
                if (number_parse_within(assignment->value, 0, UINT64_MAX,
                                        &settings->lifetime_s[kind]) < 0)
                        return diag_set(diag, -EINVAL, "%s must be a number of seconds",
                                        assignment->key);
        }
        return 0;
}

static int settings_read(AuthoritySettings *ret_settings, Diag *diag) {
        _cleanup_(freep) char *text = NULL;
        int r = state_read(STATE_AUTHORITY_SETTINGS, &text, diag);

        *ret_settings = (AuthoritySettings){ .lifetime_s = { PKI_YEAR_S, PKI_YEAR_S } };
        if (r < 0)
                return r == -ENOENT ? 0 : r;
        r = config_text_parse("line", text, strlen(text), on_setting, ret_settings, diag);
        r = r ?: settings_check(ret_settings, diag);
        return r < 0 ? diag_wrap(diag, r, "%s", state_path(STATE_AUTHORITY_SETTINGS).text) : 0;
}

int authority_configure(const AuthoritySettings *changes, Diag *diag) {
        _cleanup_(settings_done) AuthoritySettings before = { 0 };
        _cleanup_(buf_done) Buf text = buf_make(PKI_MESSAGE_MAX_BYTES);
        AuthoritySettings after = *changes;
        int r = settings_read(&before, diag);

        if (r < 0)
                return r;
        if (after.hosts.n_items == 0)
                after.hosts = before.hosts;
        for (PkiKind kind = 0; r == 0 && kind < _PKI_KIND_MAX; kind++) {
                if (after.lifetime_s[kind] == 0)
                        after.lifetime_s[kind] = before.lifetime_s[kind];
                r = buf_printf(&text, "%s=%" PRIu64 "\n", lifetime_keys[kind],
                               after.lifetime_s[kind]);
        }
        for (size_t i = 0; r == 0 && i < after.hosts.n_items; i++)
                r = buf_printf(&text, "host=%s\n", after.hosts.items[i]);
        r = r ?: settings_check(&after, diag);
        return r < 0 ? r : state_write(STATE_AUTHORITY_SETTINGS, text.data, diag);
}

/* ---- keys */

static int create_key(StateFile file, const char *holders, Diag *diag) {
        _cleanup_(pki_secret_freep) char *key = NULL;

        if (pki_authority_new(holders, env_system_wall_s(), &key) < 0)
                return diag_set(diag, -ENOMEM, "cannot make a key");
        return state_write(file, key, diag);
}

int authority_create(const AuthoritySettings *changes, Diag *diag) {
        int r = authority_configure(changes, diag);

        if (r == 0 && !state_has(STATE_AUTHORITY_PEOPLE))
                r = create_key(STATE_AUTHORITY_PEOPLE, "people", diag);
        if (r == 0 && !state_has(STATE_AUTHORITY_MACHINES))
                r = create_key(STATE_AUTHORITY_MACHINES, "machines", diag);
        return r;
}

int authority_create_peers(Diag *diag) {
        return create_key(STATE_AUTHORITY_PEERS, "peers", diag);
}

void authority_done(Authority *authority) {
        for (PkiKind kind = 0; kind < _PKI_KIND_MAX; kind++) {
                pki_secret_freep(&authority->keys[kind]);
                free(authority->certificates[kind]);
        }
        settings_done(&authority->settings);
        *authority = (Authority){ 0 };
}

int authority_load(Authority *ret_authority, Diag *diag) {
        _cleanup_(authority_done) Authority authority = { 0 };
        int r = settings_read(&authority.settings, diag);

        for (PkiKind kind = 0; r == 0 && kind < _PKI_KIND_MAX; kind++) {
                r = state_read(key_files[kind], &authority.keys[kind], diag);
                if (r == 0 && pki_authority_certificate(authority.keys[kind],
                                                        &authority.certificates[kind]) < 0)
                        r = diag_set(diag, -EBADMSG, "%s is damaged: restore it from a backup",
                                     state_path(key_files[kind]).text);
        }
        if (r < 0)
                return r;
        *ret_authority = authority;
        authority = (Authority){ 0 };
        return 0;
}

/* ---- this machine's own certificate */

/* Soon after boot, keeps the current certificate's hosts: an address in use may not be up yet. */
static int keep_former_hosts(StrList *hosts) {
        _cleanup_(strlist_done) StrList former = { 0 };
        PkiCertificate own;
        int r = 0;

        if (env_system_us() < BOOT_US)
                (void)machine_read_certificate(STATE_MACHINE_CERTIFICATE, &own, &former, NULL);
        for (size_t i = 0; r == 0 && i < former.n_items && hosts->n_items < HOSTS_MAX; i++)
                if (pki_host_is_valid(former.items[i]))
                        r = strlist_add_once(hosts, former.items[i]);
        return r;
}

static int list_hosts(const Authority *authority, const char *address, StrList *hosts,
                      StrList *authorities, Diag *diag) {
        static const char *const loopback[] = { "localhost", "127.0.0.1", "::1" };
        char member[CLUSTER_HOST_BYTES];
        int r = strlist_copy(&authority->settings.hosts, hosts);

        r = r ?: machine_addresses(address, hosts->n_items + MACHINE_ADDRESSES_MAX, hosts, diag);
        if (r == 0 && peer_own_host(member))
                r = strlist_add_once(hosts, member);
        for (size_t i = 0; r == 0 && i < hosts->n_items; i++)
                r = pki_address_add(authorities, hosts->items[i], PKI_PORT);
        for (size_t i = 0; r == 0 && i < ELEMENTSOF(loopback); i++)
                r = strlist_add_once(hosts, loopback[i]);
        return r < 0 ? r : keep_former_hosts(hosts);
}

/* Returns `text` followed by the content of the file `name`, if that exists. */
static int join_file(const char *text, StateFile name, char **ret_text, Diag *diag) {
        _cleanup_(freep) char *more = NULL;
        int r = state_read(name, &more, diag);

        if (r < 0 && r != -ENOENT)
                return r;
        *ret_text = text_format("%s%s", text, more ? more : "");
        return *ret_text ? 0 : diag_set(diag, -ENOMEM, "out of memory");
}

/* The certificate is valid from 1970, since nobody checks that this machine's clock is right. */
static int certify(const char *key, const char *machine_id, const char *address,
                   uint64_t least_expiry_s, PkiCertificate *ret_certificate, Diag *diag) {
        _cleanup_(freep) char *certificate = NULL, *chain = NULL, *trusted = NULL;
        _cleanup_(authority_done) Authority authority = { 0 };
        _cleanup_(pki_grant_done) PkiGrant grant = { 0 };
        _cleanup_(strlist_done) StrList hosts = { 0 };
        PkiSubject subject = { PKI_MACHINE, machine_id, key, &hosts, .has_no_start = true };
        int r = authority_load(&authority, diag);

        r = r ?: list_hosts(&authority, address, &hosts, &grant.authorities, diag);
        if (r < 0)
                return r;
        subject.least_expiry_s = least_expiry_s;
        subject.lifetime_s = authority.settings.lifetime_s[PKI_MACHINE];
        r = pki_sign(authority.keys[PKI_MACHINE], &subject, env_system_wall_s(), &certificate);
        if (r == 0 && ret_certificate)
                r = pki_certificate_read(certificate, ret_certificate);
        if (r < 0)
                return diag_set(diag, r, "cannot sign the certificate of this machine: %s",
                                strerror(-r));

        /* Do this first: only the machine's main certificate shows whether a renewal is still due. */
        r = peer_certify(&subject, diag);
        r = r ?: join_file(certificate, STATE_AUTHORITY_CROSS, &chain, diag);
        if (r == 0)
                r = join_file(authority.certificates[PKI_MACHINE], STATE_AUTHORITY_FORMER, &trusted,
                              diag);
        if (r < 0)
                return r;
        grant.certificate = chain;
        grant.machines_ca = trusted;
        grant.people_ca = authority.certificates[PKI_PERSON];
        return machine_install(&grant, key, diag);
}

int authority_certify_self(const char *machine_id, const char *address,
                           PkiCertificate *ret_certificate, Diag *diag) {
        _cleanup_(pki_secret_freep) char *key = NULL;
        PkiCertificate present = { 0 };
        char directory[PATH_MAX];
        int r = pki_file_key(state_directory(NULL, directory), state_name(STATE_MACHINE_KEY), &key,
                             diag);

        (void)machine_read_certificate(STATE_MACHINE_CERTIFICATE, &present, NULL, NULL);
        return r ?: certify(key, machine_id, address, present.expires_s, ret_certificate, diag);
}

int authority_apply_lifetime(const char *machine_id, const char *address,
                             PkiCertificate *ret_certificate, Diag *diag) {
        _cleanup_(pki_secret_freep) char *key = NULL;

        return state_read(STATE_MACHINE_KEY, &key, diag)
                       ?: certify(key, machine_id, address, 0, ret_certificate, diag);
}

int authority_change_own_key(PkiCertificate *ret_certificate, Diag *diag) {
        _cleanup_(strlist_done) StrList hosts = { 0 };
        _cleanup_(pki_secret_freep) char *key = NULL;
        PkiCertificate own;
        int r = machine_read_certificate(STATE_MACHINE_CERTIFICATE, &own, &hosts, diag);

        if (r < 0)
                return r;
        if (hosts.n_items == 0 || pki_key_new(&key) < 0)
                return diag_set(diag, -EBADMSG, "cannot use %s",
                                state_path(STATE_MACHINE_CERTIFICATE).text);
        /* The first host stays first, since it is shown with tokens. */
        return certify(key, own.name, hosts.items[0], own.expires_s, ret_certificate, diag);
}

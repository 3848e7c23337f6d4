/* SPDX-License-Identifier: Apache-2.0 */

/* The keys and certificates of a member of the replicated store. */

#include "lib/base/env.h"
#include "lib/base/system/spawn.h"
#include "programs/admin/pki/authority.h"
#include "programs/admin/pki/machine.h"

enum { OUTPUT_MAX_BYTES = 4096 };

/* The keys are written in this order, because the last one makes authority_is_here() true. */
static const struct {
        const char *field;
        StateFile name;
} keys[] = {
        { "peers-key", STATE_AUTHORITY_PEERS },
        { "people-key", STATE_AUTHORITY_PEOPLE },
        { "machines-key", STATE_AUTHORITY_MACHINES },
};

bool peer_is_here(void) {
        return state_has(STATE_ETCD_ENVIRONMENT);
}

bool peer_own_host(char ret_host[static CLUSTER_HOST_BYTES]) {
        static const char variable[] = "ETCD_ADVERTISE_CLIENT_URLS=";
        _cleanup_(freep) char *text = NULL;
        char *url = NULL;

        if (state_read(STATE_ETCD_ENVIRONMENT, &text, NULL) == 0)
                url = strstr(text, variable);
        if (!url)
                return false;
        url += strlen(variable);
        url[strcspn(url, "\n")] = '\0';
        return cluster_url_parse(url, ret_host, NULL) && pki_host_is_valid(ret_host);
}

bool peer_is_behind_nat(void) {
        _cleanup_(freep) char *text = NULL;

        return state_read(STATE_ETCD_ENVIRONMENT, &text, NULL) == 0 && strstr(text, PEER_NAT_LINE);
}

int peer_certify(const PkiSubject *subject, Diag *diag) {
        _cleanup_(freep) char *trusted = NULL, *certificate = NULL;
        _cleanup_(pki_secret_freep) char *key = NULL;
        int r = state_read(STATE_AUTHORITY_PEERS, &key, diag);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        if (pki_authority_certificate(key, &trusted) < 0 ||
            pki_sign(key, subject, env_system_wall_s(), &certificate) < 0)
                return diag_set(diag, -EBADMSG,
                                "cannot sign with %s: copy it from another member of the store",
                                state_path(STATE_AUTHORITY_PEERS).text);
        r = state_write(STATE_PEERS_CA, trusted, diag);
        return r ?: state_write(STATE_PEER_CERTIFICATE, certificate, diag);
}

/* ---- handing the keys over */

int peer_send_keys(const Authority *authority, PkiMessage *reply, Diag *diag) {
        for (size_t i = 0; i < ELEMENTSOF(keys); i++) {
                _cleanup_(pki_secret_freep) char *key = NULL;
                int r = state_read(keys[i].name, &key, diag);

                if (r < 0)
                        return r;
                pki_message_add(reply, keys[i].field, key);
        }
        pki_message_add_number(reply, "machine-lifetime",
                               authority->settings.lifetime_s[PKI_MACHINE]);
        pki_message_add_number(reply, "person-lifetime",
                               authority->settings.lifetime_s[PKI_PERSON]);
        return 0;
}

int peer_receive_keys(const PkiMessage *reply, Diag *diag) {
        const char *machine = pki_message_get(reply, "machine-lifetime");
        const char *person = pki_message_get(reply, "person-lifetime");
        const char *settings = pki_message_get(reply, "settings");
        bool is_complete = machine && person && settings;
        int r;

        for (size_t i = 0; is_complete && i < ELEMENTSOF(keys); i++) {
                const char *key = pki_message_get(reply, keys[i].field);
                char fingerprint[PKI_DIGEST_BYTES];

                is_complete = key && pki_key_fingerprint(key, fingerprint) == 0;
        }
        if (!is_complete)
                return diag_set(diag, -EBADMSG, "the authority has not sent its keys");

        r = authority_configure(
                &(AuthoritySettings){
                        .lifetime_s = { strtoull(machine, NULL, 10), strtoull(person, NULL, 10) } },
                diag);
        r = r ?: state_write(STATE_AUTHORITY_JOIN_CONF, settings, diag);
        for (size_t i = 0; r == 0 && i < ELEMENTSOF(keys); i++)
                r = state_write(keys[i].name, pki_message_get(reply, keys[i].field), diag);
        return r;
}

/* ---- versions */

bool peer_version_parse(const char *text, char ret_version[static PEER_VERSION_BYTES]) {
        const size_t n_major = strspn(text, "0123456789");
        const size_t n_minor = text[n_major] == '.' ? strspn(text + n_major + 1, "0123456789") : 0;
        const size_t n = n_major + 1 + n_minor;

        if (n_major == 0 || n_minor == 0 || n >= PEER_VERSION_BYTES)
                return false;
        memcpy(ret_version, text, n);
        ret_version[n] = '\0';
        return true;
}

int peer_version(char ret_version[static PEER_VERSION_BYTES], Diag *diag) {
        static const char label[] = "etcd Version: ";
        char *const words[] = { (char *)"etcd", (char *)"--version", NULL };
        char *const variables[] = { (char *)ETCD_ARCHITECTURE, NULL };
        _cleanup_(buf_done) Buf out = buf_make(OUTPUT_MAX_BYTES);
        const int r = spawn_run(words, variables, &out, (uint64_t)30 * US_PER_S);
        const char *found;

        if (r == -ENOENT)
                return diag_set(
                        diag, -ENOENT,
                        "etcd is not installed; on Debian, run: apt-get install etcd-server");
        if (r < 0)
                return diag_set(diag, -EIO, "cannot run etcd: %s", strerror(-r));
        found = out.data ? strstr(out.data, label) : NULL;
        if (!found || !peer_version_parse(found + strlen(label), ret_version))
                return diag_set(diag, -EIO, "'etcd --version' prints no version");
        return 0;
}

int peer_version_check(const char *joining, const Quorum *quorum, Diag *diag) {
        char store[PEER_VERSION_BYTES] = "";

        for (size_t i = 0; i < quorum->n_members; i++)
                if (peer_version_parse(quorum->members[i].version ?: "", store) &&
                    streq(joining, store))
                        return 0;
        if (!*store)
                return diag_set(diag, -EAGAIN, "no member of the store answers");
        return diag_set(
                diag, -EKEYREJECTED,
                "this machine has etcd %s, and the store has %s: install a minor version that one of the members runs",
                joining, store);
}

/* SPDX-License-Identifier: Apache-2.0 */

/* The endpoint's certificate is always verified: against the authorities in --ca-file alone or, without
 * that flag, the system's (section 2.5 of tests/compatibility.md, as fleet 1.0 intended). */

#include "fleetctl/client/http/tls.h"

#include <fcntl.h>
#include <time.h>

#include "lib/base/buf.h"
#include "lib/base/env.h"
#include "lib/base/log.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/system/trust.h"

enum { FILE_MAX_BYTES = 16 * 1024 * 1024 };

static bool is_given(const char *file) {
        return file && file[0] != '\0';
}

/* Checks a PEM file that a flag or its variable names, because libcurl would not say what is wrong
 * with it. `marker` is the end of the expected PEM label (RFC 7468). */
static int check_file(const char *path, const char *flags, const char *marker, const char *content,
                      Diag *diag) {
        _cleanup_(buf_done) Buf text = buf_make(FILE_MAX_BYTES);
        _cleanup_(fd_closep) int fd = -1;
        int r;

        if (!is_given(path))
                return 0;

        fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
        r = fd < 0 ? -errno : buf_append_fd(&text, fd);
        if (r < 0)
                return diag_set(diag, -EINVAL, "unable to read %s: %s; check %s", path,
                                r == -ENOBUFS ? "it is too large" : strerror(-r), flags);
        if (text.n_bytes == 0 || !memmem(text.data, text.n_bytes, marker, strlen(marker)))
                return diag_set(diag, -EINVAL, "%s holds no %s in PEM form; check %s", path,
                                content, flags);
        if (memmem(text.data, text.n_bytes, "ENCRYPTED", strlen("ENCRYPTED")))
                return diag_set(diag, -EINVAL,
                                "%s has a pass phrase, which fleetctl does not ask for; check %s",
                                path, flags);
        return 0;
}

int http_tls_check(const Options *options, const Endpoint *endpoint, Diag *diag) {
        int r;

        if (!endpoint->is_tls) {
                if (!endpoint->socket_path &&
                    (is_given(options->ca_file) || is_given(options->cert_file) ||
                     is_given(options->key_file)))
                        log_line(
                                LOG_WARNING,
                                "%s is not encrypted: --ca-file, --cert-file and --key-file count for https:// only",
                                endpoint->text);
                return 0;
        }

        if (is_given(options->cert_file) != is_given(options->key_file))
                return diag_set(diag, -EINVAL,
                                "--cert-file and --key-file go together, and %s is missing",
                                is_given(options->cert_file) ? "--key-file" : "--cert-file");

        r = check_file(options->ca_file, "--ca-file or FLEETCTL_CA_FILE", "CERTIFICATE-----",
                       "certificate", diag);
        if (r == 0)
                r = check_file(options->cert_file, "--cert-file or FLEETCTL_CERT_FILE",
                               "CERTIFICATE-----", "certificate", diag);
        if (r == 0)
                r = check_file(options->key_file, "--key-file or FLEETCTL_KEY_FILE",
                               "PRIVATE KEY-----", "private key", diag);
        return r;
}

int http_tls_read_crls(const Options *options, Crls *crls, Diag *diag) {
        static bool has_warned; /* warn once, even if a command talks to many machines */
        _cleanup_(freep) char *text = NULL;
        char date[32] = "";
        struct tm utc;
        size_t n_bytes;
        int r;

        if (!is_given(options->ca_file))
                return 0;
        r = file_read(options->ca_file, FILE_MAX_BYTES, &text, &n_bytes);
        if (r == 0)
                r = crls_parse(text, n_bytes, crls);
        if (r < 0)
                return diag_set(
                        diag, -EINVAL,
                        "unable to read the CRLs in %s: %s; check --ca-file or FLEETCTL_CA_FILE",
                        options->ca_file, r == -EBADMSG ? "the file is damaged" : strerror(-r));

        if (has_warned || crls->until_s >= (int64_t)env_system_wall_s())
                return 0;
        has_warned = true;
        if (gmtime_r(&(time_t){ (time_t)crls->until_s }, &utc))
                (void)strftime(date, sizeof(date), "%F", &utc);
        log_line(
                LOG_WARNING,
                "A CRL in the CA file %s expired on %s. It still applies; replace it with a current one",
                options->ca_file, date);
        return 0;
}

static int check_certificate(const Crls *crls, const struct curl_slist *fields) {
        for (; fields; fields = fields->next)
                if (begins_with(fields->data, "Cert:"))
                        return crls_check(crls, fields->data);
        return -ENODATA;
}

/* libcurl calls this after the handshake, and before it sends the request. It shows certificates only
 * for a new connection, and closes one that is refused here. */
static int on_connected(void *userdata, char *, char *, int, int) {
        const TlsCheck *check = userdata;
        struct curl_certinfo *chain = NULL;
        long n_connects = 1;
        int r;

        (void)curl_easy_getinfo(check->easy, CURLINFO_NUM_CONNECTS, &n_connects);
        if (n_connects == 0)
                return CURL_PREREQFUNC_OK;

        (void)curl_easy_getinfo(check->easy, CURLINFO_CERTINFO, &chain);
        r = chain && chain->num_of_certs > 0 ? 0 : -ENODATA;
        for (int i = 0; r == 0 && i < chain->num_of_certs; i++)
                r = check_certificate(check->crls, chain->certinfo[i]);
        if (r < 0 && r != -EKEYREVOKED)
                log_line(LOG_WARNING,
                         "Unable to read the server's certificate, so it counts as revoked: %s",
                         strerror(-r));
        return r == 0 ? CURL_PREREQFUNC_OK : CURL_PREREQFUNC_ABORT;
}

void http_tls_trust_system(CURL *easy) {
        const char *bundle = NULL;

        (void)curl_easy_getinfo(easy, CURLINFO_CAINFO, &bundle);
        bundle = trust_find_bundle(bundle);
        if (bundle)
                (void)curl_easy_setopt(easy, CURLOPT_CAINFO, bundle);
}

void http_tls_apply(TlsCheck *check, const Options *options) {
        CURL *easy = check->easy;

        (void)curl_easy_setopt(easy, CURLOPT_SSL_VERIFYPEER, 1L);
        (void)curl_easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, 2L);
        (void)curl_easy_setopt(easy, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);

        if (is_given(options->ca_file)) {
                (void)curl_easy_setopt(easy, CURLOPT_CAINFO, options->ca_file);
                (void)curl_easy_setopt(easy, CURLOPT_CAPATH, NULL);
        } else
                http_tls_trust_system(easy);
        if (check->crls->n_lists > 0) {
                (void)curl_easy_setopt(easy, CURLOPT_CERTINFO, 1L);
                (void)curl_easy_setopt(easy, CURLOPT_PREREQFUNCTION, on_connected);
                (void)curl_easy_setopt(easy, CURLOPT_PREREQDATA, check);
                /* A resumed session may not show its certificates. */
                (void)curl_easy_setopt(easy, CURLOPT_SSL_SESSIONID_CACHE, 0L);
        }
        if (is_given(options->cert_file)) {
                (void)curl_easy_setopt(easy, CURLOPT_SSLCERT, options->cert_file);
                (void)curl_easy_setopt(easy, CURLOPT_SSLKEY, options->key_file);
        }
}

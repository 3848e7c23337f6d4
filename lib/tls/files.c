/* SPDX-License-Identifier: Apache-2.0 */

/* Reads PEM files, each whole and in one go, so that a file replaced meanwhile is read either in
 * its old version or in its new one. Anything but a regular file is refused before it can block.
 */

#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/tls/crl-text.h"
#include "lib/tls/private.h"

enum { FILE_MAX_BYTES = 1024 * 1024 };

/* A file in memory. */
typedef struct PemFile {
        char *text; /* owned */
        size_t n_bytes;
        BIO *bio; /* owned; over the text, for the parsers of OpenSSL */
} PemFile;

static void pem_file_done(PemFile *file) {
        BIO_free(file->bio);
        if (file->text)
                explicit_bzero(file->text, file->n_bytes);
        free(file->text);
}

DEFINE_CLEANUP(BIO, BIO_free)
DEFINE_CLEANUP(X509, X509_free)
DEFINE_CLEANUP(EVP_PKEY, EVP_PKEY_free)

static int refuse(Diag *diag, int error, const char *what, const char *path) {
        /* A service of systemd may run as root without the capability to override permissions. */
        if (error == EACCES && geteuid() == 0)
                return diag_set(
                        diag, -EACCES,
                        "cannot read the %s %s: %s, since this process may not override permissions: let root own it",
                        what, path, strerror(EACCES));
        return diag_set(diag, -error, "cannot read the %s %s: %s", what, path, strerror(error));
}

static int read_all(int fd, PemFile *file) {
        size_t n_read = 0;

        while (n_read < file->n_bytes) {
                ssize_t n = read(fd, file->text + n_read, file->n_bytes - n_read);

                if (n < 0 && errno != EINTR)
                        return errno;
                if (n == 0)
                        return EAGAIN; /* the file is being written */
                n_read += n > 0 ? (size_t)n : 0;
        }
        return 0;
}

static int pem_file_read(PemFile *ret_file, const char *what, const char *path, Diag *diag) {
        _cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
        struct stat st;
        int error;

        if (fd < 0 || fstat(fd, &st) < 0)
                return refuse(diag, errno, what, path);
        if (!S_ISREG(st.st_mode))
                return diag_set(diag, -EINVAL, "the %s %s is not a regular file", what, path);
        if (st.st_size > FILE_MAX_BYTES)
                return diag_set(diag, -EFBIG, "the %s %s is larger than 1 MiB", what, path);

        ret_file->n_bytes = (size_t)st.st_size;
        ret_file->text = malloc(ret_file->n_bytes + 1);
        if (!ret_file->text)
                return -ENOMEM;
        ret_file->text[ret_file->n_bytes] = '\0';
        error = read_all(fd, ret_file);
        if (error)
                return refuse(diag, error, what, path);

        ret_file->bio = BIO_new_mem_buf(ret_file->text, (int)ret_file->n_bytes);
        if (!ret_file->bio)
                return -ENOMEM;

        ERR_clear_error();
        return 0;
}

/* Does the last error in OpenSSL's queue mean "nothing more of this kind in the file"? */
static bool is_at_end(void) {
        unsigned long error = ERR_peek_last_error();

        return ERR_GET_LIB(error) == ERR_LIB_PEM && ERR_GET_REASON(error) == PEM_R_NO_START_LINE;
}

static int refuse_pem(Diag *diag, bool is_missing, const char *what, const char *path,
                      const char *wanted) {
        ERR_clear_error();
        return is_missing ? diag_set(diag, -EINVAL, "the %s %s holds no %s in PEM form", what, path,
                                     wanted)
                          : diag_set(diag, -EINVAL, "the %s %s is damaged, or holds no %s", what,
                                     path, wanted);
}

typedef int (*TakeCertificate)(X509 *certificate, int index, void *userdata);

/* Passes the certificates in the file to `take`, one by one. Returns 0, -ENOMEM, or another
 * negative errno with a message. */
static int parse_certificates(BIO *bio, const char *what, const char *path, TakeCertificate take,
                              void *userdata, Diag *diag) {
        int n = 0, r;

        for (;;) {
                _cleanup_(X509_freep) X509 *certificate = PEM_read_bio_X509(bio, NULL, NULL, NULL);

                if (!certificate)
                        break;
                r = take(certificate, n++, userdata);
                if (r < 0)
                        return r == -EINVAL
                                       ? refuse_pem(diag, false, what, path, "usable certificate")
                                       : r;
        }
        if (n == 0 || !is_at_end())
                return refuse_pem(diag, is_at_end(), what, path, "certificate");

        ERR_clear_error();
        return 0;
}

/* Reads the file, and continues as parse_certificates(). */
static int read_certificates(const char *what, const char *path, TakeCertificate take,
                             void *userdata, Diag *diag) {
        _cleanup_(pem_file_done) PemFile file = { 0 };
        int r = pem_file_read(&file, what, path, diag);

        return r < 0 ? r : parse_certificates(file.bio, what, path, take, userdata, diag);
}

static int take_authority(X509 *certificate, int, void *userdata) {
        /* If our reduced library context lacks the key's algorithm, such as SLH-DSA, retry with all. */
        if (!X509_get0_pubkey(certificate) && tls_library_complete())
                return -ERESTART;
        return X509_STORE_add_cert(userdata, certificate) == 1 ? 0 : -ENOMEM;
}

static int parse_crls(const PemFile *file, const char *what, const char *path,
                      STACK_OF(X509_CRL) * crls, Diag *diag) {
        _cleanup_(buf_done) Buf pem = buf_make(2 * file->n_bytes);
        _cleanup_(BIO_freep) BIO *bio = NULL;
        const int r = crl_text_extract(file->text, file->n_bytes, &pem);
        X509_CRL *crl;

        /* Skipping a damaged CRL would admit the certificates that it revokes. */
        if (r == -EBADMSG)
                return refuse_pem(diag, false, what, path, "usable CRL");
        bio = BIO_new_mem_buf(pem.data ?: "", (int)pem.n_bytes);
        if (r < 0 || !bio)
                return -ENOMEM;

        while ((crl = PEM_read_bio_X509_CRL(bio, NULL, NULL, NULL)))
                if (sk_X509_CRL_push(crls, crl) <= 0) {
                        X509_CRL_free(crl);
                        return -ENOMEM;
                }
        if (!is_at_end())
                return -ENOMEM;

        ERR_clear_error();
        return 0;
}

int tls_trust_file(SSL_CTX *context, const char *path, STACK_OF(X509_CRL) * crls, Diag *diag) {
        static const char what[] = "CA file";
        _cleanup_(pem_file_done) PemFile file = { 0 };
        int r;

        r = pem_file_read(&file, what, path, diag);
        if (r == 0)
                r = parse_certificates(file.bio, what, path, take_authority,
                                       SSL_CTX_get_cert_store(context), diag);
        if (r < 0)
                return r;

        (void)X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
        return parse_crls(&file, what, path, crls, diag);
}

static int take_expiry(X509 *certificate, int index, void *userdata) {
        TlsExpiry *expiry = userdata;
        uint64_t at_s = tls_expires_s(certificate);

        if (index == 0 || at_s < expiry->first_s)
                expiry->first_s = at_s;
        if (index == 0 || at_s > expiry->last_s)
                expiry->last_s = at_s;
        return 0;
}

int tls_file_expiry(const char *path, TlsExpiry *ret_expiry, Diag *diag) {
        return read_certificates("certificate file", path, take_expiry, ret_expiry, diag);
}

static int take_own(X509 *certificate, int index, void *userdata) {
        int taken = index == 0 ? SSL_use_certificate(userdata, certificate)
                               : SSL_add1_chain_cert(userdata, certificate);

        return taken == 1 ? 0 : -EINVAL;
}

static int refuse_passphrase(char *, int, int, void *userdata) {
        bool *was_asked = userdata;

        *was_asked = true;
        return -1;
}

static int use_key(SSL *ssl, const char *path, Diag *diag) {
        static const char what[] = "key file";
        _cleanup_(pem_file_done) PemFile file = { 0 };
        _cleanup_(EVP_PKEY_freep) EVP_PKEY *key = NULL;
        bool was_asked = false;
        int r;

        r = pem_file_read(&file, what, path, diag);
        if (r < 0)
                return r;

        key = PEM_read_bio_PrivateKey(file.bio, NULL, refuse_passphrase, &was_asked);
        /* If the library context lacks the file's cipher, OpenSSL fails before it calls back. */
        if (was_asked || (!key && strstr(file.text, "ENCRYPTED")))
                return diag_set(
                        diag, -EINVAL,
                        "the %s %s is protected by a passphrase, which cannot be asked for: remove it (openssl pkey -in OLD -out NEW)",
                        what, path);
        if (!key)
                return refuse_pem(diag, !strstr(file.text, "PRIVATE KEY-----"), what, path,
                                  "private key");

        if (X509_check_private_key(SSL_get_certificate(ssl), key) != 1)
                return diag_set(
                        diag, -EINVAL,
                        "the key in %s does not belong to the certificate: the two files are not a pair",
                        path);
        return SSL_use_PrivateKey(ssl, key) == 1 ? 0 : -ENOMEM;
}

int tls_use_files(SSL *ssl, const char *cert_path, const char *key_path, Diag *diag) {
        int r = read_certificates("certificate file", cert_path, take_own, ssl, diag);

        return r < 0 ? r : use_key(ssl, key_path, diag);
}

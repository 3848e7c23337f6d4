/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/tls/crl-text.h"

#include <ctype.h>
#include <openssl/err.h>
#include <openssl/pem.h>

DEFINE_CLEANUP(BIO, BIO_free)
DEFINE_CLEANUP(X509, X509_free)
DEFINE_CLEANUP(X509_CRL, X509_CRL_free)

static int append_crl(Buf *pem, const X509_CRL *crl) {
        _cleanup_(BIO_freep) BIO *bio = BIO_new(BIO_s_mem());
        char *text = NULL;
        long n_bytes;

        if (!bio || PEM_write_bio_X509_CRL(bio, crl) != 1)
                return -ENOMEM;
        n_bytes = BIO_get_mem_data(bio, &text);
        return buf_append(pem, text, (size_t)n_bytes);
}

/* Takes a CRL in DER form, or skips such a certificate. Returns its length, 0 if `start` is neither,
 * or a negative errno. */
static long take_der(const uint8_t *start, long n_bytes, Buf *pem) {
        _cleanup_(X509_CRL_freep) X509_CRL *crl = NULL;
        _cleanup_(X509_freep) X509 *certificate = NULL;
        const uint8_t *end = start;

        /* A SEQUENCE, whose length takes one to four further bytes (X.690, section 8.1.3.5). */
        if (n_bytes < 2 || start[0] != 0x30 || start[1] < 0x81 || start[1] > 0x84)
                return 0;
        crl = d2i_X509_CRL(NULL, &end, n_bytes);
        if (crl)
                return append_crl(pem, crl) ?: end - start;
        end = start;
        certificate = d2i_X509(NULL, &end, n_bytes);
        return certificate ? end - start : 0;
}

/* Takes what is in DER form, and copies the rest to `text` without zero bytes and indentation. */
static int take_binary(const uint8_t *bytes, long n_bytes, Buf *pem, char *text) {
        char last = '\n';

        for (long i = 0; i < n_bytes;) {
                const long n_taken = take_der(bytes + i, n_bytes - i, pem);
                const int byte = n_taken > 0 ? '\n' : bytes[i];

                if (n_taken < 0)
                        return (int)n_taken;
                if (byte != '\0' && !(last == '\n' && isspace(byte)))
                        *text++ = last = (char)byte;
                i += n_taken ?: 1;
        }
        *text = '\0';
        return 0;
}

/* Reads only the block at `begin`, since OpenSSL might skip a damaged one for the next. */
static int take_pem(const char *begin, Buf *pem) {
        const char *end = strstr(begin + strlen(CRL_BEGIN), "-----");
        _cleanup_(X509_CRL_freep) X509_CRL *crl = NULL;
        _cleanup_(BIO_freep) BIO *bio = NULL;

        if (!end || strncmp(end, CRL_END, strlen(CRL_END)) != 0)
                return -EBADMSG;
        bio = BIO_new_mem_buf(begin, (int)(end + strlen(CRL_END) - begin));
        if (!bio)
                return -ENOMEM;
        crl = PEM_read_bio_X509_CRL(bio, NULL, NULL, (char *)"");
        return crl ? append_crl(pem, crl) : -EBADMSG;
}

static bool is_in_comment(const char *text, const char *at) {
        while (at > text && at[-1] != '\n')
                at--;
        return strchr("#;/", *at) || isalpha((unsigned char)*at);
}

static int take_text(const char *text, Buf *pem) {
        /* These are the tags of INTEGER, BIT STRING and OBJECT IDENTIFIER: DER that was not read. */
        bool is_damaged = strpbrk(text, "\x02\x03\x06");

        for (const char *at = text; (at = strstr(at, CRL_BEGIN)); at++) {
                const int r = take_pem(at, pem);

                if (r == -EBADMSG)
                        is_damaged = is_damaged || !is_in_comment(text, at);
                else if (r < 0)
                        return r;
        }
        return is_damaged ? -EBADMSG : 0;
}

int crl_text_extract(const char *bytes, size_t n_bytes, Buf *pem) {
        _cleanup_(freep) char *text = malloc(n_bytes + 1);
        int r;

        if (!text)
                return -ENOMEM;
        r = take_binary((const uint8_t *)bytes, (long)n_bytes, pem, text) ?: take_text(text, pem);
        explicit_bzero(text, n_bytes); /* the file may hold a key too */
        ERR_clear_error();
        return r;
}

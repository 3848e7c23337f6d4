/* SPDX-License-Identifier: Apache-2.0 */

/* When OpenSSL is asked for one cipher, it makes and keeps the objects of all 130, a kilobyte each; and
 * so for every other operation. To avoid that, the context has a provider (provider-base(7)) that
 * offers a part of the default provider's tables. It implements nothing itself: the algorithms, and the
 * provider context that they are called with, are those of the default provider.
 *
 * The default provider is unloaded again, or its whole tables would be read as well. A fetched
 * algorithm holds a reference to its provider, so one algorithm is kept to prevent the teardown.
 *
 * OpenSSL does not promise that this works. So untested versions of OpenSSL get a context with the
 * default provider, which takes 0.2 MB more. That context is also used if a certificate authority needs
 * an algorithm that is not offered. */

#include <openssl/core_dispatch.h>
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/params.h>
#include <openssl/provider.h>
#include <openssl/rand.h>
#include <openssl/ssl.h>

#include "lib/base/macro.h"
#include "lib/tls/private.h"

/* Lists of algorithm name prefixes, each followed by a blank. Only the ciphers of OpenSSL's default
 * cipher suites are offered. All digests and key types are, except the obsolete or special ones in
 * `unused`: certificates vary, and later versions of OpenSSL have new groups. */
static const char ciphers[] =
        "AES-128-GCM: AES-256-GCM: ChaCha20-Poly1305 AES-128-CBC: AES-256-CBC: ";
static const char derivations[] = "TLS1 HKDF: ";
static const char macs[] = "HMAC ";
static const char generators[] = "HASH-DRBG SEED-SRC ";
static const char unused[] =
        "BLAKE KECCAK SM2 SM3 RIPEMD MD5 NULL SHA2-512/ DHX SIPHASH POLY1305 CMAC SCRYPT HKDF TLS1-PRF SLH-DSA ";
/* Key types that cannot sign. No TLS certificate or key file has them, so they need no decoder. */
static const char agreements[] = "DH: X25519 X448 ML-KEM ";
/* Left out: fixed-digest signatures and variants of EdDSA. TLS and X.509 use the plain algorithms. */
static const char variants[] = "RSA- DSA- ECDSA- ED25519p ED25519c ED448p ";

/* The groups up to this number are the curves that RFC 8422 deprecates. libssl enables none of them
 * by default, but would keep an entry for each of their names in every context. */
enum { GROUP_DEPRECATED_MAX = 22 };

/* libssl's callback, to which on_group() passes the groups that are kept. */
typedef struct GroupReceiver {
        OSSL_CALLBACK *callback;
        void *userdata;
} GroupReceiver;

typedef struct Library {
        OSSL_PROVIDER *source; /* the default provider */
        EVP_KEM *reference;    /* holds a reference to `source`, so that it is not torn down */
        OSSL_ALGORITHM *offers[OSSL_OP__HIGHEST + 1]; /* by operation; made on demand */
        OSSL_LIB_CTX *complete;                       /* after tls_library_complete() */
} Library;

static Library library; /* global because OpenSSL passes no userdata to on_load() */

static bool is_listed(const char *list, const char *names) {
        for (size_t n; (n = strcspn(list, " ")) > 0; list += n + 1)
                if (strncmp(names, list, n) == 0)
                        return true;
        return false;
}

/* Files are PEM and certificates DER; Microsoft's formats of keys are never read. */
static bool is_foreign_format(const char *properties) {
        return properties &&
               (strstr(properties, "input=msblob") || strstr(properties, "input=pvk"));
}

static bool is_offered(int operation, const OSSL_ALGORITHM *algorithm) {
        const char *names = algorithm->algorithm_names;

        switch (operation) {
        case OSSL_OP_CIPHER:
                return is_listed(ciphers, names);
        case OSSL_OP_KDF:
                return is_listed(derivations, names);
        case OSSL_OP_MAC:
                return is_listed(macs, names);
        case OSSL_OP_RAND:
                return is_listed(generators, names);
        case OSSL_OP_SIGNATURE:
                return !is_listed(unused, names) && !is_listed(variants, names);
        case OSSL_OP_DECODER:
                return !is_listed(unused, names) && !is_listed(agreements, names) &&
                       !is_foreign_format(algorithm->property_definition);
        default:
                return !is_listed(unused, names);
        }
}

static const OSSL_ALGORITHM *on_query(void *, int operation, int *ret_no_store) {
        const OSSL_ALGORITHM *all = OSSL_PROVIDER_query_operation(library.source, operation,
                                                                  ret_no_store);
        OSSL_ALGORITHM *offer;
        size_t n = 0;

        if (!all || operation < 0 || operation > OSSL_OP__HIGHEST)
                return all;
        if (library.offers[operation])
                return library.offers[operation];

        for (size_t i = 0; all[i].algorithm_names; i++)
                n += is_offered(operation, &all[i]);
        offer = library.offers[operation] = OPENSSL_zalloc((n + 1) * sizeof(*offer));
        if (!offer)
                return all;
        for (size_t i = 0; all[i].algorithm_names; i++)
                if (is_offered(operation, &all[i]))
                        *offer++ = all[i];
        return library.offers[operation];
}

static int on_group(const OSSL_PARAM *group, void *userdata) {
        const OSSL_PARAM *id = OSSL_PARAM_locate_const(group, OSSL_CAPABILITY_TLS_GROUP_ID);
        const GroupReceiver *receiver = userdata;
        unsigned number;

        if (id && OSSL_PARAM_get_uint(id, &number) == 1 && number <= GROUP_DEPRECATED_MAX)
                return 1;
        return receiver->callback(group, receiver->userdata);
}

/* This is how libssl learns of the groups for key exchange. */
static int on_capabilities(void *, const char *capability, OSSL_CALLBACK *callback,
                           void *userdata) {
        GroupReceiver receiver = { .callback = callback, .userdata = userdata };

        if (strcmp(capability, "TLS-GROUP") == 0)
                return OSSL_PROVIDER_get_capabilities(library.source, capability, on_group,
                                                      &receiver);
        return OSSL_PROVIDER_get_capabilities(library.source, capability, callback, userdata);
}

static int on_load(const OSSL_CORE_HANDLE *, const OSSL_DISPATCH *,
                   const OSSL_DISPATCH **ret_functions, void **ret_provider) {
        static const OSSL_DISPATCH functions[] = {
                { OSSL_FUNC_PROVIDER_QUERY_OPERATION, (void (*)(void))on_query },
                { OSSL_FUNC_PROVIDER_GET_CAPABILITIES, (void (*)(void))on_capabilities },
                { 0, NULL },
        };

        *ret_functions = functions;
        *ret_provider = OSSL_PROVIDER_get0_provider_ctx(library.source);
        return 1;
}

static bool load_providers(OSSL_LIB_CTX *context) {
        library.source = OSSL_PROVIDER_load(context, "default");
        if (!library.source)
                return false;

        /* Any algorithm keeps the provider alive; KEM is the operation with the fewest to load. */
        library.reference = EVP_KEM_fetch(context, "RSA", NULL);
        return OSSL_PROVIDER_unload(library.source) == 1 && library.reference &&
               OSSL_PROVIDER_add_builtin(context, "fleet", on_load) == 1 &&
               OSSL_PROVIDER_load(context, "fleet") &&
               /* OpenSSL's three random generators are a tenth of the size with a hash, not AES. */
               RAND_set_DRBG_type(context, "HASH-DRBG", NULL, NULL, "SHA2-256") == 1;
}

/* Registers only these digests in OpenSSL's global table of names. OpenSSL looks up a signature's
 * strength there, and each library context copies the whole table. */
static bool name_digests(void) {
        return EVP_add_digest(EVP_sha1()) && EVP_add_digest(EVP_sha224()) &&
               EVP_add_digest(EVP_sha256()) && EVP_add_digest(EVP_sha384()) &&
               EVP_add_digest(EVP_sha512()) && EVP_add_digest(EVP_sha3_224()) &&
               EVP_add_digest(EVP_sha3_256()) && EVP_add_digest(EVP_sha3_384()) &&
               EVP_add_digest(EVP_sha3_512());
}

/* fleet is tested with the OpenSSL versions of Debian 12 and 13. */
static bool is_tested(unsigned major, unsigned minor) {
        return major == 3 && (minor == 0 || minor == 5);
}

OSSL_LIB_CTX *tls_library_new(unsigned major, unsigned minor) {
        OSSL_LIB_CTX *context = OSSL_LIB_CTX_new();

        if (!context || !is_tested(major, minor) || load_providers(context))
                return context;
        EVP_KEM_free(TAKE(library.reference));
        OSSL_LIB_CTX_free(context);
        return OSSL_LIB_CTX_new();
}

OSSL_LIB_CTX *tls_library(void) {
        const uint64_t options = OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_LOAD_SSL_STRINGS |
                                 OPENSSL_INIT_NO_LOAD_CRYPTO_STRINGS |
                                 OPENSSL_INIT_NO_ADD_ALL_CIPHERS | OPENSSL_INIT_NO_ADD_ALL_DIGESTS |
                                 OPENSSL_INIT_NO_ATEXIT;
        static OSSL_LIB_CTX *context;

        if (!context && OPENSSL_init_ssl(options, NULL) == 1 && name_digests())
                context = tls_library_new(OPENSSL_version_major(), OPENSSL_version_minor());
        return library.complete ?: context;
}

bool tls_library_complete(void) {
        if (!library.reference || library.complete)
                return false;
        library.complete = OSSL_LIB_CTX_new();
        return library.complete;
}

OSSL_LIB_CTX *tls_library_enter(void) {
        OSSL_LIB_CTX *context = tls_library();

        return context ? OSSL_LIB_CTX_set0_default(context) : NULL;
}

void tls_library_leave(OSSL_LIB_CTX **former) {
        if (*former)
                (void)OSSL_LIB_CTX_set0_default(*former);
}

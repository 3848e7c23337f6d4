/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds the distribution's bundle of CA certificates. OpenSSL and libcurl look only at the path that
 * they were built with, and fleet's archive ships Debian's builds of both, even for other
 * distributions. */

#include <unistd.h>

#include "lib/base/macro.h"

/* Returns the bundle to use instead of `usual`, a library's default. Returns NULL if `usual` is
 * NULL or exists, or if no other bundle is found. */
static inline const char *trust_find_bundle(const char *usual) {
        static const char bundles[][56] = {
                "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Arch */
                "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora, RHEL */
                "/etc/ssl/ca-bundle.pem",                            /* SUSE */
                "/etc/ssl/cert.pem",
        };

        if (!usual || access(usual, F_OK) == 0)
                return NULL;
        for (size_t i = 0; i < ELEMENTSOF(bundles); i++)
                if (access(bundles[i], R_OK) == 0)
                        return bundles[i];
        return NULL;
}

/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/folder/images.h"

#include <ctype.h>

#include "fleetctl/alloc/alloc.h"
#include "lib/unit/quadlet.h"

#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-"

enum { IMAGE_MAX_BYTES = 512, SHA256_DIGITS = 64 };

static bool is_sha256(const char *text) {
        return strlen(text) == SHA256_DIGITS && strspn(text, "0123456789abcdef") == SHA256_DIGITS;
}

bool image_digest_is_valid(const char *digest) {
        return begins_with(digest, "sha256:") && is_sha256(digest + strlen("sha256:"));
}

size_t image_repository_bytes(const char *image) {
        const char *last_part = strrchr(image, '/') ?: image;

        return (size_t)(last_part - image) + strcspn(last_part, ":@");
}

bool image_is_valid(const char *image) {
        const size_t n_repository = image_repository_bytes(image);
        const char *rest = image + n_repository;

        if (!isalnum((unsigned char)*image) || strlen(image) > IMAGE_MAX_BYTES ||
            strspn(image, NAME_CHARACTERS "/:") < n_repository || strstr(image, "//") ||
            rest[-1] == '/')
                return false;
        if (*rest == ':' && !strchr("@.-", rest[1]))
                rest += 1 + strspn(rest + 1, NAME_CHARACTERS);
        return !*rest || (*rest == '@' && image_digest_is_valid(rest + 1));
}

const char *image_missing_prefix(const char *image) {
        if (!strchr(image, '/'))
                return "docker.io/library/";
        return begins_with(image, "localhost/") || image[strcspn(image, "/.:")] != '/'
                       ? ""
                       : "docker.io/";
}

/* Is it another Quadlet file, an ID, or in one of the local transports of containers-transports(5)? */
static bool is_local(const char *image) {
        static const char *const prefixes[] = {
                "localhost/",     "sha256:", "containers-storage:", "dir:", "docker-archive:",
                "docker-daemon:", "oci:",    "oci-archive:"
        };

        for (size_t i = 0; i < ELEMENTSOF(prefixes); i++)
                if (begins_with(image, prefixes[i]))
                        return true;
        return is_sha256(image) || STREQ_ANY(strrchr(image, '.'), ".image", ".build");
}

char *image_of_unit(const char *name, const UnitFile *file) {
        const char *section = quadlet_section(quadlet_kind(name));
        _cleanup_(freep) char *image = NULL;

        /* The manual's way to pull only at the start is Pull=never with --pull= in PodmanArgs=. */
        bool pulls = !quadlet_says(file, section, "Pull", "never");

        FOREACH_OPTION (option, file, section, "PodmanArgs")
                pulls |= strstr(option->value, "--pull=missing") != NULL;
        must(quadlet_get(file, section, "Image", &image));
        return image && pulls && !is_local(image) ? TAKE(image) : NULL;
}

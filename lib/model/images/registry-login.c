/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/images/registry-login.h"

#include "lib/base/macro.h"
#include "lib/model/json/in.h"

/* Docker names its own registry "https://index.docker.io/v1/". */
static bool is_for_image(const char *registry, const char *image) {
        const char *scheme_end = strstr(registry, "://");
        const char *host = scheme_end ? scheme_end + strlen("://") : registry;
        size_t n_host;

        if (begins_with(host, "index.docker.io"))
                host = "docker.io";
        n_host = strcspn(host, "/");
        return strncmp(image, host, n_host) == 0 && image[n_host] == '/';
}

static bool has_text(const json_t *object, const char *key) {
        return json_string_length(json_object_get(object, key)) > 0;
}

bool registry_login_lacks_password(const char *json, size_t n_bytes, const char *image) {
        json_t *root = NULL, *entry;
        const char *registry;
        bool lacks = false;

        /* Other secrets are not parsed, which would leave copies of them in memory. */
        if (!memmem(json, n_bytes, "\"auths\"", strlen("\"auths\"")) ||
            json_in_parse(json, n_bytes, JSON_OBJECT, &root, NULL) < 0)
                return false;
        json_object_foreach (json_object_get(root, "auths"), registry, entry) {
                lacks |= (!image || is_for_image(registry, image)) && !has_text(entry, "auth") &&
                         !has_text(entry, "identitytoken") &&
                         !has_text(json_object_get(root, "credHelpers"), registry);
        }
        json_decref(root);
        return lacks;
}

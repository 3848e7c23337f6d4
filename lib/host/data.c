/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/host/data.h"

#include "lib/host/backend.h"
#include "lib/host/files/generated.h"
#include "lib/unit/quadlet.h"

int host_expect_data(Host *host, const char *name, DataExpectation expected) {
        QuadletName room;

        if (!host->vtable->expect_data)
                return 0;
        return host->vtable->expect_data(host, quadlet_service(name, &room), expected);
}

static const char *message_of(const Host *host, const char *name, const char *suffix) {
        QuadletName room;

        if (!host->vtable->data_message)
                return NULL;
        return host->vtable->data_message(host, quadlet_service(name, &room), suffix);
}

const char *host_missing_data(const Host *host, const char *name) {
        return message_of(host, name, data_file_missing);
}

const char *host_data_warning(const Host *host, const char *name) {
        return message_of(host, name, data_file_boot);
}

bool host_has_images(const Host *host) {
        return host->vtable->tell_image;
}

int host_tell_image(Host *host, const char *name, const char *known) {
        return host->vtable->tell_image(host, name, known);
}

int host_read_service(const Host *host, const char *name, char **ret_text) {
        QuadletName room;
        size_t n_bytes;
        const int r = host->vtable->read(host, quadlet_service(name, &room), ret_text, &n_bytes);

        return r == 0 && !generated_is_of(*ret_text, name) ? -ENOENT : r;
}

/* SPDX-License-Identifier: Apache-2.0 */

/* Formats machine labels. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/print/text.h"

const char *label_folder(const char *path) {
        return path[strspn(path, "./")] ? path : "the folder";
}

void label_append_id(Buf *out, const char *machine_id, bool full) {
        if (full)
                xbuf_append_string(out, machine_id);
        else
                xbuf_printf(out, "%.*s...", LABEL_ID_SHORT, machine_id);
}

void label_append(Buf *out, const char *machine_id, const char *address, bool full) {
        label_append_id(out, machine_id, full);
        if (address && address[0] != '\0')
                xbuf_printf(out, "/%s", address);
}

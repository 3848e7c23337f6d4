/* SPDX-License-Identifier: Apache-2.0 */

/* Uploads the files that are attached to units, before the units themselves, and reads them. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/client.h"

#include <errno.h>
#include <stdlib.h>

#include "fleetctl/client/api.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/unit/options/attached.h"

static int send_one(Client *client, const char *source, const char *hash, Diag *diag) {
        _cleanup_(freep) char *text = NULL;
        _cleanup_(client_call_done)
                ClientCall call = { "PUT", "files", hash, .feature = FEATURE_FILES };
        char found[UNIT_HASH_BYTES];
        size_t n_bytes;
        int r;

        r = file_read(source, ATTACHED_MAX_BYTES, &text, &n_bytes);
        if (r < 0)
                return diag_set(diag, r, "cannot read %.300s: %s", source, strerror(-r));
        unit_text_hash(text, n_bytes, found);
        if (!streq(found, hash))
                return diag_set(diag, -ESTALE, "%.300s has just been changed: try again", source);

        call.request = (HttpRequest){ .body = text, .n_body_bytes = n_bytes };
        return client_call_run(client, &call, diag);
}

static int send_of_unit(Client *client, const UnitFile *file, StrList *sent, Diag *diag) {
        int r = 0;

        for (size_t i = 0; i < file->n_options && r == 0; i++) {
                const UnitOption *option = &file->options[i];
                AttachedFile attached;

                if (!option->source || attached_read(option, &attached, NULL) < 0 ||
                    strlist_has(sent, attached.hash))
                        continue;
                r = send_one(client, option->source, attached.hash, diag);
                if (r == 0)
                        xstrlist_add(sent, attached.hash);
        }
        return r;
}

int attached_send(Client *client, const Unit *units, size_t n_units, Diag *diag) {
        _cleanup_(strlist_done) StrList sent = { 0 };
        int r = 0;

        for (size_t i = 0; i < n_units && r == 0; i++)
                if (units[i].options)
                        r = send_of_unit(client, units[i].options, &sent, diag);
        return r;
}

int attached_fetch(Client *client, const char *hash, Buf *ret_content, Diag *diag) {
        _cleanup_(client_call_done) ClientCall call = { "GET", "files", hash };
        _cleanup_(freep) const char *message = NULL;
        Buf *reply = &call.request.reply;
        char found[UNIT_HASH_BYTES];
        int r = client_call_send(client, &call, diag);

        if (r < 0)
                return r;
        if (call.request.status == HTTP_STATUS_BAD_METHOD)
                return diag_set(diag, -EPERM, "the server is too old to send attached files");
        if (call.request.status == HTTP_STATUS_FORBIDDEN ||
            call.request.status == HTTP_STATUS_NOT_FOUND) {
                message = api_error_message(&call.request);
                return diag_set(diag,
                                call.request.status == HTTP_STATUS_FORBIDDEN ? -EPERM : -ENOENT,
                                "%s", message ? message : "the server does not send the file");
        }
        r = api_reply_check(&call.request, diag);
        if (r < 0)
                return r;

        unit_text_hash(reply->data ? reply->data : "", reply->n_bytes, found);
        if (!streq(found, hash))
                return diag_set(diag, -EBADMSG, "the server sent another content for the file %s",
                                hash);
        *ret_content = *reply;
        *reply = (Buf){ 0 };
        return 0;
}

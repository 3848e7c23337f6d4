/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/secrets.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/api.h"
#include "lib/model/record/data/transfer.h"
#include "lib/unit/data/backup.h"
#include "lib/unit/options/secret.h"

static int call_run(Client *client, ClientCall *call, Diag *diag) {
        const int r = client_call(client, call, diag);

        if (r == -EAGAIN || !*call->refusal.message)
                return r;
        return diag_set(diag, -EREMOTEIO, "%s", call->refusal.message);
}

static int compare_entries(const void *a, const void *b) {
        return strcmp(((const SecretEntry *)a)->name, ((const SecretEntry *)b)->name);
}

int secrets_list(Client *client, SecretList *ret_list, Diag *diag) {
        ClientCall call = { "GET", "secrets", .reads = { &secret_list_schema, ret_list } };
        int r = call_run(client, &call, diag);

        if (r == 0)
                ARRAY_SORT(ret_list->items, ret_list->n_items, compare_entries);
        return r;
}

int secrets_check_endpoint(const char *endpoint, Diag *diag) {
        if (!endpoint || !strcasestr(endpoint, "http://"))
                return 0;
        return diag_set(
                diag, -EINVAL,
                "A secret is not sent over plain HTTP: use the socket, on a machine or with --tunnel, or an https:// endpoint");
}

static int put_value(Client *client, ClientCall *call, const Buf *value, const char *by,
                     Diag *diag) {
        _cleanup_(buf_done) Buf query = xbuf_make();

        api_append_parameter(&query, "?by=", by ?: client->author);
        call->query = query.data;
        call->is_slow = true;
        call->body = value->data;
        call->n_body_bytes = value->n_bytes;
        return call_run(client, call, diag);
}

int secrets_set(Client *client, const char *name, const Buf *value, const char *by,
                SecretEntry *ret_entry, Diag *diag) {
        ClientCall call = { "PUT", "secrets", name, .reads = { &secret_entry_schema, ret_entry } };

        return put_value(client, &call, value, by, diag);
}

int secrets_create(Client *client, const char *name, const Buf *value, SecretEntry *ret_entry,
                   Diag *diag) {
        ClientCall call = { "PUT", "new-secrets", name,
                            .reads = { &secret_entry_schema, ret_entry } };
        const int r = put_value(client, &call, value, NULL, diag);

        return call.status == 412 ? -EEXIST : r;
}

int secrets_revert(Client *client, const char *name, CurrentRecord current, Diag *diag) {
        const SecretRevert revert = { .version = current.former, .replaces = current.version };
        ClientCall call = { "PATCH", "secrets", name, .is_slow = true,
                            .sends = { &secret_revert_schema, &revert } };

        return call_run(client, &call, diag);
}

int secrets_remove(Client *client, const char *name, Diag *diag) {
        return call_run(client, &(ClientCall){ "DELETE", "secrets", name, .is_slow = true }, diag);
}

/* Continues after a secret that cannot be decrypted, so that the others still get the new key. */
int secrets_reencrypt(Client *client, Diag *diag) {
        _cleanup_(secret_list_done) SecretList list = { 0 };
        int r = secrets_list(client, &list, diag);

        for (size_t i = 0; (r == 0 || r == -EREMOTEIO) && i < list.n_items; i++) {
                ClientCall call = { "POST", "secrets", list.items[i].name, .is_slow = true,
                                    .body = "" };

                r = call_run(client, &call, diag) ?: r;
        }
        return r;
}

/* --- pins --- */

void pins_done(Pins *pins) {
        secret_list_done(&pins->list);
}

static int pins_read(Pins *pins, const UnitFile *file, Diag *diag) {
        Diag why = { 0 };
        int r;

        if (pins->is_read ||
            !(secret_is_used(file) || unit_file_get_last(file, "Container", "Secret")))
                return 0;
        r = secrets_list(pins->client, &pins->list, &why);
        pins->is_read = r == 0;
        if (r == 0)
                return 0;
        return diag_set(diag, r, "%s", diag_cause(&why, r));
}

typedef struct Choice {
        const SecretList *list;
        const UnitFile *file; /* the file whose pins are kept, or NULL */
        StrList *gone;        /* for find_kept() */
} Choice;

static uint64_t find_present(const char *name, void *userdata) {
        const Choice *choice = userdata;
        const SecretEntry *entry = secret_list_find(choice->list, name);
        const uint64_t pinned = choice->file ? secret_pinned(choice->file, name) : 0;

        return pinned > 0 || !entry ? pinned : entry->current.version;
}

int pins_keep(Pins *pins, UnitFile *file, const UnitFile *present, Diag *diag) {
        int r = pins_read(pins, file, diag);

        if (r == 0)
                must(secret_pin(file, find_present, &(Choice){ &pins->list, present }));
        return r;
}

int pins_set(Pins *pins, UnitFile *file, Diag *diag) {
        return pins_keep(pins, file, NULL, diag);
}

static uint64_t find_kept(const char *name, void *userdata) {
        const Choice *choice = userdata;
        const SecretEntry *entry = secret_list_find(choice->list, name);
        const uint64_t version = secret_pinned(choice->file, name);
        char room[SECRET_VERSION_BYTES];

        if (version == 0 ||
            (entry && strlist_has(&entry->versions, secret_version_format(version, room))))
                return version;
        xstrlist_add_once(choice->gone, name);
        return entry ? entry->current.version : 0;
}

int pins_repair(Pins *pins, UnitFile *file, StrList *ret_gone, Diag *diag) {
        _cleanup_(unit_file_freep) UnitFile *before = NULL;
        int r;

        if (!secret_is_used(file))
                return 0;
        r = pins_read(pins, file, diag);
        if (r < 0)
                return r;
        must(unit_file_copy(file, &before));
        must(secret_pin(file, find_kept, &(Choice){ &pins->list, before, ret_gone }));
        return 0;
}

int pins_check(const UnitFile *file, Diag *diag) {
        _cleanup_(secret_uses_done) SecretUses uses = { 0 };
        _cleanup_(strlist_done) StrList names = { 0 };
        _cleanup_(freep) char *all = NULL;
        int r = secret_uses_read(file, &uses, diag);

        if (r < 0)
                return r;
        for (size_t i = 0; i < uses.n_items; i++)
                if (uses.items[i].version == 0)
                        xstrlist_add_once(&names, uses.items[i].name);
        if (names.n_items == 0)
                return 0;
        all = must_have(strlist_join(&names, ", nor "));
        return diag_set(diag, -EINVAL, "the cluster has no secret %s; run: fleetctl secret set %s",
                        all, names.items[0]);
}

int pins_check_repository(Pins *pins, const UnitFile *file, Diag *diag) {
        int r;

        if (!backup_calendar(file))
                return 0;
        r = pins->is_read ? 0 : secrets_list(pins->client, &pins->list, diag);
        if (r < 0)
                return diag_wrap(diag, r, "cannot look for the repository of Backup=");
        pins->is_read = true;
        return secret_list_find(&pins->list, TRANSFER_SECRET)
                       ? 0
                       : diag_set(diag, -EINVAL, "Backup=: " TRANSFER_SECRET_MISSING);
}

/* SPDX-License-Identifier: Apache-2.0 */

/* GET secrets: their names and versions, read at one revision. Even the ciphertext stays here. */

#include <errno.h>

#include "api/secrets/call.h"
#include "lib/base/collections/array.h"
#include "lib/model/entity/secret.h"

enum { VERSIONS_PAGE_KEYS = 16 /* each may have CIPHER_DATA_MAX_BYTES */ };

typedef struct SecretsCall {
        ApiCall call;
        SecretList list;
} SecretsCall;

static SecretList *list_of(ApiCall *call) {
        return &container_of(call, SecretsCall, call)->list;
}

static void secrets_done(ApiCall *call) {
        secret_list_done(list_of(call));
}

/* Returns NULL if out of memory. */
static SecretEntry *entry_add(SecretList *list, const char *name) {
        SecretEntry *entry = ARRAY_APPEND(list->items, list->n_items);

        if (entry)
                entry->name = strdup(name);
        return entry && entry->name ? entry : NULL;
}

static int take_current(ApiCall *call, const Record *record) {
        SecretEntry *entry = entry_add(list_of(call), record->key.unit);

        if (!entry)
                return -ENOMEM;
        entry->current = record->current;
        return 0;
}

static int take_version(ApiCall *call, const Record *record) {
        SecretList *list = list_of(call);
        SecretEntry *entry = secret_list_find(list, record->key.machine)
                                     ?: entry_add(list, record->key.machine);

        if (!entry)
                return -ENOMEM;
        if (record->is_bad)
                return 0;
        if (secret_version_parse(record->key.unit) == entry->current.version) {
                entry->at_s = record->secret.at_s;
                if (record->secret.by && !(entry->by = strdup(record->secret.by)))
                        return -ENOMEM;
        }
        if (strlist_add_once(&list->keys, record->secret.key) < 0)
                return -ENOMEM;
        return strlist_add(&entry->versions, record->key.unit);
}

static void reply(ApiCall *call) {
        api_call_reply_value(call, &secret_list_schema, list_of(call));
}

static void read_versions(ApiCall *call) {
        const RegistryRange range = { .key.kind = RECORD_SECRET, .limit = VERSIONS_PAGE_KEYS };

        api_call_scan(call, (ApiScan){ range, take_version, reply });
}

static void read_current(ApiCall *call) {
        const RegistryRange range = { .key.kind = RECORD_CURRENT, .limit = STORE_PAGE_KEYS };

        api_call_scan(call, (ApiScan){ range, take_current, read_versions });
}

const ApiHandler api_secrets_list = { read_current, sizeof(SecretsCall), .done = secrets_done,
                                      .is_consistent = true };

/* SPDX-License-Identifier: Apache-2.0 */

/* GET keys and GET whoami, and what the routes that give roles share. */

#include <stdio.h>

#include "api/keys/routes.h"
#include "lib/base/collections/foreach.h"

int api_call_require_role(ApiCall *call, Role role, ApiStep then) {
        const Feature feature = role_without_sets(role) == role ? FEATURE_NONE
                                                                : FEATURE_LIMITED_ROLES;

        return api_call_require_level(call, (LevelNeed){ feature, LEVEL_OF_ALL }, then);
}

RoleText api_role_text(Role role, const StrList *sets, bool may_exec) {
        _cleanup_(freep) char *names = sets->n_items > 0 ? strlist_join(sets, ",") : NULL;
        RoleText words;

        (void)snprintf(words.text, sizeof(words.text), "%s%s%s%s", role_to_string(role),
                       may_exec ? " with exec" : "", names ? " for " : "", names ?: "");
        return words;
}

static int on_keys(ApiCall *call, const RegistryPage *page) {
        _cleanup_(key_list_done) KeyList list = { 0 };

        FOREACH_IN_ARRAY (const Record, record, page->records, page->n_records)
                if (!record->is_bad &&
                    key_list_add(&list, &(KeyEntry){ record->key.unit, record->public_key }) < 0)
                        return -ENOMEM;
        return api_call_reply_value(call, &key_list_schema, &list);
}

static int read_keys(ApiCall *call) {
        return api_call_read(call, &(RegistryRange){ .key.kind = RECORD_KEY }, on_keys);
}

const ApiHandler api_keys_list = { read_keys };

static int reply_whoami(ApiCall *call) {
        const HttpPeer *peer = http_exchange_peer(call->exchange);

        return api_call_reply_value(call, &whoami_schema,
                                    &(Whoami){ call->user, api_role(call->api, call->exchange),
                                               peer->fingerprint, peer->expires_s, call->scope.sets,
                                               call->scope.may_exec });
}

const ApiHandler api_whoami = { reply_whoami };

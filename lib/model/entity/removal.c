/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/entity/removal.h"

#include "lib/model/json/fields.h"

static const Field removal_fields[] = {
        { "authority", MEMBER(Removal, has_authority) },
        { "awaited", MEMBER(Removal, n_awaited) },
        { "builtIn", MEMBER(Removal, is_store_built_in) },
        { "data", MEMBER(Removal, data) },
        { "dataCount", MEMBER(Removal, n_data) },
        { "member", MEMBER(Removal, is_member) },
        { "replicated", MEMBER(Removal, is_store_replicated) },
        { "server", MEMBER(Removal, is_server) },
        { "store", MEMBER(Removal, has_store) },
};
const Schema removal_schema = { SCHEMA(Removal, removal_fields) };

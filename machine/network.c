/* SPDX-License-Identifier: Apache-2.0 */

#include "machine/network.h"

#include "lib/base/system/file.h"
#include "lib/base/system/state.h"

int network_file_read(const char *path, const Schema *schema, void *ret_value, Diag *diag) {
        _cleanup_(freep) char *text = NULL;
        size_t n_bytes;
        int r = file_read(path, RECORD_MAX_BYTES, &text, &n_bytes);

        if (r < 0)
                return diag_set(diag, r, "cannot read %s: %s", path, strerror(-r));
        r = schema_decode(schema, text, n_bytes, ret_value, diag);
        return r < 0 ? diag_wrap(diag, r, "%s is damaged", path) : 0;
}

int network_file_write(const char *path, const Schema *schema, const void *value) {
        _cleanup_(freep) char *text = NULL;
        const int r = schema_encode(schema, value, &text);

        if (r < 0 || file_has_text(path, text))
                return r;
        return file_write(path, text, strlen(text), 0644);
}

int network_plan_load(NetworkPlan *ret_plan, Diag *diag) {
        const int r = network_file_read(NETWORK_PLAN_PATH, &network_plan_schema, ret_plan, diag);

        if (r != -ENOENT)
                return r;
        return network_file_read(state_path(STATE_NETWORK_PLAN).text, &network_plan_schema,
                                 ret_plan, diag);
}

int network_place_of(const NetworkPlan *plan, NetworkPlace *ret_place) {
        const PeerRecord *self = network_plan_self(plan);
        uint32_t range;

        if (!self || !network_is_on(&plan->network) ||
            !network_range_parse(plan->network.range, &range))
                return -ENOENT;
        *ret_place = (NetworkPlace){ range, self->number, network_plan_mtu(plan) };
        return 0;
}

int network_place_load(NetworkPlace *ret_place) {
        _cleanup_(network_plan_done) NetworkPlan plan = { 0 };

        return network_plan_load(&plan, NULL) ?: network_place_of(&plan, ret_place);
}

/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetd/pki/cluster.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "fleetd/pki/local.h"
#include "lib/base/env.h"
#include "lib/base/macro.h"

enum { CALL_US = 20 * US_PER_S, ATTEMPTS_MAX = 16 };

static int error_of(int status) {
        if (status >= 200 && status < 300)
                return 0;
        return status >= 300 && status < 500 ? -EREMOTEIO : -EAGAIN;
}

int cluster_get(ClusterRecord *ret_record, Diag *diag) {
        _cleanup_(buf_done) Buf body = buf_make(RECORD_MAX_BYTES);
        int r = error_of(local_call("GET", "cluster", NULL, CALL_US, &body, diag));

        return r ?: cluster_record_decode(body.data, body.n_bytes, ret_record, diag);
}

/* Returns 1 after a conflict. */
static int attempt(ClusterChange change, void *userdata, Diag *diag) {
        _cleanup_(cluster_record_done) ClusterRecord stored = { 0 }, next = { 0 };
        _cleanup_(freep) char *json = NULL;
        char path[32];
        int r = cluster_get(&stored, diag);

        r = r ?: cluster_record_copy(&stored, &next);
        r = r ?: change(&next, userdata, diag);
        if (r < 0 || cluster_record_equals(&stored, &next))
                return r < 0 ? r : 0;
        r = cluster_record_encode(&next, &json);
        if (r < 0)
                return r;

        (void)snprintf(path, sizeof(path), "cluster/%" PRIu64, stored.revision);
        r = local_call("PUT", path, json, CALL_US, NULL, diag);
        return r == 409 ? 1 : error_of(r);
}

int cluster_update(ClusterChange change, void *userdata, Diag *diag) {
        int r = 1;

        for (unsigned i = 0; r > 0 && i < ATTEMPTS_MAX; i++)
                r = attempt(change, userdata, diag);
        return r > 0 ? -EAGAIN : r;
}

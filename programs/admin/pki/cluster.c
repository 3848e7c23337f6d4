/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/admin/pki/cluster.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "lib/base/env.h"
#include "lib/base/macro.h"
#include "programs/admin/pki/local.h"

enum { ATTEMPTS_MAX = 16 };

int cluster_get(ClusterRecord *ret_record, Diag *diag) {
        return local_get("cluster", &cluster_record_schema, ret_record, 0, diag);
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
        r = local_send("PUT", path, json, 0, NULL, diag);
        return r == -EBUSY ? 1 : r;
}

int cluster_update(ClusterChange change, void *userdata, Diag *diag) {
        int r = 1;

        for (unsigned i = 0; r > 0 && i < ATTEMPTS_MAX; i++)
                r = attempt(change, userdata, diag);
        return r > 0 ? -EAGAIN : r;
}

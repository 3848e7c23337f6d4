/* SPDX-License-Identifier: Apache-2.0 */

/* Decodes each input as etcd's answers about members, their status and alarms. */

#include "lib/base/macro.h"
#include "programs/admin/members/private.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        _cleanup_(freep) GrpcMessage *message = malloc(sizeof(*message) + n_bytes);
        AdminMembers members;
        AdminStatus status;

        if (!message)
                return 0;
        message->n_bytes = n_bytes;
        if (n_bytes > 0)
                memcpy(message->bytes, data, n_bytes);

        if (admin_decode_members(message, &members) == 0)
                for (size_t i = 0; i < members.n_items; i++)
                        fuzz_require(admin_find(&members, members.items[i].name, NULL) != NULL,
                                     "each member is found");
        if (admin_decode_status(message, &status) == 0 && rules_is_fragmented(&status))
                fuzz_require(status.used_bytes <= status.size_bytes, "there is something to gain");
        if (admin_decode_alarms(message, &members) == 0)
                fuzz_require(members.n_items <= CLUSTER_MEMBERS_MAX, "the list has a limit");
        return 0;
}

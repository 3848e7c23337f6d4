/* SPDX-License-Identifier: Apache-2.0 */

/* What the link learns about members: whether one is a learner, and etcd's address on the network,
 * for clients that reach it over the loopback. */

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/macro.h"
#include "lib/etcd/codec.h"
#include "lib/etcd/message.h"

/* Extracts the address from a URL, if other machines can reach it. */
static bool take_address(const char *url, char ret_address[static ADDRESS_BYTES]) {
        const char *host = strstr(url, "://");
        char address[ADDRESS_BYTES];
        size_t n_host;

        if (!host)
                return false;
        host += strlen("://");
        host += *host == '[';
        n_host = strcspn(host, host[-1] == '[' ? "]" : ":/");
        if (n_host >= sizeof(address))
                return false;

        (void)snprintf(address, sizeof(address), "%.*s", (int)n_host, host);
        if (!address_is_reachable(address))
                return false;
        memcpy(ret_address, address, sizeof(address));
        return true;
}

static bool find_address(const Etcd__Member *member, char ret_address[static ADDRESS_BYTES]) {
        for (size_t i = 0; i < member->n_peer_urls; i++)
                if (take_address(member->peer_urls[i], ret_address))
                        return true;
        for (size_t i = 0; i < member->n_client_urls; i++)
                if (take_address(member->client_urls[i], ret_address))
                        return true;
        return false;
}

int etcd_decode_members(const GrpcMessage *message, char ret_address[static ADDRESS_BYTES]) {
        Etcd__MemberListResponse *response = etcd__member_list_response__unpack(
                NULL, message->n_bytes, message->bytes);

        *ret_address = '\0';
        if (!response)
                return -EBADMSG;
        for (size_t i = 0; i < response->n_members; i++)
                if (find_address(response->members[i], ret_address))
                        break;
        etcd__member_list_response__free_unpacked(response, NULL);
        return 0;
}

bool etcd_decode_is_learner(const GrpcMessage *message) {
        Etcd__StatusResponse *response = etcd__status_response__unpack(NULL, message->n_bytes,
                                                                       message->bytes);
        bool is_learner = response && response->is_learner;

        if (response)
                etcd__status_response__free_unpacked(response, NULL);
        return is_learner;
}

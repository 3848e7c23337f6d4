/* SPDX-License-Identifier: Apache-2.0 */

/* The machines that a restore asks. */

#include <stdio.h>

#include "programs/admin/restore/peers.h"
#include "tests/unit/fault.h"

/* The test sends nothing: the linker routes connect(2) here. */
int __wrap_connect(int fd, const struct sockaddr *address, socklen_t size);
int __wrap_connect(int, const struct sockaddr *, socklen_t) {
        errno = ECONNREFUSED;
        return -1;
}

START_TEST(test_peers_are_asked_in_rounds_and_the_rest_is_counted) {
        _cleanup_(peers_done) Peers peers = { 0 };

        for (unsigned port = 1; port <= PEERS_MAX + 1; port++)
                peers_add(&peers, "192.0.2.1", port);
        ck_assert_uint_eq(peers.n_items, PEERS_MAX);
        ck_assert_uint_eq(peers.n_left_out, 1);
        ck_assert_int_eq(peers_ask(&peers, NULL), 0);
        for (size_t i = 0; i < peers.n_items; i++)
                ck_assert_int_eq(peers.items[i].answer, PEER_CLOSED);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_peers_are_asked_in_rounds_and_the_rest_is_counted };

        return tests_run("peers", tests, ELEMENTSOF(tests));
}

/* SPDX-License-Identifier: Apache-2.0 */

/* access.conf. A refusal names the line and leaves no rule. Whatever an accepted file says, root stays in, a client without a name stays out, and a line that is added at either end revokes. */

#include <errno.h>

#include "api/access.h"
#include "lib/base/buf.h"
#include "tests/fuzz/fuzz.h"

static int parse(Access *ret_access, const char *before, const uint8_t *data, size_t n_bytes,
                 const char *after) {
        _cleanup_(buf_done) Buf text = buf_make(n_bytes + 256);
        Diag diag = { 0 };
        int r;

        fuzz_require(buf_printf(&text, "%s\n", before) == 0 &&
                             buf_append(&text, data, n_bytes) == 0 &&
                             buf_printf(&text, "\n%s", after) == 0,
                     "there is memory");
        r = access_parse(ret_access, "access.conf", text.data, text.n_bytes, &diag);
        fuzz_require(r == 0 || (r == -EINVAL && begins_with(diag.message, "access.conf:") &&
                                !ret_access->rules),
                     "a refusal says where, and leaves nothing");
        return r;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        _cleanup_(access_done) Access access = { 0 }, first = { 0 }, last = { 0 };
        char name[] = "anna", group[] = "ops", hashes[2][UNIT_HASH_BYTES];
        const HttpPeer anna = { .kind = HTTP_PEER_CERT,
                                .name = name,
                                .groups = { (char *[]){ group }, 1 } };

        if (parse(&access, "", data, n_bytes, "") < 0)
                return 0;

        fuzz_require(access_role_with_keys(&access, &(KeyTable){ 0 },
                                           &(HttpPeer){ .kind = HTTP_PEER_OWNER }) == ROLE_ADMIN,
                     "root is an admin");
        fuzz_require(access_role_with_keys(&access, &(KeyTable){ 0 },
                                           &(HttpPeer){ .kind = HTTP_PEER_UID }) == ROLE_NONE,
                     "a user who could not be looked up has no role");
        fuzz_require(access_role_with_keys(&access, &(KeyTable){ 0 }, &anna) == ROLE_NONE ||
                             memmem(data, n_bytes, name, strlen(name)) ||
                             memmem(data, n_bytes, group, strlen(group)),
                     "only those who are named have a role");

        fuzz_require(parse(&first, "cert:anna none", data, n_bytes, "") == 0 &&
                             parse(&last, "", data, n_bytes, "cert:anna none") == 0,
                     "lines are independent");
        fuzz_require(access_role_with_keys(&last, &(KeyTable){ 0 }, &anna) == ROLE_NONE,
                     "none beats every other line");
        fuzz_require(access_hash(&first, hashes[0]) == 0 && access_hash(&last, hashes[1]) == 0 &&
                             streq(hashes[0], hashes[1]),
                     "the order does not matter");
        return 0;
}

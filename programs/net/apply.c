/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/net/apply.h"

#include <fcntl.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "lib/base/collections/array.h"
#include "lib/base/system/file.h"
#include "lib/model/record/network.h"
#include "programs/net/kernel.h"
#include "programs/net/run.h"

static bool has_link(void) {
        return if_nametoindex(NETWORK_LINK) > 0;
}

static bool is_port_taken(void) {
        const struct sockaddr_in any = { AF_INET, htons(NETWORK_PORT) };
        _cleanup_(fd_closep) const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

        return bind(fd, (const struct sockaddr *)&any, sizeof(any)) < 0 && errno == EADDRINUSE;
}

int net_apply_link(Diag *diag) {
        int r;

        if (has_link())
                return 0;
        if (is_port_taken())
                return diag_set(diag, -EADDRINUSE, "another program has UDP port %d; see: ss -ulpn",
                                NETWORK_PORT);
        r = net_run(
                (const char *[]){ "ip", "link", "add", NETWORK_LINK, "type", "wireguard", NULL },
                NULL, NULL, diag);
        return r < 0 ? diag_wrap(diag, r, "its kernel lacks WireGuard, or the module is not loaded")
                     : 1;
}

/* WireGuard itself checks the source of each packet. A strict rp_filter would also drop those for a
 * container's port that the machine has outside the tunnel. Of `all` and this, the higher counts. */
void net_apply_loose_filter(void) {
        static const char path[] = "/proc/sys/net/ipv4/conf/" NETWORK_LINK "/rp_filter";
        _cleanup_(fd_closep)
                const int fd = file_has_text(path, "2\n") ? -1 : open(path, O_WRONLY | O_CLOEXEC);

        if (fd >= 0)
                (void)file_write_all(fd, "2", 1);
}

int net_apply_table(const NetSetup *next, Diag *diag) {
        _cleanup_(buf_done) Buf input = buf_make(NET_TEXT_MAX_BYTES);

        return net_table_commands(&next->lines[NET_TABLE], &input)
                       ?: net_run((const char *[]){ "nft", "-f", "-", NULL }, input.data, NULL,
                                  diag);
}

/* ---- WireGuard */

static int remove_peers(const StrList *former, const StrList *next, Diag *diag) {
        _cleanup_(strlist_done) StrList words = { 0 };
        int r = strlist_add(&words, "wg") ?: strlist_add(&words, "set")
                        ?: strlist_add(&words, NETWORK_LINK);
        const size_t n_first = words.n_items;

        r = r ?: net_peer_removals(former, next, &words);
        if (r < 0 || words.n_items == n_first)
                return r;
        if (ARRAY_RESERVE(words.items, words.n_items + 1) < 0)
                return -ENOMEM;
        words.items[words.n_items] = NULL;
        return net_run((const char *const *)words.items, NULL, NULL, diag);
}

/* While wg replaces a peer's allowed addresses, packets to it fail. So ask before replacing all. */
static bool has_peers(const StrList *peers, const NetKey *public) {
        _cleanup_(buf_done) Buf key = buf_make(NET_TEXT_MAX_BYTES),
                                keys = buf_make(NET_TEXT_MAX_BYTES);

        return net_run((const char *[]){ "wg", "show", NETWORK_LINK, "public-key", NULL }, NULL,
                       &key, NULL) == 0 &&
               begins_with(key.data, public->text) &&
               net_run((const char *[]){ "wg", "show", NETWORK_LINK, "peers", NULL }, NULL, &keys,
                       NULL) == 0 &&
               net_peers_match(peers, keys.data);
}

int net_apply_peers(const NetSetup *former, const NetSetup *next, NetScope scope,
                    const NetKeys *keys, Diag *diag) {
        const StrList *before = &former->lines[NET_PEERS], *after = &next->lines[NET_PEERS];
        _cleanup_(buf_done) Buf input = buf_make(NET_TEXT_MAX_BYTES);
        int r;

        if (scope == NET_ALL && has_peers(before, &keys->public))
                scope = NET_CHANGES;
        if (scope == NET_ALL)
                r = buf_printf(&input, "[Interface]\nPrivateKey=%s\nListenPort=%d\n",
                               keys->private.text, NETWORK_PORT);
        else
                r = remove_peers(before, after, diag);
        r = r ?: net_peer_sections(before, after, scope, &input);
        if (r < 0 || input.n_bytes == 0)
                return r;
        return net_run((const char *[]){ "wg", scope == NET_ALL ? "syncconf" : "addconf",
                                         NETWORK_LINK, "/dev/stdin", NULL },
                       input.data, NULL, diag);
}

/* ---- routes and rules */

static int run_ip(const NetSetup *former, const NetSetup *next, NetScope scope, Diag *diag) {
        int first = 0;

        for (NetPart part = NET_IPV4; part <= NET_IPV6; part++) {
                const char *argv[] = { "ip",     part == NET_IPV4 ? "-4" : "-6",
                                       "-force", "-batch",
                                       "-",      NULL };
                _cleanup_(buf_done) Buf input = buf_make(NET_TEXT_MAX_BYTES);
                int r = net_ip_commands(&former->lines[part], &next->lines[part], scope, &input);

                if (r == 0 && input.n_bytes > 0)
                        r = net_run(argv, input.data, NULL, first == 0 ? diag : NULL);
                first = first ?: r;
        }
        return first;
}

/* ip also fails for a rule that exists already, or a route that is gone already. So its result counts
 * only if the kernel does not have as many as it should. */
int net_apply_routes(const NetSetup *former, const NetSetup *next, NetScope scope, Diag *diag) {
        const int n_wanted = (int)net_setup_count(next);
        int r = run_ip(former, next, scope, diag), n = kernel_count();

        if (n >= 0 && n < n_wanted && scope == NET_CHANGES) {
                (void)run_ip(next, next, NET_ALL, NULL);
                n = kernel_count();
        }
        if (n > n_wanted) {
                r = kernel_flush() ?: run_ip(next, next, NET_ALL, diag);
                n = kernel_count();
        }
        if (n < 0)
                return diag_set(diag, n, "cannot list the routes: %s", strerror(-n));
        if (n == n_wanted)
                return 0;
        return r < 0 ? diag_wrap(diag, r, "the kernel has %d of %d routes and rules", n, n_wanted)
                     : diag_set(diag, -EBUSY, "another program changes fleet's routes and rules");
}

int net_apply_nothing(Diag *diag) {
        int r = kernel_flush();

        if (r < 0)
                return diag_set(diag, r, "cannot delete the routes and rules: %s", strerror(-r));
        if (has_link())
                r = net_run((const char *[]){ "ip", "link", "delete", NETWORK_LINK, NULL }, NULL,
                            NULL, diag);
        if (r == 0 && kernel_has_table(NFPROTO_INET, NET_TABLE_NAME))
                r = net_run(
                        (const char *[]){ "nft", "delete", "table", "inet", NET_TABLE_NAME, NULL },
                        NULL, NULL, diag);
        return r;
}

/* SPDX-License-Identifier: Apache-2.0 */

/* netavark drops all packets between two networks with isolate=true, and before 2.1 even those for a
 * published port. No other table can undo a drop, so the exceptions go into its own. It parses that
 * table at each start of a container, so they are two plain rules, and a table of fleet's marks the
 * connections to announced ports. */

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/text.h"
#include "machine/podman.h"
#include "programs/quadlet/project.h"

#define MARK          "0x1000" /* what netavark 2.1 itself gives a connection to a published port */
#define COMMENT       "comment \"fleet: published and announced ports\""
#define NETAVARK_RULE "insert rule inet netavark FORWARD "
#define OWN_TABLE     "inet fleet_ports"

enum { CHAIN_BYTES = 64, SCRIPT_BYTES = 1024 };

static bool run_nft(const char *script) {
        _cleanup_(buf_done) Buf said = buf_make(PODMAN_OUTPUT_MAX_BYTES);

        return podman_ask((const char *[]){ "nft", script, NULL }, &said) == 0;
}

void firewall_admit(void) {
        _cleanup_(buf_done) Buf rules = buf_make(PODMAN_OUTPUT_MAX_BYTES);

        if (podman_ask((const char *[]){ "nft", "list chain inet netavark FORWARD", NULL },
                       &rules) != 0 ||
            strstr(rules.data, COMMENT))
                return;
        if (!run_nft(NETAVARK_RULE "ct status dnat accept " COMMENT ";" NETAVARK_RULE
                                   "ct mark & " MARK " == " MARK " accept " COMMENT))
                (void)fputs("nft refuses the rules by which projects reach each other's ports\n",
                            stderr);
}

bool firewall_reload(void) {
        _cleanup_(buf_done) Buf said = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        const int r = podman_run((const char *[]){ "podman", "network", "reload", "--all", NULL },
                                 STDOUT_FILENO, &said);

        firewall_admit();
        return r == 0;
}

/* The name of a service may have characters that nft does not take. */
static const char *name_chain(const char *service, char room[CHAIN_BYTES]) {
        (void)snprintf(room, CHAIN_BYTES, OWN_TABLE " unit_%016" PRIx64,
                       text_digest(0, service, strlen(service)));
        return room;
}

void firewall_open(const char *service, const char *ip, const char *port) {
        char room[CHAIN_BYTES], script[SCRIPT_BYTES];
        const char *chain = name_chain(service, room);

        (void)snprintf(script, sizeof(script),
                       "add table " OWN_TABLE
                       "; add chain %s { type filter hook forward priority filter - 1; }; "
                       "add rule %s %s daddr %.50s %.3s dport %.5s ct mark set ct mark | " MARK,
                       chain, chain, strchr(ip, ':') ? "ip6" : "ip", ip, port,
                       port + strlen("tcp/"));
        if (!run_nft(script))
                (void)fprintf(stderr, "nft cannot open the port %s to other projects\n", port);
}

void firewall_close(const char *service) {
        char room[CHAIN_BYTES], script[SCRIPT_BYTES];
        const char *chain = name_chain(service, room);

        (void)snprintf(script, sizeof(script), "flush chain %s; delete chain %s", chain, chain);
        (void)run_nft(script);
}

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The files through which the resolver and fleetd talk. Both are named by a key: "web" for everything
 * at or below web.fleet.internal, "node1.machine" for node1.machine.fleet.internal.
 *
 *   /run/fleet-dns/KEY     empty. The resolver makes it to ask for a name, and removes it on expiry.
 *   /run/fleet/names/KEY   the answer. fleetd replaces it whenever it changes. One line per endpoint:
 *
 *       ADDRESS INSTANCE PORTS LEASE UNIT MACHINE
 *       10.0.0.7 1 http:8080/tcp,:53/udp 694d77aa9e38260f web@1.service 0c1f...
 *
 * If fleet has published a container's ports at ADDRESS, PORTS may also have "@", the container's own
 * address and its other ports: http:61234/tcp,@10.89.0.2,:53/udp. That counts as a second endpoint.
 *
 * The key "n5.net" is that of a network (machine/span.h). fleet-quadlet asks for it, and fleet-net
 * reads it. Its first three fields are a container's address, its names, and the network's unit:
 *
 *       10.32.160.126 web,systemd-web_1 shop.network 694d77aa9e38260f web@1.container 0c1f...
 *
 * "-" stands for an empty field. The resolver reads the first three fields; fleetd reads the others
 * after a restart. Since files hold all state, either program may restart at any time. */

#include "lib/unit/options/endpoint.h"

/* A file that the resolver creates once it has asked again for the names of its previous run. Until
 * then, a missing /run/fleet-dns/KEY does not mean that the name has expired. */
#define ANSWER_READY_FILE  ".ready"
#define ANSWER_HOST_SUFFIX "." ENDPOINT_MACHINES

/* The key of a host name that every machine has. fleet-forward admits these addresses. */
#define ANSWER_ALL_MACHINES "all-machines" ANSWER_HOST_SUFFIX

/* Limits that both sides keep. */
enum {
        ANSWER_KEY_BYTES = ENDPOINT_LABEL_BYTES + sizeof(ANSWER_HOST_SUFFIX) - 1,
        ANSWER_NAMES_MAX = 512,      /* on one machine; each takes one watch in the store */
        ANSWER_ENDPOINTS_MAX = 1000, /* of one name; their SRV records still fit a message */
        ANSWER_FILE_MAX_BYTES = ANSWER_ENDPOINTS_MAX * 1280,
};

/* A port of an endpoint. */
typedef struct AnswerPort {
        const char *name; /* perhaps empty */
        uint16_t number;
        bool is_udp;
} AnswerPort;

/* An endpoint; its strings point into Answer.text. */
typedef struct AnswerEndpoint {
        const char *instance; /* perhaps empty */
        AnswerPort *ports;    /* owned */
        uint8_t n_ports;
        uint8_t n_address_bytes; /* 4 or 16 */
        uint8_t address[16];
        bool is_srv_only; /* the name and the instance resolve to the container's own address */
} AnswerEndpoint;

/* A parsed answer. Zeroed, it has no endpoints. */
typedef struct Answer {
        char *text;                /* owned */
        AnswerEndpoint *endpoints; /* owned; sorted by address */
        size_t n_endpoints;
} Answer;

/* Is this a valid KEY, as described at the top of this file? */
bool answer_key_is_valid(const char *key);

/* Is this valid key that of a machine? That of a network? */
bool answer_key_is_host(const char *key);
bool answer_key_is_network(const char *key);

/* Parse the text of an answer. Takes ownership of `text`, even on failure. Lines that cannot be read
 * are skipped. Returns 0 or -ENOMEM. */
[[nodiscard]] int answer_parse(char *text, Answer *ret_answer);

/* Free the members, and zero it. */
void answer_done(Answer *answer);

/* Call `fn` for each file in the directory whose name is a key. Returns 0 or an error of opendir(3). */
[[nodiscard]] int answer_each_file(const char *directory,
                                   void (*fn)(const char *key, void *userdata), void *userdata);

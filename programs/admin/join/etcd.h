/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The replicated store in `fleetd init` and `join` (docs/guides/replicated.md). Errors as in
 * setup.h. */

#include "lib/model/record/cluster.h"
#include "programs/admin/join/setup.h"
#include "programs/admin/pki/authority.h"

/* The service that runs this machine's member of the store. */
#define ETCD_UNIT "fleet-etcd.service"

enum {
        ETCD_CLIENT_PORT = 4379, /* as in fleet-etcd.service */
        ETCD_PEER_PORT = 4380,
        ETCD_URL_BYTES = CLUSTER_HOST_BYTES + 16,
};

/* ---- the member on this machine (etcd.c) */

/* https://HOST:PORT */
typedef struct EtcdUrl {
        char text[ETCD_URL_BYTES];
} EtcdUrl;
EtcdUrl etcd_url(const char *host, uint16_t port);

/* Does this machine's member have data? */
bool etcd_has_data(void);

/* Refuse if etcd is missing or too old, or its ports are taken. */
[[nodiscard]] int etcd_check_machine(char ret_version[static PEER_VERSION_BYTES], Diag *diag);

/* Write the member's name and URLs to its environment file. Afterwards peer_is_here() is true. */
[[nodiscard]] int etcd_configure(const Setup *setup, const char *address, Diag *diag);

/* Stop the member, and rename its data directory, if there is one. */
[[nodiscard]] int etcd_set_aside(Setup *setup, Diag *diag);

/* Start the member, which has no data yet, and wait until it has some. `members` lists all members as
 * NAME=PEER_URL,... With `is_first` they form a new store; otherwise the member joins the existing
 * store that has added it. */
[[nodiscard]] int etcd_start_new(Setup *setup, const char *members, bool is_first, Diag *diag);

/* Stop and disable the member, rename its data, and remove its files. Does nothing if there is none. */
[[nodiscard]] int etcd_retire(Setup *setup, Diag *diag);

/* Add the member to the record `cluster`; with `is_first`, only if the record has no members. */
[[nodiscard]] int etcd_record(Setup *setup, bool is_first, Diag *diag);

/* ---- the first member (replicate.c) */

/* Does this machine run a member that the cluster uses? */
bool replicate_is_done(const Setup *setup);

/* Refuse if the store that this machine uses cannot be moved. */
[[nodiscard]] int replicate_check(const Setup *setup, bool uses_builtin, Diag *diag);

/* Choose an `address` for the new store that the other machines can reach. It is left alone if
 * `is_given`, or if another machine already uses it; otherwise it is replaced by an address that
 * they use. Warns if some machines use another address. */
void replicate_suit_others(const Setup *setup, bool is_given, char address[static ADDRESS_BYTES]);

/* Begin a new store at this address, before the machine's certificate is signed. */
[[nodiscard]] int replicate_begin(Setup *setup, const char *address, Diag *diag);

/* Start the member, move the records of the present store to it if `moves`, and switch fleetd to it. */
[[nodiscard]] int replicate_move(Setup *setup, const char *address, bool moves, Diag *diag);

/* Make sure that the member runs, and that fleetd uses it. For when replicate_is_done() is true. */
[[nodiscard]] int replicate_resume(Setup *setup, const char *address, Diag *diag);

/* ---- a new address (renumber.c) */

/* Put `address` into store_listen and api_listen where they name an address that the machine has lost.
 * Set `must_certify` if the printed join command would name another address. Returns -EAGAIN if
 * `address` comes from fleet.conf and the machine does not have it. */
[[nodiscard]] int renumber_prepare(Setup *setup, const char *address, Diag *diag);

/* Like replicate_resume(), but first move the member to `address` if that was given by --address,
 * or if the machine no longer has the member's address; and rename it if the machine has a new ID.
 * Returns -EAGAIN without a quorum. */
[[nodiscard]] int renumber_member(Setup *setup, const char *address, Diag *diag);

/* ---- further members (learner.c) */

/* Refuse if the record shows a member with this machine's ID or addresses that must be removed
 * first. */
[[nodiscard]] int learner_check(const Setup *setup, const ClusterRecord *cluster,
                                const StrList *addresses, Diag *diag);

/* Refuse if this machine is a former member that stays out of the cluster, and runs units that the
 * store at `host` does not assign to it. Joining restarts fleetd, which would accept that store and
 * stop those units. */
[[nodiscard]] int learner_check_units(const Setup *setup, const char *host, Diag *diag);

/* Does an etcd run on this machine that knows of a leader? */
bool learner_has_quorum_here(void);

/* Make this machine, which has joined the cluster, a voting member of the replicated store. */
[[nodiscard]] int learner_join(Setup *setup, const char *address, const char *version, Diag *diag);

/* The URL at which this machine reaches its own built-in store, or else its own etcd member. */
[[nodiscard]] int etcd_own_url(const Config *config, EtcdUrl *ret_url, Diag *diag);

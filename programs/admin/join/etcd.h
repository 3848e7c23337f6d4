/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The replicated store in `fleetd init` and `fleetd join` (docs/replicated.md). Errors as in
 * setup.h. */

#include "lib/model/record/cluster.h"
#include "programs/admin/join/setup.h"
#include "programs/admin/pki/authority.h"

/* Runs the member. */
#define ETCD_UNIT "fleet-etcd.service"

enum {
        ETCD_CLIENT_PORT = 4379, /* as in that unit */
        ETCD_PEER_PORT = 4380,
        ETCD_URL_BYTES = CLUSTER_HOST_BYTES + 16,
};

/* ---- the member on this machine (etcd.c) */

/* https://HOST:PORT */
typedef struct EtcdUrl {
        char text[ETCD_URL_BYTES];
} EtcdUrl;
EtcdUrl etcd_url(const char *host, uint16_t port);

/* Has it data? */
bool etcd_has_data(void);

/* Refuse if etcd is missing or too old, or its ports are taken. */
int etcd_check_machine(char ret_version[static PEER_VERSION_BYTES], Diag *diag);

/* Write its name and URLs; from then on peer_is_here(). */
int etcd_configure(const Setup *setup, const char *address, Diag *diag);

/* Stop it, and rename its data, if there is any. */
int etcd_set_aside(Setup *setup, Diag *diag);

/* Start it without data, and wait until it has some. `members` is NAME=PEER_URL,.. of the store that
 * has added it; `is_first` makes a new store of them. */
int etcd_start_new(Setup *setup, const char *members, bool is_first, Diag *diag);

/* Stop and disable it, set its data aside, and remove its files. Does nothing on other machines. */
int etcd_retire(Setup *setup, Diag *diag);

/* Add it to the record `cluster`; with `is_first`, only if that has no members. */
int etcd_record(Setup *setup, bool is_first, Diag *diag);

/* ---- the first member (replicate.c) */

/* Does this machine run a member that the cluster uses? */
bool replicate_is_done(const Setup *setup);

/* Refuse if the store that this machine uses cannot be moved. */
int replicate_check(const Setup *setup, bool uses_builtin, Diag *diag);

/* Choose an `address` for the new store that the other machines can reach. It is left alone if
 * `is_given`, or if another machine already uses it; otherwise it is replaced by an address that
 * they use. Warns if some machines use another address. */
void replicate_suit_others(const Setup *setup, bool is_given, char address[static ADDRESS_BYTES]);

/* Begin a new store at this address, before the machine's certificate is signed. */
int replicate_begin(Setup *setup, const char *address, Diag *diag);

/* Start the member, move the records of the present store there if `moves`, and have fleetd use it. */
int replicate_move(Setup *setup, const char *address, bool moves, Diag *diag);

/* Have the member run, and fleetd use it, after replicate_is_done(). */
int replicate_resume(Setup *setup, const char *address, Diag *diag);

/* ---- a new address (renumber.c) */

/* Edit listeners whose address the machine has lost, and set `must_certify` if tokens are shown with
 * another address. -EAGAIN if `address` is a lost one from fleet.conf. */
int renumber_prepare(Setup *setup, const char *address, Diag *diag);

/* Like replicate_resume(), but first move the member to `address` if that was given by --address,
 * or if the machine no longer has the member's address. Returns -EAGAIN without a quorum. */
int renumber_member(Setup *setup, const char *address, Diag *diag);

/* ---- further members (learner.c) */

/* Refuse if the record shows a member with this machine's ID or addresses that must be removed
 * first. */
int learner_check(const Setup *setup, const ClusterRecord *cluster, const StrList *addresses,
                  Diag *diag);

/* Refuse if this machine is a former member that stays out of the cluster, and runs units that the
 * store at `host` does not assign to it. Joining restarts fleetd, which would accept that store and
 * stop those units. */
int learner_check_units(const Setup *setup, const char *host, Diag *diag);

/* Make this member of the cluster a voting member of its store. */
int learner_join(Setup *setup, const char *address, const char *version, Diag *diag);

/* The URL at which this machine reaches the store that it serves: the built-in one, or else its
 * member. */
int etcd_own_url(const Config *config, EtcdUrl *ret_url, Diag *diag);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The login, as the other parts of the etcd backend see it (private.h). */

#include "lib/grpc/channel.h"

typedef struct EtcdStore EtcdStore;

/* The login and its token, which outlives connections. */
typedef struct EtcdLogin {
        GrpcCall call;
        GrpcMessage *answer;     /* owned; the reply to `call` */
        LoopTimer pause;         /* set while the call waits to be sent */
        uint64_t not_before_us;  /* our turn after an outage; 0 once a token works */
        uint64_t timeout_us;     /* for the call */
        char *token;             /* owned; or NULL */
        unsigned token_number;   /* counts tokens */
        uint64_t token_since_us; /* when the last one came */
        unsigned
                n_token_tries; /* connections that took the token over since etcd last accepted it */
        bool holds_renewals;   /* keep-alives wait until a login succeeds */
} EtcdLogin;

/* Drop the token and log in on the link's channel. Ends from the loop, with
 * etcd_link_on_admitted() or etcd_link_suspect(). */
void etcd_login_start(EtcdStore *etcd, uint64_t timeout_us);

/* Cancel a login, if there is one. A token is kept. */
void etcd_login_stop(EtcdLogin *login);

/* Drop the token, so that the next connection logs in. */
void etcd_login_forget_token(EtcdLogin *login);

/* Give the token to a new connection. Returns false if a login is needed. */
bool etcd_login_reuse_token(EtcdStore *etcd);

/* Is there a newer token than this one, or is it old enough to have expired? */
bool etcd_login_has_other_token(const EtcdStore *etcd, unsigned token_number);

/* All members had failed: pick a random time before which no login is sent. */
void etcd_login_on_outage_over(EtcdStore *etcd);

/* etcd has accepted the token. */
void etcd_login_on_token_works(EtcdLogin *login);

/* etcd wants a token for keep-alives: hold them back, and do not pause. */
void etcd_login_on_renewal_refused(EtcdStore *etcd);

/* SPDX-License-Identifier: Apache-2.0 */

/* The login: exchanges user and password for a token.
 *
 * Checking a password takes etcd some 70 ms of a processor, and it finishes the check even if the
 * client has given up. Many clients that give up and try again therefore lock each other out. So a
 * login gets much more time than other calls, and its token is used on later connections, too,
 * until etcd refuses it. After an outage, when all clients come back together, each pauses for a
 * random time first.
 *
 * Leases must not expire meanwhile. Keep-alives are sent without a token, which etcd accepts before
 * 3.4.42, 3.5.28 and 3.6.9. If it refuses, they wait, and the login skips the rest of its pause.
 */

#include <assert.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/etcd/outcome.h"
#include "lib/etcd/private.h"

void etcd_login_stop(EtcdLogin *login) {
        timer_clear(&login->pause);
        grpc_call_done(&login->call);
}

void etcd_login_forget_token(EtcdLogin *login) {
        free(TAKE(login->token));
}

void etcd_login_on_token_works(EtcdLogin *login) {
        login->n_token_tries = 0;
        login->not_before_us = 0;
}

/* The lease's TTL limits the pause before the login. A client without a lease does not pause. */
void etcd_login_on_outage_over(EtcdStore *etcd) {
        uint64_t spread_us = MIN((uint64_t)etcd->leases.ttl_s * US_PER_S / 3,
                                 ETCD_LOGIN_SPREAD_MAX_US);
        Loop *loop = etcd->store.loop;

        etcd->login.not_before_us = loop_now_us(loop) + env_random_below(loop_env(loop), spread_us);
}

/* A token is tried on only a few connections, because it contains an index of etcd's log. An etcd that
 * was restored to an earlier index does not refuse the token, but hangs until it gets there. */
bool etcd_login_reuse_token(EtcdStore *etcd) {
        EtcdLogin *login = &etcd->login;

        if (!login->token || login->n_token_tries == ETCD_TOKEN_TRIES_MAX)
                return false;

        login->n_token_tries++;
        return grpc_channel_set_metadata(etcd->link.channel, "token", login->token) == 0;
}

bool etcd_login_has_other_token(const EtcdStore *etcd, unsigned token_number) {
        const EtcdLogin *login = &etcd->login;

        return token_number != login->token_number ||
               loop_now_us(etcd->store.loop) - login->token_since_us >= ETCD_TOKEN_AGED_US;
}

/* The username or password is wrong, so no waiting request can succeed. */
static void login_on_denied(EtcdStore *etcd, const char *message) {
        char reason[sizeof etcd->link.reason];

        (void)snprintf(reason, sizeof reason, "it refuses the user name \"%s\" or the password: %s",
                       etcd->access.username, message);
        etcd->login.holds_renewals = true; /* a client that is locked out must not look alive */
        etcd_link_suspect(etcd, reason);
        etcd_calls_on_denied(etcd);
        etcd_leases_on_denied(etcd);
        etcd_watches_on_denied(etcd);
}

/* The token is sent in a header, so it must be printable ASCII and of limited length. */
static bool token_is_valid(const char *token) {
        size_t n = strlen(token);

        if (n == 0 || n > 4096)
                return false;
        for (size_t i = 0; i < n; i++)
                if (token[i] < '!' || token[i] > '~')
                        return false;
        return true;
}

static int login_take_token(EtcdStore *etcd, const GrpcMessage *answer) {
        _cleanup_(freep) char *token = NULL;
        EtcdLogin *login = &etcd->login;
        int r;

        r = etcd_decode_authenticate(answer, &token);
        if (r < 0)
                return r;
        if (!token_is_valid(token))
                return -EBADMSG;

        login->token = TAKE(token);
        login->token_number++;
        login->token_since_us = loop_now_us(etcd->store.loop);
        return grpc_channel_set_metadata(etcd->link.channel, "token", login->token);
}

static bool status_denies(const GrpcStatus *status) {
        return !status->is_local &&
               (status->code == GRPC_INVALID_ARGUMENT || status->code == GRPC_PERMISSION_DENIED ||
                status->code == GRPC_UNAUTHENTICATED);
}

static void login_succeed(EtcdStore *etcd) {
        etcd->login.holds_renewals = false;
        etcd_login_on_token_works(&etcd->login);
        etcd_leases_restart(etcd); /* the keep-alive stream has no token yet */
        etcd_link_on_admitted(etcd);
}

static void login_on_ended(GrpcCall *call, const GrpcStatus *status) {
        EtcdStore *etcd = container_of(call, EtcdStore, login.call);
        _cleanup_(freep) GrpcMessage *answer = TAKE(call->answer);
        bool is_off = status->code == GRPC_FAILED_PRECONDITION &&
                      !etcd_status_blames_member(status, UINT64_MAX);

        grpc_call_done(call);
        if (!etcd_link_is_logging_in(etcd))
                return;

        /* If authentication is off, everything is allowed. */
        if (is_off || (status->code == GRPC_OK && answer && login_take_token(etcd, answer) == 0))
                login_succeed(etcd);
        else if (status_denies(status))
                login_on_denied(etcd, status->message);
        else
                etcd_link_suspect(etcd, status->code == GRPC_OK ? "it sent no usable token"
                                                                : status->message);
}

static void login_send(LoopTimer *timer) {
        static const GrpcCallVtable vtable = { .ended = login_on_ended };
        EtcdStore *etcd = container_of(timer, EtcdStore, login.pause);
        GrpcCall *call = &etcd->login.call;
        int r;

        grpc_call_init(call, &vtable, "/etcdserverpb.Auth/Authenticate", true);
        r = etcd_encode_authenticate(call, etcd->access.username, etcd->access.password);
        if (r == 0)
                r = grpc_call_start(etcd->link.channel, call, etcd->login.timeout_us);
        if (r < 0)
                etcd_link_suspect(etcd, strerror(-r));
}

void etcd_login_start(EtcdStore *etcd, uint64_t timeout_us) {
        EtcdLogin *login = &etcd->login;

        assert(etcd_link_is_logging_in(etcd) && etcd->access.username);

        etcd_login_forget_token(login);
        (void)grpc_channel_set_metadata(etcd->link.channel, "token", NULL);
        login->timeout_us = timeout_us;
        login->pause.fn = login_send;
        timer_set_at(etcd->store.loop, &login->pause,
                     login->holds_renewals ? 0 : login->not_before_us);
}

void etcd_login_on_renewal_refused(EtcdStore *etcd) {
        etcd->login.holds_renewals = true;
        if (timer_is_set(&etcd->login.pause))
                timer_set_in(etcd->store.loop, &etcd->login.pause, 0);
}

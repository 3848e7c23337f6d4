/* SPDX-License-Identifier: Apache-2.0 */

/* Refuses what a client may not do, and logs who changed something or was refused.
 *
 * A change is logged when its call ends, even if the client has disconnected by then, so disconnecting
 * hides nothing. Logging of refusals is rate-limited. Failed TLS handshakes have a separate limit, so
 * that a port scan cannot hide the use of a revoked key.
 */

#include <stdio.h>

#include "api/api-private.h"
#include "lib/base/text.h"
#include "lib/unit/unit-name.h"

enum { REFUSAL_LINES_MAX = 20 /* lines per minute */ };

Role api_role(const Api *api, const HttpExchange *exchange) {
        return access_role_with_keys(api->options.access, api->options.keys,
                                     http_exchange_peer(exchange));
}

unsigned api_share(const HttpExchange *exchange, unsigned n_max) {
        return http_exchange_peer(exchange)->kind == HTTP_PEER_CERT ? n_max - n_max / 8 : n_max;
}

/* Refusals */

static void log_refusal(Api *api, RateLimit *limit, const HttpPeer *peer, const char *unit,
                        const char *why) {
        char user[ACCESS_USER_BYTES], more[64] = "";
        const LogSubject subject = { .unit = unit,
                                     .user = access_user(peer, user),
                                     .action = "refused" };
        unsigned n_dropped;

        if (!rate_limit_pass(limit, REFUSAL_LINES_MAX, loop_now_us(registry_loop(api->registry)),
                             &n_dropped))
                return;
        if (n_dropped > 0)
                (void)snprintf(more, sizeof(more), " (%u earlier refusals were not logged)",
                               n_dropped);
        log_about(LOG_WARNING, &subject, "Refused %s%s%s: %s%s", user, *peer->address ? " at " : "",
                  peer->address, why, more);
}

void api_handle_tls_refusal(const HttpPeer *peer, const char *why, void *userdata) {
        Api *api = userdata;

        log_refusal(api, &api->tls_refusals, peer, NULL, why);
}

/* Answers 403 for a revoked key, or 503 (try again) while this machine's key table is incomplete. */
static void refuse_key(Api *api, HttpExchange *exchange, const char *why) {
        const HttpPeer *peer = http_exchange_peer(exchange);
        const KnownKey *key = key_table_find(api->options.keys, peer->fingerprint);
        char user[ACCESS_USER_BYTES];

        log_refusal(api, &api->refusals, peer, NULL, why);
        (void)http_exchange_add_header(exchange, "Connection", "close");
        if (key && key->is_revoked) {
                api_reply_error(api, exchange, 403,
                                "the key of %s has been revoked: ask an admin for a new invitation",
                                access_user(peer, user));
                return;
        }
        (void)http_exchange_add_header(exchange, "Retry-After", "1");
        api_reply_error(api, exchange, 503, "%s", why);
}

void api_refuse_all_but_root(Api *api, HttpExchange *exchange, const char *what) {
        char why[512];

        (void)snprintf(why, sizeof(why), "%.400s is only for root on the socket", what);
        text_mask(why);
        log_refusal(api, &api->refusals, http_exchange_peer(exchange), NULL, why);
        api_reply_error(api, exchange, 403, "%s", why);
}

void api_call_log_refusal(ApiCall *call, const char *why) {
        char line[LOG_TEXT_BYTES];

        (void)snprintf(line, sizeof(line), "%s", why);
        text_mask(line);
        log_refusal(call->api, &call->api->refusals, http_exchange_peer(call->exchange), NULL,
                    line);
}

int api_call_refuse(ApiCall *call, int status, const char *why) {
        api_call_log_refusal(call, why);
        return api_call_error(call, status, "%s", why);
}

void api_refuse(Api *api, HttpExchange *exchange, Role needed, const char *unit, const char *what) {
        const HttpPeer *peer = http_exchange_peer(exchange);
        Role role = api_role(api, exchange);
        const char *refusal = peer->kind == HTTP_PEER_CERT
                                      ? key_table_refusal(api->options.keys, peer->fingerprint)
                                      : NULL;
        char user[ACCESS_USER_BYTES], why[512];

        if (refusal) {
                refuse_key(api, exchange, refusal);
                return;
        }
        (void)snprintf(why, sizeof(why), "%.400s needs the role %s", what, role_to_string(needed));
        text_mask(why);
        log_refusal(api, &api->refusals, peer,
                    unit && unit_name_check(unit, NULL) == 0 ? unit : NULL, why);

        if (role == ROLE_NONE)
                (void)http_exchange_add_header(exchange, "Connection", "close");
        if (peer->kind == HTTP_PEER_UID)
                api_reply_error(
                        api, exchange, 403,
                        "%s, but the machine could not look up the name and the groups of %s", why,
                        access_user(peer, user));
        else
                api_reply_error(api, exchange, 403, "%s, but %s has %s%s", why,
                                access_user(peer, user), role_to_string(role_without_sets(role)),
                                role_without_sets(role) == role ? "" : " only for some sets");
}

/* Changes */

bool api_names_author(const Api *api, const HttpExchange *exchange) {
        return !api->options.access->is_open ||
               http_exchange_peer(exchange)->kind == HTTP_PEER_CERT;
}

int api_call_name_author(const ApiCall *call, const char **by) {
        if (!api_names_author(call->api, call->exchange) ||
            (*by && http_exchange_peer(call->exchange)->kind == HTTP_PEER_OWNER))
                return 0; /* root may name the user who ran sudo */

        free_text(*by);
        *by = strdup(call->user);
        return *by ? 0 : -ENOMEM;
}

void api_call_author(const ApiCall *call, char ret_author[static ACCESS_USER_BYTES]) {
        const char *claimed = api_names_author(call->api, call->exchange)
                                      ? NULL
                                      : http_exchange_header(call->exchange, "Fleet-Author");

        (void)snprintf(ret_author, ACCESS_USER_BYTES, "%s",
                       claimed && *claimed ? claimed : call->user);
        text_mask(ret_author);
}

void api_call_note_principal(ApiCall *call) {
        const char *name = http_exchange_header(call->exchange, "Fleet-For");

        if (!name || http_exchange_peer(call->exchange)->kind != HTTP_PEER_OWNER)
                return;
        (void)snprintf(call->principal, sizeof(call->principal), "%s", name);
        text_mask(call->principal);
}

void api_call_log(const ApiCall *call, LogSubject subject, const char *object) {
        char what[LOG_TEXT_BYTES];
        size_t n = (size_t)snprintf(what, sizeof(what), "%s", object ? object : "");

        for (size_t i = 0; i < subject.n_units && n < sizeof(what); i++)
                n += (size_t)snprintf(what + n, sizeof(what) - n, "%s%s", n > 0 ? " " : "",
                                      subject.units[i]);
        text_mask(what);

        subject.user = *call->principal ? call->principal : call->user;
        log_about(LOG_INFO, &subject, "Request of %s%s%s%s%s%s: %s %s", call->principal,
                  *call->principal ? " through " : "", call->user, *call->address ? " at " : "",
                  call->address, call->change == API_CHANGE_MADE ? "" : ", perhaps not carried out",
                  subject.action, what);
}

void api_call_audit(ApiCall *call, bool is_made) {
        if (call->change == API_CHANGE_NONE)
                return;

        if (is_made)
                call->change = API_CHANGE_MADE;
        if (call->handler->audit)
                call->handler->audit(call);
        else if (call->logged.action)
                api_call_log(call, call->logged, call->name);
        call->change = API_CHANGE_NONE;
}

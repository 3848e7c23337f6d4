/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* For handlers: what the client may do, and the log of who did what. */

#include "api/api-private.h"
#include "lib/base/log.h"

/* The client's role. */
Role api_role(const Api *api, const HttpExchange *exchange);

/* How many of `n_max` slots are open to this client. The last few are reserved for clients without
 * TLS. */
unsigned api_share(const HttpExchange *exchange, unsigned n_max);

/* Answer 403, "<what> needs the role...", and log that. `unit` may be NULL, or an invalid name. */
void api_refuse(Api *api, HttpExchange *exchange, Role needed, const char *unit, const char *what);

/* The same for what only root on the socket may do. */
void api_refuse_all_but_root(Api *api, HttpExchange *exchange, const char *what);

/* Answer with this status and message, log that as a refusal, and end the call. */
void api_call_refuse(ApiCall *call, int status, const char *why);

/* Is the client's name verified, so that records name it as their author? With access.conf or a
 * certificate it is. */
bool api_names_author(const Api *api, const HttpExchange *exchange);

/* In that case, replace the author that the client claims with its authenticated name. `*by` is
 * owned, or NULL. The call must still have its exchange. Returns 0 or -ENOMEM. */
int api_call_name_author(const ApiCall *call, const char **by);

/* Who makes the request, for the history: the caller or, unless api_names_author(), whom the header
 * Fleet-Author names. */
void api_call_author(const ApiCall *call, char ret_author[static ACCESS_USER_BYTES]);

/* Log what the call has written since the last audit. Ending a call does this too. */
void api_call_audit(ApiCall *call, bool is_made);

/* Log the subject's action on `object` (may be NULL) and on the subject's `units`. */
void api_call_log(const ApiCall *call, LogSubject subject, const char *object);

/* SPDX-License-Identifier: Apache-2.0 */

/* The leases of a story. A renewal that succeeded promises its client a whole ttl from the moment
 * at which it was sent. Every now and then the list of leases that the store has is compared with
 * these promises, and with what the clients were told about leases that have ended. */

#include <stdio.h>
#include <stdlib.h>

#include "lib/builtin-store/serving.h"
#include "tests/contract/wire/story.h"

enum {
        RENEWAL_US = 700 * US_PER_MS, /* between two renewals */

        /* The store refuses to renew an expired lease at once, but looks for such leases only every
         * half second. */
        REMOVAL_US = US_PER_S,
};

Lease *lease_pick(Story *story) {
        Lease *lease = story->n_leases > 0
                               ? &story->leases[story_draw(story, (unsigned)story->n_leases)]
                               : NULL;

        return lease && lease->id > 0 ? lease : NULL;
}

/* ---- requests */

void lease_grant(Client *client) {
        Story *story = client->story;
        Request *request;
        Lease *lease;

        if (story->n_leases == LEASES_MAX)
                return;

        lease = &story->leases[story->n_leases++];
        *lease = (Lease){ .ttl_s = 2 + story_draw(story, LEASE_TTL_MAX_S - 1),
                          .is_kept = story_happens(story, 70) };
        request = request_new(client, lease);
        story_say(story, "client %u: %u wants a lease for %lld s", client->number, request->number,
                  (long long)lease->ttl_s);
        request_started(request, store_lease_grant(client->store, &request->request, lease->ttl_s,
                                                   request->timeout_us, request_done));
}

void lease_revoke(Client *client) {
        Lease *lease = lease_pick(client->story);
        Request *request;

        if (!lease)
                return;
        request = request_new(client, lease);
        story_say(client->story, "client %u: %u revokes lease %zu", client->number, request->number,
                  (size_t)(lease - client->story->leases));
        lease->n_revocations++;
        request_started(request, store_lease_revoke(client->store, &request->request, lease->id,
                                                    request->timeout_us, request_done));
}

void lease_query(Client *client) {
        Lease *lease = lease_pick(client->story);
        Request *request;

        if (!lease)
                return;
        request = request_new(client, lease);
        request_started(request, store_lease_query(client->store, &request->request, lease->id,
                                                   request->timeout_us, request_done));
}

static void lease_renew(Client *client, Lease *lease) {
        Request *request = request_new(client, lease);

        story_say(client->story, "client %u: %u renews lease %zu", client->number, request->number,
                  (size_t)(lease - client->story->leases));
        lease->renewed_us = request->started_us;
        request_started(request, store_lease_keep_alive(client->store, &request->request, lease->id,
                                                        request->timeout_us, request_done));
}

void leases_renew(Story *story) {
        for (size_t i = 0; i < story->n_leases; i++) {
                Lease *lease = &story->leases[i];
                Client *client = &story->clients[i % CLIENTS];

                if (lease->is_kept && lease->id > 0 && lease->said_gone_us == 0 && client->store &&
                    !client->is_closing && !client->is_paused &&
                    story->env.now_us >= lease->renewed_us + RENEWAL_US)
                        lease_renew(client, lease);
        }
}

/* ---- what the clients are told */

static void lease_promise(const Request *request, Lease *lease, int64_t ttl_s) {
        uint64_t until_us = request->started_us + (uint64_t)ttl_s * US_PER_S;
        Story *story = request->client->story;

        if (ttl_s != lease->ttl_s)
                story_break(story, "request %u: lease %zu has a ttl of %lld s now", request->number,
                            (size_t)(lease - story->leases), (long long)ttl_s);
        if (lease->absent_us > 0 && request->started_us > lease->absent_us)
                story_break(story, "request %u found lease %zu, which had ended", request->number,
                            (size_t)(lease - story->leases));
        if (until_us > lease->promised_until_us)
                lease->promised_until_us = until_us;
}

void lease_note_end(Request *request, const StoreReply *reply) {
        Lease *lease = request->lease;

        if (request->status == STORE_E_NO_LEASE && lease->said_gone_us == 0)
                lease->said_gone_us = request->client->story->env.now_us;
        if (request->status == STORE_E_UNREACHABLE &&
            request->request.kind == STORE_KIND_LEASE_REVOKE)
                lease->n_revocations--; /* it was certainly not carried out */
        if (!reply)
                return;

        switch (request->request.kind) {
        case STORE_KIND_LEASE_GRANT:
                lease->id = reply->lease;
                lease_promise(request, lease, reply->lease_ttl_s);
                return;
        case STORE_KIND_LEASE_KEEP_ALIVE:
                lease_promise(request, lease, reply->lease_ttl_s);
                return;
        case STORE_KIND_LEASE_REVOKE:
                if (lease->said_gone_us == 0)
                        lease->said_gone_us = request->client->story->env.now_us;
                return;
        case STORE_KIND_LEASE_QUERY:
                if (reply->lease_left_s > reply->lease_ttl_s || reply->lease_ttl_s != lease->ttl_s)
                        story_break(request->client->story,
                                    "request %u: a lease has %lld of %lld s", request->number,
                                    (long long)reply->lease_left_s, (long long)reply->lease_ttl_s);
                return;
        default:
                return;
        }
}

/* ---- what the store has */

typedef struct Comparing {
        SqliteRequest request;
        Story *story;
        bool must_be_none;
} Comparing;

/* `found` is the lease in the store, or NULL. Its time left is rounded down to seconds. */
static void lease_compare(Story *story, Lease *lease, const SqliteLeaseInfo *found) {
        uint64_t now_us = story->env.now_us, end_us = now_us;
        size_t i = (size_t)(lease - story->leases);

        if (found)
                end_us += (uint64_t)(found->left_s + 1) * US_PER_S;
        if (!found && lease->absent_us == 0)
                lease->absent_us = now_us;
        /* If the disk fails before the lease is removed, the store gives it a whole ttl again. */
        if (found && lease->said_gone_us > story->disk_failed_us &&
            now_us > lease->said_gone_us + REMOVAL_US &&
            now_us > story->server_away_us + REMOVAL_US)
                story_break(story, "lease %zu was said to have ended, but is there", i);
        if (end_us < lease->promised_until_us && lease->n_revocations == 0)
                story_break(story, "lease %zu ends %llu ms too early", i,
                            (unsigned long long)(lease->promised_until_us - end_us) / US_PER_MS);
}

static void leases_on_list(SqliteRequest *request, int status, SqliteReply *reply) {
        Comparing *comparing = container_of(request, Comparing, request);
        Story *story = comparing->story;

        for (size_t i = 0; status == 0 && i < story->n_leases; i++) {
                const SqliteLeaseInfo *found = NULL;

                for (size_t j = 0; j < reply->n_leases; j++)
                        if (reply->leases[j].id == story->leases[i].id)
                                found = &reply->leases[j];
                if (story->leases[i].id > 0)
                        lease_compare(story, &story->leases[i], found);
        }
        if (status == 0 && comparing->must_be_none && reply->n_leases > 0)
                story_break(story, "%zu leases have not ended, though nobody renews them",
                            reply->n_leases);
        free(comparing);
}

void leases_compare(Story *story, bool must_be_none) {
        const Server *server = &story->server;
        Comparing *comparing;

        if (!server->builtin || server->is_closing || !builtin_state(server->builtin).is_open)
                return;
        comparing = calloc(1, sizeof(*comparing));
        if (!comparing)
                abort();
        comparing->story = story;
        comparing->must_be_none = must_be_none;
        if (sqlite_request_task(&comparing->request, server->builtin, (SqliteTask){ CALL_LEASES },
                                US_PER_S, leases_on_list) < 0)
                abort();
}

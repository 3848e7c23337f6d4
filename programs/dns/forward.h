/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Passes a query on to the host's name servers, one after the other, by the protocol that the client
 * used. Each attempt has a random ID, and a new socket to which the kernel gives a random port. */

#include "lib/loop/loop.h"
#include "programs/dns/frame.h"
#include "programs/dns/message.h"
#include "programs/dns/upstream.h"

typedef struct Forward Forward;

/* The query to one server. Private. */
typedef struct ForwardAttempt {
        Forward *forward;
        uint16_t id;
        Frame frame; /* the query; with TCP, then the reply */
        LoopIo io;   /* owns its descriptor while it is watching */
} ForwardAttempt;

/* A query on its way; embed it, set the first five members, and zero the rest. */
struct Forward {
        Loop *loop;               /* borrowed */
        Upstream *upstream;       /* borrowed */
        const Question *question; /* borrowed */
        bool is_tcp;
        /* Called once, from the loop, with the reply for the client (borrowed), or with NULL if no server
         * gave one. It may stop and free the forward. */
        void (*done)(Forward *forward, const uint8_t *reply, size_t n_bytes);

        /* Private. */
        UpstreamServers servers;
        size_t n_asked;
        ForwardAttempt attempts[UPSTREAM_SERVERS_MAX];
        LoopTimer deadline;
};

/* Start. */
void forward_start(Forward *forward);

/* Stop, and free the members; also after `done`, and if it was never started. */
void forward_stop(Forward *forward);

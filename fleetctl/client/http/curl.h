/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Single attempts at requests, with libcurl. None of this blocks but multi_wait(). http.c retries. */

#include <curl/curl.h>

#include "fleetctl/client/http/explain.h"
#include "fleetctl/client/http/http.h"
#include "fleetctl/client/http/tls.h"

/* The connections that transfers share. Zero it, then set the members above the gap. */
typedef struct Multi {
        const Options *options;   /* borrowed */
        const Endpoint *endpoint; /* borrowed; it may change between transfers */
        const char *relay_path;   /* borrowed: a tunnel's socket, or NULL */
        uint64_t connect_timeout_us;
        Crls crls;

        CURLM *handle;              /* owned; NULL until it is open */
        struct curl_slist *headers; /* owned */
} Multi;

/* One request at a time. Zero it, then set the members above the gap. */
typedef struct EasyTransfer {
        Multi *multi; /* borrowed */
        /* Gets the reply's body. Returns `size` * `n`, or else ends the transfer. */
        size_t (*on_bytes)(char *bytes, size_t size, size_t n, void *userdata);
        /* Gets, in every turn, how many bytes of the two bodies have been transferred. */
        void (*on_progress)(size_t n_moved, void *userdata);
        void *userdata;

        CURL *handle; /* owned; NULL until first used */
        TlsCheck tls;
        CURLcode code;               /* how it has ended */
        bool has_retry_after;        /* the reply has that header */
        char error[CURL_ERROR_SIZE]; /* libcurl's message */
} EasyTransfer;

/* Prepare it for transfers. Returns 0 or -ENOMEM. */
int multi_open(Multi *multi);

/* Free it, open or not, after its transfers. */
void multi_done(Multi *multi);

/* Add a line to the headers that transfers may ask for. */
void multi_add_header(Multi *multi, const char *header);

/* Send and receive what is possible now. Returns 0 or -ENOMEM. */
int multi_turn(Multi *multi);

/* A transfer that has ended, each once; NULL if there is none. */
EasyTransfer *multi_take_ended(Multi *multi);

/* Wait until a transfer can continue, or the time has passed. */
void multi_wait(Multi *multi, int timeout_ms);

/* Begin a request, which must outlive the transfer. Only with `may_repeat` is a kept connection used.
 * Returns 0 or -ENOMEM. */
int easy_transfer_begin(EasyTransfer *transfer, const HttpRequest *request, const char *url,
                        bool has_headers, bool may_repeat);

/* The status of the reply to the request that was begun; 0 while there is none. */
long easy_transfer_status(const EasyTransfer *transfer);

/* What libcurl knows of a failure. It borrows from the transfer. */
HttpFailure easy_transfer_failure(const EasyTransfer *transfer, CURLcode code);

/* End a request that is in progress. */
void easy_transfer_abort(EasyTransfer *transfer);

/* Free it, used or not. */
void easy_transfer_done(EasyTransfer *transfer);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The host's name servers, from resolv.conf(5). */

#include <sys/stat.h>

#include "lib/base/address.h"
#include "programs/dns/message.h"

enum { UPSTREAM_SERVERS_MAX = 3 /* as in glibc and musl */ };

/* Name servers, in the order in which to ask them. */
typedef struct UpstreamServers {
        Address items[UPSTREAM_SERVERS_MAX];
        size_t n_items;
        unsigned timeout_s; /* the time after which clients ask again, or give up */
} UpstreamServers;

/* A resolv.conf and its parsed content. Set `path`, add to `own`, and zero the rest. */
typedef struct Upstream {
        const char *path; /* borrowed */
        AddressList own;  /* where the resolver itself listens */
        UpstreamServers servers;
        /* For each server that was silent: until this time, the next one is asked almost at once. */
        uint64_t silent_until_us[UPSTREAM_SERVERS_MAX];
        char *search;     /* owned: the search domains, between white space; or NULL */
        struct stat seen; /* the file's status when it was read; zeroed if it was missing */
        bool is_read;
} Upstream;

/* Return the servers that the text of a resolv.conf names, except those in `own`. The text is
 * modified. If it names no server, the result is 127.0.0.1, as for the C library, followed by
 * systemd-resolved, which needs no such file. `*ret_search` points to the search domains in the
 * text, or is NULL. Pure. */
UpstreamServers upstream_parse(char *text, const AddressList *own, const char **ret_search);

/* Return the name servers. The file is read again if it has changed. */
UpstreamServers upstream_servers(Upstream *upstream);

/* Is it a name under fleet.internal to which the client has appended a search domain? */
bool upstream_is_search(Upstream *upstream, const Question *question);

/* Free the members. */
void upstream_done(Upstream *upstream);

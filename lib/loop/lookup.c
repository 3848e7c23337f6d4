/* SPDX-License-Identifier: Apache-2.0 */

/* getaddrinfo(3) blocks while it waits for name servers, and the daemon has no threads. So a child
 * process calls it, writes one LookupResult, and exits; nothing stays in the daemon's memory. */

#include "lib/loop/lookup.h"

#include <netdb.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/loop/child.h"

#define RESOLV_CONF "/etc/resolv.conf"

struct Lookup {
        LookupFn fn;
        void *userdata;
        Child *child; /* owned */
        LoopTimer timer;
        LookupResult result;
        uint16_t port;
        char host[];
};

static void fail(Lookup *lookup, int error, const char *words) {
        lookup->result = (LookupResult){ .error = error };
        (void)snprintf(lookup->result.words, sizeof(lookup->result.words), "the name %s %s",
                       lookup->host, words);
}

/* In the child */

static bool has_name_server(void) {
        _cleanup_(freep) char *text = NULL;

        return file_read(RESOLV_CONF, SIZE_MAX / 2, &text, NULL) == 0 &&
               (begins_with(text, "nameserver") || strstr(text, "\nnameserver"));
}

/* Turns an error code of getaddrinfo(3) into the result. */
static void fail_by_code(Lookup *lookup, int code) {
        if (code == EAI_NONAME)
                fail(lookup, -ENXIO, "does not exist");
        else if (code == EAI_NODATA || code == EAI_ADDRFAMILY)
                fail(lookup, -ENXIO, "has no address");
        else if (code == EAI_AGAIN && has_name_server())
                fail(lookup, -EAGAIN, "cannot be looked up: no name server gives an answer");
        else if (code == EAI_AGAIN)
                fail(lookup, -EAGAIN, "cannot be looked up: " RESOLV_CONF " has no name server");
        else
                fail(lookup, code == EAI_MEMORY ? -ENOMEM : -EIO, "cannot be looked up");
}

static void look_up(Lookup *lookup) {
        const struct addrinfo hints = {
                .ai_flags = AI_NUMERICSERV,
                .ai_socktype = SOCK_STREAM,
                .ai_protocol = IPPROTO_TCP,
        };
        struct addrinfo *found = NULL;
        char service[sizeof("65535")];
        AddressList *addresses = &lookup->result.addresses;
        int code;

        (void)snprintf(service, sizeof(service), "%u", lookup->port);
        code = getaddrinfo(lookup->host, service, &hints, &found);
        if (code != 0) {
                fail_by_code(lookup, code);
                return;
        }

        for (const struct addrinfo *i = found; i && addresses->n_items < ADDRESSES_MAX;
             i = i->ai_next)
                if (i->ai_addrlen <= sizeof(Address))
                        memcpy(&addresses->items[addresses->n_items++], i->ai_addr, i->ai_addrlen);
        freeaddrinfo(found);
}

/* If the write fails, the parent reports an error. */
static void run(int fd, void *userdata) {
        Lookup *lookup = userdata;

        look_up(lookup);
        (void)!write(fd, &lookup->result, sizeof(lookup->result));
}

/* In the daemon */

static void lookup_end(Lookup *lookup) {
        timer_clear(&lookup->timer);
        lookup->child = child_free(lookup->child);
}

static void lookup_on_answer(size_t n_bytes, void *userdata) {
        Lookup *lookup = userdata;

        lookup_end(lookup);
        if (n_bytes != sizeof(lookup->result))
                fail(lookup, -EIO, "cannot be looked up");
        lookup->fn(&lookup->result, lookup->userdata);
}

static void lookup_on_timer(LoopTimer *timer) {
        Lookup *lookup = container_of(timer, Lookup, timer);

        lookup_end(lookup);
        fail(lookup, -EAGAIN, "cannot be looked up: no name server gives an answer");
        lookup->fn(&lookup->result, lookup->userdata);
}

int lookup_new(Lookup **ret_lookup, Loop *loop, const char *host, uint16_t port,
               uint64_t timeout_us, LookupFn fn, void *userdata) {
        _cleanup_(lookup_freep) Lookup *lookup = calloc(1, sizeof(*lookup) + strlen(host) + 1);
        int r;

        if (!lookup)
                return -ENOMEM;

        lookup->fn = fn;
        lookup->userdata = userdata;
        lookup->timer.fn = lookup_on_timer;
        lookup->port = port;
        memcpy(lookup->host, host, strlen(host));
        r = child_new(&lookup->child, loop,
                      &(ChildWork){ .run = run,
                                    .fn = lookup_on_answer,
                                    .userdata = lookup,
                                    .answer = &lookup->result,
                                    .n_max_bytes = sizeof(lookup->result) });
        if (r < 0)
                return r;

        timer_set_in(loop, &lookup->timer, timeout_us);
        *ret_lookup = TAKE(lookup);
        return 0;
}

Lookup *lookup_free(Lookup *lookup) {
        if (lookup)
                lookup_end(lookup);
        free(lookup);
        return NULL;
}

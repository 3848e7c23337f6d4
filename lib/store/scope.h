/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A scope lets an object close while requests are in flight.
 *
 * A request may be freed only once its callback has run (lib/loop/loop.h). So an object binds all of
 * its requests, and those of its parts, to one scope. Closing the scope cancels them, and reports when
 * the last one has ended. The parts need no "busy" flag and no callback to their owner. */

#include "lib/store/store.h"

/* Embed it and zero it before the first use. It owns no memory. */
struct StoreScope {
        List requests;    /* StoreRequest.scope_node: those in flight */
        size_t n_pending; /* number of those requests, plus references (store_scope_ref()) */
        Loop *loop;       /* borrowed; NULL until store_scope_close() */
        void (*closed)(StoreScope *scope);
        LoopDeferred closing;
};

/* Bind an idle request to the scope, for all its later uses. For a RegistryRead or a RegistryWrite,
 * pass its member `request`. An idle request can be freed without unbinding it. */
void store_scope_bind(StoreScope *scope, StoreRequest *request);

/* Take and drop a reference for an operation that is not a store request, such as a call to systemd.
 * The scope cannot cancel it, but waits for it. */
void store_scope_ref(StoreScope *scope);
void store_scope_unref(StoreScope *scope);

/* Cancel the requests in flight; from now on, starting a bound request fails with -ESHUTDOWN. `closed`
 * runs once, from the loop, after the last callback and the last reference. It may free the scope. */
void store_scope_close(StoreScope *scope, Loop *loop, void (*closed)(StoreScope *scope));

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* When a machine has vanished, looks at how much time other machines' leases have left. Machines
 * that were cut off together with it are overdue as well, although their leases have not ended yet.
 * So the leader need not wait to see whether one machine is lost or many.
 */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/store/store.h"

enum { PULSE_LOOKS_MAX = 128 /* leases in one look; with more machines it is a sample */ };

typedef struct Pulse Pulse;

/* One lease. */
typedef struct PulseLook {
        StoreRequest request;
        Pulse *pulse; /* back pointer */
        int64_t lease;
        bool is_missing; /* its machine has vanished */
        bool is_alive;   /* the lease has not ended */
        bool is_overdue; /* the store says that it has ended, or was not renewed in time */
        int64_t left_s;  /* seconds left */
} PulseLook;

/* Called from the loop when the look has ended, dropped or not. */
typedef void (*PulseFn)(Pulse *pulse);

/* A look; embed it, zero it before the first use. */
struct Pulse {
        Store *store; /* borrowed */
        PulseFn fn;
        PulseLook *looks; /* owned during the look, and while `fn` runs */
        size_t n_looks;
        size_t n_pending;
        size_t n_others;       /* leases of machines that have not vanished */
        size_t n_silent;       /* of these, those that are overdue or could not be read */
        int64_t silent_left_s; /* the longest time that one of these has left */
        bool is_dropped;       /* the result is no longer wanted */
};

/* Begin a look, with no leases yet. Returns 0, -EBUSY while another is in flight, or -ENOMEM. */
int pulse_begin(Pulse *pulse, Store *store, PulseFn fn);

/* Add a lease, if there is room and the lease is known (not 0). Those of missing machines come
 * first, and get half of the room at most: only the others show whether more are about to vanish. */
void pulse_add(Pulse *pulse, int64_t lease, bool is_missing);

/* Send the requests. `fn` runs once, in a later turn. Returns 0, or a negative errno, on which the
 * look is dropped. */
int pulse_go(Pulse *pulse);

/* The seconds that a vanished machine's lease has left; 0 if it has ended. For use in `fn`. */
int64_t pulse_left_s(const Pulse *pulse, int64_t lease);

/* Was this lease looked at, and found overdue? For use in `fn`. */
bool pulse_is_overdue(const Pulse *pulse, int64_t lease);

/* Drop the look: its result is no longer wanted. If it is in flight, `fn` still runs, once. */
void pulse_drop(Pulse *pulse);

/* Is a look in flight, dropped or not? Its memory must stay valid until it has ended. */
bool pulse_is_pending(const Pulse *pulse);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A unit is due if fleet has taken it down for another unit, and it has yet to pass again. Its machine
 * starts it (agent/order/due.c), and reports how far that has got. */

#include <stdint.h>

/* Why a unit is still due. */
typedef enum DueState {
        DUE_NONE,
        DUE_STARTING, /* it is being stopped or started, or is in its healthy period */
        DUE_REQUEST,  /* the other unit, or one that it needs, has an open request */
        DUE_RUN,      /* its start would end a run */
        DUE_UPDATE,   /* the update that has stopped it has yet to give it a new content */
        DUE_NEED,     /* a unit that it needs has failed, or has left the machine */
        DUE_STOPPED,  /* somebody has stopped a unit that it needs */
        DUE_CONFLICT, /* its start would stop a running service */
        DUE_FAILED,   /* it has failed again, and is retried after a pause */
        _DUE_STATE_MAX,
} DueState;

/* The members of a state. All zero if the unit is not due. */
typedef struct DueRecord {
        const char
                *cause; /* the unit for which it was taken down; NULL if the client may not know */
        DueState state;
        uint32_t since_s; /* when it became due, by its machine's clock */
        bool had_passed;  /* it was working until then */
} DueRecord;

/* Will the machine soon have a result, without anybody's help? */
static inline bool due_is_pending(DueState state) {
        return state == DUE_STARTING || state == DUE_REQUEST;
}

/* A static clause for people, such as "waits for ..."; "" for DUE_NONE. */
const char *due_to_text(DueState state);

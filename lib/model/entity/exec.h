/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* POST exec and POST run (docs/reference/api.md): the request, and the frames that follow it.
 *
 *   fleetctl                       fleetd                          fleet-exec
 *      ---- ExecRequest ------------> ---- ExecOrder -----------------> (EXEC_SOCKET)
 *      <--- an error, or ...          <--- a status, by error_encode()
 *                                     ---- the client's descriptor --->
 *      <--- ... 101, and frames in both directions ------------------->
 *
 * The client may have only EXEC_WINDOW_BYTES of input under way. So fleet-exec can always read on, and
 * notices a lost connection even if the command reads nothing. */

#include "lib/base/collections/strlist.h"
#include "lib/base/env.h"
#include "lib/model/json/schema.h"

#define EXEC_PROTOCOL "fleet-exec"           /* in the header Upgrade */
#define EXEC_SOCKET   "/run/fleet-exec.sock" /* units/fleet-exec.socket */

/* What both sides must agree on. */
enum {
        EXEC_REQUEST_MAX_BYTES = 64 * 1024,
        EXEC_ORDER_MAX_BYTES = 2 * EXEC_REQUEST_MAX_BYTES,
        EXEC_STATUS_ACCEPTED = 101,
        EXEC_HEADER_BYTES = 4, /* of a frame: its type, and its length in three bytes, big-endian */
        EXEC_PAYLOAD_MAX_BYTES = 128 * 1024 - EXEC_HEADER_BYTES,
        EXEC_WINDOW_BYTES = 4 * 1024 * 1024,
        EXEC_PING_S = 5,      /* each side sends something at least this often */
        EXEC_SILENCE_S = 45,  /* and gives the other up after this time */
        EXEC_EXIT_LOST = 255, /* the command's own exit code is unknown */
};

/* What a client asks for. */
typedef struct ExecRequest {
        StrList command;
        const char *terminal; /* the value of TERM; NULL = pipes */
        uint32_t rows, columns;
        bool shares_data; /* run: also while the unit itself may use its local data */
} ExecRequest;
DECLARE_ENTITY(ExecRequest, exec_request)

/* What fleetd asks of fleet-exec. */
typedef struct ExecOrder {
        ExecRequest request;
        const char *unit;
        bool is_copy;  /* run, and not exec */
        bool is_admin; /* otherwise, a unit that is root on its machine is refused */
} ExecOrder;
DECLARE_ENTITY(ExecOrder, exec_order)

/* The types of frames. Numbers in a payload have four bytes, and are big-endian. */
typedef enum ExecFrameType {
        EXEC_FRAME_INPUT,  /* from the client; an empty one ends the input */
        EXEC_FRAME_OUTPUT, /* standard output, or that of the terminal */
        EXEC_FRAME_ERRORS,
        EXEC_FRAME_EXIT,  /* the exit code; the last frame, after which the client closes */
        EXEC_FRAME_SIZE,  /* from the client: 65,536 times the rows, plus the columns */
        EXEC_FRAME_TAKEN, /* this many bytes of input are no longer under way */
        EXEC_FRAME_PING,
} ExecFrameType;

/* A frame that has arrived. */
typedef struct ExecFrame {
        uint8_t type;         /* an ExecFrameType; any other is to be ignored */
        const uint8_t *bytes; /* borrowed, until something is added to the queue */
        size_t n_bytes;
        uint32_t number; /* the payload, if that has the size of a number */
} ExecFrame;

/* Bytes that are added at `end`, and taken at `start`. Set the first two members. */
typedef struct ExecQueue {
        uint8_t *bytes; /* borrowed */
        size_t capacity;
        size_t start, end;
} ExecQueue;

/* How many bytes are in the queue. */
static inline size_t exec_queue_bytes(const ExecQueue *queue) {
        return queue->end - queue->start;
}

/* Make room for `n_bytes` at the end, which may move the content. Returns that room, or NULL. The
 * caller fills it, and advances `end`. */
uint8_t *exec_queue_reserve(ExecQueue *queue, size_t n_bytes);

/* Add a frame. Return false if there is no room. */
bool exec_queue_put(ExecQueue *queue, ExecFrameType type, const void *bytes, size_t n_bytes);
bool exec_queue_put_number(ExecQueue *queue, ExecFrameType type, uint32_t number);

/* Add a frame with up to `max_bytes` from one read(2). Returns their number; 0 at the end of the file,
 * which adds nothing; -ENOBUFS if there is no room; or the error of read(2). */
[[nodiscard]] int exec_queue_put_read(ExecQueue *queue, ExecFrameType type, int fd,
                                      size_t max_bytes);

/* Take the first frame. Returns 1, 0 if it is not complete, or -EBADMSG if it is too long. */
[[nodiscard]] int exec_queue_take(ExecQueue *queue, ExecFrame *ret_frame);

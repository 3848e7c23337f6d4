/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/entity/exec.h"

#include <endian.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/model/json/fields.h"

enum { TERMINAL_MAX_BYTES = 64 };

static int request_finish(void *value, Diag *diag) {
        static const char plain[] =
                "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+-._";
        const ExecRequest *request = value;
        const char *terminal = request->terminal ?: "";

        if (request->command.n_items == 0)
                return diag_set(diag, -EBADMSG, "\"command\" must name a program");
        if (terminal[strspn(terminal, plain)] || strlen(terminal) > TERMINAL_MAX_BYTES)
                return diag_set(diag, -EBADMSG, "\"terminal\" must be a name such as xterm");
        return 0;
}

static const Field request_fields[] = {
        { "columns", MEMBER(ExecRequest, columns), .max = UINT16_MAX },
        { "command", MEMBER(ExecRequest, command), FIELD_ALWAYS },
        { "rows", MEMBER(ExecRequest, rows), .max = UINT16_MAX },
        { "shareData", MEMBER(ExecRequest, shares_data) },
        { "terminal", MEMBER(ExecRequest, terminal) },
};
const Schema exec_request_schema = { SCHEMA(ExecRequest, request_fields),
                                     .finish = request_finish };

static const Field order_fields[] = {
        { "admin", MEMBER(ExecOrder, is_admin) },
        { "columns", MEMBER(ExecOrder, request.columns) },
        { "command", MEMBER(ExecOrder, request.command) },
        { "copy", MEMBER(ExecOrder, is_copy) },
        { "rows", MEMBER(ExecOrder, request.rows) },
        { "shareData", MEMBER(ExecOrder, request.shares_data) },
        { "terminal", MEMBER(ExecOrder, request.terminal) },
        { "unit", MEMBER(ExecOrder, unit), FIELD_REQUIRED },
};
const Schema exec_order_schema = { SCHEMA(ExecOrder, order_fields), .finish = request_finish };

uint8_t *exec_queue_reserve(ExecQueue *queue, size_t n_bytes) {
        const size_t n_kept = exec_queue_bytes(queue);

        if (n_bytes > queue->capacity - n_kept)
                return NULL;
        if (n_kept == 0 || n_bytes > queue->capacity - queue->end) {
                memmove(queue->bytes, queue->bytes + queue->start, n_kept);
                queue->start = 0;
                queue->end = n_kept;
        }
        return queue->bytes + queue->end;
}

/* The payload is in place. */
static void finish_frame(ExecQueue *queue, ExecFrameType type, size_t n_bytes) {
        const uint32_t header = htobe32((uint32_t)type << 24 | (uint32_t)n_bytes);

        memcpy(queue->bytes + queue->end, &header, EXEC_HEADER_BYTES);
        queue->end += EXEC_HEADER_BYTES + n_bytes;
}

bool exec_queue_put(ExecQueue *queue, ExecFrameType type, const void *bytes, size_t n_bytes) {
        uint8_t *room = exec_queue_reserve(queue, EXEC_HEADER_BYTES + n_bytes);

        if (!room)
                return false;
        memcpy(room + EXEC_HEADER_BYTES, bytes, n_bytes);
        finish_frame(queue, type, n_bytes);
        return true;
}

bool exec_queue_put_number(ExecQueue *queue, ExecFrameType type, uint32_t number) {
        return exec_queue_put(queue, type, &(uint32_t){ htobe32(number) }, sizeof(number));
}

int exec_queue_put_read(ExecQueue *queue, ExecFrameType type, int fd, size_t max_bytes) {
        const size_t n_bytes = MIN(max_bytes, (size_t)EXEC_PAYLOAD_MAX_BYTES);
        uint8_t *room = exec_queue_reserve(queue, EXEC_HEADER_BYTES + n_bytes);
        ssize_t n;

        if (!room)
                return -ENOBUFS;
        n = read(fd, room + EXEC_HEADER_BYTES, n_bytes);
        if (n > 0)
                finish_frame(queue, type, (size_t)n);
        return n < 0 ? -errno : (int)n;
}

static uint32_t read_number(const uint8_t *bytes) {
        uint32_t number;

        memcpy(&number, bytes, sizeof(number));
        return be32toh(number);
}

int exec_queue_take(ExecQueue *queue, ExecFrame *ret_frame) {
        const uint8_t *header = queue->bytes + queue->start;
        size_t n_bytes;

        if (exec_queue_bytes(queue) < EXEC_HEADER_BYTES)
                return 0;
        n_bytes = read_number(header) & 0xffffff;
        if (n_bytes > EXEC_PAYLOAD_MAX_BYTES)
                return -EBADMSG;
        if (exec_queue_bytes(queue) < EXEC_HEADER_BYTES + n_bytes)
                return 0;

        *ret_frame = (ExecFrame){ *header, header + EXEC_HEADER_BYTES, n_bytes };
        if (n_bytes == sizeof(ret_frame->number))
                ret_frame->number = read_number(ret_frame->bytes);
        queue->start += EXEC_HEADER_BYTES + n_bytes;
        return 1;
}

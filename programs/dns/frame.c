/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/dns/frame.h"

#include <arpa/nameser.h>
#include <sys/socket.h>

#include "lib/base/macro.h"

/* Reads the rest of a part that begins at `start` in the frame. Returns as frame_read(). */
static int read_part(Frame *frame, int fd, uint8_t *part, size_t start, size_t n_bytes) {
        const size_t n_had = frame->n_done - start;
        const ssize_t n = recv(fd, part + n_had, n_bytes - n_had, 0);

        if (n < 0)
                return errno == EAGAIN || errno == EINTR ? 0 : -errno;
        if (n == 0)
                return -EPIPE;
        frame->n_done += (size_t)n;
        return frame->n_done == start + n_bytes;
}

int frame_read(Frame *frame, int fd, size_t max_bytes) {
        if (!frame->message) {
                const int r = read_part(frame, fd, frame->length, 0, sizeof(frame->length));

                if (r <= 0)
                        return r;
                frame->n_bytes = ns_get16(frame->length);
                if (frame->n_bytes == 0 || frame->n_bytes > max_bytes)
                        return -EMSGSIZE;
                frame->message = malloc(frame->n_bytes);
                if (!frame->message)
                        return -ENOMEM;
        }
        return read_part(frame, fd, frame->message, sizeof(frame->length), frame->n_bytes);
}

int frame_set(Frame *frame, const uint8_t *message, size_t n_bytes) {
        uint8_t *copy = malloc(n_bytes);

        if (!copy)
                return -ENOMEM;
        memcpy(copy, message, n_bytes);
        frame_done(frame);
        frame->message = copy;
        frame->n_bytes = n_bytes;
        ns_put16((unsigned)n_bytes, frame->length);
        return 0;
}

int frame_write(Frame *frame, int fd) {
        const size_t n_head = frame->n_done < NS_INT16SZ ? frame->n_done : NS_INT16SZ;
        const size_t n_body = frame->n_done - n_head;
        struct iovec parts[] = { { frame->length + n_head, NS_INT16SZ - n_head },
                                 { frame->message + n_body, frame->n_bytes - n_body } };
        const ssize_t n = sendmsg(fd, &(struct msghdr){ .msg_iov = parts, .msg_iovlen = 2 },
                                  MSG_NOSIGNAL);

        if (n < 0)
                return errno == EAGAIN || errno == EINTR ? 0 : -errno;
        frame->n_done += (size_t)n;
        return frame->n_done == NS_INT16SZ + frame->n_bytes;
}

void frame_done(Frame *frame) {
        free(frame->message);
        *frame = (Frame){ 0 };
}

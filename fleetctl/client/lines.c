/* SPDX-License-Identifier: Apache-2.0 */

/* Splits a stream into lines. */

#include "fleetctl/client/lines.h"

int lines_split(Buf *line, const char *bytes, size_t n_bytes, int (*on_line)(Buf *line)) {
        const char *end;

        while ((end = memchr(bytes, '\n', n_bytes))) {
                size_t n = (size_t)(end - bytes);
                int r = buf_append(line, bytes, n);

                if (r == 0)
                        r = on_line(line);
                if (r != 0)
                        return r;
                buf_clear(line);
                bytes += n + 1;
                n_bytes -= n + 1;
        }
        return buf_append(line, bytes, n_bytes);
}

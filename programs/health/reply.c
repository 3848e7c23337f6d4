/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/health/reply.h"

#include <ctype.h>
#include <strings.h>

#include "lib/base/macro.h"

/* "#" stands for a digit. */
static const char pattern[] = "HTTP/1.# ###";

static int parse_status(const char *line, const char *end, ReplyStatus *ret_status) {
        const char *c = line, *newline;
        unsigned code = 0;

        for (const char *wanted = pattern; *wanted; wanted++, c++) {
                if (c == end)
                        return -EAGAIN;
                if (*wanted == '#' ? *c < '0' || *c > '9' : *c != *wanted)
                        return -EBADMSG;
                code = *wanted == '#' ? code * 10 + (unsigned)(*c - '0') : 0;
        }
        if (code < 100 || (c < end && *c != ' ' && *c != '\r' && *c != '\n'))
                return -EBADMSG;
        newline = memchr(c, '\n', (size_t)(end - c));
        if (!newline)
                return -EAGAIN;
        *ret_status = (ReplyStatus){ code, c - 3, (size_t)(newline - (c - 3)) };
        return 0;
}

/* Returns what follows the next empty line, or NULL. */
static const char *skip_headers(const char *line, const char *end) {
        for (const char *newline; (newline = memchr(line, '\n', (size_t)(end - line)));
             line = newline + 1)
                if (newline == line || (newline == line + 1 && *line == '\r'))
                        return newline + 1;
        return NULL;
}

int reply_parse(const char *bytes, size_t n_bytes, ReplyStatus *ret_status) {
        const char *end = bytes + n_bytes;

        while (bytes) {
                int r = parse_status(bytes, end, ret_status);

                if (r < 0 || ret_status->code >= 200 || ret_status->code == 101)
                        return r;
                bytes = skip_headers(ret_status->text + ret_status->n_bytes + 1, end);
        }
        return -EAGAIN;
}

/* Parses the value of a Location header, such as " https://HOST/PATH\r". */
static bool parse_location(const char *value, const char *end, const char *path, char *ret_host,
                           size_t n_host_bytes) {
        const char *host = memchr(value, '/', (size_t)(end - value)), *rest;

        while (end > value && isspace((unsigned char)end[-1]))
                end--;
        if (!host || end - host < 2 || host[1] != '/')
                return false;
        host += 2;
        for (rest = host;
             rest < end && (isalnum((unsigned char)*rest) || *rest == '.' || *rest == '-');)
                rest++;
        if (rest == host || (size_t)(rest - host) >= n_host_bytes ||
            (size_t)(end - rest) != strlen(path) || memcmp(rest, path, strlen(path)) != 0)
                return false;
        memcpy(ret_host, host, (size_t)(rest - host));
        ret_host[rest - host] = '\0';
        return true;
}

int reply_find_host(const char *headers, const char *end, const char *path, char *ret_host,
                    size_t n_host_bytes) {
        static const char name[] = "location:";

        for (const char *line = headers, *newline;
             (newline = memchr(line, '\n', (size_t)(end - line))); line = newline + 1) {
                if (newline - line <= 1)
                        return 0;
                if ((size_t)(newline - line) > strlen(name) &&
                    strncasecmp(line, name, strlen(name)) == 0)
                        return parse_location(line + strlen(name), newline, path, ret_host,
                                              n_host_bytes);
        }
        return -EAGAIN;
}

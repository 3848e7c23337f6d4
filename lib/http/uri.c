/* SPDX-License-Identifier: Apache-2.0 */

/* Percent-encoding (RFC 3986 section 2.1), and query parameters as forms encode them: '&' separates
 * them, and '+' is a blank. Works on any bytes; an encoded NUL is malformed, since the results are
 * strings. Finding a parameter allocates nothing, so lack of memory cannot make one seem absent. */

#include <assert.h>
#include <ctype.h>

#include "lib/http/server.h"

/* Decodes one byte at `*at`, and advances `*at`. Returns 0 for a malformed escape. */
static char decode_byte(const char **at, const char *end, bool plus_is_blank) {
        const char c = *(*at)++;

        if (c != '%')
                return plus_is_blank && c == '+' ? ' ' : c;
        if (end - *at < 2 || !isxdigit((unsigned char)(*at)[0]) ||
            !isxdigit((unsigned char)(*at)[1]))
                return 0;
        *at += 2;
        return (char)strtoul((char[]){ (*at)[-2], (*at)[-1], '\0' }, NULL, 16);
}

static char *decode(const char *text, size_t n_bytes, bool plus_is_blank) {
        _cleanup_(freep) char *decoded = calloc(n_bytes + 1, 1);
        const char *end = text + n_bytes;

        for (char *out = decoded; out && text < end; out++)
                if (!(*out = decode_byte(&text, end, plus_is_blank)))
                        return NULL;
        return TAKE(decoded);
}

char *http_path_decode(const char *segment, size_t n_bytes) {
        assert(segment);

        return decode(segment, n_bytes, false);
}

bool http_query_is_valid(const char *query) {
        for (const char *end = query ? strchr(query, '\0') : NULL; query != end;)
                if (!decode_byte(&query, end, true))
                        return false;
        return true;
}

/* Does the text, up to one of the `stops`, decode to `expected`? */
static bool decodes_to(const char *text, const char *stops, const char *expected) {
        const char *end = text + strcspn(text, stops);

        while (text < end)
                if (!*expected || decode_byte(&text, end, true) != *expected++)
                        return false;
        return !*expected;
}

/* Finds the `index`-th parameter `name`. Returns the start of its encoded value, or NULL. */
static const char *find_value(const char *query, const char *name, unsigned index) {
        for (const char *at = query; at && *(at += strspn(at, "&")); at += strcspn(at, "&"))
                if (decodes_to(at, "=&", name) && index-- == 0) {
                        at += strcspn(at, "=&");
                        return at + (*at == '=');
                }
        return NULL;
}

bool http_query_has(const char *query, const char *name, unsigned index, const char *value) {
        const char *found = find_value(query, name, index);

        return found && (!value || decodes_to(found, "&", value));
}

char *http_query_parameter(const char *query, const char *name, unsigned index) {
        const char *found = find_value(query, name, index);

        return found ? decode(found, strcspn(found, "&"), true) : NULL;
}

char *http_exchange_parameter(const HttpExchange *exchange, const char *name, unsigned index) {
        return http_query_parameter(http_exchange_query(exchange), name, index);
}

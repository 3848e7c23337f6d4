/* SPDX-License-Identifier: Apache-2.0 */

/* Parsers of configuration values. Values that fleet 1.0 silently ignored because it could not
 * parse them (section 8 of tests/compatibility.md) are errors here: better to refuse at once than to
 * run with another configuration than the admin wrote.
 */

#include "machine/config-value.h"
#include "machine/config.h"

#include <arpa/inet.h>
#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "engine/failure/eviction-rule.h"
#include "lib/base/boolean.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/env.h"
#include "lib/base/macro.h"
#include "lib/etcd/endpoints.h"
#include "lib/model/metadata.h"
#include "lib/serve/serve.h"
#include "lib/store/store.h"
#include "machine/duration.h"

enum {
        VERBOSITY_MAX = 100,
        DAY_S = 86400,
        PREFIX_MAX_BYTES = 255, /* the registry allows 256, and adds a missing slash at the end */
};

static const double SECONDS_MIN = 0.1;

static int replace_string(char **target, const char *text) {
        char *copy = strdup(text);

        if (!copy)
                return -ENOMEM;

        free(*target);
        *target = copy;
        return 0;
}

int config_value_bool(const char *text, void *target, Diag *diag) {
        int value = boolean_parse(text);

        if (value < 0)
                return diag_set(diag, value, "\"%s\" is neither true nor false", text);

        *(bool *)target = value;
        return 0;
}

/* Reads a whole decimal number. */
static int read_integer(const char *text, long min, long max, long *ret_number, Diag *diag) {
        char *end;
        long number;

        errno = 0;
        number = strtol(text, &end, 10);
        if (end == text || *end || isspace((unsigned char)*text))
                return diag_set(diag, -EINVAL, "\"%s\" is not a whole number", text);
        if (errno || number < min || number > max)
                return diag_set(diag, -EINVAL, "%s is not in the range from %ld to %ld", text, min,
                                max);

        *ret_number = number;
        return 0;
}

int config_value_store(const char *text, void *target, Diag *diag) {
        static const char *const names[_STORE_MODE_MAX] = {
                [STORE_MODE_AUTO] = "auto",
                [STORE_MODE_BUILTIN] = "builtin",
                [STORE_MODE_ETCD] = "etcd",
        };

        for (size_t i = 0; i < ELEMENTSOF(names); i++)
                if (streq(text, names[i])) {
                        *(StoreMode *)target = (StoreMode)i;
                        return 0;
                }
        return diag_set(diag, -EINVAL, "\"%s\" is none of auto, builtin and etcd", text);
}

int config_value_verbosity(const char *text, void *target, Diag *diag) {
        long number;
        int r;

        r = read_integer(text, 0, VERBOSITY_MAX, &number, diag);
        if (r < 0)
                return r;

        *(int *)target = (int)number;
        return 0;
}

int config_value_page_size(const char *text, void *target, Diag *diag) {
        long number;
        int r;

        r = read_integer(text, 1, UINT16_MAX, &number, diag);
        if (r < 0)
                return r;

        *(uint16_t *)target = (uint16_t)number;
        return 0;
}

int config_value_generations(const char *text, void *target, Diag *diag) {
        long number;
        int r = read_integer(text, 0, 100, &number, diag);

        if (r < 0)
                return r;
        *(uint16_t *)target = (uint16_t)number;
        return 0;
}

int config_value_evictions(const char *text, void *target, Diag *diag) {
        size_t n_bytes = strlen(text);
        bool is_percent = n_bytes > 0 && text[n_bytes - 1] == '%';
        char digits[16];
        long number;
        int r;

        if (is_percent)
                n_bytes--;
        if (n_bytes == 0 || n_bytes >= sizeof(digits))
                return diag_set(diag, -EINVAL,
                                "\"%s\" is neither a number of machines nor a share of them (33%%)",
                                text);

        memcpy(digits, text, n_bytes);
        digits[n_bytes] = '\0';
        r = read_integer(digits, is_percent, is_percent ? 100 : UINT16_MAX, &number, diag);
        if (r < 0)
                return r;

        *(EvictRule *)target = is_percent ? (EvictRule){ .percent = (unsigned)number }
                                          : (EvictRule){ .count = (unsigned)number };
        return 0;
}

int config_value_seconds(const char *text, void *target, Diag *diag) {
        double number;
        char *end;

        number = strtod(text, &end);
        if (end == text || *end || isspace((unsigned char)*text))
                return diag_set(diag, -EINVAL, "\"%s\" is not a number of seconds", text);
        if (!isfinite(number) || number < SECONDS_MIN || number > DAY_S)
                return diag_set(diag, -EINVAL,
                                "%s seconds are not in the range from 0.1 seconds to a day", text);

        *(double *)target = number;
        return 0;
}

/* Reads a duration from `least_us`, which `least` gives in words, to a day. */
static int parse_duration(const char *text, uint64_t least_us, const char *least, uint64_t *ret_us,
                          Diag *diag) {
        uint64_t us;
        int r;

        r = duration_parse(text, &us);
        if (r == -EINVAL)
                return diag_set(diag, -EINVAL,
                                "\"%s\" is not a duration such as 15s, 1m30s or 2500ms", text);
        if (r < 0 || us < least_us || us > (uint64_t)DAY_S * US_PER_S)
                return diag_set(diag, -EINVAL, "%s is not in the range from %s to 24h", text,
                                least);

        *ret_us = us;
        return 0;
}

int config_value_ttl(const char *text, void *target, Diag *diag) {
        static_assert(STORE_LEASE_TTL_MIN_S == 2, "as the message says");

        if (streq(text, "auto")) {
                *(uint64_t *)target = 0;
                return 0;
        }
        return parse_duration(text, (uint64_t)STORE_LEASE_TTL_MIN_S * US_PER_S,
                              "2s, the shortest lease that etcd grants,", target, diag);
}

int config_value_duration(const char *text, void *target, Diag *diag) {
        return parse_duration(text, 0, "0", target, diag);
}

int config_value_age(const char *text, void *target, Diag *diag) {
        const uint64_t day_us = (uint64_t)DAY_S * US_PER_S;
        const size_t n_digits = strspn(text, "0123456789");
        uint64_t us = 0;

        if (n_digits > 0 && n_digits <= 4 && streq(text + n_digits, "d"))
                us = strtoull(text, NULL, 10) * day_us;
        else if (duration_parse(text, &us) < 0)
                us = UINT64_MAX;
        if (us > 3650 * day_us)
                return diag_set(diag, -EINVAL,
                                "\"%s\" is not an age such as 7d or 36h, from 0 to 3650d", text);

        *(uint64_t *)target = us;
        return 0;
}

int config_value_string(const char *text, void *target, Diag *diag) {
        (void)diag;
        return replace_string(target, text);
}

int config_value_address(const char *text, void *target, Diag *diag) {
        struct in6_addr address;

        if (*text && inet_pton(AF_INET, text, &address) != 1 &&
            inet_pton(AF_INET6, text, &address) != 1)
                return diag_set(diag, -EINVAL, "\"%s\" is neither an IPv4 nor an IPv6 address",
                                text);
        return replace_string(target, text);
}

int config_value_path(const char *text, void *target, Diag *diag) {
        if (*text != '/')
                return diag_set(diag, -EINVAL, "\"%s\" is not an absolute path", text);
        return replace_string(target, text);
}

int config_value_optional_path(const char *text, void *target, Diag *diag) {
        return *text ? config_value_path(text, target, diag) : replace_string(target, text);
}

int config_value_prefix(const char *text, void *target, Diag *diag) {
        if (*text == '\0' || strlen(text) > PREFIX_MAX_BYTES)
                return diag_set(diag, -EINVAL, "it must have 1 to %d characters, and has %zu",
                                PREFIX_MAX_BYTES, strlen(text));
        for (const char *c = text; *c; c++)
                if (*c <= ' ' || *c > '~')
                        return diag_set(
                                diag, -EINVAL,
                                "\"%s\" holds a blank or a character outside of printable ASCII",
                                text);
        return replace_string(target, text);
}

/* The end of the list item that begins at `text`: a comma or the end of the text. */
static const char *item_end(const char *text) {
        return text + strcspn(text, ",");
}

/* Adds the items of a comma-separated list, without any of the characters in `around` at their
 * ends. */
static int split_list(const char *text, const char *around, StrList *list) {
        for (;;) {
                const char *end = item_end(text), *start = text + strspn(text, around);
                const char *last = end;
                int r;

                /* This never cuts an IPv6 address: a port follows its bracket. */
                while (last > start && strchr(around, last[-1]))
                        last--;
                if (last > start) {
                        r = strlist_add_bytes(list, start, (size_t)(last - start));
                        if (r < 0)
                                return r;
                }
                if (*end == '\0')
                        return 0;
                text = end + 1;
        }
}

int config_value_endpoints(const char *text, void *target, Diag *diag) {
        _cleanup_(strlist_done) StrList list = { 0 };
        EtcdEndpoints endpoints = { 0 };
        int r;

        if (!*text) {
                strlist_done(target);
                return 0;
        }

        r = split_list(text, " \t\"'[]", &list);
        if (r < 0)
                return r;
        if (list.n_items == 0)
                return diag_set(diag, -EINVAL,
                                "no server is named; write http://HOST:2379 or https://HOST:2379");
        r = etcd_endpoints_init(&endpoints, &list, env_system(), diag);
        if (r < 0)
                return r;

        etcd_endpoints_done(&endpoints);
        strlist_done(target);
        *(StrList *)target = list;
        list = (StrList){ 0 };
        return 0;
}

int config_value_listen(const char *text, void *target, Diag *diag) {
        _cleanup_(strlist_done) StrList list = { 0 };
        int r = split_list(text, " \t", &list);

        for (size_t i = 0; r == 0 && i < list.n_items; i++) {
                ServeAddress address;

                r = serve_address_parse(list.items[i], &address, diag);
        }
        if (r < 0)
                return r;

        strlist_done(target);
        *(StrList *)target = list;
        list = (StrList){ 0 };
        return 0;
}

int config_value_listen_one(const char *text, void *target, Diag *diag) {
        ServeAddress address;
        int r = *text ? serve_address_parse(text, &address, diag) : 0;

        return r < 0 ? r : config_value_string(text, target, diag);
}

int config_value_metadata(const char *text, void *target, Diag *diag) {
        Metadata metadata = { 0 };
        int r;

        r = metadata_parse(text, &metadata, diag);
        if (r < 0)
                return r;

        metadata_done(target);
        *(Metadata *)target = metadata;
        return 0;
}

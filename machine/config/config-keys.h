/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The table of keys, and the parsers of their values. */

#include "machine/config/config.h"

enum { CONFIG_KEYS_MAX = 64 /* rows of the table */ };

/* Parses `text` and stores the value at `target`, freeing the old one. Returns 0, -ENOMEM, or -EINVAL
 * with a message that says what is wrong and what is allowed; on an error the target is unchanged. */
typedef int (*ConfigValueFn)(const char *text, void *target, Diag *diag);

/* The type of a member of Config, for comparing and freeing values. */
typedef enum ConfigKind {
        KIND_PLAIN, /* owns no memory */
        KIND_STRING,
        KIND_LIST,
        KIND_METADATA,
} ConfigKind;

/* A key. */
typedef struct ConfigKey {
        const char *name;
        ConfigValueFn parse;
        ConfigKind kind;     /* type of the member of Config that `parse` sets */
        uint16_t offset;     /* offset of that member in Config */
        uint8_t n_bytes;     /* size of that member */
        bool needs_restart;  /* a change takes effect only after a restart of the daemon */
        const char *initial; /* the default, as written in a file */
        const char *help;    /* one or more lines */
        /* Why the key has no effect, or NULL if it has one. The sample file omits unused keys. */
        const char *unused;
} ConfigKey;

/* All keys, in the order in which --help and the sample file show them. */
extern const ConfigKey config_keys[];
extern const size_t config_n_keys;

/* StrList: URLs http://HOST:PORT or https://HOST:PORT, separated by commas; brackets around the
 * list and quotes around a URL are allowed. An empty text names no server. */
[[nodiscard]] int config_value_endpoints(const char *text, void *target, Diag *diag);

/* EvictRule: a number of machines from 0 to 65535, or a share of them from 1% to 100%. */
[[nodiscard]] int config_value_evictions(const char *text, void *target, Diag *diag);

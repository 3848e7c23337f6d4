/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The table of keys, for config.c. */

#include "machine/config.h"

enum { CONFIG_KEYS_MAX = 64 /* rows of the table */ };

/* Parses a value into `target`; see config-value.h. */
typedef int (*ConfigValueFn)(const char *text, void *target, Diag *diag);

/* The type of a member of Config, for comparing and exchanging values. */
typedef enum ConfigKind {
        KIND_STRING, /* char *; the default kind */
        KIND_LIST,   /* StrList */
        KIND_METADATA,
        KIND_BOOL,
        KIND_INT,
        KIND_UINT16,
        KIND_UINT64,
        KIND_SECONDS, /* double */
        KIND_RULE,    /* EvictRule */
        _KIND_MAX,
} ConfigKind;

/* A key. */
typedef struct ConfigKey {
        const char *name;
        ConfigValueFn parse;
        size_t offset;       /* offset of the member of Config that `parse` sets */
        ConfigKind kind;     /* its type */
        bool needs_restart;  /* a change takes effect only after a restart of the daemon */
        const char *initial; /* the default, as written in a file */
        const char *help;    /* one or more lines */
        /* why it has no effect, or NULL if it has one; such keys are not shown */
        const char *unused;
} ConfigKey;

/* In the order in which they are shown. */
extern const ConfigKey config_keys[];
extern const size_t config_n_keys;

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides which store this machine uses: the one that its configuration names, else the one that it
 * used before, else the built-in one. An etcd that merely answers is never used: it may be another
 * program's, and open to every user. */

#include "lib/etcd/client.h"
#include "machine/config/config.h"

/* Where fleet looks for etcd if none is configured (section 8 of tests/compatibility.md). */
extern const StrList store_local_servers;

/* The input of the decision. Strings are borrowed. */
typedef struct StoreFacts {
        StoreMode mode;
        bool serves;            /* store_listen is configured */
        bool names_etcd;        /* servers or a user of etcd are configured */
        const char *remembered; /* the last store used: STORE_BUILTIN_NAME or a URL; NULL = none */
} StoreFacts;

/* Names the built-in store in place of a URL of etcd. */
#define STORE_BUILTIN_NAME "builtin"

/* The decision. Strings are borrowed from the facts, or static. */
typedef struct StoreChoice {
        bool is_builtin;
        /* the URL of etcd; NULL = the built-in store, or the configured servers */
        const char *server;
        bool is_remembered;  /* the caller must save the choice: the configuration leaves it open */
        const char *why;     /* the reason, for people */
        const char *warning; /* a warning about records that stay in the other store, or NULL */
} StoreChoice;

/* The facts that follow from the configuration. */
StoreFacts store_facts(const Config *config, const char *remembered);

/* Does the configuration alone decide? */
bool store_is_configured(const StoreFacts *facts);

/* Decide which store to use. */
StoreChoice store_choose(const StoreFacts *facts);

/* Refuse to choose a store if none is configured or remembered, and an etcd answers on this machine:
 * only the admin knows whether it has the cluster's records. Returns 0, or -EBUSY with a message.
 * Waits up to 0.1 s for each port, far longer than the loopback needs. */
[[nodiscard]] int store_check_choice(const Config *config, Diag *diag);

/* What store=auto has chosen before, for StoreFacts.remembered; NULL if that is not known. The
 * caller frees it. */
char *store_recall(void);

/* The settings of a configuration for etcd's client; borrowed from the arguments. */
StoreEtcdOptions store_etcd_options(const Config *config, const StrList *endpoints);

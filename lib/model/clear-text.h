/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides whether the entry would send requests across the internet unencrypted. It passes them on by
 * plain HTTP, to the address that a service's machine announces, and any machine may get a service.
 * For apply, join, network off and doctor. Pure. */

#include "lib/base/address.h"
#include "lib/model/entity/entity.h"
#include "lib/model/machine-name.h"

/* The entry's unit that has its settings. It runs wherever the proxy does. */
#define CLEAR_TEXT_UNIT "entry-sync.service"

/* The two ways out. */
#define CLEAR_TEXT_TRUST \
        "if the links between the machines are trusted, apply the entry with --var TRUST_LINKS=yes"
#define CLEAR_TEXT_REMEDY "run 'fleetctl network on'; or, " CLEAR_TEXT_TRUST

/* A machine at one end of a request. */
typedef struct ClearTextEnd {
        size_t number; /* counts the added machines from 1; 0 = none */
        MachineName name;
        char address[ADDRESS_BYTES];
} ClearTextEnd;

/* What matters of a cluster. Zero it, and add each machine once. */
typedef struct ClearText {
        size_t n_machines;
        ClearTextEnd entries[2]; /* the first machines that run the entry */
        ClearTextEnd targets[2]; /* the first ones with a public address */
} ClearText;

/* Is this address routed on the internet? Private ranges, those of carriers' NAT and of Tailscale, and
 * anything but a numeric address are not. `address` may be NULL. */
bool clear_text_is_public(const char *address);

/* Does this content of CLEAR_TEXT_UNIT say that the links are trusted? */
bool clear_text_is_trusted(const UnitFile *entry);

/* Add a machine. `address` may be NULL. */
void clear_text_add(ClearText *cluster, MachineName name, const char *address, bool runs_entry);

/* The same for a machine with its facts, which runs the entry if it has the metadata for it. Returns 0
 * or -ENOMEM. */
[[nodiscard]] int clear_text_add_machine(ClearText *cluster, const Machine *machine,
                                         const Requirements *entry);

/* Without the network between machines and without trust, do requests cross the internet? If so,
 * `ret_where` gets words such as "from m1 to m2 at its public address 192.0.2.2". With `only_first`,
 * only requests to or from the machine that was added first count. */
bool clear_text_find(const ClearText *cluster, bool only_first, Diag *ret_where);

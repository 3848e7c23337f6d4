/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* This machine's key for WireGuard. The private part goes to the state directory and to wg(8), and
 * nowhere else. */

#include "lib/base/diag.h"

/* A key, as wg(8) prints it. */
typedef struct NetKey {
        char text[48];
} NetKey;

/* Both parts. */
typedef struct NetKeys {
        NetKey private, public;
} NetKeys;

/* Read the private key. Makes a new one if it is missing, damaged, or from a machine with another ID,
 * of which this one is a clone. Returns 0, 1 if it is new, or a negative errno with a message. */
[[nodiscard]] int net_key_load(NetKey *ret_private, Diag *diag);

/* Derive the public key. Returns 0, or a negative errno with a message. */
[[nodiscard]] int net_key_derive(const NetKey *private, NetKey *ret_public, Diag *diag);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* This machine's key and certificates, in the state directory. Functions return 0 or a negative errno with a
 * message. */

#include "lib/pki/client.h"

/* Names in the state directory. */
#define MACHINE_KEY         "pki/machine.key"
#define MACHINE_CERTIFICATE "pki/machine.pem"
#define MACHINES_CA         "pki/machines-ca.pem"
#define PEOPLE_CA           "pki/people-ca.pem"
#define MACHINE_PIN         "pki/pin"         /* of the machines' authority, for new tokens */
#define MACHINE_AUTHORITIES "pki/authorities" /* HOST:PORT on each line; it is written last */
#define MACHINE_KEYRING     "secrets.key"

enum { MACHINE_ADDRESSES_MAX = 16 }; /* in a certificate */

/* $STATE_DIRECTORY, or /var/lib/fleet. */
const char *machine_directory(void);

/* The wall clock, in seconds since 1970. */
uint64_t machine_now_s(void);

/* Append `first` (may be NULL or ""), then the addresses of this machine's interfaces that others can reach,
 * until the list has `n_max` items. */
int machine_addresses(const char *first, size_t n_max, StrList *addresses, Diag *diag);

/* Write the files of a grant, and the key that it is for. What is NULL in it stays as it is. */
int machine_install(const PkiGrant *grant, const char *key, Diag *diag);

/* Ask for a renewed certificate, and install nothing. `attempt_us` as in PkiRequest. */
int machine_ask(const char *address, uint64_t attempt_us, PkiGrant *ret_grant, Diag *diag);

/* Renew the installed certificate at the authority of another machine. `address` is the one by which others
 * know it, or "". */
int machine_renew(const char *address, Diag *diag);

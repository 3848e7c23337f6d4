/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* How users name a machine: by host name, with or without the domain; by address; or by a prefix of its
 * ID, also in the form that lists show ("0c1f1a2b.../10.77.0.11"). The first match wins, so "db1" is a
 * host name if a machine has that name. */

#include "fleetctl/client/client.h"
#include "lib/model/machine-name.h"

/* Is this the ID of the machine that fleetctl runs on? */
bool machine_is_local(const char *id);

/* The length of the ID prefix if `word` looks like one, otherwise 0. */
size_t machine_word_id_bytes(const char *word);

/* Append the IDs of the machines whose name or address is `word`, or else the word as an ID prefix.
 * Pure. Returns 0, or -ENXIO with a message if the word is none of these. */
[[nodiscard]] int machines_resolve(const Page *machines, const char *word, StrList *prefixes,
                                   Diag *diag);

/* Find the one machine that the word means, as machines_resolve() does. An ID prefix needs
 * `min_digits`, since a mistyped name such as "db" is also hexadecimal. Returns 0, or with a message
 * -ENXIO for none and -ENOTUNIQ for several. */
[[nodiscard]] int machines_find_one(const Page *machines, const char *word, size_t min_digits,
                                    const Machine **ret_machine, Diag *diag);

/* Does the ID, which may be NULL, begin with one of the prefixes? An empty list matches all. */
bool machines_include(const StrList *prefixes, const char *id);

/* Move the machines of `more` that the sorted list lacks into it, and zero them in `more`. */
void machines_take(Page *machines, Machine *more, size_t n_more);

/* Add the lost machines that keep their units during an eviction pause. Errors as client_list(). */
[[nodiscard]] int machines_add_missing(Client *client, Page *machines, Diag *diag);

/* List all machines with their facts, plus those of machines_add_missing(). Errors as client_list(). */
[[nodiscard]] int machines_read_all(Client *client, Page *machines, Diag *diag);

/* As machines_read_all(), but present machines outside `scope` may be left out. */
[[nodiscard]] int machines_read(Client *client, ListScope scope, Page *machines, Diag *diag);

/* A scope with every machine that one of these words can mean. The scope borrows `words`. */
ListScope machines_scope_of(const StrList *words);

/* The ID of the machine that last had this name or ID in the history, or NULL. The caller frees it. */
char *machines_find_former(Client *client, const char *word);

/* Get the last host name of the machine with this ID in the history, or NULL. The caller frees it.
 * Errors as client_history(). */
[[nodiscard]] int machines_read_last_name(Client *client, const char *id, char **ret_name,
                                          Diag *diag);

/* Returns `error`, which is from machines_find_one(). If the word names a machine that is no longer in
 * the cluster, the message is changed to say so. */
[[nodiscard]] int machines_note_former(Client *client, const char *word, int error, Diag *diag);

/* Replace the words with their results from machines_resolve(), or else from machines_find_former().
 * No request is made if all are IDs as lists show them. Errors as machines_resolve() and
 * client_list(). */
[[nodiscard]] int machines_look_up(Client *client, StrList *words, Diag *diag);

/* The names of machines for messages. The list is read when the first name is needed, so a command that
 * prints none makes no request. Set `client`, and zero the rest. */
typedef struct MachineNames {
        Client *client; /* borrowed */
        Page machines;
        bool is_read; /* also after a failed read, which is ignored */
} MachineNames;

/* Free the members. */
void machine_names_done(MachineNames *names);

/* Append the machine's name or, if no host name is known, the ID as lists show it. This may make
 * requests, so do not call it from the callback of a reply. */
void machine_names_append(MachineNames *names, const char *id, Buf *out);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Writes the units of one set as a folder. The set "" stands for the units that are in no set. */

#include "fleetctl/client/client.h"
#include "fleetctl/rollout/snapshot.h"

enum {
        _EXPORT_E_OK,
        EXPORT_E_NO_FORM, /* the unit cannot be written as a file that apply reads back unchanged */
};

/* What all units of an export share. */
typedef struct Export {
        Client *client;    /* borrowed */
        StrList notes;     /* what the user should know about the folder */
        StrList losses;    /* the units that were left out, each with the reason */
        Diag why_no_files; /* set once the server has refused to send attached files */
        bool has_files;    /* attached files have been written */
} Export;

/* Free both lists. */
void export_done(Export *export);

/* Write a unit into `folder`, or into a subfolder if it has attached files. A template gets Instances=
 * unless `n_instances` is 0. `ret_subfolder`, which the caller frees, is the directory with the unit
 * file. Returns 0, a negative errno with a message, or EXPORT_E_NO_FORM with the reason; in the last
 * case no file of the unit is left behind. */
[[nodiscard]] int export_unit(Export *export, const Unit *unit, size_t n_instances,
                              const char *folder, char **ret_subfolder, Diag *diag);

/* The set with which the unit is exported, or "" for no set. NULL if it is not exported: an instance
 * that `scale` has made of a set's template, which applying that set would adopt. */
const char *export_set_of(const Snapshot *cluster, const Unit *unit);

/* Write the set's units into `folder`, which must be empty or not exist, and count them. Returns 0, or
 * a negative errno with a message. */
[[nodiscard]] int export_set(Export *export, const Snapshot *cluster, const char *set,
                             const char *folder, size_t *ret_n_units, Diag *diag);

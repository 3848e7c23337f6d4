/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Writes the units of one set, or those of none, as a folder. A set's name is "" for none. */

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
        StrList losses;    /* the units that it lacks, each with the reason */
        Diag why_no_files; /* set once the server has refused to send attached files */
        bool has_files;    /* some were written */
} Export;

/* Free both lists. */
void export_done(Export *export);

/* Write a unit into the directory `folder`; with attached files, into a subfolder. A template gets
 * Instances= unless `n_instances` is 0. `ret_subfolder`, which the caller frees, is the directory that
 * has the file. Returns 0, a negative errno with a message, or EXPORT_E_NO_FORM with the reason, and
 * then nothing is left of it. */
int export_unit(Export *export, const Unit *unit, size_t n_instances, const char *folder,
                char **ret_subfolder, Diag *diag);

/* The set whose folder has this unit. NULL for an instance that `scale` has made of a template in a
 * set: a folder of that set would adopt it. */
const char *export_set_of(const Snapshot *cluster, const Unit *unit);

/* Write the units into the directory `folder`, which is empty or does not exist, and count them.
 * Returns 0, or a negative errno with a message. */
int export_set(Export *export, const Snapshot *cluster, const char *set, const char *folder,
               size_t *ret_n_units, Diag *diag);

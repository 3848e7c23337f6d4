/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* From a unit of the cluster back to the files that give its content when a folder is read. */

#include "fleetctl/client/client.h"

enum {
        _EXPORT_E_OK,
        EXPORT_E_NO_FORM, /* no file in a folder gives this unit */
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

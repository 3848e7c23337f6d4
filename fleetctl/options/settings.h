/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* ~/.config/fleetctl.conf: the user's own defaults for global flags, as lines of FLAG=VALUE, and
 * for the columns of lists, as COMMAND.fields=LIST. */

#include "fleetctl/options/options.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"

/* The file's assignments, all valid; zeroed is none. */
typedef struct Settings {
        StrList names;    /* of flags */
        StrList values;   /* one for each; paths do not depend on the working directory */
        StrList commands; /* that have default fields; the caller checks these names */
        StrList fields;   /* one for each */
} Settings;

/* Add what the user's file says, if there is one. Returns 0, or a negative errno with a
 * message. */
int settings_load(Settings *settings, Diag *diag);

/* The same for the text of the file at the absolute `path`; it is modified, and must have a NUL at
 * text[n_bytes]. `home` is what "~" stands for, or NULL. */
int settings_parse(Settings *settings, const char *path, const char *home, char *text,
                   size_t n_bytes, Diag *diag);

/* Set the options, which then borrow from the settings. */
void settings_apply(const Settings *settings, Options *options);

/* The default of --fields for a command, borrowed; or NULL. */
const char *settings_fields(const Settings *settings, const char *command);

/* Free the members and zero them. */
void settings_done(Settings *settings);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* ~/.config/fleetctl.conf: the user's own defaults for global flags, as lines of FLAG=VALUE, and
 * for the columns of lists, as COMMAND.fields=LIST. */

#include "fleetctl/options/options.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"

/* The settings read from the file, all validated. A zeroed struct has no settings. */
typedef struct Settings {
        StrList names;    /* names of the flags that the file sets */
        StrList values;   /* a value for each name; relative paths have been resolved */
        StrList commands; /* commands with default fields; the caller checks the names */
        StrList fields;   /* the list of fields for each of `commands` */
} Settings;

/* Add the settings from the user's file, if any. Returns 0, or a negative errno with a message. */
[[nodiscard]] int settings_load(Settings *settings, Diag *diag);

/* Like settings_load(), for the text of the file at the absolute `path`. `text` is modified, and must
 * have a NUL at text[n_bytes]. `home` is what "~" stands for, or NULL. */
[[nodiscard]] int settings_parse(Settings *settings, const char *path, const char *home, char *text,
                                 size_t n_bytes, Diag *diag);

/* Store the settings in `options`, which then borrows their strings. */
void settings_apply(const Settings *settings, Options *options);

/* The default of --fields for a command, borrowed; or NULL. */
const char *settings_fields(const Settings *settings, const char *command);

/* Free the members and zero them. */
void settings_done(Settings *settings);

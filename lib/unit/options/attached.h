/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* File= in a unit file attaches a file that the unit needs on its machine. The author writes a path,
 * `File=conf/shop.env`. In the cluster the option has the file's name and the hash of its content,
 * `File=shop.env 8bde...`, so changing the file changes the unit file. A directory becomes one option
 * for each file in it, whose name includes the folders: `File=conf/shop.env 8bde...`. */

#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/unit/unit-file.h"

enum {
        ATTACHED_MAX = 64,               /* attached files of one unit */
        ATTACHED_NAME_MAX_BYTES = 200,   /* of a file's name, including its folders */
        ATTACHED_MAX_BYTES = 1024 * 1024 /* of all files of one unit together */
};

/* A section that fleet-quadlet adds to a service, so that fleetd lets other users access the attached
 * files that the container mounts. Its options are Readable=HASH and Executable=HASH; the value "."
 * means the unit's folder itself. */
static const char attached_modes_section[] = "X-Fleet-Modes";

/* A File= option. Borrows from the unit file. */
typedef struct AttachedFile {
        const char *name; /* the file's name on the machine; not NUL-terminated */
        size_t n_name_bytes;
        char hash[UNIT_HASH_BYTES]; /* of its content */
} AttachedFile;

/* Is this option a File=? */
bool attached_is_option(const UnitOption *option);

/* Read a File= option in its stored form, "NAME HASH". Returns 0, -EINVAL with the reason, or -ENOENT
 * for any other option. */
[[nodiscard]] int attached_read(const UnitOption *option, AttachedFile *ret_file, Diag *diag);

/* Check all File= options of a unit: each has the form "NAME HASH", no name occurs twice, and there are
 * not too many. Returns 0, or -EINVAL with the reason. */
[[nodiscard]] int attached_check(const UnitFile *file, Diag *diag);

/* Can this be the name of an attached file? Slashes separate parts of letters, digits and "-_.+@". No
 * part may be ".", "..", or ".HASH", the name under which a machine stores a file's content. */
bool attached_name_is_valid(const char *name, size_t n_bytes);

/* Turn a relative path into a file's name, in place: drop all up to the last "..", and each ".". */
void attached_path_to_name(char *path);

/* Is the file called `name`, or in the directory of that name? "" matches every file. */
bool attached_is_within(const AttachedFile *file, const char *name);

/* Returns the first File= that is within `*io_name`. If there is none, looks for a file that is named
 * like the last part of `*io_name`, since a single file is attached without its folder; on a match,
 * points `*io_name` to that part. Returns NULL if neither exists. */
const UnitOption *attached_find(const UnitFile *file, const char **io_name);

/* Like strsep(3): cut the next host path out of `*io_rest`, the value of a Quadlet file's
 * EnvironmentFile=, Volume= or Mount=. Returns NULL after the last, and for other keys. */
const char *attached_cut_path(const char *key, char **io_rest);

/* ReloadOn= (reload.c) names the attached files that the service reads again when it is reloaded.
 * change.h says how that affects an update. */

/* Append the files and directories of ReloadOn=, named as on the machine. The caller frees the list in
 * any case. Returns 0, -ENOMEM, or -EINVAL with the reason. */
[[nodiscard]] int reload_on_read(const UnitFile *file, StrList *ret_names, Diag *diag);

/* Is this option a File= whose file is one of `names`, or is in one of these directories? */
bool reload_on_covers(const StrList *names, const UnitOption *option);

/* Check that a reload makes the service see changes to the files of ReloadOn=. Returns 0, -ENOMEM, or
 * -EINVAL with the reason. */
[[nodiscard]] int reload_on_check(const UnitFile *file, Diag *diag);

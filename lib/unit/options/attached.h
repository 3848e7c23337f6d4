/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* File= in a unit file: a file that the unit needs on its machine. Its author writes a path,
 * `File=conf/shop.env`. In the cluster the option has the file's name and the hash of its content,
 * `File=shop.env 8bde...`, so other content makes another unit file. A directory becomes one option for
 * each file in it, whose name has the folders: `File=conf/shop.env 8bde...`. */

#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/unit/unit-file.h"

enum {
        ATTACHED_MAX = 64,               /* files of one unit */
        ATTACHED_NAME_MAX_BYTES = 200,   /* with its folders */
        ATTACHED_MAX_BYTES = 1024 * 1024 /* of all files of one unit together */
};

/* A section that fleet-quadlet adds to a service: the hashes of the contents that its container
 * mounts, as Readable= or Executable=. Executable=. is the unit's folder itself. */
static const char attached_modes_section[] = "X-Fleet-Modes";

/* A File= option. Borrows from the unit file. */
typedef struct AttachedFile {
        const char *name; /* of the file on the machine; not terminated */
        size_t n_name_bytes;
        char hash[UNIT_HASH_BYTES]; /* of its content */
} AttachedFile;

/* Is this option a File=? */
bool attached_is_option(const UnitOption *option);

/* Read a File= option as it is in the cluster. Returns 0, -EINVAL with the reason, or -ENOENT
 * for any other option. */
int attached_read(const UnitOption *option, AttachedFile *ret_file, Diag *diag);

/* Check all File= options of a unit: each is as the cluster has it, no name occurs twice, and there
 * are not too many. Returns 0, or -EINVAL with the reason. */
int attached_check(const UnitFile *file, Diag *diag);

/* Can this be the name of an attached file? Parts of letters, digits and "-_.+@" with a slash between
 * them; none is "." or "..", or a dot and a hash, which is what contents are called on a machine. */
bool attached_name_is_valid(const char *name, size_t n_bytes);

/* Does the name of any attached file have a folder or a leading dot? */
bool attached_has_paths(const UnitFile *file);

/* Turn a relative path into a name, in place: its parts after the last "..", without ".". */
void attached_path_to_name(char *path);

/* Is this the file called `name`, or in the directory of that name? "" has all files. */
bool attached_is_within(const AttachedFile *file, const char *name);

/* The first File= that is within `*io_name`. Failing that, the file that is called like its last
 * part, to which `*io_name` is then moved: a single file arrives without its folder. Or NULL. */
const UnitOption *attached_find(const UnitFile *file, const char **io_name);

/* Cut the next path of the machine out of the value of a Quadlet file's EnvironmentFile=, Volume= or
 * Mount=. NULL after the last, and for other keys. */
const char *attached_cut_path(const char *key, char **io_rest);

/* reload.c: ReloadOn= in a unit file: the attached files that the service reads again when it is
 * reloaded. change.h says what follows for an update. */

/* Append the files and directories of ReloadOn=, named as on the machine. The caller frees the list in
 * any case. Returns 0, -ENOMEM, or -EINVAL with the reason. */
int reload_on_read(const UnitFile *file, StrList *ret_names, Diag *diag);

/* Is this option a File= that is one of these names, or within one? */
bool reload_on_covers(const StrList *names, const UnitOption *option);

/* Check that a reload can deliver those files. Returns 0, -ENOMEM, or -EINVAL with the reason. */
int reload_on_check(const UnitFile *file, Diag *diag);

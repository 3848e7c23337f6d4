/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Which data a unit keeps on its machine, and whether it must stay with it: Data= and DataPath= in
 * [X-Fleet], StateDirectory=, and the volumes of a container or a pod (fleet.unit(5)). */

#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/unit/unit-file.h"

/* unit_data_list() leaves out further and longer names. */
enum { DATA_NAMES_MAX = 32, DATA_NAME_MAX_BYTES = 512 };

/* What the name of a piece of data stands for. */
typedef enum DataKind {
        DATA_PATH,   /* "/srv/db": a folder or file of the machine */
        DATA_VOLUME, /* "volume:db": a volume of podman; "volume:db.volume": that of a Quadlet file */
        DATA_STATE, /* "state:db": below systemd's folder for state, usually /var/lib */
} DataKind;

/* Fill an empty list with the names of the unit's data, sorted: its volumes, the paths that it mounts
 * writable and that survive a reboot, its StateDirectory= and its DataPath=. Data= makes no difference.
 * Specifiers are expanded as by specifier_expand(), so `unit` may be NULL, and a name may still have
 * one that only systemd knows. Returns 0 or -ENOMEM; the caller frees the list in either case. */
[[nodiscard]] int unit_data_list(const UnitFile *file, const char *unit, StrList *ret_names);

/* Like unit_data_list(), from the names that it has returned without a unit. */
[[nodiscard]] int unit_data_expand(const StrList *names, const char *unit, StrList *ret_names);

/* Append the names of the lasting folders in ReadWritePaths=, and of a WorkingDirectory= below
 * /var/lib, that are not among the unit's data. Returns 0 or -ENOMEM. */
[[nodiscard]] int unit_data_list_writable(const UnitFile *file, StrList *ret_names);

/* The kind of a name. `ret_rest` points into the name, after "volume:" or "state:". */
DataKind unit_data_kind(const char *name, const char **ret_rest);

/* Get podman's name of the volume that the Quadlet file `unit`, such as db.volume, describes. The
 * caller frees it. Returns 0 or -ENOMEM. */
[[nodiscard]] int unit_data_resolve_volume(const UnitFile *file, const char *unit,
                                           char **ret_volume);

/* The same from the file's VolumeName=, which may be NULL. */
[[nodiscard]] int unit_data_expand_volume(const char *given, const char *unit, char **ret_volume);

/* Does the list have this data? "state:db" and "/var/lib/db" are the same. */
bool unit_data_has(const StrList *names, const char *name);

/* How many of `names` does `others` have, too? */
size_t unit_data_count_common(const StrList *names, const StrList *others);

/* Is all of `part` among `names`? */
static inline bool unit_data_includes(const StrList *names, const StrList *part) {
        return unit_data_count_common(part, names) == part->n_items;
}

/* Do the lists have any data in common? */
static inline bool unit_data_overlaps(const StrList *a, const StrList *b) {
        return unit_data_count_common(a, b) > 0;
}

/* Like unit_data_overlaps(), but also if a folder of one list is inside a folder of the other. */
bool unit_data_shares_files(const StrList *a, const StrList *b);

/* Do both lists name data, but none in common? */
static inline bool unit_data_differs(const StrList *a, const StrList *b) {
        return a->n_items > 0 && b->n_items > 0 && !unit_data_overlaps(a, b);
}

/* Can the unit `name` be the unit `former` under another name? Different instances cannot: they are
 * replicas, each with its own data. */
bool unit_data_may_be_renamed(const char *former, const char *name);

/* Would the unit lose its data if it moved? Data= decides. Without a valid Data=, it would if it has
 * DataPath=, StateDirectory= or a named volume, mounts a folder of the machine writable that survives a
 * reboot, or mounts anything by PodmanArgs=. */
bool unit_data_is_local(const UnitFile *file);

/* Does [X-Fleet] itself make the data local, by Data=local, DataPath= or Backup=? */
bool unit_data_is_declared(const UnitFile *file);

/* Does the file have Data=shared or Data=disposable? */
bool unit_data_is_waived(const UnitFile *file);

/* Does the file have Data=shared? */
bool unit_data_is_shared(const UnitFile *file);

/* Is the source of a mount a volume, or a path that survives a reboot? */
bool unit_source_holds_data(const char *source);

/* Do the options of a mount, as in "ro,z", keep the container from changing its source? */
bool unit_mount_is_read_only(const char *flags);

/* Check the value of Data=, or those of DataPath=. Return 0, or -EINVAL with a message. */
[[nodiscard]] int unit_data_check(const UnitFile *file, Diag *diag);
[[nodiscard]] int unit_data_check_paths(const UnitFile *file, Diag *diag);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The links through which systemd finds a unit's file, and those that its [Install] section asks for.
 *
 * Once systemd 257 has made or removed a link on request, it shows all units of the machine as
 * changed on disk until the next reload. So fleet makes the links before it asks, and systemd only
 * checks them; and fleet removes them itself. What fails here, or takes more than the unit's name and
 * file to decide (Also=, templates, specifiers such as %H), is left to systemd. */

#include "lib/base/collections/strlist.h"
#include "lib/host/files/unit-directory.h"

/* Identifies a unit and the folders for its links. All members are borrowed. */
typedef struct UnitLinks {
        const UnitDirectory *directory; /* the folder that contains the unit's file */
        const char *link_directory;     /* NULL = unknown: everything is left to systemd */
        const char *name;
} UnitLinks;

/* Link the unit's file into the link directory under the unit's name, unless that name exists. */
void unit_links_link(const UnitLinks *links);

/* Make the links that the file's [Install] section asks for. Replaces nothing. */
void unit_links_enable(const UnitLinks *links);

/* After systemd has enabled the unit: make each alias that points at the unit's file point at the
 * unit's link instead. Otherwise systemd would treat the alias as a separate unit. */
void unit_links_fix_aliases(const UnitLinks *links);

/* Make systemd notice all changes of the folder so far. It reads a folder again only if that has
 * another modification time, but the kernel gives the same time to all changes within one tick of its
 * clock. So this sets the exact time, unless the folder still has `*stamp_us`, the time that was set
 * last. `link_directory` may be NULL. Errors are ignored. */
void links_stamp(const char *link_directory, uint64_t *stamp_us);

/* Returns the name of the unit that has this alias, which the caller frees; NULL if there is none, or
 * no memory. `link_directory` may be NULL. */
char *links_resolve_alias(const char *link_directory, const char *name);

/* Append the other names that Alias= in this file gives the unit `name`. Those that systemd would
 * refuse for their form are left out. Returns 0 or -ENOMEM. */
[[nodiscard]] int links_list_aliases(const UnitFile *file, const char *name, StrList *ret_aliases);

/* Can links_disable() replace systemd's DisableUnitFiles for this unit? */
bool unit_links_can_disable(const UnitLinks *links);

/* Remove the alias and dependency links of these units, whatever their files say now, but not the links
 * under their own names. Reads the whole folder, so pass many at once. Returns 0 or a negative errno.
 */
[[nodiscard]] int links_disable(const char *link_directory, const StrList *names);

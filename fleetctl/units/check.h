/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds what in a unit file will not do what its author meant, as far as fleet can tell. The
 * checks of check.c are pure; the others run systemd's and podman's programs. */

#include <limits.h>

#include "fleetctl/client/secrets.h"
#include "fleetctl/folder/folder.h"
#include "lib/base/buf.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/unit/unit-file.h"

enum { UNIT_CHECK_MAX_FINDINGS = 100 }; /* per file; nobody reads more */

/* Append to `ret_warnings` what suggests that a Quadlet file will not work in a cluster as it did
 * elsewhere: signs that it was written for rootless podman, an image from a file that fleet does not
 * take, and relative paths that no File= matches. These are only warnings. */
void unit_check_warnings(const char *name, const UnitFile *file, StrList *ret_warnings);

/* Append what the server would refuse, and what it accepts but has no effect: unknown options in
 * [X-Fleet] (with the message of section 2.6 of tests/compatibility.md, after "Unit NAME: "), section
 * names that resemble known ones, both with suggestions, names in [Install] that systemd refuses, the
 * first line that is not an option, and values in [X-Fleet] that can never apply. */
void unit_check(const char *name, const UnitFile *file, StrList *ret_findings);

/* Judge new content from a user's file, beyond what the server checks. Append why it is refused, and
 * the warnings. Every command that takes files asks this; stored content is never judged. */
void unit_check_submitted(Pins *pins, const char *name, const UnitFile *file, StrList *ret_refusals,
                          StrList *ret_warnings);

/* Append warnings of values that work with Docker, but not with podman (podman-traps.c). */
void unit_check_podman_traps(const char *name, const UnitFile *file, StrList *ret_warnings);

/* Append the keys that the systemd here knows only in another section or spelling (directives.c). */
void unit_check_directives(const UnitFile *file, StrList *ret_mistakes);

/* If the unit has Secret=, append the variables in its commands that nothing sets (unset.c). */
void unit_check_unset(const UnitFile *file, StrList *ret_mistakes);

/* Does its program run with root's rights on the machine, as far as the file shows? */
bool unit_check_is_root(const char *name, const UnitFile *file);

/* --- analyze.c: checks unit files with systemd-analyze(1). */

enum {
        _ANALYZE_E_OK,
        ANALYZE_E_FINDINGS, /* systemd found faults; the text describes them */
        ANALYZE_E_ABSENT,   /* systemd-analyze is not installed */
};

/* Appended to a message that stands in for one of systemd's that quoted a value. */
static const char analyze_hint[] = " ('systemd-analyze verify' shows the value)";

/* Is this line of the output about something that works, although systemd advises against it? */
bool analyze_is_warning(const char *line);

/* Does systemd reject this calendar expression? False if systemd-analyze cannot tell. */
bool analyze_rejects_calendar(const char *calendar);

/* Returns a file with an option for each key that systemd knows, which the caller frees. It has none if
 * systemd is not installed. */
UnitFile *analyze_list_keys(void);

/* Verify the units whose files are at `paths`, and wait for the result. An instance needs no file if
 * that of its template is in the same folder. Drop-ins are also looked for in `places`. The output is
 * appended to `ret_text` in whole lines, without the values of options. Returns 0, one of the above, or
 * a negative errno with a message. */
[[nodiscard]] int analyze_units(const StrList *paths, const StrList *places, Buf *ret_text,
                                Diag *diag);

/* --- services.c: makes the services of Quadlet files in a private directory, as a machine would, for
 * verify. */

/* The generated services. A zeroed struct has none. */
typedef struct Services {
        char directory[PATH_MAX]; /* empty until it is needed */
        StrList paths;            /* of the services, for systemd-analyze */
        bool lacks_generator;     /* podman's generator is missing, so its options were left out */
} Services;

/* Make the service of a Quadlet unit of the folder; or append to `ret_findings` why there is none,
 * without values. */
void services_add(Services *services, const Folder *folder, const FolderUnit *unit,
                  StrList *ret_findings);

/* Like services_add(), for a plain systemd unit, whose content is written unchanged. */
void services_add_plain(Services *services, const FolderUnit *unit, StrList *ret_findings);

/* Append a line of analyze_units() output, unless the list has it. A position in a generated service is
 * replaced by the name of the Quadlet file and of the option. */
void services_report(const Services *services, const Folder *folder, const char *line,
                     StrList *ret_lines);

/* Remove the directory. */
void services_done(Services *services);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Quadlet files (podman-systemd.unit(5)): units from which podman generates services. */

#include "lib/base/collections/strlist.h"
#include "lib/unit/unit-file.h"
#include "lib/unit/unit-name.h"

/* Each container that `fleetctl import` has written has its project's ID in [Unit], as this option,
 * which podman and systemd ignore. */
#define PROJECT_ID_OPTION "X-ProjectID"

/* In [Unit] of an imported container: the check of its image, if there is one, is its HealthCmd=. */
#define IMAGE_CHECK_OPTION "X-ImageCheck"

/* The type of a Quadlet file. */
typedef enum QuadletKind {
        QUADLET_NONE, /* an ordinary systemd unit */
        QUADLET_CONTAINER,
        QUADLET_POD,
        QUADLET_NETWORK,
        QUADLET_VOLUME,
        QUADLET_IMAGE,
        _QUADLET_KIND_MAX,
} QuadletKind;

enum {
        QUADLET_NAME_MAX_BYTES = 200, /* leaves room for the names derived from it */
        QUADLET_NAMED_MAX = 64, /* most Quadlet files that a file refers to, even indirectly */
        QUADLET_TWINS_MAX = 2,
};

/* Room for a derived name. */
typedef struct QuadletName {
        char text[UNIT_NAME_MAX_BYTES + sizeof("-network.service")];
} QuadletName;

/* The kind of a unit, by its name; or by its suffix, without the dot. Both accept any string. */
QuadletKind quadlet_kind(const char *name);
QuadletKind quadlet_kind_of_suffix(const char *suffix);

/* The name of the kind's section, such as "Container"; empty for QUADLET_NONE. A static string. */
const char *quadlet_section(QuadletKind kind);

/* Is this a network, volume or image? These are set up on every machine where a unit refers to them.
 * Containers and pods are not: units that refer to them are placed on their machine. */
bool quadlet_is_resource(QuadletKind kind);

/* The name by which systemd knows a unit: web.service for web.container, app-network.service for
 * app.network, both in `room`; `name` itself if it is not a Quadlet file. */
const char *quadlet_service(const char *name, QuadletName *room);

/* Do the two names refer to the same systemd unit, as web.container and web.service do? */
bool quadlet_is_same_service(const char *a, const char *b);

/* Returns the `i`-th other name (from 0) of the same systemd service, in `room`; NULL at the end. */
const char *quadlet_other_name(const char *name, size_t i, QuadletName *room);

/* Is it a Quadlet file of a type that fleet does not support? Returns the header that distinguishes
 * such a file from others with its suffix, "[Kube]", or NULL. Static. */
const char *quadlet_unsupported_header(const char *name);

/* If fleet does not support this type of Quadlet file, return -EOPNOTSUPP with advice; else 0. */
[[nodiscard]] int quadlet_check_supported(const char *name, Diag *diag);

/* Parse a Quadlet file, or a drop-in of one, as people write it: podman continues lines that
 * systemd does not. The result prints as text that means the same to podman. Returns as
 * unit_file_parse(). */
[[nodiscard]] int quadlet_parse(const char *text, size_t n_bytes, UnitFile **ret_file, Diag *diag);

/* Option `i` was the last line of a file, where a backslash at its end means nothing. Remove that
 * backslash if options were added that are printed after it: podman would join the lines. */
void quadlet_end_line(UnitFile *file, size_t i);

/* Get the value of a single-valued podman option: the last assignment, without the double quotes around
 * it. NULL if there is none or it is empty. The caller frees it. Returns 0 or -ENOMEM. */
[[nodiscard]] int quadlet_get(const UnitFile *file, const char *section, const char *name,
                              char **ret_value);

/* Does the option's value, read as by quadlet_get(), equal `keyword`, ignoring case? */
bool quadlet_says(const UnitFile *file, const char *section, const char *name, const char *keyword);

/* Returns the alias that ServiceName= gives the service of the unit `name`, in `room`; NULL if there is
 * none. With ServiceName=b@, the alias of a@1.container is b@1.service. */
const char *quadlet_alias(const UnitFile *file, const char *name, QuadletName *room);

/* Can this option refer to another Quadlet file? */
bool quadlet_option_can_name(const UnitOption *option);

/* Append the Quadlet files that the unit `name` refers to, unless the list has them; specifiers are
 * expanded. Returns 0, -ENOMEM, or -E2BIG if the list would have more than QUADLET_NAMED_MAX. */
[[nodiscard]] int quadlet_named(const UnitFile *file, const char *name, StrList *ret_names);

/* Does the start of this container wait until it is healthy? */
bool quadlet_awaits_health(const UnitFile *file);

/* Does the check of the container's image, if there is one, stand in for HealthCmd=? */
bool quadlet_takes_image_check(const UnitFile *file);

/* Does the container's file set a health check? */
bool quadlet_checks_health(const UnitFile *file);

/* Check what fleet demands of a Quadlet file; podman checks the rest. Other units pass. Returns 0,
 * -ENOMEM, or -EINVAL with the reason. */
[[nodiscard]] int quadlet_check(const UnitFile *file, const char *name, Diag *diag);

/* podman-version.c: which version of podman a Quadlet file needs. */

enum { PODMAN_NEED_TEXT_BYTES = 128 /* room for podman_need_format() */ };

/* The newest feature that a file uses. Strings are static; both are NULL if podman 4.9 will do. */
typedef struct PodmanNeed {
        const char *version;
        const char *feature; /* the feature's name, which ends at the first blank */
} PodmanNeed;

/* Find the podman version that the file needs. Files that it refers to are not checked. */
PodmanNeed podman_need(const UnitFile *file);

/* Is podman `version` too old for the unit `name`? Not if the unit is not a Quadlet file, or if
 * `version` is NULL or invalid. */
bool podman_is_too_old(const PodmanNeed *need, const char *name, const char *version);

/* Write a message like "Notify=healthy needs podman 5.0, has 4.9.3" into `text`, and return it. */
const char *podman_need_format(const PodmanNeed *need, const char *version,
                               char text[PODMAN_NEED_TEXT_BYTES]);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The names of container images, and the file fleet.lock, which gives their tags a digest. */

#include "fleetctl/folder/folder.h"

/* --- images.c: [REGISTRY/]PATH[:TAG][@DIGEST]. Pure. */

/* Is it such a name, without variables and specifiers? */
bool image_is_valid(const char *image);

/* The length of the name without its tag and digest. */
size_t image_repository_bytes(const char *image);

/* What Docker puts before a name without a registry, such as "docker.io/library/"; else "". Static. */
const char *image_missing_prefix(const char *image);

/* Is it "sha256:" and 64 hexadecimal digits? */
bool image_digest_is_valid(const char *digest);

/* The Image= of a Quadlet file, if podman pulls it from a registry; else NULL. The caller frees it. */
char *image_of_unit(const char *name, const UnitFile *file);

/* --- lock.c. A lock is a list of "IMAGE DIGEST" and "IMAGE /VOLUME", like the lines of the file.
 * Call the functions that take a Folder before variables_finish(), so
 * that deployable tags are left out. */

/* Read the fleet.lock of the folder at `path`, and append its faults. Returns whether it exists. */
bool lock_read(const char *path, StrList *ret_lock, StrList *ret_faults);

/* Sort the lock, and replace the folder's fleet.lock with it. Returns 0 or a negative errno. */
[[nodiscard]] int lock_write(const char *path, StrList *lock);

/* The digest of an image, borrowed; or NULL. */
const char *lock_find(const StrList *lock, const char *image);

/* Can it be locked: is it valid, and has a registry and no digest? NULL cannot. */
bool lock_is_possible(const char *image);

/* Add the digests and volumes of fleet.lock to the units of the folder, which was read from `path`, and
 * a warning for each image that it lacks. */
void lock_apply(const char *path, Folder *folder, StrList *ret_faults);

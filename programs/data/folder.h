/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Looks at a folder, or a single file, with a unit's data. It reads only names and inodes, and writes
 * nothing, so the folder's owner gains nothing by putting links there. */

#include <limits.h>
#include <stddef.h>
#include <stdint.h>

/* What is at a path. */
typedef enum FolderContent {
        FOLDER_MISSING,
        FOLDER_EMPTY, /* it has at most empty folders, as a new file system has lost+found */
        FOLDER_FILLED,
        FOLDER_UNCHECKED, /* a socket or device, or a volume that podman mounts only at the start */
} FolderContent;

/* Tells a folder from another one at the same path, such as the mount point below it. Device numbers
 * are of no use, since they change from boot to boot. Zeroed, it matches no folder. */
typedef struct FolderIdentity {
        uint64_t inode;
        uint64_t born_ns; /* 0 if the file system has no birth times */
} FolderIdentity;

/* A folder at one moment. */
typedef struct Folder {
        FolderContent content;
        FolderIdentity identity;
        bool is_in_memory;    /* it is on a tmpfs, or would be if it were created */
        uint64_t tmpfs_id;    /* of that tmpfs, and new whenever it is mounted; 0 = not known */
        uint64_t mount_id;    /* Mount.id; it is not noted */
        size_t n_mount_bytes; /* the length of Mount.point, which tells the mounts above it apart */
        uint64_t seen_us;     /* when it was examined; in a note, for the first time */
} Folder;

/* A mounted file system. */
typedef struct Mount {
        char point[PATH_MAX]; /* empty for the root */
        uint64_t id;          /* the kernel's */
} Mount;

/* Times since the epoch; both ends are included. */
typedef struct Period {
        uint64_t from_us, until_us;
} Period;

/* The mount that has the path, or its nearest parent that exists. */
Mount folder_find_mount(const char *path);

/* Was any file in the folder created, or last changed, in none of these periods? */
bool folder_has_file_outside(const char *path, const Period *periods, size_t n_periods);

/* A sample of the folder's entries: short digests of a few of their names. 0 if it has none. */
uint64_t folder_sample(const char *path);

/* Like folder_has_file_outside(), but only in entries whose names are in the sample. */
bool folder_has_sampled_file_outside(const char *path, uint64_t sample, const Period *periods,
                                     size_t n_periods);

/* Look at the path, following links to the folder but none in it. What cannot be read is missing. */
Folder folder_examine(const char *path);

/* Has anything in the folder changed within the last `span_s` seconds? */
bool folder_has_changed(const char *path, unsigned span_s);

/* A process that has a file in the folder open for writing, or 0. */
[[nodiscard]] int folder_find_writer(const char *path);

/* The nearest folder above the path that exists, as FOLDER_EMPTY; missing if that is the root. */
Folder folder_above(const char *path);

/* Is this folder among those above the path? */
bool folder_is_below(const char *path, const Folder *above);

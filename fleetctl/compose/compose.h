/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Translates a Compose project into the files of a folder (docs/reference/compose.md). */

#include "fleetctl/options/options.h"
#include "lib/base/buf.h"
#include "lib/base/diag.h"

/* The first line of each unit and of fleet.set. A later import recognises its own files by it. */
#define COMPOSE_HEADER "# Written by fleetctl import."
/* The second line of fleet.set after --spread. */
#define COMPOSE_SPREAD "# It is spread over machines."
/* The file with the arguments that the next import must repeat. */
#define COMPOSE_FLAGS "import.flags"
/* The subfolder for the files that containers mount. */
#define COMPOSE_ATTACHED "attached"

enum { COMPOSE_ID_DIGITS = 12 };               /* see fleetctl/folder/project-id.h */
enum { COMPOSE_FILE_MAX_BYTES = 1024 * 1024 }; /* of each file that is read */

/* What is at a path, after following links. */
typedef enum PathKind {
        PATH_ABSENT,
        PATH_FILE,
        PATH_FOLDER,
        PATH_UNREADABLE, /* a device or socket, or the permission is missing */
} PathKind;

/* All that the translation learns from outside. Errors are a negative errno. */
typedef struct ComposeSystem {
        PathKind (*kind)(const char *path);
        /* As file_read(), up to COMPOSE_FILE_MAX_BYTES; -EMEDIUMTYPE for a pipe or a device. */
        int (*read)(const char *path, char **ret_text, size_t *ret_n_bytes);
        int (*list)(const char *path, StrList *ret_names); /* sorted */
        char *(*variable)(const char *name);               /* as getenv(3) */
} ComposeSystem;

/* The containers of an earlier import, without their suffix. Zeroed if there was none. */
typedef struct ComposeFormer {
        StrList names;
        StrList leaders; /* those of `names` that have no MachineOf= */
        StrList ties;    /* for each other one: its name, a space, and the name in its MachineOf= */
        StrList mounts;  /* the lines of the leaders with a writable Volume= */
        StrList secrets; /* the names in Secret= */
        StrList deployable; /* the lines of its fleet.set with Deploy= */
        bool is_spread;
        char id[COMPOSE_ID_DIGITS + 1];
} ComposeFormer;

/* Where the containers run. */
typedef enum ComposeLayout {
        COMPOSE_TOGETHER,
        COMPOSE_TOGETHER_SINGLY, /* the same, but replicas are no fault: each service has one */
        COMPOSE_SPREAD_OUT,
} ComposeLayout;

/* What to translate. Everything is borrowed. */
typedef struct ComposeRequest {
        StrList paths;       /* one or more Compose files, or the folder that has one */
        const char *project; /* the name of the set: lower-case letters, digits and "-" */
        const Options *options;
        const ComposeSystem *system;
        ComposeFormer former;
        ComposeLayout layout;
} ComposeRequest;

/* A file of the folder, or a secret. Owns its members. */
typedef struct ComposeItem {
        char *name; /* of a file: its path in the folder */
        Buf content;
        char *origin; /* of a secret: "FILE:LINE" */
} ComposeItem;

/* The translation. A zeroed one is empty. Messages are safe to print, and show no password. */
typedef struct ComposeResult {
        ComposeItem *files, *secrets; /* owned arrays; names are unique */
        size_t n_files, n_secrets;
        StrList faults;  /* "FILE:LINE: what cannot work"; if there are any, use nothing else */
        StrList notes;   /* "FILE:LINE: what differs from Compose" */
        StrList data;    /* for each place with data: where Docker has it, and where fleet will */
        StrList copied;  /* the variables whose values go from env files into the folder */
        StrList literal; /* those whose values go there from the Compose file */
        char id[COMPOSE_ID_DIGITS + 1];
} ComposeResult;

/* Translate. Pure, apart from `request->system`. The caller calls compose_result_done(). */
void compose_translate(const ComposeRequest *request, ComposeResult *ret_result);

/* Free everything and zero the struct. */
void compose_result_done(ComposeResult *result);

/* The item of this name, or NULL. */
const ComposeItem *compose_item_find(const ComposeItem *items, size_t n_items, const char *name);

/* --- flags.c */

/* Append a fault for each argument of the folder's last import that the request leaves out. */
void compose_check_flags(const char *folder, const ComposeRequest *request, StrList *ret_faults);

/* Add the file COMPOSE_FLAGS to the result, if the request has such arguments. */
void compose_add_flags(const ComposeRequest *request, ComposeResult *result);

/* --- disk.c */

/* The real files and environment. */
extern const ComposeSystem compose_real_system;

/* Read the earlier import in this folder into a zeroed struct. Free it with the next function. */
void compose_read_former(const char *folder, ComposeFormer *ret_former);

/* Free everything and zero the struct. */
void compose_former_done(ComposeFormer *former);

/* Append the paths within `folder` that compose_write() would change or remove. */
void compose_find_overwritten(const char *folder, const ComposeResult *result, StrList *ret_paths);

/* Append a fault for each volume, path or secret that the result exchanges for a new one, for
 * drop-ins that would lose their unit, and for the folder's domains if the result has none. */
void compose_check_losses(const char *folder, const ComposeResult *result, StrList *ret_faults);

/* Create the folder if necessary, put the files into it, and remove what is left of an earlier import.
 * The files are first written aside and checked as `verify` does; if that fails, the folder stays as it
 * was. Errors are appended to `ret_faults`. */
void compose_write(const char *folder, const ComposeResult *result, StrList *ret_faults);

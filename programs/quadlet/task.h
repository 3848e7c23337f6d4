/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* One run of fleet-quadlet, shared by its files. Unless said otherwise, functions return 0 or a
 * negative errno. */

#include <limits.h>

#include "lib/unit/quadlet.h"
#include "machine/span.h"

/* Marks a network as made by fleet; its value is the name of the Quadlet file. */
static const char task_label[] = "fleet.unit";

/* Prefix of the services of the networks, volumes and images that units name. */
static const char task_service_prefix[] = "fleet-";

/* Begins a comment line in a unit's service that keeps task_tidy() from removing what it names. */
static const char task_uses[] = "# It uses ";

/* A Quadlet file. */
typedef struct Source {
        const char *name; /* borrowed, like the text */
        const char *text;
        UnitFile *file;         /* owned */
        QuadletKind kind;       /* never QUADLET_NONE */
        const char *section;    /* its section for podman, such as "Container" */
        QuadletName generated;  /* what podman's generator calls its service */
        QuadletName service;    /* what its service is called on the machine */
        bool is_installed_here; /* fleet-quadlet installs that service itself, and not fleetd */
        bool spans;             /* it is a network with Span=true */
        unsigned span;          /* its number then */
} Source;

/* A network with Span=true that the unit is in. */
typedef struct Joined {
        const Source *network;
        StrList names; /* the unit's, as in SpanMember */
        unsigned host; /* the last part of its address */
} Joined;

enum { IMAGE_HASH_BYTES = 72 /* "sha256:", 64 digits and a NUL */ };

/* What the cluster and the machine know of the unit's image (lib/host/files/generated.h). */
typedef struct Known {
        StrList pins, volumes;
        StrList paths; /* of the VOLUMEs of the image that the unit has last had on this machine */
        bool is_restart, is_adoption, is_way_back;
} Known;

/* An image on this machine; zeroed if it is missing, or cannot be inspected in advance. */
typedef struct Image {
        char id[IMAGE_HASH_BYTES], digest[IMAGE_HASH_BYTES];
        StrList paths; /* of its VOLUMEs */
        bool is_local; /* its name stands for one in localhost/ */
} Image;

/* The arguments and sources of one run. The strings are borrowed. */
typedef struct Task {
        const char *name;    /* of the unit */
        const char *manager; /* "--system" or "--user" */
        const char *quadlet_directory, *units_directory, *link_directory, *files_directory;
        Source sources[1 + QUADLET_NAMED_MAX]; /* the unit's own comes first */
        size_t n_sources;
        Joined joined[SPAN_JOINED_MAX];
        size_t n_joined;
        /* Set by spans_enter(). */
        SpanPlace place;
        unsigned mtu;
        StrList search; /* owned: the machine's search domains */
        /* Set by task_settle(), and owned. */
        bool is_settled;
        char *image;     /* what the service runs in place of the tag, or NULL */
        char *pin;       /* as generated_pin; NULL with `image` */
        StrList volumes; /* as generated_volume */
        StrList paths;   /* as in Image */
} Task;

/* task.c */

/* Parse the sources (see host_prepare()). `bytes` stay borrowed. Returns -EBADMSG if malformed. */
[[nodiscard]] int task_parse(Task *task, const char *bytes, size_t n_bytes, Diag *diag);

/* Free what the task owns. */
void task_done(Task *task);

/* Write "A/B/C" to `room`, and return it. A path that is too long becomes "", which names no file. */
const char *task_join(const char *a, const char *b, const char *c, char room[PATH_MAX]);

/* Replace each occurrence of `from`, which must not be empty, in the owned string `*text`. */
[[nodiscard]] int task_replace(char **text, const char *from, const char *to);

/* adapt.c: pure */

/* Change `file`, a copy of the source's file, into the input for podman's generator. */
[[nodiscard]] int adapt_source(const Task *task, const Source *source, UnitFile *file);

/* Change `file`, the generator's output for this source, into the service that systemd gets. */
[[nodiscard]] int adapt_service(const Task *task, const Source *source, UnitFile *file);

/* For a container or pod: podman's word for it; its ContainerName= or PodName=, as quadlet_get(). */
const char *source_kind_word(const Source *unit);
[[nodiscard]] int source_given_name(const Source *unit, char **ret_pattern);

/* The source whose image the unit itself runs, or NULL. */
const Source *task_image_source(const Task *task);

/* Does the source have this Pull=, or Policy=? Is that "always" or "newer"? */
bool source_has_policy(const Source *source, const char *policy);
bool source_follows_tag(const Source *source);

/* Put Task.image into a copy of the source's file, after adapt_source(). */
[[nodiscard]] int adapt_image(const Task *task, const Source *source, UnitFile *file);

/* explain.c */

/* Set `line` to podman's error line about the unit's last start, if the journal has one. */
[[nodiscard]] int task_explain(const Task *task, Diag *line);

/* files.c */

/* Redirect the paths in `file` to the source's attached files. Call it before adapt_source(). */
[[nodiscard]] int adapt_files(const Task *task, const Source *source, UnitFile *file);

/* foreign.c: containers and pods that fleet has not made */

enum { EXIT_NAME_TAKEN = 3 }; /* of `fleet-quadlet name` */

/* A name that a service is about to take. The strings are borrowed. */
typedef struct NameUse {
        const char *kind; /* "container" or "pod" */
        const char *name, *service, *units_directory;
} NameUse;

/* Returns -EAGAIN with a message if such a container or pod has the name; else 0. Runs podman. */
[[nodiscard]] int name_use_check(const NameUse *use, Diag *diag);

/* The same for the name of the unit. */
[[nodiscard]] int task_check_container_name(const Task *task, Diag *diag);

/* generate.c */

/* Write the unit's service into its folder, and install the services of its networks, volumes and
 * images. Returns -EBADMSG if podman refuses the files, and `diag` says why. */
[[nodiscard]] int task_generate(const Task *task, Diag *diag);

/* Append the lines that tell fleetd what task_settle() has found. Errors as buf_append(). */
[[nodiscard]] int task_print_findings(const Task *task, Buf *out);

/* image.c */

/* Provide the unit's images, and find what its service must run and keep. Runs podman. */
[[nodiscard]] int task_settle(Task *task, const Known *known, Diag *diag);

/* Write the key under which the versions with the same image have their pin. Returns 0 or -ENOMEM. */
[[nodiscard]] int image_pin_key(const Task *task, const char *name, char ret_key[UNIT_HASH_BYTES]);

/* moved.c */

/* Returns -EBADMSG if the image lacks a VOLUME of the former one that holds data, and has a new, empty
 * one of which the file says nothing. Call it once Task.volumes is set. Runs podman. */
[[nodiscard]] int task_check_moved_volume(const Task *task, const Known *known, Diag *diag);

/* names.c */

/* Returns -EBADMSG if the unit has Names=true, but its pod or network rules that out. Pure. */
[[nodiscard]] int task_check_names(const Task *task, Diag *diag);

/* The parts of adapt_source() and adapt_service() for Names=, and for the unit's address. Pure. */
[[nodiscard]] int adapt_source_names(const Task *task, const Source *source, UnitFile *file);
[[nodiscard]] int adapt_service_names(const Task *task, const Source *source, UnitFile *file);

/* address.c */

/* Choose from lines "NETWORK IPV4 IPV6" the address in `network`, or else the first address. Returns
 * NULL if there is none. Modifies `lines`. Pure. */
const char *container_address_choose(char *lines, const char *network);

/* Write the address of a running "container" or "pod" to `path`; without one, remove the file. If it
 * is on a bridge, note that too, and have its ports forwarded (lib/unit/options/forward.h). */
[[nodiscard]] int address_record(const char *path, const char *kind, const char *name,
                                 const char *network);

/* pull.c */

/* Build the command that pulls a source's image or, with `inspects`, describes it. It
 * stays empty if there is nothing to pull, or if only systemd can expand its arguments. Pure. */
[[nodiscard]] int pull_command(const Task *task, const Source *source, bool inspects,
                               StrList *ret_words);

/* Pull the source's image, or the image `name` as if it were that. Returns -EAGAIN if podman fails. */
[[nodiscard]] int image_pull(const Task *task, const Source *source, const char *name, Diag *diag);

/* Likewise, look it up on the machine, and replace `image`. Returns 1 if it is there, else 0. */
[[nodiscard]] int image_inspect(const Task *task, const Source *source, const char *name,
                                Image *image);
void image_done(Image *image);

/* secrets.c */

/* Replace the cluster's secrets in a copy of the source's file by mounts, after adapt_source(). */
[[nodiscard]] int adapt_secrets(const Task *task, const Source *source, UnitFile *file);

/* Cut a text of podman's to `max_bytes`, and mask the unit's secrets in it. */
void task_mask(const Task *task, char *text, size_t max_bytes);

/* Give the secrets' files the owners and modes that the container asks for; fleetd may not do that. */
[[nodiscard]] int task_own_secrets(const Task *task, Diag *diag);

/* tidy.c */

/* Append what the loaded and the prepared service of a unit of this machine use (task_uses). */
[[nodiscard]] int task_list_uses(const Task *task, const char *unit, StrList *used);

/* Remove the services of networks, volumes and images that no unit uses. If one was removed, remove
 * unused networks too. With `is_thorough` (the unit is gone), always do so, and delete its files. */
[[nodiscard]] int task_tidy(const Task *task, bool is_thorough);

/* volumes.c */

/* Set Task.volumes, from those that the unit has had, and the VOLUMEs of its image. Pure. */
[[nodiscard]] int volumes_choose(Task *task, const StrList *former, const StrList *paths);

/* Does the unit's file have a volume without a source at this path? Pure. */
bool volumes_are_declared(const Task *task, const char *path);

/* Write what the container mounts at this path, as a Volume= would name it. False if nothing. Pure. */
bool volumes_find_source(const Task *task, const char *path, char ret_source[PATH_MAX]);

/* Put Task.volumes into a copy of the source's file, after adapt_source(). Pure. */
[[nodiscard]] int adapt_volumes(const Task *task, const Source *source, UnitFile *file);

/* running.c */

/* What the unit has on this machine already. Volumes are as generated_volume. */
typedef struct Running {
        char image
                [IMAGE_HASH_BYTES]; /* ID of its container's image; empty if its service has a pin */
        StrList kept;               /* by its service */
        StrList saved;              /* those of its container that had no name */
        bool is_loaded;
} Running;

/* Fill in a zeroed Running, and give the data in volumes without a name to named ones. Runs podman. */
[[nodiscard]] int running_adopt(const Task *task, Running *ret_running, Diag *diag);
void running_done(Running *running);

/* Give the data in a volume's folder to another one, while it may be mounted. */
[[nodiscard]] int running_hand_over(const char *from, const char *to);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* One run of fleet-quadlet, shared by its files. Unless said otherwise, functions return 0 or a
 * negative errno. */

#include <limits.h>

#include "lib/unit/quadlet.h"

/* Marks a network as made by fleet; its value is the name of the Quadlet file. */
static const char task_label[] = "fleet.unit";

/* Prefix of the services of the networks, volumes and images that units name. */
static const char task_service_prefix[] = "fleet-";

/* Begins a line in a unit's service that keeps a network or such a service on the machine. */
static const char task_uses[] = "# It uses ";

/* A Quadlet file. */
typedef struct Source {
        const char *name; /* borrowed, like the text */
        const char *text;
        UnitFile *file;         /* owned */
        QuadletName service;    /* what its service is called on the machine */
        bool is_installed_here; /* that service is installed here, not by fleetd */
} Source;

/* Strings are borrowed. */
typedef struct Task {
        const char *name;    /* of the unit */
        const char *manager; /* "--system" or "--user" */
        const char *quadlet_directory, *units_directory, *link_directory, *files_directory;
        Source sources[1 + QUADLET_NAMED_MAX]; /* the unit's own comes first */
        size_t n_sources;
} Task;

/* task.c */

/* Take the sources (host_prepare()), which are borrowed. -EBADMSG = they are malformed. */
int task_parse(Task *task, const char *bytes, size_t n_bytes, Diag *diag);

/* Free them. */
void task_done(Task *task);

/* "A/B/C", in `room`; empty, which names no file, if that is too long. */
const char *task_join(const char *a, const char *b, const char *c, char room[PATH_MAX]);

/* Replace each `from`, which is not empty, in an owned string. */
int task_replace(char **text, const char *from, const char *to);

/* adapt.c: pure */

/* Change a copy of the source's file into what the generator gets. */
int adapt_source(const Task *task, const Source *source, UnitFile *file);

/* Change what the generator made of it into what systemd gets. */
int adapt_service(const Task *task, const Source *source, UnitFile *file);

/* explain.c */

/* Set `line` to podman's error line about the unit's last start, if the journal has one. */
int task_explain(const Task *task, Diag *line);

/* files.c */

/* Change the paths and mounts in a copy of the source's file for its File=, before adapt_source(). */
int adapt_files(const Task *task, const Source *source, UnitFile *file);

/* generate.c */

/* Write the unit's service into its folder, and install those of what it names. -EBADMSG = podman
 * refuses, and `diag` says why. */
int task_generate(const Task *task, Diag *diag);

/* names.c */

/* -EBADMSG = the unit has Names=true, and a file that it names rules that out. Pure. */
int task_check_names(const Task *task, Diag *diag);

/* The parts of adapt_source() and adapt_service() for Names=, and for the unit's address. Pure. */
int adapt_source_names(const Task *task, const Source *source, UnitFile *file);
int adapt_service_names(const Task *task, const Source *source, UnitFile *file);

/* Of lines "NETWORK IPV4 IPV6", which are cut up, the address in this network, or else the first.
 * NULL if there is none. Pure. */
const char *container_address_choose(char *lines, const char *network);

/* Write the address of a running "container" or "pod" to a file; remove that if it has none. */
int address_record(const char *path, const char *kind, const char *name, const char *network);

/* pull.c */

/* The command that pulls the image of a source, or that asks whether it `exists`. It stays empty if
 * there is nothing to pull, or if only systemd can tell what. Pure. */
int pull_command(const Task *task, const Source *source, bool exists, StrList *ret_words);

/* Pull the images that are missing. */
int task_pull(const Task *task, Diag *diag);

/* secrets.c */

/* Replace the cluster's secrets in a copy of the source's file by mounts, after adapt_source(). */
int adapt_secrets(const Task *task, const Source *source, UnitFile *file);

/* Cut a text of podman's to `max_bytes`, and mask the unit's secrets in it. */
void task_mask(const Task *task, char *text, size_t max_bytes);

/* Give their files the owners and modes that the container asks for, which fleetd may not do. */
int task_own_secrets(const Task *task, Diag *diag);

/* tidy.c */

/* Remove the services that no unit of the machine uses; and such networks, if there was one of the
 * former or `is_thorough`, which means that the unit is gone, and removes its files too. */
int task_tidy(const Task *task, bool is_thorough);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* This machine's part in its reboot (lib/model/record/record.h). No daemon watches its reboot
 * request: the API notifies it through checkup/ask, which all watch anyway. Nothing is tried again
 * here, because the client repeats the notification until it sees an effect. */

#include "lib/host/host.h"
#include "lib/registry/registry.h"

typedef struct Reboot Reboot;

/* Options. Everything is borrowed, and must outlive the object. */
typedef struct RebootOptions {
        Registry *registry;
        Host *host;
        const char *machine;
        const char *boot_id;     /* NULL = unknown: no request is carried out */
        const char *needed_path; /* exists if the machine asks for a reboot */
        const char *ready_path;  /* a file to create; it outlives the daemon, but not the boot */
        bool has_store;
} RebootOptions;

/* Create it; it does nothing yet. Returns 0 or -ENOMEM. */
[[nodiscard]] int reboot_new(Reboot **ret_reboot, const RebootOptions *options);

/* Read the reboot request; if it names the current boot ID, answer it or carry it out. */
void reboot_check(Reboot *reboot);

/* Cancel the requests in flight, and handle no more. */
void reboot_stop(Reboot *reboot);

/* Free a stopped one, after the store and the host have closed. Takes NULL; returns NULL. */
Reboot *reboot_free(Reboot *reboot);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Talks to this machine's fleetd. All calls block. */

#include <stdint.h>

#include "lib/model/json/schema.h"

/* GET a path below /fleet/v1/, and decode the answer. Returns the HTTP status, or a negative errno.
 * `ret_value` is set only with 200. */
[[nodiscard]] int daemon_get(const char *path, unsigned timeout_s, const Schema *schema,
                             void *ret_value);

/* PUT a value. Returns as daemon_get(). */
[[nodiscard]] int daemon_put(const char *path, unsigned timeout_s, const Schema *schema,
                             const void *value);

/* The stream of the cluster's events. */
typedef struct Events {
        int fd; /* -1 = not connected */
        Buf line;
        uint64_t reboot_us; /* when a machine was last told to reboot; 0 = never */
} Events;

/* Follow the events until this time of env_system_us(). A stream that has ended is opened again by the
 * next call. */
void events_follow(Events *events, uint64_t until_us);

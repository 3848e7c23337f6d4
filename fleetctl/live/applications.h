/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What top and ui say about each set. Events do not carry it, so it is read from time to time. */

#include "fleetctl/client/client.h"
#include "fleetctl/live/picture.h"

/* A set, or all units that belong to none. Strings are owned, and not yet safe to show. */
typedef struct Application {
        char *set;          /* "" for the units without one */
        char *release;      /* "release 7: TAG=1.4", or with images instead of variables; or NULL */
        StrList domains;    /* of its units */
        char *update;       /* a sentence about its unfinished or failed update; or NULL */
        HealthGroup health; /* of that update; GROUP_ACTIVE without one */

        /* Private. */
        StrList images;
        uint64_t unfinished; /* the release that `update` brings, or 0 */
} Application;

/* Zeroed is empty. */
typedef struct Applications {
        Application *items; /* in no order */
        size_t n_items;
        ServiceList services;
        StrList resources; /* the volumes, networks and images that running units name; sorted */
        bool is_updating; /* an update is under way; it can end or lose its client without an event */
        uint64_t digest; /* private: while it stays the same, only the services are read */
} Applications;

/* Free everything; it is empty afterwards. */
void applications_done(Applications *applications);

/* Read them again. They change only at the end, and not at all after an error. */
void applications_refresh(Applications *applications, Client *client);

/* The application of a set (NULL means ""), or of a unit; NULL if that was unknown at the read. */
Application *applications_find_set(const Applications *applications, const char *set);
Application *applications_find(const Applications *applications, const char *unit);

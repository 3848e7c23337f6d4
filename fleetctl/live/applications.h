/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What top and ui show about each set. Events do not carry this, so it is polled. */

#include "fleetctl/client/client.h"
#include "fleetctl/live/picture.h"

/* What the latest update of an application is doing. */
typedef enum UpdateStage {
        STAGE_NONE, /* there is none, or it is complete */
        STAGE_RUNNING,
        STAGE_FAILING, /* it still runs, but a service has failed, and is taken back */
        STAGE_STOPPED, /* it has failed, is paused, or has stopped after its canaries */
} UpdateStage;

/* A set, or all units that are in no set. Strings are owned, and must be escaped for display. */
typedef struct Application {
        char *set; /* "" for the units without one */
        /* "release 7: TAG=1.4", or with images instead of variables. It also names the services that
         * run other content. NULL if the set has no release. */
        char *release;
        StrList domains;   /* of its units */
        char *update;      /* a sentence about its unfinished or failed update; or NULL */
        UpdateStage stage; /* of that update */
        /* The hashes of the release at which an update has stopped halfway, sorted; else empty. */
        StrList awaited;

        /* Private. */
        StrList images;
        uint64_t unfinished; /* number of the release that `update` rolls out, or 0 */
} Application;

/* Zeroed is empty. */
typedef struct Applications {
        Application *items; /* in no order */
        size_t n_items;
        ServiceList services;
        StrList resources; /* the volumes, networks and images that running units name; sorted */
        bool is_updating; /* an update is running; no event says when it ends or loses its client */
        uint64_t digest;  /* private: a hash of `services`; the rest is read when it changes */
} Applications;

/* Free everything; it is empty afterwards. */
void applications_done(Applications *applications);

/* Read the applications again. They are replaced only at the end, and not at all after an error. */
void applications_refresh(Applications *applications, Client *client);

/* The application of a set (NULL means ""), or of a unit; NULL if the last refresh did not find it. */
Application *applications_find_set(const Applications *applications, const char *set);
Application *applications_find(const Applications *applications, const char *unit);

/* The verdict on an application's update, with its sentence as the reason. No word without one. */
Verdict application_verdict(const Application *application);

/* Is its update changing units now? */
static inline bool application_is_under_way(const Application *application) {
        return application->stage == STAGE_RUNNING || application->stage == STAGE_FAILING;
}

/* Is this text part of the application's set or of one of its domains, ignoring case? Takes NULL. */
bool application_matches(const Application *application, const char *match);

/* For a unit with a copy that has ended: is it known not to be a job, so that it should run? */
bool applications_expect_running(const Applications *applications, const char *unit);

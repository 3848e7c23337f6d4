/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The units that a unit needs (systemd.unit(5)), by its file. */

#include "lib/base/collections/hash-map.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/unit/unit-file.h"

/* Zeroed is empty. */
typedef struct UnitNeeds {
        /* systemd does not start the unit without them: those of Requires=, Requisite= and BindsTo=,
         * what a timer, path or socket starts, and a container's pod. */
        StrList to_start;
        StrList part_of; /* those of PartOf= */
} UnitNeeds;

/* Append the words of the assignments to this key that are in force. Specifiers are expanded for the
 * unit `name`, or with NULL left as they are. Returns 0 or -ENOMEM. */
int unit_read_words(const UnitFile *file, const char *section, const char *key, const char *name,
                    StrList *ret_words);

/* Takes a word, which is valid until it returns. A result other than 0 ends the visit. */
typedef int (*UnitWordFn)(const char *word, void *userdata);

/* Pass those words to `visit`, without keeping a list. Returns its last result, or -ENOMEM. */
int unit_visit_words(const UnitFile *file, const char *section, const char *key, const char *name,
                     UnitWordFn visit, void *userdata);

/* The same for the names of UnitNeeds.to_start. */
int unit_visit_needed(const UnitFile *file, const char *name, UnitWordFn visit, void *userdata);

/* Read the needs of the unit `name` with this file; specifiers are expanded. Returns 0 or
 * -ENOMEM. */
int unit_needs(const UnitFile *file, const char *name, UnitNeeds *ret_needs);

/* Free the lists. */
void unit_needs_done(UnitNeeds *needs);

/* Are there none? */
bool unit_needs_nothing(const UnitNeeds *needs);

/* Does one of the names mean this unit? "db.service" also means db.container. */
bool unit_is_among(const StrList *names, const char *name);

/* The same for a map by unit names: returns the node that the name means, or NULL. */
HashNode *unit_find_meant(const HashMap *units, const char *name);

/* May systemd stop the unit when it stops `other`? */
bool unit_needs_stop_with(const UnitNeeds *needs, const char *other);

/* Append the units after which systemd starts this one, those of After=; specifiers are expanded.
 * Returns 0 or -ENOMEM. */
int unit_needs_after(const UnitFile *file, const char *name, StrList *ret_names);

/* The same for Before=. */
int unit_needs_before(const UnitFile *file, const char *name, StrList *ret_names);

/* Append the templates of services that systemd instantiates for this unit, each once: for OnFailure=,
 * OnSuccess= and the connections of a socket with Accept=yes. Returns 0 or -ENOMEM. */
int unit_needs_templates(const UnitFile *file, const char *name, StrList *ret_names);

/* start-order.c: the order in which units start, as a graph in which circles can be found. A unit
 * follows those of its WaitFor=, those of After=, those that are Before= it, and those that it needs.
 * A circle counts only if WaitFor= is part of it: systemd deals with the others. Pure. */

/* A zeroed one is empty. */
typedef struct StartOrder {
        HashMap nodes;
        /* The names that the added units refer to: templates that they follow, and units that had
         * not been added at that time. Each name is listed once, and the list only grows. */
        StrList named;
        size_t n_named_bytes; /* about the memory that these take */
        size_t max_named_bytes; /* beyond this, names that the graph lacks are ignored; 0 = no limit */
        bool has_wait_for;      /* one of those added has the option */
} StartOrder;

/* Free everything and zero the struct. */
void start_order_done(StartOrder *order);

/* Add a unit, unless it was added with a file before. `file` may be NULL. A circle is reported only
 * if one of its units was added with `is_new`. Returns 0 or -ENOMEM. */
int start_order_add(StartOrder *order, const char *name, const UnitFile *file, bool is_new);

/* Was the unit added, by this name or another of its service? */
bool start_order_has(const StartOrder *order, const char *name);

/* Returns 0 if there is no circle; -ENOMEM; or -ELOOP with a message that spells it out, and a new unit
 * of it in `ret_name`, which is borrowed from the graph. */
int start_order_check(const StartOrder *order, const char **ret_name, Diag *diag);

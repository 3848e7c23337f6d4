/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The units that a unit depends on (systemd.unit(5)), according to its file. */

#include "lib/base/collections/hash-map.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/unit/directive.h"
#include "lib/unit/unit-file.h"

/* A unit's dependencies. All zero means none. */
typedef struct UnitNeeds {
        /* systemd does not start the unit without these: the units in Requires=, Requisite= and
         * BindsTo=, the unit that a timer, path or socket starts, and a container's pod. */
        StrList to_start;
        StrList part_of; /* the units in PartOf= and StopPropagatedFrom= */
        StrList stops;   /* the units in PropagatesStopTo=, which stop with this one */
} UnitNeeds;

/* Append the words of those assignments to `key` that are in force. Specifiers are expanded for the
 * unit `name`, or left as they are if `name` is NULL. Returns 0 or -ENOMEM. */
[[nodiscard]] int unit_read_words(const UnitFile *file, const char *section, const char *key,
                                  const char *name, StrList *ret_words);

/* The same for all directives of [Unit] that have one of `effects`. */
[[nodiscard]] int unit_read_named(const UnitFile *file, DirectiveEffect effects, const char *name,
                                  StrList *ret_names);

/* The same for the units to which [Install] adds such a directive, as WantedBy= adds Wants=. */
[[nodiscard]] int unit_read_installed(const UnitFile *file, DirectiveEffect effects,
                                      const char *name, StrList *ret_names);

/* Called for each word, which is valid only during the call. A result other than 0 ends the visit. */
typedef int (*UnitWordFn)(const char *word, void *userdata);

/* Like unit_read_words(), but pass each word to `visit`. Returns its last result, or -ENOMEM. */
[[nodiscard]] int unit_visit_words(const UnitFile *file, const char *section, const char *key,
                                   const char *name, UnitWordFn visit, void *userdata);

/* Like unit_visit_words(), for the names that unit_needs() puts into UnitNeeds.to_start. */
[[nodiscard]] int unit_visit_needed(const UnitFile *file, const char *name, UnitWordFn visit,
                                    void *userdata);

/* Read the dependencies of the unit `name`; specifiers are expanded. Returns 0 or -ENOMEM. */
[[nodiscard]] int unit_needs(const UnitFile *file, const char *name, UnitNeeds *ret_needs);

/* Free the lists. */
void unit_needs_done(UnitNeeds *needs);

/* Are all lists empty? */
bool unit_needs_nothing(const UnitNeeds *needs);

/* Does one of `names` refer to the unit `name`? "db.service" also refers to db.container. */
bool unit_is_among(const StrList *names, const char *name);

/* Look `name` up in a map of units, also under the other names of its service. NULL if not found. */
HashNode *unit_find_meant(const HashMap *units, const char *name);

/* May systemd stop the unit when it stops `other`? */
bool unit_needs_stop_with(const UnitNeeds *needs, const char *other);

/* Append the units after which systemd starts this one, those of After=; specifiers are expanded.
 * Returns 0 or -ENOMEM. */
[[nodiscard]] int unit_needs_after(const UnitFile *file, const char *name, StrList *ret_names);

/* The same for Before=. */
[[nodiscard]] int unit_needs_before(const UnitFile *file, const char *name, StrList *ret_names);

/* Append the templates of services that systemd instantiates for this unit, each once: for OnFailure=,
 * OnSuccess= and the connections of a socket with Accept=yes. Returns 0 or -ENOMEM. */
[[nodiscard]] int unit_needs_templates(const UnitFile *file, const char *name, StrList *ret_names);

/* start-order.c: the order in which units start, as a graph in which cycles can be found. A unit comes
 * after the units in its WaitFor= and After=, those that name it in Before=, and those that it needs.
 * Only cycles that involve WaitFor= are reported: systemd deals with the others. Does no I/O. */

/* The graph. All zero is an empty one. */
typedef struct StartOrder {
        HashMap nodes;
        /* The names that the added units refer to: templates that they start after, and units that had
         * not been added at that time. Each name is listed once, and the list only grows. */
        StrList named;
        size_t n_named_bytes; /* approximate memory that `named` takes */
        size_t max_named_bytes; /* beyond this, names that the graph lacks are ignored; 0 = no limit */
        bool has_wait_for;      /* one of the added units has WaitFor= */
} StartOrder;

/* Free everything and zero the struct. */
void start_order_done(StartOrder *order);

/* Add a unit, unless it was added with a file before. `file` may be NULL. A cycle is reported only if
 * one of its units was added with `is_new`. Returns 0 or -ENOMEM. */
[[nodiscard]] int start_order_add(StartOrder *order, const char *name, const UnitFile *file,
                                  bool is_new);

/* Was the unit added, under this name or another name of the same systemd service? */
bool start_order_has(const StartOrder *order, const char *name);

/* Returns 0 if there is no cycle; -ENOMEM; or -ELOOP with a message that lists the cycle. `ret_name` is
 * then a unit in the cycle that was added with `is_new`; it is borrowed from the graph. */
[[nodiscard]] int start_order_check(const StartOrder *order, const char **ret_name, Diag *diag);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The units in the cluster that a command's arguments mean: a name means itself, a pattern all
 * units that match. */

#include "fleetctl/cli.h"
#include "fleetctl/client/client.h"

/* The selected units. A zeroed one is empty. */
typedef struct Resolved {
        StrList names;     /* each once, in the order of the words; matches in byte order */
        StrList paths;     /* parallel: where each unit's file would be */
        bool *is_match;    /* owned, parallel: did only a pattern select the unit? */
        StrList unmatched; /* patterns that match no unit, as typed */
        Page listed; /* the cluster's units that may be meant, sorted, if they have been read */
        bool is_listed;
        Unit *units; /* owned, parallel; NULL until resolved_read_units() */
} Resolved;

/* Free everything and zero the struct. */
void resolved_done(Resolved *resolved);

/* Resolve the words of a command line. The list of units is read only if a word is a pattern. A
 * name may be invalid as a unit name. Returns 0, or a negative errno with a message. The caller
 * calls resolved_done(), even after an error. */
[[nodiscard]] int resolve_words(Client *client, const StrList *words, Resolved *ret_resolved,
                                Diag *diag);

/* Read the units into `units`, from which the caller may take them. Call this only once. A unit that
 * the cluster does not have, or whose name is invalid, stays zeroed. For very many names the whole list
 * is read, which is faster. Returns as client_get_units(). */
[[nodiscard]] int resolved_read_units(Resolved *resolved, Client *client, Diag *diag);

/* Drop the units that only a pattern selected and for which `is_unwanted` returns true. Their
 * patterns still count as matched. */
void resolved_drop_matches(Resolved *resolved, bool (*is_unwanted)(const char *name));

/* Units that exist in the cluster. */
typedef struct Found {
        Unit *units;    /* owned array, each with a name */
        bool *is_match; /* owned, parallel: did only a pattern match it? */
        size_t n_units;
        StrList missing;   /* owned: the names that the cluster does not have */
        StrList unmatched; /* owned: the patterns that match no unit */
} Found;

/* Free everything and zero the struct. */
void found_done(Found *found);

/* Connect, and look up the units that the command's arguments mean, with braces and patterns. Unknown
 * units are left out; a pattern that matches nothing is reported on stderr. With --strict both are
 * errors. Returns 0, with cli->client set, or a negative errno after printing the error. */
[[nodiscard]] int found_look_up(Cli *cli, Found *ret_found);

/* Like found_look_up(), but a unit whose record is damaged is returned too, with only its name. */
[[nodiscard]] int found_look_up_even_damaged(Cli *cli, Found *ret_found);

/* Is it such a unit? */
static inline bool found_is_damaged(const Unit *unit) {
        return !unit->desired_state && !unit->options;
}

/* The last line of an error about a unit that the cluster does not have. */
#define FOUND_ADVICE "Run 'fleetctl list-unit-files' to see the units of the cluster."

/* Report that the cluster has none of the units. Returns the exit code, which is EXIT_OK (section 3
 * of tests/compatibility.md, stop). */
[[nodiscard]] int found_fail_empty(void);

/* Is this a global unit, according to its [X-Fleet] section? */
bool found_is_global(const Unit *unit);

/* --- former.c: before Quadlet files were units, "db.volume" on the command line was short for
 * db.volume.service. It still is where only that service exists, as a file or in the cluster. */

/* Append ".service" to each argument that is short for such a service. Asks the cluster only about
 * words with a Quadlet suffix that match no local file. Returns the exit code. */
[[nodiscard]] int former_complete_args(Cli *cli);

/* --- service-name.c: people call a service "app" or "app@", while the cluster has app@1.service
 * and app@2.service. Commands that only explain take such a word for the instances; the others
 * suggest the pattern. */

/* If `word` is "app@", or "app" and there is no app.service, return the template that it stands
 * for: app@.service, or app@.container or app@.pod if the cluster has only those. The caller frees
 * it. `ret_exists` (may be NULL): does the cluster have the template or an instance? Returns NULL
 * for other words, and after any error, which the command's own requests will report. */
char *service_name_template(Client *client, const char *word, bool *ret_exists);

/* Does the word name a set? For a hint after it was not found as a unit; false after any error. */
bool service_name_is_set(Client *client, const char *word);

/* For commands that take a template but no pattern: turn "app@*" into "app@", in place. */
char *service_name_drop_star(char *word);

/* What service_name_expand() does with a word that stands for a template. */
typedef enum ServiceNameUse {
        SERVICE_NAME_PRESENT, /* replace it by the pattern, if the cluster has the service */
        SERVICE_NAME_PAST,    /* add the pattern: the history may have either */
} ServiceNameUse;

/* Put patterns for the instances of such templates into `words`. Returns how many. */
[[nodiscard]] int service_name_expand(Client *client, ServiceNameUse use, StrList *words);

/* "blog" and "web@1" mean services, although the user may think of blog.container. Returns the name of
 * such a container or pod of the cluster, which the caller frees; else NULL, also after an error. */
char *service_name_quadlet(Client *client, const char *word);

/* If service_name_quadlet() finds one, say so on stderr, and return true. */
bool service_name_suggest_suffix(Client *client, const char *word);

/* Could a user who names the unit `name` mean `other`: an instance, or the same name as a service,
 * container or pod? */
bool service_name_may_mean(const char *name, const char *other);

/* Remember that the command could do nothing with the unit that this word names. */
void service_name_note_miss(Client *client, const char *word);

/* For each word given to service_name_note_miss(), suggest on stderr the instances of a template, or a
 * container or pod of that name. Without a suggestion, print FOUND_ADVICE if `has_failed`. */
void service_name_suggest(Client *client, bool has_failed);

/* SPDX-License-Identifier: Apache-2.0 */

/* `rollback UNIT...`. Without --to, versions that differ only in the values of secrets count as one. */

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/client.h"
#include "fleetctl/print/text.h"
#include "fleetctl/release/release.h"
#include "fleetctl/release/rollback.h"
#include "fleetctl/release/versions.h"
#include "fleetctl/units/expand.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/quadlet.h"

/* A unit that was named, or that a pattern selects. */
typedef struct Candidate {
        const Unit *unit; /* borrowed */
        UnitVersions versions;
        /* The version to return to, or NULL; borrowed from `versions`, or from a sibling's. */
        const UnitVersion *former;
        ServiceName service;
        Diag why_not;
        bool is_canary;
        bool is_applied; /* an unfinished apply of its set is still changing the service */
} Candidate;

/* Do both exist, and differ at most in the values of secrets? */
static bool are_alike(const UnitFile *a, const UnitFile *b) {
        return a && b && secret_equals_unpinned(a, b);
}

static void choose_former(Candidate *candidate) {
        const UnitVersions *versions = &candidate->versions;
        const UnitFile *present = candidate->unit->options;
        const char *name = candidate->unit->name;
        size_t n_failed = 0, n_alike = 0, number = 1;

        for (; number < versions->n_versions; number++) {
                const UnitVersion *version = &versions->versions[number];

                if (are_alike(version->options, present))
                        n_alike++;
                else if (version->has_failed)
                        n_failed++;
                else
                        break;
        }
        if (number == versions->n_versions && n_failed > 0)
                diag_set(&candidate->why_not, 0,
                         "all former versions of %s have failed; see: fleetctl history %s", name,
                         name);
        else if (number == versions->n_versions && n_alike > 0)
                diag_set(
                        &candidate->why_not, 0,
                        "the former versions of %s differ only in a secret, to which only --to=N returns%s%s; see: fleetctl history %s",
                        name, versions->set ? ". For an earlier release, use --set=" : "",
                        versions->set ?: "", name);
        else if (versions_get(versions, number, &candidate->why_not))
                candidate->former = &versions->versions[number];
}

/* Sets `former` to the unit's present content if a release had that content. Unless `only` is 0,
 * only the release with that number counts. */
static int find_released(Client *client, const ReleasesRecord *record, uint64_t only,
                         Candidate *candidate, Diag *diag) {
        const Unit *unit = candidate->unit;
        int r = 0;

        for (size_t i = 0; r == 0 && i < record->n_releases; i++) {
                _cleanup_(folder_done) Folder contents = { 0 };

                if (only > 0 && record->releases[i].number != only)
                        continue;
                r = contents_read(client, candidate->versions.set, record->releases[i].number,
                                  &contents, diag);
                if (r == 0 && are_alike(contents_get(&contents, unit->name), unit->options)) {
                        candidate->former = candidate->versions.versions;
                        break;
                }
        }
        return r;
}

/* Is the unit global, with machines that run two contents which differ in more than a secret? */
static bool has_two_contents(const Candidate *candidate) {
        const UnitVersions *versions = &candidate->versions;

        for (size_t i = 1; candidate->unit->options && i < versions->n_versions; i++)
                if (streq_optional(versions->versions[i].hash, candidate->unit->former))
                        return versions->versions[0].options && versions->versions[i].options &&
                               !secret_equals_unpinned(versions->versions[i].options,
                                                       candidate->unit->options);
        return false;
}

/* After an unfinished rollback, a service has two contents, just as with canaries. Only the set's
 * releases tell the two cases apart. Repeating the rollback must finish it. */
static int find_unfinished(Client *client, Candidate *candidate, Diag *diag) {
        _cleanup_(releases_record_done) ReleasesRecord record = { 0 };
        const Unit *unit = candidate->unit;
        const bool is_split = has_two_contents(candidate);
        bool is_open;
        int r;

        if (!candidate->versions.set || (!is_split && !unit_name_is_template(unit->name)))
                return 0;
        r = releases_get(client, candidate->versions.set, 0, &record, diag);
        if (r < 0)
                return r;
        is_open = record.outcome != RELEASE_COMPLETE &&
                  strlist_has(&record.services, candidate->service.text);
        candidate->is_applied = is_open && record.command;
        if (!is_split || candidate->is_applied)
                return 0;
        return find_released(client, &record, is_open ? record.to : 0, candidate, diag);
}

static int candidate_read(const Cli *cli, const Unit *unit, Candidate *ret_candidate, Diag *diag) {
        const UnitVersions *versions = &ret_candidate->versions;
        const Count to = cli->options.to;
        const int r = client_get_versions(cli->client, unit->name, &ret_candidate->versions, diag);

        ret_candidate->unit = unit;
        ret_candidate->service = service_name(unit->name);
        if (r < 0)
                return r;
        if (!to.is_given) {
                choose_former(ret_candidate);
                return find_unfinished(cli->client, ret_candidate, diag);
        }
        if (versions_get(versions, to.value, &ret_candidate->why_not))
                ret_candidate->former = &versions->versions[to.value];
        return 0;
}

/* Detects a canary: an instance that once had its template's present content, and now has another. It
 * returns to the template's content, skipping earlier canary versions unless it was named alone. */
static void find_canary(Candidate *candidate, const Unit *template, bool is_alone) {
        const UnitVersions *versions = &candidate->versions;

        if (!unit_name_is_instance(candidate->unit->name) || !candidate->former || !template ||
            !template->options || !candidate->unit->options ||
            secret_equals_unpinned(candidate->unit->options, template->options))
                return;
        for (const UnitVersion *version = candidate->former;
             version < versions->versions + versions->n_versions; version++) {
                candidate->is_canary = are_alike(version->options, template->options);
                if (candidate->is_canary)
                        candidate->former = version;
                if (candidate->is_canary || is_alone)
                        return;
        }
}

/* An instance that an interrupted rollback has already reached is not a canary, and stays as it is. */
static void find_arrived(Candidate *candidate, const Candidate *candidates, size_t n) {
        FOREACH_IN_ARRAY (const Candidate, template, candidates, n)
                if (template != candidate && streq(template->unit->name, candidate->service.text) &&
                    template->former && !template->is_applied &&
                    are_alike(template->former->options, candidate->unit->options)) {
                        candidate->former = template->former;
                        candidate->is_canary = false;
                }
}

/* An instance that was added after the last update has no history, and follows its siblings. */
static void follow_sibling(Candidate *candidate, const Candidate *candidates, size_t n) {
        FOREACH_IN_ARRAY (const Candidate, other, candidates, n)
                if (!candidate->former && other->former &&
                    streq(other->service.text, candidate->service.text) &&
                    are_alike(other->unit->options, candidate->unit->options)) {
                        candidate->former = other->former;
                        candidate->is_canary = other->is_canary;
                }
}

static bool is_copy_of(const Candidate *instance, const Candidate *template) {
        return instance != template && streq(instance->service.text, template->service.text) &&
               are_alike(instance->unit->options, template->unit->options);
}

/* Makes the instances roll back to the same version as their template. A template changes last, so
 * each of its versions has reached all instances, whereas an instance's history also has canaries
 * and failed updates. The instances' former version is used only if the template has none, all
 * instances agree on it, and it is no newer than the template. */
static void follow_template(Candidate *template, Candidate *candidates, size_t n) {
        const UnitVersion *common = NULL;
        bool do_agree = !template->former && template->versions.n_versions == 1;

        for (const Candidate *other = candidates; do_agree && other < candidates + n; other++)
                if (is_copy_of(other, template)) {
                        common = common ?: other->former;
                        do_agree = other->former && streq(other->former->hash, common->hash) &&
                                   other->former->at_s <= template->versions.versions->at_s;
                }
        if (do_agree)
                template->former = common;
        for (Candidate *other = candidates; other < candidates + n; other++)
                if (is_copy_of(other, template)) {
                        other->former = template->former;
                        other->why_not = template->why_not;
                }
}

/* Does the unit's service have canaries whose content differs from this unit's? */
static bool is_behind(const Candidate *candidate, const Candidate *candidates, size_t n) {
        FOREACH_IN_ARRAY (const Candidate, other, candidates, n)
                if (other->is_canary && streq(other->service.text, candidate->service.text) &&
                    !secret_equals_unpinned(other->unit->options, candidate->unit->options))
                        return true;
        return false;
}

/* Adjacent units that return to the same content share a line. */
static void print_destinations(const Candidate *candidates, size_t n) {
        _cleanup_(freep) const char **names = xcalloc(n, sizeof(*names));

        for (size_t i = 0, n_names = 0; i < n; i++) {
                _cleanup_(buf_done) Buf line = xbuf_make();
                const UnitVersion *version = candidates[i].former,
                                  *next = i + 1 < n ? candidates[i + 1].former : NULL;
                char when[DATE_BYTES];

                if (!version)
                        continue;
                names[n_names++] = candidates[i].unit->name;
                if (next && streq(next->hash, version->hash))
                        continue;
                xbuf_printf(&line, "Back to version %.*s%s%s%s", UNIT_HASH_SHORT, version->hash,
                            version->at_s > 0 ? ", " : "", date_format_near(version->at_s, when),
                            version->by ? ", by " : "");
                text_append_flat(&line, version->by ?: "");
                xbuf_append_string(&line, ": ");
                names_print(names, n_names, &line);
                (void)puts(line.data);
                n_names = 0;
        }
}

static int want_candidates(const Cli *cli, Candidate *candidates, size_t n, Intent *intent,
                           Diag *diag) {
        uint64_t oldest_s = UINT64_MAX;

        for (size_t i = 0; !cli->options.to.is_given && i < n; i++)
                find_canary(&candidates[i],
                            snapshot_unit(&intent->cluster, candidates[i].service.text), n == 1);
        for (size_t i = 0; !cli->options.to.is_given && i < n; i++)
                if (unit_name_is_template(candidates[i].unit->name))
                        follow_template(&candidates[i], candidates, n);
        for (size_t i = 0; !cli->options.to.is_given && i < n; i++)
                find_arrived(&candidates[i], candidates, n);
        for (size_t i = 0; !cli->options.to.is_given && i < n; i++)
                follow_sibling(&candidates[i], candidates, n);
        for (Candidate *candidate = candidates; candidate < candidates + n; candidate++) {
                const Unit *unit = candidate->unit;

                if (!candidate->is_canary && is_behind(candidate, candidates, n))
                        candidate->former = NULL;
                else if (!candidate->former)
                        return diag_set(diag, -ENOENT, "%s", candidate->why_not.message);
                rollback_want(intent, unit,
                              candidate->former ? candidate->former->options : unit->options);
                if (candidate->former && candidate->former->at_s < oldest_s)
                        oldest_s = candidate->former->at_s;
        }
        if (n == 1 && unit_name_is_template(candidates->unit->name) &&
            intent->cluster.units.n_units > 1)
                (void)fprintf(stderr,
                              "That is only the template; for its instances too, write '%.*s*'\n",
                              (int)unit_name_family_bytes(candidates->unit->name),
                              candidates->unit->name);
        print_destinations(candidates, n);
        rollback_warn_of_restore(cli->client, oldest_s);
        return 0;
}

static bool may_start_first(const Candidate *candidate) {
        UpdateOptions options = { 0 };

        FOREACH_IN_ARRAY (const UnitVersion, version, candidate->versions.versions,
                          candidate->versions.n_versions)
                if (version->options && !options.starts_first)
                        (void)update_options_read(version->options, &options, NULL);
        return options.starts_first && unit_desired(candidate->unit) == JOB_STATE_LAUNCHED;
}

/* Reads the units and their templates. Reads all units if one is loaded, is a pod or starts first,
 * since any other unit may activate it, join it or be tied to its machine. */
static int read_cluster(const Cli *cli, const Candidate *candidates, size_t n,
                        Snapshot *ret_cluster, Diag *diag) {
        _cleanup_(strlist_done) StrList prefixes = { 0 };

        FOREACH_IN_ARRAY (const Candidate, candidate, candidates, n) {
                const Unit *unit = candidate->unit;

                if (unit_desired(unit) == JOB_STATE_LOADED ||
                    quadlet_kind(unit->name) == QUADLET_POD || may_start_first(candidate))
                        return snapshot_read(cli->client, NULL, ret_cluster, diag);
                xstrlist_add_bytes(&prefixes, unit->name, unit_name_family_bytes(unit->name));
        }
        return snapshot_read(cli->client, &prefixes, ret_cluster, diag);
}

int rollback_find_units(const Cli *cli, const Found *found, Intent *intent, Diag *diag) {
        _cleanup_(freep) Candidate *candidates = xcalloc(found->n_units, sizeof(*candidates));
        int r = 0;

        for (size_t i = 0; r == 0 && i < found->n_units; i++)
                r = candidate_read(cli, &found->units[i], &candidates[i], diag);
        if (r == 0)
                r = read_cluster(cli, candidates, found->n_units, &intent->cluster, diag);
        if (r == 0)
                r = want_candidates(cli, candidates, found->n_units, intent, diag);

        for (size_t i = 0; i < found->n_units; i++)
                unit_versions_done(&candidates[i].versions);
        return r;
}

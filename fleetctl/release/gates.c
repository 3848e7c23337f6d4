/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/release/gates.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/plan/contents.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/needs.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/options/wait-for.h"

/* One of the releases from the newest back to the last complete one. */
typedef struct Recent {
        Folder contents;
        StrList rejected; /* its jobs that have failed, and have another content now */
} Recent;

typedef struct Gates {
        Recent releases[RELEASES_MAX];
        size_t n_releases;
} Gates;

static void gates_done(Gates *gates) {
        FOREACH_IN_ARRAY (Recent, release, gates->releases, gates->n_releases) {
                folder_done(&release->contents);
                strlist_done(&release->rejected);
        }
}

static bool is_rejected(const UnitVersions *versions, const UnitFile *file) {
        FOREACH_IN_ARRAY (const UnitVersion, version, versions->versions, versions->n_versions)
                if (version->options && secret_equals_unpinned(version->options, file))
                        return version->has_failed && version != versions->versions;
        return false;
}

static int find_rejected(Client *client, Recent *release, Diag *diag) {
        const Folder *contents = &release->contents;

        FOREACH_IN_ARRAY (const FolderUnit, unit, contents->units, contents->n_units) {
                _cleanup_(unit_versions_done) UnitVersions versions = { 0 };
                int r;

                if (!contents_get_job(contents, unit->name))
                        continue;
                r = client_get_versions(client, unit->name, &versions, diag);
                if (r < 0 && r != -ENOENT)
                        return r;
                if (is_rejected(&versions, unit->file))
                        xstrlist_add(&release->rejected, unit->name);
        }
        return 0;
}

/* Reads no release if the newest one is complete, or none is. */
static int gates_read(Client *client, const char *set, Gates *gates, Diag *diag) {
        _cleanup_(releases_record_done) ReleasesRecord record = { 0 };
        int r = releases_get(client, set, 0, &record, diag);
        const Release *complete = releases_complete(&record, 0);

        if (!complete || complete == record.releases)
                return r;
        for (const Release *release = record.releases;
             r == 0 && release <= complete && gates->n_releases < RELEASES_MAX; release++) {
                Recent *recent = &gates->releases[gates->n_releases++];

                r = contents_read(client, set, release->number, &recent->contents, diag);
                if (r == 0 && release != complete)
                        r = find_rejected(client, recent, diag);
        }
        return r;
}

static bool is_of(const Recent *release, const Change *change) {
        const UnitFile *file = contents_get(&release->contents, change->name);

        return file && secret_equals_unpinned(file, change->file);
}

/* Returns a rejected job that the unit waits for, if each release with its content has one; or NULL. */
static const char *find_missing_job(const Gates *gates, const Change *change) {
        _cleanup_(strlist_done) StrList awaited = { 0 };
        const char *job = NULL;

        must(unit_needs_after(change->file, change->name, &awaited));
        must(wait_for_read(change->file, change->name, &awaited));
        FOREACH_IN_ARRAY (const Recent, release, gates->releases, gates->n_releases) {
                if (!is_of(release, change))
                        continue;
                job = NULL;
                for (size_t i = 0; i < release->rejected.n_items; i++)
                        if (unit_is_among(&awaited, release->rejected.items[i]))
                                job = release->rejected.items[i];
                if (!job)
                        break;
        }
        return job;
}

/* Has the unit's unfinished job succeeded with the content that the unit needs? That does not help a
 * unit for which systemd would start the job. */
static bool has_had_job(const Recent *complete, const Snapshot *cluster, const Change *change) {
        _cleanup_(strlist_done) StrList pulled = { 0 };
        const Unit *job = snapshot_unit(cluster, change->unfinished_job);
        const UnitFile *passed = contents_get_job(&complete->contents, job->name);

        must(unit_read_named(change->file, DIRECTIVE_PULLS, change->name, &pulled));
        return passed && !secret_equals_unpinned(passed, job->options) && job->has_failed &&
               is_of(complete, change) && !unit_is_among(&pulled, job->name);
}

/* Has another instance passed with this content, and does it run? Then the content has had its jobs,
 * although the way back of a deployment has rejected them since. */
static bool runs_elsewhere(const Snapshot *cluster, const Unit *template, const Change *change) {
        FOREACH_IN_ARRAY (const Unit, unit, cluster->units.units, cluster->units.n_units) {
                const UnitState *state = states_find(&cluster->states, unit->name, NULL);

                if (state && streq(service_name(unit->name).text, template->name) &&
                    !unit->has_failed && unit->healthy_ms == 0 &&
                    streq_optional(state->hash, change->becomes) &&
                    health_is_up(unit_state_health(state, EXPECT_START).health))
                        return true;
        }
        return false;
}

int gates_follow_releases(Client *client, const Unit *template, Intent *intent, Diag *diag) {
        _cleanup_(gates_done) Gates gates = { 0 };
        const int r = template->set && *template->set
                              ? gates_read(client, template->set, &gates, diag)
                              : 0;

        if (r < 0 || gates.n_releases == 0)
                return r == -ENOENT ? 0 : r;
        FOREACH_IN_ARRAY (Change, change, intent->changes.items, intent->changes.n_items) {
                const char *job;

                if ((change->kind != CHANGE_CREATE && change->kind != CHANGE_STATE) ||
                    !streq(service_name(change->name).text, template->name))
                        continue;
                job = find_missing_job(&gates, change);
                if (job && !runs_elsewhere(&intent->cluster, template, change))
                        return diag_set(
                                diag, -EBUSY,
                                "%s needs a version of the job %s that has not succeeded: apply the set %s again first",
                                change->name, job, template->set);
                change->is_proven = is_of(&gates.releases[gates.n_releases - 1], change);
                if (change->unfinished_job &&
                    has_had_job(&gates.releases[gates.n_releases - 1], &intent->cluster, change))
                        change->unfinished_job = NULL;
        }
        return 0;
}

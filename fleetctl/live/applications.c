/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/live/applications.h"

#include <inttypes.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/deadline.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/quadlet.h"

void applications_done(Applications *applications) {
        FOREACH_IN_ARRAY (Application, application, applications->items, applications->n_items) {
                free(application->set);
                free(application->release);
                strlist_done(&application->domains);
                free(application->update);
                strlist_done(&application->awaited);
                strlist_done(&application->images);
        }
        free(applications->items);
        service_list_done(&applications->services);
        strlist_done(&applications->resources);
        *applications = (Applications){ 0 };
}

Application *applications_find_set(const Applications *applications, const char *set) {
        FOREACH_IN_ARRAY (Application, application, applications->items, applications->n_items)
                if (streq(application->set, set ?: ""))
                        return application;
        return NULL;
}

static int compare_service(const void *name, const void *service) {
        return strcmp(name, ((const ServiceEntry *)service)->name);
}

static const ServiceEntry *find_service(const Applications *all, const char *unit) {
        return ARRAY_SEARCH(service_name(unit).text, all->services.items, all->services.n_items,
                            compare_service);
}

Application *applications_find(const Applications *applications, const char *unit) {
        const ServiceEntry *service = find_service(applications, unit);

        return service ? applications_find_set(applications, service->set) : NULL;
}

Verdict application_verdict(const Application *application) {
        static const Verdict verdicts[] = {
                [STAGE_NONE] = { GROUP_ACTIVE },
                [STAGE_RUNNING] = { GROUP_UNSETTLED, "running" },
                [STAGE_FAILING] = { GROUP_FAILING, "failing" },
                [STAGE_STOPPED] = { GROUP_FAILING, "stopped" },
        };
        Verdict verdict = verdicts[application->stage];

        verdict.why = application->update;
        return verdict;
}

bool application_matches(const Application *application, const char *match) {
        if (!application)
                return false;
        for (size_t i = 0; i < application->domains.n_items; i++)
                if (strcasestr(application->domains.items[i], match))
                        return true;
        return strcasestr(application->set, match);
}

/* Only a job has healthy copies that do not run. */
static bool is_finished_job(const ServiceEntry *service) {
        return service->count.n_healthy > service->count.n_running;
}

bool applications_expect_running(const Applications *applications, const char *unit) {
        const ServiceEntry *service = find_service(applications, unit);

        return service && !is_finished_job(service);
}

static void add_service(Applications *all, const ServiceEntry *service) {
        _cleanup_(freep) char *text = xformat("%s %s %s %" PRIu64 " %d %d", service->name,
                                              service->set ?: "", service->update ?: "",
                                              service->n_wanted, service->count.n_running > 0,
                                              is_finished_job(service));

        if (!applications_find_set(all, service->set))
                *XARRAY_APPEND(all->items,
                               all->n_items) = (Application){ xstrdup(service->set ?: "") };
        all->digest = text_digest(all->digest, text, strlen(text));
        FOREACH_IN_ARRAY (const ServiceVersion, version, service->versions, service->n_versions)
                all->digest = text_digest(all->digest, version->hash, UNIT_HASH_SHORT);
}

/* Notes the image without its registry, "shop:1.4", and the resources that the service uses. */
static int read_quadlet(Client *client, Applications *all, const ServiceEntry *service) {
        _cleanup_(strlist_done) StrList named = { 0 };
        _cleanup_(unit_done) Unit unit = { 0 };
        const QuadletKind kind = quadlet_kind(service->name);
        const char *image;
        int r;

        if (kind != QUADLET_CONTAINER && kind != QUADLET_POD)
                return 0;
        r = client_get_unit(client, service->name, &unit, NULL);
        if (!unit.options)
                return r;
        image = unit_file_get_last(unit.options, "Container", "Image");
        if (image)
                xstrlist_add_once(&applications_find_set(all, service->set)->images,
                                  basename(image));
        if (service->count.n_running > 0)
                check_oom(quadlet_named(unit.options, service->name, &named));
        for (size_t i = 0; i < named.n_items; i++)
                xstrlist_add(&all->resources, named.items[i]);
        return 0;
}

/* Adds the hashes that a copy with this content can report. A release leaves out the versions of
 * secrets, so a unit that uses one has another hash. The unit's history has those hashes. */
static int add_hashes(Client *client, const ReleaseContent *content, StrList *hashes) {
        _cleanup_(unit_versions_done) UnitVersions history = { 0 };
        int r = 0;

        xstrlist_add(hashes, content->file);
        if (content->options && secret_is_used(content->options) && content->units.n_items > 0)
                r = client_get_versions(client, content->units.items[0], &history, NULL);
        FOREACH_IN_ARRAY (const UnitVersion, version, history.versions, history.n_versions)
                if (version->options && secret_equals_unpinned(version->options, content->options))
                        xstrlist_add(hashes, version->hash);
        return r == -ENOENT ? 0 : r;
}

/* Reads the hashes that the copies of a release can report, sorted. */
static int read_hashes(Client *client, const char *set, uint64_t release, StrList *hashes) {
        _cleanup_(releases_record_done) ReleasesRecord record = { 0 };
        int r = releases_get(client, set, release, &record, NULL);

        for (size_t i = 0; r == 0 && i < record.of_one.n_contents; i++)
                r = add_hashes(client, &record.of_one.contents[i], hashes);
        strlist_sort(hashes);
        return r;
}

/* Adds the names of the set's services that have a copy whose content is not in `hashes`. */
static void find_differing(const ServiceList *services, const char *set, const StrList *hashes,
                           StrList *names) {
        FOREACH_IN_ARRAY (const ServiceEntry, service, services->items, services->n_items)
                for (size_t i = 0; i < service->n_versions && streq(service->set ?: "", set); i++)
                        if (service->versions[i].n_copies > 0 &&
                            !strlist_has_sorted(hashes, service->versions[i].hash))
                                xstrlist_add_once(names, service->name);
}

static char *describe_release(const Release *release, const StrList *images,
                              const StrList *differing) {
        const StrList *values = &release->variables.values;
        const StrList *words = values->n_items > 0 ? values : images;
        Buf text = xbuf_make();

        xbuf_printf(&text, "release %" PRIu64, release->number);
        for (size_t i = 0; i < words->n_items; i++)
                xbuf_printf(&text, "%s %s", i == 0 ? ":" : "", words->items[i]);
        for (size_t i = 0; i < differing->n_items; i++)
                xbuf_printf(&text, "%s %s", i == 0 ? " (other versions in" : ",",
                            differing->items[i]);
        if (differing->n_items > 0)
                xbuf_append_string(&text, ")");
        return text.data;
}

static bool is_failing(const UpdateRecord *record) {
        return update_is_active(record) &&
               (record->progress.is_reverting || record->progress.failed.n_items > 0);
}

/* A release counts as in progress until its update has ended, also while that is being taken back. */
static UpdateStage stage_of(const ReleasesRecord *record, const UpdateList *updates,
                            const char *set) {
        if (record->serial == 0 || record->outcome >= RELEASE_COMPLETE)
                return STAGE_NONE;
        FOREACH_IN_ARRAY (const UpdateRecord, update, updates->items, updates->n_items)
                if (streq_optional(update->set, set) && update->progress.release == record->to &&
                    is_failing(update))
                        return STAGE_FAILING;
        return record->outcome == RELEASE_IN_PROGRESS ? STAGE_RUNNING : STAGE_STOPPED;
}

static int read_release(Client *client, const ServiceList *services, const UpdateList *updates,
                        Application *application) {
        _cleanup_(releases_record_done) ReleasesRecord record = { 0 };
        _cleanup_(strlist_done) StrList hashes = { 0 }, differing = { 0 };
        int r = releases_get(client, application->set, 0, &record, NULL);
        const Release *shown;

        application->stage = stage_of(&record, updates, application->set);
        if (application->stage != STAGE_NONE) {
                application->unfinished = record.to;
                application->update = xformat("release %" PRIu64 ": %s", record.to,
                                              release_outcome_to_string(record.outcome));
        }
        shown = application->stage == STAGE_FAILING ? releases_complete(&record, 0)
                                                    : releases_present(&record);
        if (!shown)
                return r;
        /* During an update, the rows show which copies have the new version. */
        if (!application_is_under_way(application)) {
                r = read_hashes(client, application->set, shown->number, &hashes);
                if (r == 0)
                        find_differing(services, application->set, &hashes, &differing);
                if (r == 0 && shown->number == application->unfinished)
                        check_oom(strlist_copy(&hashes, &application->awaited));
        }
        application->release = describe_release(shown, &application->images, &differing);
        return r;
}

/* A stored update says more than the release that it brings, and some bring no release. */
static void describe_update(Applications *applications, const UpdateRecord *record) {
        Application *application = applications_find_set(applications, record->set);
        const bool is_paused = record->state == UPDATE_PAUSED && !record->is_outdated;
        Buf text = xbuf_make();

        if (!application)
                return;
        if (!record->set && is_failing(record))
                application->stage = STAGE_FAILING;
        else if (!record->set && (is_paused || update_is_notable(record)))
                application->stage = record->state == UPDATE_RUNNING ? STAGE_RUNNING
                                                                     : STAGE_STOPPED;
        else if (!application->update || record->progress.release != application->unfinished)
                return;
        applications->is_updating |= update_is_active(record);
        must(update_append_status(record, &text));
        free(application->update);
        application->update = text.data;
}

/* A tick can end a request, too (live.c). */
static bool is_cut_short(int r) {
        return is_transient(r) || r == -ETIMEDOUT;
}

/* Returns whether all was read. What the daemon is too old for, or refuses, is left out. */
static bool read_details(Client *client, Applications *all) {
        _cleanup_(domains_record_done) DomainsRecord domains = { 0 };
        _cleanup_(update_list_done) UpdateList updates = { 0 };

        FOREACH_IN_ARRAY (const ServiceEntry, service, all->services.items, all->services.n_items)
                if (is_cut_short(read_quadlet(client, all, service)))
                        return false;
        strlist_sort(&all->resources);
        if (is_cut_short(updates_list(client, &updates, NULL)))
                return false;
        FOREACH_IN_ARRAY (Application, application, all->items, all->n_items)
                if (*application->set &&
                    is_cut_short(read_release(client, &all->services, &updates, application)))
                        return false;
        if (is_cut_short(client_domains(client, &domains, NULL)))
                return false;

        FOREACH_IN_ARRAY (const DomainClaim, claim, domains.claims.items, domains.claims.n_items) {
                Application *application = applications_find(all, claim->unit);

                if (application)
                        xstrlist_add_once(&application->domains, claim->domain);
        }
        FOREACH_IN_ARRAY (const UpdateRecord, record, updates.items, updates.n_items)
                describe_update(all, record);
        FOREACH_IN_ARRAY (const Application, application, all->items, all->n_items)
                all->is_updating |= application_is_under_way(application);
        return true;
}

void applications_refresh(Applications *applications, Client *client) {
        _cleanup_(applications_done) Applications all = { 0 };

        if (client_services(client, &all.services, NULL) < 0)
                return;
        FOREACH_IN_ARRAY (const ServiceEntry, service, all.services.items, all.services.n_items)
                add_service(&all, service);
        if ((all.digest == applications->digest && !applications->is_updating) ||
            !read_details(client, &all))
                return;
        applications_done(applications);
        *applications = all;
        all = (Applications){ 0 };
}

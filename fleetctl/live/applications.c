/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/live/applications.h"

#include <inttypes.h>

#include "fleetctl/alloc/alloc.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/unit/quadlet.h"

void applications_done(Applications *applications) {
        FOREACH_IN_ARRAY (Application, application, applications->items, applications->n_items) {
                free(application->set);
                free(application->release);
                strlist_done(&application->domains);
                free(application->update);
                releases_record_done(&application->releases);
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

static const ServiceEntry *find_service(const Applications *applications, const char *unit) {
        return ARRAY_SEARCH(service_name(unit).text, applications->services.items,
                            applications->services.n_items, compare_service);
}

Application *applications_find(const Applications *applications, const char *unit) {
        const ServiceEntry *service = find_service(applications, unit);

        return service ? applications_find_set(applications, service->set) : NULL;
}

static void add_service(Applications *applications, const ServiceEntry *service) {
        Application *application = applications_find_set(applications, service->set);
        const char *update = service->update ?: "";

        if (!application) {
                application = XARRAY_APPEND(applications->items, applications->n_items);
                *application = (Application){ xstrdup(service->set ?: ""), .health = GROUP_ACTIVE };
        }
        application->digest = text_digest(application->digest, update, strlen(update) + 1);
        FOREACH_IN_ARRAY (const ServiceVersion, version, service->versions, service->n_versions)
                application->digest = text_digest(application->digest, version->hash,
                                                  UNIT_HASH_SHORT);
}

/* The number of the present release is needed to ask for its contents, so this takes two requests. */
static int read_releases(Client *client, Application *application, Applications *before) {
        Application *earlier = applications_find_set(before, application->set);
        _cleanup_(releases_record_done) ReleasesRecord list = { 0 };
        const Release *present;
        int r;

        if (earlier && earlier->digest == application->digest && earlier->releases.serial > 0 &&
            earlier->releases.outcome != RELEASE_IN_PROGRESS) {
                application->releases = earlier->releases;
                earlier->releases = (ReleasesRecord){ 0 };
                return 0;
        }
        r = releases_get(client, application->set, 0, &list, NULL);
        present = r == 0 ? releases_present(&list) : NULL;
        if (r == 0)
                r = releases_get(client, application->set, present ? present->number : 0,
                                 &application->releases, NULL);
        return r == -EOPNOTSUPP ? 0 : r;
}

/* Notes the resources that the content uses, and adds its image without the registry: "shop:1.4". */
static void examine_content(Applications *applications, const ReleaseContent *content,
                            StrList *images) {
        const char *unit = content->units.items[0];
        const ServiceEntry *service = find_service(applications, unit);
        const char *image = unit_file_get_last(content->options, "Container", "Image");
        _cleanup_(strlist_done) StrList named = { 0 };

        if (image)
                xstrlist_add_once(images, basename(image));
        if (service && service->count.n_healthy + service->count.n_running > 0)
                check_oom(quadlet_named(content->options, unit, &named));
        for (size_t i = 0; i < named.n_items; i++)
                xstrlist_add(&applications->resources, named.items[i]);
}

static void describe_release(Applications *applications, Application *application) {
        const ReleasesRecord *record = &application->releases;
        const Release *present = releases_present(record);
        _cleanup_(strlist_done) StrList images = { 0 };
        _cleanup_(freep) char *words = NULL;

        if (record->serial > 0 && record->outcome < RELEASE_COMPLETE) {
                application->update = xformat("release %" PRIu64 ": %s", record->to,
                                              release_outcome_to_string(record->outcome));
                application->health = record->outcome <= RELEASE_CANARY ? GROUP_UNSETTLED
                                                                        : GROUP_FAILING;
        }
        if (!present)
                return;
        FOREACH_IN_ARRAY (const ReleaseContent, content, record->of_one.contents,
                          record->of_one.n_contents)
                if (content->options && content->units.n_items > 0)
                        examine_content(applications, content, &images);
        words = must_have(strlist_join(
                present->variables.values.n_items > 0 ? &present->variables.values : &images, " "));
        application->release = xformat("release %" PRIu64 "%s%s", present->number,
                                       *words ? ": " : "", words);
}

/* A stored update says more than the release that it brings, and some bring no release. */
static void describe_update(Applications *applications, const UpdateRecord *record) {
        Application *application = applications_find_set(applications, record->set);
        const bool is_paused = record->state == UPDATE_PAUSED && !record->is_outdated;
        Buf text = xbuf_make();

        if (!application)
                return;
        if (!record->set && (is_paused || update_is_notable(record)))
                application->health = record->state == UPDATE_RUNNING ? GROUP_UNSETTLED
                                                                      : GROUP_FAILING;
        else if (!application->update || record->progress.release != application->releases.to)
                return;
        must(update_append_status(record, &text));
        free(application->update);
        application->update = text.data;
}

void applications_refresh(Applications *applications, Client *client) {
        _cleanup_(domains_record_done) DomainsRecord domains = { 0 };
        _cleanup_(update_list_done) UpdateList updates = { 0 };
        _cleanup_(applications_done) Applications all = { 0 };

        if (client_services(client, &all.services, NULL) < 0)
                return;
        FOREACH_IN_ARRAY (const ServiceEntry, service, all.services.items, all.services.n_items)
                add_service(&all, service);
        FOREACH_IN_ARRAY (Application, one, all.items, all.n_items) {
                if (*one->set && read_releases(client, one, applications) < 0)
                        return;
                describe_release(&all, one);
        }
        strlist_sort(&all.resources);

        /* Older daemons have neither. */
        (void)client_domains(client, &domains, NULL);
        (void)updates_list(client, &updates, NULL);
        FOREACH_IN_ARRAY (const DomainClaim, claim, domains.claims.items, domains.claims.n_items) {
                Application *application = applications_find(&all, claim->unit);

                if (application)
                        xstrlist_add_once(&application->domains, claim->domain);
        }
        FOREACH_IN_ARRAY (const UpdateRecord, record, updates.items, updates.n_items)
                describe_update(&all, record);
        applications_done(applications);
        *applications = all;
        all = (Applications){ 0 };
}

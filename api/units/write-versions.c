/* SPDX-License-Identifier: Apache-2.0 */

/* The versions of units that are changed.
 *
 * After the change is decided, this reads the versions of the units whose content or set changes,
 * and each content that is replaced. The transaction that writes the units writes both again: the
 * versions with one more entry, and the replaced content under kept/. A new unit needs no read;
 * whatever versions/ has of its name belonged to a unit that was destroyed.
 */

#include <stdio.h>

#include "api/units/write.h"
#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"

void versions_read_done(VersionsRead *read) {
        for (size_t i = 0; i < read->n_formers; i++)
                free(read->formers[i].text);
        free(read->formers);
        free(read->needed);
        free(read->secrets);
        free(read->changes);
        *read = (VersionsRead){ 0 };
}

static int compare_formers(const void *a, const void *b) {
        return strcmp(((const FormerText *)a)->hash, ((const FormerText *)b)->hash);
}

/* Sort the replaced contents, and keep each once. */
static void formers_unite(VersionsRead *read) {
        size_t n = 0;

        if (read->n_formers == 0)
                return;
        ARRAY_SORT(read->formers, read->n_formers, compare_formers);
        for (size_t i = 1; i < read->n_formers; i++)
                if (compare_formers(&read->formers[n], &read->formers[i]) != 0)
                        read->formers[++n] = read->formers[i];
        read->n_formers = n + 1;
}

/* Adds the version that the option pins, if any. Returns 0 or -ENOMEM. */
static int plan_secret(VersionsRead *read, const UnitWrite *change, const UnitOption *option) {
        NeededSecret needed = { .change = change };

        if (change->status != 201 || !secret_pin_read(option, &needed.pin))
                return 0;
        for (size_t i = 0; i < read->n_secrets; i++)
                if (read->secrets[i].pin.version == needed.pin.version &&
                    streq(read->secrets[i].pin.name, needed.pin.name))
                        return 0;
        if (ARRAY_RESERVE(read->secrets, read->n_secrets + 1) < 0)
                return -ENOMEM;
        (void)secret_version_format(needed.pin.version, needed.version);
        read->secrets[read->n_secrets++] = needed;
        return 0;
}

/* Finds the secrets of the new contents, and the files attached to them. Returns 0 or -ENOMEM. */
static int plan_needed(VersionsRead *read, const UnitWrite *changes, size_t n_changes) {
        for (size_t i = 0; i < n_changes; i++) {
                const UnitFile *file = changes[i].puts_file ? unit_write_content(&changes[i])
                                                            : NULL;

                for (size_t j = 0; file && j < file->n_options; j++) {
                        NeededFile needed = { .change = &changes[i] };

                        if (plan_secret(read, &changes[i], &file->options[j]) < 0)
                                return -ENOMEM;
                        if (attached_read(&file->options[j], &needed.file, NULL) < 0)
                                continue;
                        if (ARRAY_RESERVE(read->needed, read->n_needed + 1) < 0)
                                return -ENOMEM;
                        read->needed[read->n_needed++] = needed;
                }
        }
        return 0;
}

/* Find out what to read for these decided changes. Returns 0 or -ENOMEM. */
static int versions_read_plan(VersionsRead *read, UnitWrite *changes, size_t n_changes) {
        versions_read_done(read);
        for (size_t i = 0; i < n_changes; i++)
                versions_record_done(&changes[i].versions); /* left by an earlier attempt */
        if (plan_needed(read, changes, n_changes) < 0)
                return -ENOMEM;
        if (n_changes > VERSIONS_BATCH_MAX)
                return 0;

        read->changes = calloc(n_changes, sizeof(*read->changes));
        read->formers = calloc(n_changes, sizeof(*read->formers));
        if (!read->changes || !read->formers)
                return -ENOMEM;
        FOREACH_IN_ARRAY (UnitWrite, change, changes, n_changes) {
                if (change->mod_revision == 0 || (!change->former && !change->asked.set))
                        continue;
                read->changes[read->n_changes++] = change;
                if (change->former)
                        read->formers[read->n_formers++].hash = change->former;
        }
        formers_unite(read);
        return 0;
}

static size_t versions_read_size(const VersionsRead *read) {
        return read->n_changes + read->n_formers + read->n_needed + read->n_secrets;
}

/* The secret that the i-th read is for, or NULL. Secrets are the last reads of the fetch. */
static const NeededSecret *secret_at(const VersionsRead *read, size_t i) {
        const size_t n_others = versions_read_size(read) - read->n_secrets;

        return i >= n_others ? &read->secrets[i - n_others] : NULL;
}

static void versions_range(ApiCall *call, size_t i, RegistryRange *range) {
        const VersionsRead *read = &write_of(call)->versions;
        const NeededSecret *secret = secret_at(read, i);

        if (secret) {
                range->key = needed_secret_key(secret);
                range->keys_only = true;
        } else if (i < read->n_changes)
                range->key = (RecordKey){ .kind = RECORD_VERSIONS,
                                          .unit = read->changes[i]->asked.name };
        else if (i < read->n_changes + read->n_formers)
                range->key = (RecordKey){ .kind = RECORD_FILE,
                                          .unit = read->formers[i - read->n_changes].hash };
        else {
                i -= read->n_changes + read->n_formers;
                range->key = (RecordKey){ .kind = RECORD_BLOB, .unit = read->needed[i].file.hash };
                range->keys_only = true;
        }
}

static int take_former(FormerText *former, const Record *record) {
        former->text = malloc(record->n_text_bytes + 1);
        if (!former->text)
                return -ENOMEM;

        memcpy(former->text, record->text, record->n_text_bytes);
        former->n_bytes = record->n_text_bytes;
        return 0;
}

static int versions_take(ApiCall *call, size_t i, const RegistryPage *page) {
        VersionsRead *read = &write_of(call)->versions;
        const Record *record = api_page_record(page);
        UnitWrite *change;

        if (secret_at(read, i)) {
                if (!record && !read->missing_secret)
                        read->missing_secret = secret_at(read, i);
                return 0;
        }
        if (i >= read->n_changes + read->n_formers) {
                if (!record && !read->missing)
                        read->missing = &read->needed[i - read->n_changes - read->n_formers];
                return 0;
        }
        if (!record || record->is_bad)
                return 0;
        if (i >= read->n_changes)
                return take_former(&read->formers[i - read->n_changes], record);

        change = read->changes[i];
        if (record->mod_revision < change->create_revision)
                return 0; /* the record was left by a destroyed unit of that name */
        versions_record_done(&change->versions);
        return versions_record_copy(&record->versions, &change->versions);
}

static int change_set(UnitWrite *change) {
        free_text(change->former_set);
        change->former_set = TAKE(change->versions.set);
        change->changes_set = true;
        return *change->asked.set ? text_copy(change->asked.set, &change->versions.set) : 0;
}

/* Does an update begin to watch a content that has never passed for this unit? */
static bool is_untried(const UnitWrite *change) {
        FOREACH_IN_ARRAY (const Version, version, change->versions.versions,
                          change->versions.n_versions)
                if (streq(version->file, change->record.file) && !version->has_failed &&
                    !version->is_untried)
                        return false;
        return change->record.update > 0 && change->record.healthy_ms > 0;
}

/* Adds the new content to the versions. */
static int add_content(UnitWrite *change, uint64_t now_s) {
        Version version = { .by = change->asked.by,
                            .at_s = now_s,
                            .is_untried = is_untried(change) };
        AttachedFile attached;
        int r = 0;

        memcpy(version.file, change->record.file, sizeof(version.file));
        FOREACH_OPTION (option, unit_write_content(change), "X-Fleet", "File")
                if (r == 0 && attached_read(option, &attached, NULL) == 0)
                        r = strlist_add(&version.files, attached.hash);
        if (r == 0)
                r = versions_record_add(&change->versions, &version);
        strlist_done(&version.files);
        return r;
}

/* Decides the versions of the unit after the change. Returns 0 or -ENOMEM. */
static int decide_versions(UnitWrite *change, uint64_t now_s) {
        const bool has_new_content = change->status == 201;
        VersionsRecord *versions = &change->versions;
        int r = 0;

        change->puts_versions = has_new_content;
        if (change->asked.set && !streq(change->asked.set, versions->set ?: "")) {
                change->puts_versions = true;
                r = change_set(change);
        }
        if (r == 0 && change->former)
                r = versions_record_correct(versions, change->former);
        /* A later request, such as a start, has accepted the replaced content without a verdict. */
        if (r == 0 && change->former && !change->was_unconfirmed)
                versions->versions->is_untried = false;
        /* Returning to the previous content is a revert, unless it had failed: that is a retry. */
        if (change->record.edit == UNIT_EDIT_UPDATED && versions->n_versions > 1 &&
            streq(versions->versions[1].file, change->record.file) &&
            !versions->versions[1].has_failed)
                change->record.edit = UNIT_EDIT_REVERTED;
        *versions->judged = '\0';
        if (r == 0 && has_new_content)
                r = add_content(change, now_s);
        return r;
}

/* A request without `data_of` leaves the stored one. */
static int take_data_of(UnitWrite *change) {
        if (change->asked.data_of.n_items == 0)
                return 0;
        strlist_done(&change->record.data_of);
        return strlist_copy(&change->asked.data_of, &change->record.data_of);
}

static int on_versions(ApiCall *call) {
        WriteCall *write = write_of(call);
        const NeededFile *missing = write->versions.missing;
        const NeededSecret *secret = write->versions.missing_secret;
        char why[256];

        if (secret) {
                (void)snprintf(
                        why, sizeof(why),
                        "the cluster does not have version %s of the secret %s; see: fleetctl secret list",
                        secret->version, secret->pin.name);
                return write_refuse(write, 409, secret->change->asked.name, why);
        }
        if (missing) {
                (void)snprintf(
                        why, sizeof(why),
                        "File=%.*s: the store does not have its content; submit the unit with fleetctl",
                        (int)missing->file.n_name_bytes, missing->file.name);
                return write_refuse(write, 409, missing->change->asked.name, why);
        }

        FOREACH_IN_ARRAY (UnitWrite, change, write->changes, write->n_changes) {
                change->puts_versions = change->changes_set = false;
                if (write->n_changes <= VERSIONS_BATCH_MAX &&
                    decide_versions(change, api_call_wall_s(call)) < 0)
                        return -ENOMEM;
                if (take_data_of(change) < 0)
                        return -ENOMEM;
        }
        return write_check_domains(write);
}

int write_read_versions(ApiCall *call) {
        WriteCall *write = write_of(call);
        VersionsRead *read = &write->versions;

        if (versions_read_plan(read, write->changes, write->n_changes) < 0)
                return -ENOMEM;
        /* Too large a request records no versions, so the leader would remove a File= as unused. */
        for (size_t i = 0; write->n_changes > VERSIONS_BATCH_MAX && i < read->n_needed; i++)
                if (read->needed[i].change->status == 201)
                        return api_call_error(
                                call, 413,
                                "%s: it has File=, so the request may have at most %d units: send fewer at a time, or use fleetctl apply",
                                read->needed[i].change->asked.name, VERSIONS_BATCH_MAX);
        return api_call_fetch(call, versions_read_size(read), versions_range, versions_take,
                              on_versions);
}

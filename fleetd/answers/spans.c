/* SPDX-License-Identifier: Apache-2.0 */

/* The networks that span machines and have a unit here (machine/span.h). Each is followed as one name,
 * whose endpoints are all its containers. So its short names are known before anybody asks for them, or
 * the store goes away. One watch serves all networks. */

#include <sys/stat.h>

#include "fleetd/answers/private.h"
#include "lib/base/system/file.h"
#include "lib/unit/options/wait-for.h"
#include "machine/span.h"

bool spans_are_asked_for(const Answers *answers, const char *key) {
        char path[PATH_MAX];
        struct stat status;

        return answers->options.spans_directory &&
               path_format(path, "%s/%s", answers->options.spans_directory, key) == 0 &&
               lstat(path, &status) == 0;
}

int spans_format(const Name *name, const EndpointRecord *endpoint, Buf *data) {
        SpanMember member;
        unsigned number;

        (void)span_parse_key(name->key, &number);
        for (size_t i = 0; i < endpoint->networks.n_items; i++)
                if (span_member_parse(endpoint->networks.items[i], &member) &&
                    member.number == number)
                        return buf_printf(data, "%s %s %s%s", member.address, member.names,
                                          member.network, endpoint->is_silent ? SPAN_SILENT : "");
        return -ENOENT;
}

static void on_reset(RegistryFollow *follow) {
        FOREACH_IN_MAP (Name, name, &container_of(follow, Answers, spans)->names, node)
                if (name->is_network)
                        name_on_reset(name);
}

static void on_record(RegistryFollow *follow, const Record *record) {
        FOREACH_IN_MAP (Name, name, &container_of(follow, Answers, spans)->names, node)
                if (name->is_network)
                        name_on_record(name, record);
}

static void on_synced(RegistryFollow *follow) {
        FOREACH_IN_MAP (Name, name, &container_of(follow, Answers, spans)->names, node)
                if (name->is_network)
                        name_on_synced(name);
}

int spans_follow(Answers *answers) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_synced = on_synced };
        static const RegistryFollowKey key = { { RECORD_ENDPOINT } };

        if (answers->n_networks == 0)
                registry_follow_stop(&answers->spans);
        if (answers->n_networks == 0 || answers->spans.registry)
                return 0;
        return registry_follow_start(answers->options.registry, &answers->spans, &key, 1, &fns);
}

/* Does an entry have the address of this line, or its first name? */
static bool is_superseded(const Name *name, const char *line) {
        const size_t n_address = strcspn(line, " ") + 1;
        const size_t n_name = line[n_address - 1] ? strcspn(line + n_address, ", ") : 0;

        FOREACH_IN_ARRAY (const Entry, entry, name->entries, name->n_entries) {
                const char *names = strchr(entry->data, ' ') + 1;

                if (strncmp(entry->data, line, n_address) == 0 ||
                    (strcspn(names, ", ") == n_name &&
                     strncmp(names, line + n_address, n_name) == 0))
                        return true;
        }
        return n_name == 0;
}

int spans_add_saved(const Name *name, char *saved, Buf *text) {
        int r = 0;

        for (const char *line; r == 0 && (line = strsep(&saved, "\n"));)
                if (!is_superseded(name, line))
                        r = buf_printf(text, "%s\n", line);
        return r == -ENOBUFS ? 0 : r;
}

bool answers_have_elsewhere(const Answers *answers, const char *awaited) {
        FOREACH_IN_MAP (const Name, name, &answers->names, node)
                FOREACH_IN_ARRAY (const Entry, entry, name->entries, name->n_entries)
                        if (name->is_network && !streq(entry->machine, answers->options.machine) &&
                            wait_for_means(awaited, entry->unit))
                                return true;
        return false;
}

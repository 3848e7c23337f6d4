/* SPDX-License-Identifier: Apache-2.0 */

/* One name: its endpoints, the records that they come from, and its file. */

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fleetd/answers/private.h"
#include "fleetd/answers/saved.h"
#include "lib/base/address.h"
#include "lib/base/collections/array.h"
#include "lib/base/system/file.h"
#include "lib/base/system/ip-route.h"

enum {
        DATA_MAX_BYTES = 2048,
        HOST_MACHINES_MAX = 4,    /* most machines per host name; each takes a watch */
        ALL_MACHINES_MAX = 10000, /* also more than the containers of a network */
};

static void make_path(const Name *name, char ret_path[static PATH_MAX]) {
        (void)snprintf(ret_path, PATH_MAX, "%s/%s", name->answers->options.answers_directory,
                       name->key);
}

/* --- entries */

bool name_is_of_all_machines(const Name *name) {
        return streq(name->key, ANSWER_ALL_MACHINES);
}

static size_t entries_max(const Name *name) {
        if (name_is_of_all_machines(name) || name->is_network)
                return ALL_MACHINES_MAX;
        return answer_key_is_host(name->key) ? HOST_MACHINES_MAX : ANSWER_ENDPOINTS_MAX;
}

static void entry_done(Entry *entry) {
        free(entry->data);
        free(entry->machine);
        free(entry->unit);
}

static Entry *find_entry(const Name *name, const char *machine, const char *unit) {
        for (size_t i = 0; i < name->n_entries; i++)
                if (streq(name->entries[i].machine, machine) && streq(name->entries[i].unit, unit))
                        return &name->entries[i];
        return NULL;
}

static int put_entry(Name *name, const char *machine, const char *unit, int64_t lease,
                     const char *data) {
        Entry fresh = { strdup(data), strdup(machine), strdup(unit), lease };
        Entry *entry = find_entry(name, machine, unit);

        if (fresh.data && fresh.machine && fresh.unit && !entry &&
            name->n_entries < entries_max(name))
                entry = ARRAY_APPEND(name->entries, name->n_entries);
        if (!fresh.data || !fresh.machine || !fresh.unit || !entry) {
                entry_done(&fresh);
                return name->n_entries < entries_max(name) ? -ENOMEM : -ENOBUFS;
        }

        name->is_dirty |= entry->is_down || entry->lease != lease ||
                          !streq_optional(entry->data, data);
        entry_done(entry);
        *entry = fresh;
        return 0;
}

void name_remove_entry(Name *name, size_t i) {
        entry_done(&name->entries[i]);
        name->entries[i] = name->entries[--name->n_entries];
        name->is_dirty = true;
}

static void lose_entry(Name *name, Entry *entry) {
        entry->state = ENTRY_GONE;
        entry->presence = PRESENCE_UNKNOWN;
        entry->lost_us = loop_now_us(name->answers->loop);
}

/* --- records */

/* Does the address on another machine's bridge mean something else here? Nothing on this machine tells
 * whether it is routed, since only a router may have the route. */
static bool is_hidden(Name *name, const char *address) {
        Answers *answers = name->answers;

        name->depends_on_routes = true;
        answers->routes_digest = answers->routes_digest ?: ip_route_digest();
        return ip_route_ends_here(address);
}

typedef enum PortChoice { PORTS_OWN, PORTS_PUBLISHED, PORTS_UNPUBLISHED } PortChoice;

static int format_ports(const EndpointRecord *endpoint, PortChoice choice, const char *separator,
                        Buf *data) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < endpoint->n_ports; i++) {
                const PortRecord *port = &endpoint->ports[i];
                const bool is_published = port->local_number > 0;
                char label[ENDPOINT_LABEL_BYTES] = "";

                if (choice == (is_published ? PORTS_UNPUBLISHED : PORTS_PUBLISHED))
                        continue;
                if (port->name)
                        (void)endpoint_label(port->name, strlen(port->name), label);
                r = buf_printf(
                        data, "%s%.*s:%" PRIu32 "/%s", separator, ENDPOINT_PORT_NAME_BYTES, label,
                        is_published && choice == PORTS_OWN ? port->local_number : port->number,
                        port->is_udp ? "udp" : "tcp");
                separator = ",";
        }
        return r;
}

/* Other machines always use the published ports, which need no route. */
static int format_endpoint(const Record *record, bool is_on_other_bridge, bool hides_address,
                           Buf *data) {
        const EndpointRecord *endpoint = &record->endpoint;
        const bool is_published = is_on_other_bridge && !endpoint_record_is_local(endpoint);
        const char *own = endpoint->local_address ?: endpoint->address;
        EndpointLabels labels;
        int r;

        (void)endpoint_labels(record->key.unit, &labels);
        r = buf_printf(data, "%s %s %s", is_published ? endpoint->address : own,
                       *labels.instance ? labels.instance : "-", endpoint->n_ports > 0 ? "" : "-");
        if (r == 0)
                r = format_ports(endpoint, is_published ? PORTS_PUBLISHED : PORTS_OWN, "", data);
        if (r < 0 || !is_published || hides_address)
                return r;
        return buf_printf(data, ",@%s", own)
                       ?: format_ports(endpoint, PORTS_UNPUBLISHED, ",", data);
}

static bool has_name(const MachineRecord *machine, const Name *name) {
        char key[ANSWER_KEY_BYTES];

        if (name_is_of_all_machines(name))
                return machine->address && address_is_numeric(machine->address);
        return hosts_key(machine, key) && streq(key, name->key);
}

void name_on_record(Name *name, const Record *record) {
        _cleanup_(buf_done) Buf data = buf_make(DATA_MAX_BYTES);
        const char *machine = record->key.machine, *unit = record->key.unit ?: "-";
        Entry *entry = find_entry(name, machine, unit);
        bool is_on_other_bridge, hides_address;
        int r;

        answers_work_at(name->answers, 0);
        if (record->is_deleted || record->is_bad) {
                if (entry && record->is_bad)
                        entry->state = ENTRY_ANNOUNCED;
                else if (entry)
                        lose_entry(name, entry);
                return;
        }

        is_on_other_bridge = record->key.kind == RECORD_ENDPOINT && !name->is_network &&
                             record->endpoint.local_address &&
                             !streq_optional(machine, name->answers->options.machine);
        hides_address = is_on_other_bridge && is_hidden(name, record->endpoint.local_address);
        if (name->is_network)
                r = spans_format(name, &record->endpoint, &data);
        else if (record->key.kind == RECORD_ENDPOINT &&
                 (!hides_address || !endpoint_record_is_local(&record->endpoint)))
                r = format_endpoint(record, is_on_other_bridge, hides_address, &data);
        else if (record->key.kind == RECORD_MACHINE && has_name(&record->machine, name))
                r = buf_printf(&data, "%s - -", record->machine.address);
        else
                r = -ENOENT;
        if (r == -ENOENT) {
                if (entry)
                        name_remove_entry(name, (size_t)(entry - name->entries));
                return;
        }
        if (r == 0 && !strchr(machine, '\n'))
                r = put_entry(name, machine, unit, record->lease, data.data);
        name->is_incomplete |= r < 0;
}

void name_on_reset(Name *name) {
        name->is_incomplete = name->depends_on_routes = false;
        for (size_t i = 0; i < name->n_entries; i++)
                if (name->entries[i].state == ENTRY_ANNOUNCED)
                        name->entries[i].state = ENTRY_UNSEEN;
}

void name_on_synced(Name *name) {
        for (size_t i = 0; i < name->n_entries; i++)
                if (name->entries[i].state == ENTRY_UNSEEN)
                        lose_entry(name, &name->entries[i]);
        name->is_known = true;
        answers_work_at(name->answers, 0);
}

static void on_reset(RegistryFollow *follow) {
        name_on_reset(container_of(follow, Name, follow));
}

static void on_record(RegistryFollow *follow, const Record *record) {
        name_on_record(container_of(follow, Name, follow), record);
}

static void on_synced(RegistryFollow *follow) {
        name_on_synced(container_of(follow, Name, follow));
}

int name_follow(Name *name) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_synced = on_synced };
        RegistryFollowKey keys[HOST_MACHINES_MAX] = { { { RECORD_ENDPOINT,
                                                          .dns_name = name->key } } };
        const bool is_host = answer_key_is_host(name->key) && !name_is_of_all_machines(name);
        const size_t n_keys = is_host ? name->n_entries : 1;

        /* After an overflow, list again once a tenth of the room is free, not after every removal. */
        if (n_keys == 0 || (name->is_incomplete && name->n_entries < entries_max(name) * 9 / 10)) {
                registry_follow_stop(&name->follow);
                name->is_incomplete = false;
        }
        if (n_keys == 0 || name->follow.registry || name->is_network)
                return 0;

        if (name_is_of_all_machines(name))
                keys[0].key = (RecordKey){ RECORD_MACHINE };
        for (size_t i = 0; is_host && i < n_keys; i++)
                keys[i].key = (RecordKey){ RECORD_MACHINE, name->entries[i].machine };
        return registry_follow_start(name->answers->options.registry, &name->follow, keys, n_keys,
                                     &fns);
}

/* --- the file */

static void find_down_entries(Name *name) {
        const AnswersOptions *options = &name->answers->options;

        FOREACH_IN_ARRAY (Entry, entry, name->entries, name->n_entries) {
                const bool is_down = options->is_down(entry->machine, entry->unit,
                                                      options->userdata);

                name->is_dirty |= is_down != entry->is_down;
                entry->is_down = is_down;
        }
}

static int format_entries(const Name *name, bool with_down, Buf *text) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < name->n_entries; i++) {
                const Entry *entry = &name->entries[i];

                if (with_down || !entry->is_down)
                        r = buf_printf(text, "%s %" PRIx64 " %s %s\n", entry->data,
                                       (uint64_t)entry->lease, entry->unit, entry->machine);
        }
        return r;
}

static int write_answer(Name *name) {
        _cleanup_(buf_done) Buf text = buf_make(ANSWER_FILE_MAX_BYTES);
        char path[PATH_MAX];
        int r = format_entries(name, false, &text);

        make_path(name, path);
        (void)mkdir(name->answers->options.answers_directory, 0755);
        if (r == 0)
                r = file_write(path, text.data ?: "", text.n_bytes, 0644);
        name->is_dirty = r < 0;
        name->is_saved = false;
        return r;
}

static int set_saved(const Name *name, const char *lines) {
        const AnswersOptions *options = &name->answers->options;
        const int r = saved_set(options->answers_directory, name->key, lines);

        if (r > 0 && options->on_saved)
                options->on_saved(options->userdata);
        return r < 0 ? r : 0;
}

/* Saves the answer for the next boot. It includes local units that are down, as they may run then. */
static int save_answer(Name *name) {
        _cleanup_(buf_done) Buf text = buf_make(ANSWER_FILE_MAX_BYTES);
        _cleanup_(freep) char *saved = NULL;
        int r = format_entries(name, true, &text);

        if (name->is_network)
                saved = saved_get(name->answers->options.answers_directory, name->key);
        r = r ?: spans_add_saved(name, saved, &text);
        if (r == 0 && text.data)
                r = set_saved(name, text.data);
        name->is_saved = r == 0;
        return r;
}

int name_publish(Name *name) {
        const Answers *answers = name->answers;
        int r;

        if (!answer_key_is_host(name->key))
                find_down_entries(name);
        if (!name->is_known)
                return 0;

        r = name->is_dirty ? write_answer(name) : 0;
        if (r == 0 && answers->options.on_saved && !answers->is_store_away && !name->is_saved)
                r = save_answer(name);
        return r;
}

static int load_line(Name *name, char *line) {
        char *rest = line;
        const char *lease, *unit;

        for (int i = 0; rest && i < 3; i++)
                rest = strchr(rest + (*rest != '\0'), ' ');
        if (!rest)
                return 0;
        *rest++ = '\0';
        lease = strsep(&rest, " ");
        unit = strsep(&rest, " ");
        if (!rest || !record_machine_id_is_valid(rest))
                return 0;
        return put_entry(name, rest, unit, (int64_t)strtoull(lease, NULL, 16), line);
}

/* Loads the entries from the name's answer file. The first list from the store drops stale ones. */
static int load(Name *name) {
        _cleanup_(freep) char *text = NULL;
        char path[PATH_MAX];
        int r;

        make_path(name, path);
        r = file_read(path, ANSWER_FILE_MAX_BYTES, &text, NULL);
        name->is_known = r == 0;
        for (char *rest = text; r == 0 && rest;)
                r = load_line(name, strsep(&rest, "\n"));
        name->is_dirty = !name->is_known;
        return r == -ENOMEM ? r : 0;
}

int name_add(Answers *answers, const char *key) {
        Name *name = hash_map_put_new(&answers->names, key, offsetof(Name, key));
        int r;

        if (!name)
                return -ENOMEM;
        name->answers = answers;
        name->is_network = answer_key_is_network(key);
        answers->n_networks += name->is_network;
        if (name->is_network)
                registry_follow_stop(&answers->spans); /* spans_follow() lists again */
        r = load(name);
        if (r < 0)
                name_free(name, false);
        return r;
}

void name_free(Name *name, bool with_file) {
        char path[PATH_MAX];

        make_path(name, path);
        if (with_file) {
                (void)unlink(path);
                (void)set_saved(name, NULL);
        }
        name->answers->n_networks -= name->is_network;
        hash_map_remove(&name->answers->names, &name->node);
        registry_follow_stop(&name->follow);
        for (size_t i = 0; i < name->n_entries; i++)
                entry_done(&name->entries[i]);
        free(name->entries);
        free(name);
}

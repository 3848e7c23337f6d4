/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/machines.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/print/text.h"
#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/system/file.h"

enum { ID_BYTES = 32 }; /* machine-id(5) */

bool machine_is_local(const char *id) {
        _cleanup_(freep) char *own = NULL;

        return file_read("/etc/machine-id", 2 * ID_BYTES, &own, NULL) == 0 &&
               streq(text_trim(own), id);
}

size_t machine_word_id_bytes(const char *word) {
        size_t n = strspn(word, "0123456789abcdef");

        return word[n] == '\0' || word[n] == '/' || begins_with(word + n, "...") ? n : 0;
}

/* Is it a full ID, or one as lists shorten it? This is never matched against host names, so that no
 * machine can pose as another. */
static bool is_listed_id(const char *word) {
        size_t n = machine_word_id_bytes(word);

        return n == LABEL_ID_SHORT || n == ID_BYTES;
}

static bool has_name(const Machine *machine, const char *word) {
        const char *name = machine_hostname(machine);

        return (name && strcasecmp(name, word) == 0) || streq_optional(machine->primary_ip, word);
}

static bool has_short_name(const Machine *machine, const char *word) {
        return !strchr(word, '.') && machine_short_hostnames_equal(machine_hostname(machine), word);
}

int machines_resolve(const Page *machines, const char *word, StrList *prefixes, Diag *diag) {
        static bool (*const rules[])(const Machine *, const char *) = { has_name, has_short_name };
        size_t n_before = prefixes->n_items, n_id_bytes = machine_word_id_bytes(word);

        for (size_t k = 0; k < ELEMENTSOF(rules) && !is_listed_id(word); k++) {
                for (size_t i = 0; i < machines->n_machines; i++)
                        if (rules[k](&machines->machines[i], word))
                                xstrlist_add(prefixes, machines->machines[i].id);
                if (prefixes->n_items > n_before)
                        return 0;
        }
        if (n_id_bytes > 0) {
                xstrlist_add_bytes(prefixes, word, n_id_bytes);
                return 0;
        }
        return diag_set(
                diag, -ENXIO,
                "no machine is called %.100s; see: fleetctl list-machines --fields=machine,hostname,ip",
                word);
}

int machines_find_one(const Page *machines, const char *word, size_t min_digits,
                      const Machine **ret_machine, Diag *diag) {
        _cleanup_(strlist_done) StrList prefixes = { 0 };
        const Machine *found = NULL;
        const int r = machines_resolve(machines, word, &prefixes, diag);

        if (r < 0)
                return r;
        if (strlen(prefixes.items[0]) < min_digits)
                return diag_set(diag, -ENXIO,
                                "no machine is called %s; for an ID, give at least %zu digits",
                                word, min_digits);
        FOREACH_IN_ARRAY (const Machine, machine, machines->machines, machines->n_machines) {
                if (!machines_include(&prefixes, machine->id))
                        continue;
                if (found)
                        return diag_set(
                                diag, -ENOTUNIQ,
                                "several machines are called %s, such as %s and %s: give the ID",
                                word, found->id, machine->id);
                found = machine;
        }
        if (!found)
                return diag_set(diag, -ENXIO,
                                "no machine is called %.100s; see: fleetctl list-machines", word);
        *ret_machine = found;
        return 0;
}

bool machines_include(const StrList *prefixes, const char *id) {
        for (size_t i = 0; id && i < prefixes->n_items; i++)
                if (begins_with(id, prefixes->items[i]))
                        return true;
        return prefixes->n_items == 0;
}

void machines_take(Page *machines, Machine *more, size_t n_more) {
        size_t n_sorted = machines->n_machines;
        Machine *all;

        if (n_more == 0)
                return;
        must(ARRAY_RESERVE(machines->machines, n_sorted + n_more));
        all = machines->machines;
        for (size_t i = 0; i < n_more; i++) {
                if (ARRAY_SEARCH(&more[i], all, n_sorted, sort_machines))
                        continue;
                all[machines->n_machines++] = more[i];
                more[i] = (Machine){ 0 };
        }
        sort_page(machines);
}

int machines_add_missing(Client *client, Page *machines, Diag *diag) {
        _cleanup_(pause_record_done) PauseRecord retained = { 0 };
        int r = client_retained(client, &retained, diag);

        if (r == 0)
                machines_take(machines, retained.machines, retained.n_machines);
        return r;
}

int machines_read(Client *client, ListScope scope, Page *machines, Diag *diag) {
        int r = client_list(client, LIST_MACHINES_AND_FACTS, scope, machines, diag);

        return r < 0 ? r : machines_add_missing(client, machines, diag);
}

int machines_read_all(Client *client, Page *machines, Diag *diag) {
        return machines_read(client, (ListScope){ 0 }, machines, diag);
}

ListScope machines_scope_of(const StrList *words) {
        for (size_t i = 0; i < words->n_items; i++)
                if (machine_word_id_bytes(words->items[i]) > 0)
                        return (ListScope){ 0 };
        return (ListScope){ .hosts = words };
}

/* The kinds of event that come from a machine's own record, and so have its host name. */
#define NAMED_KINDS \
        (HISTORY_KIND(EVENT_MEMBER) | HISTORY_KIND(EVENT_LEAVING) | HISTORY_KIND(EVENT_GONE))

/* Reads the latest event of these kinds that concerns a machine with this name or ID, if any. */
static int read_latest(Client *client, const char *word, uint32_t kinds, HistoryPage *ret_page,
                       Diag *diag) {
        const HistoryQuery query = { .machines = &(StrList){ &(char *){ (char *)word }, 1 },
                                     .kinds = kinds,
                                     .limit = 1 };

        return client_history(client, &query, ret_page, diag);
}

char *machines_find_former(Client *client, const char *word) {
        _cleanup_(history_page_done) HistoryPage page = { 0 };

        if (read_latest(client, word, NAMED_KINDS | HISTORY_KIND(EVENT_EVICTED), &page,
                        &(Diag){ 0 }) < 0 ||
            page.n_events == 0)
                return NULL;
        return (char *)TAKE(page.events[0].machine);
}

int machines_read_last_name(Client *client, const char *id, char **ret_name, Diag *diag) {
        _cleanup_(history_page_done) HistoryPage page = { 0 };
        const int r = read_latest(client, id, NAMED_KINDS, &page, diag);

        *ret_name = r == 0 && page.n_events > 0 ? (char *)TAKE(page.events[0].hostname) : NULL;
        return r;
}

int machines_note_former(Client *client, const char *word, int error, Diag *diag) {
        _cleanup_(freep) char *id = error == -ENXIO ? machines_find_former(client, word) : NULL;
        _cleanup_(page_done) Page present = { 0 };
        const Machine *renamed;

        if (!id)
                return error;
        (void)client_list(client, LIST_MACHINES_AND_FACTS,
                          (ListScope){ .machines = &(StrList){ &id, 1 } }, &present, &(Diag){ 0 });
        renamed = page_find_machine(&present, id);
        if (renamed)
                return diag_set(
                        diag, error,
                        "no machine is called %.100s; the one that had this name is now %s: use that name",
                        word, machine_name(id, machine_hostname(renamed), false).text);
        return diag_set(
                diag, error,
                "no machine is called %.100s; it was lost or has left, and its units have moved if they could. See: fleetctl why %.100s",
                word, word);
}

int machines_look_up(Client *client, StrList *words, Diag *diag) {
        _cleanup_(page_done) Page machines = { 0 };
        _cleanup_(strlist_done) StrList typed = *words;
        int r = 0;

        *words = (StrList){ 0 };
        for (size_t i = 0; r == 0 && i < typed.n_items; i++) {
                _cleanup_(freep) char *id = NULL;

                if (machines.n_machines == 0 && !is_listed_id(typed.items[i]))
                        r = machines_read(client, machines_scope_of(&typed), &machines, diag);
                if (r == 0)
                        r = machines_resolve(&machines, typed.items[i], words, diag);
                if (r == -ENXIO && (id = machines_find_former(client, typed.items[i])))
                        r = machines_resolve(&machines, id, words, diag);
        }
        return r;
}

void machine_names_done(MachineNames *names) {
        page_done(&names->machines);
        names->is_read = false;
}

void machine_names_append(MachineNames *names, const char *id, Buf *out) {
        MachineName name;

        if (!names->is_read)
                (void)machines_read_all(names->client, &names->machines, &(Diag){ 0 });
        names->is_read = true;
        name = machine_name_among(names->machines.machines, names->machines.n_machines, id);
        if (streq(name.text, machine_name(id, NULL, false).text))
                label_append_id(out, id, false);
        else
                xbuf_append_string(out, name.text);
}

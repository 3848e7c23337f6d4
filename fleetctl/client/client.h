/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The cluster as commands see it. client_new() creates the real client, which uses the HTTP API
 * (docs/reference/api.md); tests supply their own vtable.
 *
 * Every call blocks until the reply is complete. It returns 0, or a negative errno with a message
 * for the user in `diag`. A request that the server refuses returns -EREMOTEIO with the message of
 * section 2.5 of tests/compatibility.md, "googleapi: Error 404: ..."; one that it cannot answer at
 * the moment (503) returns -EAGAIN. */

#include "fleetctl/client/http/http.h"
#include "fleetctl/options/options.h"
#include "lib/backup/file.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/base/macro.h"
#include "lib/model/entity/endpoint.h"
#include "lib/model/entity/entity.h"
#include "lib/model/entity/event.h"
#include "lib/model/entity/history.h"
#include "lib/model/entity/service.h"
#include "lib/model/entity/versions.h"
#include "lib/model/record/record.h"

typedef struct Client Client;
typedef struct ClientListener ClientListener;
typedef struct ClientWaiter ClientWaiter;

/* Which list to read. */
typedef enum ListKind {
        LIST_UNITS,
        LIST_UNITS_AND_SETS,  /* the units and their sets */
        LIST_UNITS_TO_CHANGE, /* also the generation of each unit's last request */
        LIST_STATES,
        LIST_MACHINES,
        LIST_MACHINES_AND_FACTS, /* with the metadata that fleetd detects */
} ListKind;

/* The part of a list that is needed. Borrowed; a NULL or empty list selects everything. */
typedef struct ListScope {
        const StrList *units;    /* prefixes of unit names */
        const StrList *machines; /* prefixes of machine IDs */
        const StrList *hosts; /* for lists of machines: host names, in any domain, or addresses */
} ListScope;

/* Callbacks of client_wait_units(); embed it. If on_result or on_tick returns non-zero, the wait
 * ends and client_wait_units() returns that value: positive for an early end, negative for an
 * error. */
struct ClientWaiter {
        int (*on_result)(ClientWaiter *waiter,
                         const WaitResult *result); /* an outcome, final or not */
        int (*on_tick)(ClientWaiter *waiter);       /* called several times a second */
        /* The reply broke off because of `cause`; the client retries for `resume_ms`. */
        void (*on_break)(ClientWaiter *waiter, const Diag *cause, uint64_t resume_ms);
};

/* Callbacks of client_read_events(); embed it. A non-zero result ends the read, as in ClientWaiter. */
struct ClientListener {
        int (*on_event)(ClientListener *listener, Event *event); /* may take the event's strings */
        int (*on_tick)(ClientListener *listener); /* as in ClientWaiter; may use the client */
};

/* The calls that tests replace. See client_get_units() and client_read_events() for the first two. */
typedef struct ClientVtable {
        int (*get_units)(Client *client, const StrList *names, Unit *ret_units, Diag *diag);
        int (*read_events)(Client *client, const EventsQuery *query, ClientListener *listener,
                           Diag *diag);
        int (*send)(Client *client, HttpRequest *request, Diag *diag); /* one request */
} ClientVtable;

/* Called during waits. Returns 0, or a negative errno with a message, which ends the wait. */
typedef int (*ClientOnWait)(void *userdata, Diag *diag);

/* The stored update that a client owns; zeroed if there is none. Requests that change units or releases
 * carry these numbers, and fail with -ECANCELED once the update has another owner. */
typedef struct ClientOwner {
        uint32_t update;
        uint64_t term;
        bool is_lost; /* a request was refused because the update has another owner */
} ClientOwner;

/* A client. The members are private to this folder; tests set only the vtable. */
struct Client {
        const ClientVtable *vtable; /* never NULL */
        Http *http;                 /* owned */
        uint64_t resume_ms;         /* how long to retry a wait whose reply broke off */
        char *author;               /* owned; "user@host", sent as the `by` of new contents */
        Page local;                 /* empty unless client_is_local() */
        StrList missed;             /* words that named no unit, for service_name_suggest() */
        bool wants_facts;           /* see client_want_facts() */
        ClientOnWait on_wait;       /* see client_set_on_wait() */
        void *on_wait_userdata;
        /* As in HttpRequest, for the calls that make one request; the caller sets them. */
        int (*on_tick)(void *userdata);
        void *on_tick_userdata;
        ClientOwner owner; /* the caller sets and reads it */
        bool lacks_store;  /* see client_lacks_store() */
};

/* Create an API client from the global flags in `options`; it does not connect yet. `options` and
 * `relay` are as for http_new(). Returns 0, -ENOMEM, or -EINVAL with a message for an invalid flag. */
[[nodiscard]] int client_new(const Options *options, HttpTunnel *relay, Client **ret_client,
                             Diag *diag);

/* Takes NULL; returns NULL. */
Client *client_free(Client *client);
DEFINE_CLEANUP(Client, client_free)

/* Read the named units into an array of names->n_items zeroed Units. A unit that the cluster does
 * not have stays zeroed. The caller calls unit_done() on each, even after an error. Also returns
 * -ENODATA if all were read, but some are damaged in the store: those have only their name. */
[[nodiscard]] int client_get_units(Client *client, const StrList *names, Unit *ret_units,
                                   Diag *diag);

/* As client_get_units(), for a single unit. */
[[nodiscard]] int client_get_unit(Client *client, const char *name, Unit *ret_unit, Diag *diag);

/* Create units, replace them or set their desired state: all of them or none (POST
 * /fleet/v1/units). Content without a `by` is sent with the name of the caller. */
[[nodiscard]] int client_set_units(Client *client, const Unit *units, size_t n_units, Diag *diag);

/* Destroy the named units; one that does not exist is not an error. `ret_diags` gets an entry for
 * each name: empty, or why that unit was not destroyed although others were. `replaces` is NULL, or
 * has the hash of each unit's content: a unit whose content has changed is not destroyed. */
[[nodiscard]] int client_delete_units(Client *client, const StrList *names, const StrList *replaces,
                                      Diag *ret_diags, Diag *diag);

/* Read a unit's latest contents (GET /fleet/v1/versions/UNIT). The caller calls
 * unit_versions_done(). Also returns -ENOENT if there is no such unit. */
[[nodiscard]] int client_get_versions(Client *client, const char *unit, UnitVersions *ret_versions,
                                      Diag *diag);

/* Record how the update of each named unit ended (PUT /fleet/v1/versions/UNIT). It is not an error if a
 * unit is gone. */
[[nodiscard]] int client_put_verdicts(Client *client, const StrList *names,
                                      const VersionVerdict *verdicts, Diag *diag);

/* Wait as `request` describes (POST /fleet/v1/wait). Returns 0 once the server has reported all
 * outcomes. */
[[nodiscard]] int client_wait_units(Client *client, const WaitRequest *request,
                                    ClientWaiter *waiter, Diag *diag);

/* Have every wait call `on_wait` several times a second; it may use the client. NULL turns this off. */
static inline void client_set_on_wait(Client *client, ClientOnWait on_wait, void *userdata) {
        client->on_wait = on_wait;
        client->on_wait_userdata = userdata;
}

/* Call the `on_wait` callback, if any. For callers that wait without client_wait_units(). */
[[nodiscard]] static inline int client_waits(const Client *client, Diag *diag) {
        return client->on_wait ? client->on_wait(client->on_wait_userdata, diag) : 0;
}

/* Call on_tick(), as a request does while it waits. For loops that compute for long. */
static inline void client_tick(const Client *client) {
        if (client->on_tick)
                (void)client->on_tick(client->on_tick_userdata);
}

/* Have the audit log name this user for all further changes. Only root on the socket may. */
void client_act_for(Client *client, const char *user);

/* Who runs fleetctl: "anna@laptop". Borrowed; NULL = unknown. */
static inline const char *client_author(const Client *client) {
        return client->author;
}

/* Did the server refuse the last call because it cannot reach its store? */
static inline bool client_lacks_store(const Client *client) {
        return client->lacks_store;
}

/* Read one reply of GET /fleet/v1/events to its end. Also returns -ESTALE if the store does not have
 * the revision. */
[[nodiscard]] int client_read_events(Client *client, const EventsQuery *query,
                                     ClientListener *listener, Diag *diag);

/* Read a list, sorted as sort_page() does. It has at least the entries within the scope, and may have
 * others. The caller calls page_done(), even after an error. */
[[nodiscard]] int client_list(Client *client, ListKind kind, ListScope scope, Page *ret_page,
                              Diag *diag);

/* Sort machines by ID, units by name, and states by unit name, then by machine ID. */
void sort_page(Page *page);

/* The comparison functions of sort_page(), for qsort(3) and bsearch(3). */
[[nodiscard]] int sort_machines(const void *a, const void *b);
[[nodiscard]] int sort_units(const void *a, const void *b);
[[nodiscard]] int sort_states(const void *a, const void *b);

/* Search a sorted page. Returns NULL if it has no such entry, or if `id` is NULL. */
Unit *page_find_unit(const Page *page, const char *name);
const Machine *page_find_machine(const Page *page, const char *id);

/* The states of one unit in a sorted list. Returns the first, borrowed, and sets their number. */
const UnitState *states_of_unit(const Page *states, const char *name, size_t *ret_n_states);

/* The state of a unit on `machine`, or NULL. If `machine` is NULL, any machine will do, but a state
 * that is up is preferred, since a unit has two while it moves. */
const UnitState *states_find(const Page *states, const char *name, const char *machine);

/* Compare two UnitStates by their machines alone. */
[[nodiscard]] int sort_states_by_machine(const void *a, const void *b);

/* From now on, read states with their facts, if the server has them. Without this they are zero. */
static inline void client_want_facts(Client *client) {
        client->wants_facts = true;
}

/* Read the states that machines report for one unit. The caller calls page_done(), even after an
 * error. */
[[nodiscard]] int client_get_states(Client *client, const char *unit, Page *ret_page, Diag *diag);

/* The same for one machine, even if the unit is not placed on it, or was destroyed. */
[[nodiscard]] int client_get_copy(Client *client, const char *unit, const char *machine,
                                  Page *ret_page, Diag *diag);

/* Have the machines measure their memory (GET /fleet/v1/memory). The list is sorted; the caller calls
 * usages_done(), even after an error.0.0 preview. */
[[nodiscard]] int client_memory(Client *client, Usages *ret_usages, Diag *diag);

/* Read which missing machines keep their units because too many vanished at once (GET
 * /fleet/v1/evictions). A server without that route yields none. The caller calls
 * pause_record_done(). */
[[nodiscard]] int client_retained(Client *client, PauseRecord *ret_retained, Diag *diag);

/* Evict a missing machine, so that its units move (PUT /fleet/v1/evictions/MACHINE). */
[[nodiscard]] int client_evict(Client *client, const char *machine, Diag *diag);

/* Run the cluster's health checks (GET /fleet/v1/doctor). `on_reply` must remove the lines about
 * progress (HttpRequest.on_reply). The caller calls doctor_outcome_done(). */
[[nodiscard]] int client_doctor(Client *client, bool is_quick, void (*on_reply)(Buf *reply),
                                DoctorOutcome *ret_outcome, Diag *diag);

/* Read all endpoints that units announce (GET /fleet/v1/endpoints). The caller calls
 * endpoint_list_done(). */
[[nodiscard]] int client_announced(Client *client, EndpointList *ret_list, Diag *diag);

/* As client_announced(), for all domains (GET /fleet/v1/domains). Free with domains_record_done(). */
[[nodiscard]] int client_domains(Client *client, DomainsRecord *ret_list, Diag *diag);

/* Write the cluster's records to a file (docs/guides/backups.md), as backup_commit() does. */
[[nodiscard]] int client_backup(Client *client, const char *path, bool replaces,
                                BackupHead *ret_head, Diag *diag);

/* Upload the attached files of these units, each once. Those without `source` are already stored. */
[[nodiscard]] int attached_send_all(Client *client, const Unit *units, size_t n_units, Diag *diag);

/* Upload `content`, of at most ATTACHED_MAX_BYTES, as an attached file. `ret_hash` gets its hash. */
[[nodiscard]] int client_put_file(Client *client, const Buf *content,
                                  char ret_hash[UNIT_HASH_BYTES], Diag *diag);

/* Read the content with this hash (GET /fleet/v1/files/HASH). The caller calls buf_done(), even after
 * an error. Returns as the other calls, and with a message -ENOENT if the store does not have it, or
 * -EPERM if the server sends no such files to this client. */
[[nodiscard]] int attached_fetch(Client *client, const char *hash, Buf *ret_content, Diag *diag);

/* --- Without the store, a client can show a cluster of one machine: the machine that answers, from its
 * own memory. */

/* Could this error come from the store alone, so that client_go_local() might still work? */
bool client_may_lack_store(int error);

/* Has client_go_local() succeeded? */
static inline bool client_is_local(const Client *client) {
        return client->local.n_machines > 0;
}

/* Read the answering machine and its units into Client.local (GET /fleet/v1/local/units). From then
 * on, the calls that read units, states and machines answer from Client.local. */
[[nodiscard]] int client_go_local(Client *client, Diag *diag);

/* --- history.c: reads the events that the leader has recorded (GET /fleet/v1/history). */

/* Read all events that match, as of one revision, and sort them by `at_ms`, oldest first. The query's
 * lists may have any length. The caller calls history_page_done(), even after an error. */
[[nodiscard]] int client_history(Client *client, const HistoryQuery *query, HistoryPage *ret_page,
                                 Diag *diag);

/* Replace the host names in the events by the names that machine_name() gives, for output as text.
 * A host name counts as shared if another machine in these events or in `known` has it too. */
void history_name_machines(HistoryPage *page, const Page *known);

/* --- selection.c: reads some units of a large cluster (GET /fleet/v1/selection), or a small part of a
 * list. */

/* Positive result of client_select(). */
enum {
        _SELECTION_E_OK,
        SELECTION_E_WHOLE, /* a small cluster, or too much: list all units instead */
};

/* What to read. Borrowed; each member may be NULL. */
typedef struct Selection {
        const StrList *prefixes; /* select the units whose names begin with one of these */
        const char *set;         /* also select the units of this set */
        bool wants_globals;      /* also the states of global units; costs a read per machine */
        /* In place of the above: select the units assigned to the machines with these IDs. States come
         * only for global units, and have only the name and the machine. */
        const StrList *machines;
} Selection;

/* Add the selected units and their states to two sorted lists, which keep their present entries.
 * May also return SELECTION_E_WHOLE. */
[[nodiscard]] int client_select(Client *client, Selection selection, Page *units, Page *states,
                                Diag *diag);

/* Each of the following calls makes one request. The caller calls page_done(), even after an error.
 * A page has `next_page_token` if more pages follow. States come with their facts. */

/* Read a unit's state on the machine with this ID, if it has one. If `machine` is NULL, read the first
 * page of the states of the unit, or of the instances of a template. */
[[nodiscard]] int client_get_state_on(Client *client, const char *unit, const char *machine,
                                      Page *ret_page, Diag *diag);

/* Read the first page of the instances of a template. */
[[nodiscard]] int client_get_first_instances(Client *client, const char *template, Page *ret_page,
                                             Diag *diag);

/* --- sets.c: the record of a set's last apply, its releases, the stored updates, and the services
 * (docs/reference/api.md). */

/* Read the record of the last apply; after 0, the caller calls set_record_done(). Also returns
 * -ENOENT if there is none. */
[[nodiscard]] int sets_get(Client *client, const char *set, SetRecord *ret_record, Diag *diag);

/* Remove the record of the last apply. It is not an error if there is none. */
[[nodiscard]] int sets_delete(Client *client, const char *set, Diag *diag);

/* Read the set's releases, of which there may be none. Unless `number` is 0, also read the contents
 * of that release. The caller calls releases_record_done(). */
[[nodiscard]] int releases_get(Client *client, const char *set, uint64_t number,
                               ReleasesRecord *ret_record, Diag *diag);

/* Write the set's releases. Also returns -ESTALE unless the stored serial is `record->serial` - 1, and
 * -EPERM if the caller's role does not allow it. */
[[nodiscard]] int releases_put(Client *client, const char *set, const ReleasesRecord *record,
                               Diag *diag);

/* Read the stored updates. The caller calls update_list_done(). */
[[nodiscard]] int updates_list(Client *client, UpdateList *ret_list, Diag *diag);

/* Begin or join the update, or replace the client's own. On success `record` is replaced by the stored
 * one, and the client owns it. Also returns -EPERM if the caller's role does not allow it. */
[[nodiscard]] int updates_begin(Client *client, UpdateRecord *record, Diag *diag);

/* Write an update. Also returns -ECANCELED if it has had another owner since `record->term`. */
[[nodiscard]] int updates_put(Client *client, const UpdateRecord *record, Diag *diag);

/* Read all services. The caller calls service_list_done(). */
[[nodiscard]] int client_services(Client *client, ServiceList *ret_list, Diag *diag);

/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetd/restore/session.h"

#include <limits.h>
#include <stdio.h>

#include "fleetd/pki/machine.h"

int session_open(Session *session, const Config *config, const char *where, const char *prefix,
                 Diag *diag) {
        int r = loop_new(&session->loop, env_system());

        r = r ?: store_place_open(&session->place, session->loop, config, where, false, diag);
        return r ?: registry_new(&session->registry, session->place.store, session->loop, prefix);
}

int session_open_own(Session *session, const char *directory, const char *urls, const char *prefix,
                     Diag *diag) {
        char ca[PATH_MAX], certificate[PATH_MAX], key[PATH_MAX], none[] = "";
        const Config config = { .etcd_cafile = ca,
                                .etcd_certfile = certificate,
                                .etcd_keyfile = key,
                                .etcd_username = none,
                                .etcd_password = none };

        (void)snprintf(ca, sizeof(ca), "%s/%s", directory, state_name(STATE_MACHINES_CA));
        (void)snprintf(certificate, sizeof(certificate), "%s/%s", directory,
                       state_name(STATE_MACHINE_CERTIFICATE));
        (void)snprintf(key, sizeof(key), "%s/%s", directory, state_name(STATE_MACHINE_KEY));
        return session_open(session, &config, urls, prefix, diag);
}

void session_done(Session *session) {
        registry_write_clear(&session->write);
        (void)registry_free(session->registry);
        store_place_close(&session->place);
        (void)loop_free(session->loop);
        *session = (Session){ 0 };
}

static void session_end(Session *session, int status) {
        session->status = status;
        loop_exit(session->loop, 0);
}

/* `r` is the result of starting the request. */
static int session_await(Session *session, int r, const char *(*describe)(int status), Diag *diag) {
        r = r ?: loop_run(session->loop);
        r = r ?: session->status;
        return r == 0 ? 0
                      : diag_set(diag, r < 0 ? r : -EIO, "%s: %s", session->place.name,
                                 describe(r));
}

static void on_page(RegistryRead *read, int status, const RegistryPage *page) {
        Session *session = container_of(read, Session, read);

        for (size_t i = 0; status == 0 && i < page->n_records; i++)
                if (!page->records[i].is_bad)
                        status = session->take(&page->records[i], session->userdata);
        session_end(session, status);
}

int session_read(Session *session, RecordKind kind,
                 int (*take)(const Record *record, void *userdata), void *userdata, Diag *diag) {
        session->take = take;
        session->userdata = userdata;
        return session_await(session,
                             registry_read(session->registry, &session->read,
                                           &(RegistryRange){ .key.kind = kind }, on_page),
                             registry_outcome_to_string, diag);
}

static void on_put(StoreRequest *request, int status, const StoreReply *reply) {
        (void)reply;
        session_end(container_of(request, Session, request), status);
}

int session_put(Session *session, const StoreOp *ops, size_t n_ops, Diag *diag) {
        return session_await(session,
                             store_txn(session->place.store, &session->request,
                                       &(StoreTxn){ .ops = ops, .n_ops = n_ops },
                                       STORE_LIST_TIMEOUT_US, on_put),
                             store_outcome_to_string, diag);
}

static void on_written(RegistryWrite *write, int status, int64_t revision) {
        (void)revision;
        session_end(container_of(write, Session, write), status);
}

int session_write(Session *session, const Record *record, Diag *diag) {
        registry_write_begin(&session->write, session->registry);
        registry_write_put(&session->write, record);
        return session_await(session, registry_write_commit(&session->write, on_written),
                             registry_outcome_to_string, diag);
}

int session_close_store(Session *session, const char *host, Diag *diag) {
        char why[256];

        (void)snprintf(why, sizeof(why),
                       "a restore on %s has replaced it: run 'fleetd follow %s' on this machine",
                       host, host);
        registry_write_begin(&session->write, session->registry);
        registry_write_put(&session->write, &(Record){ { RECORD_CLOSED }, .closed.why = why });
        registry_write_delete(&session->write, (RecordKey){ .kind = RECORD_LEADER });
        return session_await(session, registry_write_commit(&session->write, on_written),
                             registry_outcome_to_string, diag);
}

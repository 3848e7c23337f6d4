/* SPDX-License-Identifier: Apache-2.0 */

/* GET doctor: checks the whole cluster (docs/reference/api.md).
 *
 *   ask the store for its status --> ask the daemons (checkup/ask) --> read all records, at one
 *   revision, page by page --> wait until every machine has answered, or the time is up --> wait
 *   likewise for the survey of the network --> ask the members of a replicated store --> check
 *
 * In a large cluster the daemons spread their answers over time, and the doctor pauses after each
 * read to spare the store. A quick run reads only the kinds of records of which there are few, and
 * then asks only the leader.
 *
 * While this machine has no store, or is not a member, the answer is what it knows by itself. A machine
 * allows only one full run at a time, because it holds the records of the whole cluster in memory.
 */

#include <stdio.h>
#include <sys/param.h>

#include "api/api-private.h"
#include "api/doctor/doctor.h"
#include "api/list.h"
#include "api/maintenance/members.h"
#include "lib/base/collections/array.h"
#include "lib/store/load.h"

typedef struct DoctorCall {
        ApiCall call;
        DoctorView view;
        size_t i_kind;  /* the kind of record being read, for doctor_view_kind() */
        uint32_t batch; /* first history batch with events of the last hour; 0 = none */
        char before_batch[HISTORY_NUMBER_BYTES];
        char *after;        /* owned: the last key of the previous page, or NULL */
        int64_t n_keys;     /* next page's size; 0 = default; -1 = default for this whole kind */
        int64_t n_keys_max; /* upper limit of the page size on a slow connection; else 0 */
        size_t n_read;      /* records so far */
        LoopTimer timer;    /* ends the pause between two reads */
        ApiStep next;       /* the step to run after the pause */
        LoopTimer tick;     /* when to report progress */
        uint64_t until_us;
        bool is_replicated;
        bool wants_progress;
        bool has_begun_reply;
        enum {
                DOCTOR_READING,
                DOCTOR_ASKING,  /* checkup/ask is being written */
                DOCTOR_PROBING, /* revision 1 is being read, to detect compaction */
        } step;
} DoctorCall;

enum {
        /* A file can have up to 1 MiB, and a page must fit into one message of the store. */
        CONTENTS_PAGE_KEYS = 50,
        BATCHES_PAGE_KEYS = 16,
        /* For each page, etcd walks the index of all keys that follow. So after the first page of a
 * kind, which shows how large its records are, pages take about this much memory. */
        PAGE_BYTES = 16 * 1024 * 1024,
        /* Each machine beyond PROMPT_MACHINES spreads the daemons' answers over SPREAD_US more. */
        PROMPT_MACHINES = 200,
        FAR_PAGE_KEYS = 250,
        PROGRESS_MAX_BYTES = 256,
};
/* Thousands of answers take the store a while. After each new answer, the doctor waits at least
 * this long, times the number of machines, for the next. */
constexpr uint64_t ANSWER_US = 200;
constexpr uint64_t SPREAD_US = 3 * US_PER_MS;
/* The renewal of our lease has to wait while a page is transferred, which takes TCP several
 * round trips. So if round trips are long, the first page is small, and the size doubles as
 * long as a page takes little more than one round trip. */
constexpr uint64_t FAR_US = 100 * US_PER_MS;
constexpr uint64_t FAR_PAGE_US = 2 * US_PER_S;
constexpr uint64_t TICK_US = US_PER_S;

static DoctorCall *doctor_of(ApiCall *call) {
        return container_of(call, DoctorCall, call);
}

static void doctor_cancel(ApiCall *call) {
        timer_clear(&doctor_of(call)->timer);
        timer_clear(&doctor_of(call)->tick);
}

static void doctor_done(ApiCall *call) {
        DoctorCall *doctor = doctor_of(call);

        doctor_cancel(call);
        FOREACH_IN_ARRAY (Event, loss, doctor->view.losses, doctor->view.n_losses)
                event_done(loss);
        free(doctor->view.losses);
        doctor_view_done(&doctor->view);
        free(doctor->after);
}

static int doctor_read(ApiCall *call);
static int doctor_poll_answers(ApiCall *call);
static int doctor_poll_tunnels(ApiCall *call);
static int doctor_ask(DoctorCall *doctor);

static uint64_t wall_ms(const DoctorCall *doctor) {
        return api_call_wall_us(&doctor->call) / US_PER_MS;
}

/* The reply. With progress=true it is a line of JSON every second, and then one with the outcome. */

/* Errors are ignored: a client notices by itself if the last line is missing. */
static void doctor_send_line(DoctorCall *doctor, const DoctorOutcome *outcome) {
        _cleanup_(buf_done) Buf line = buf_make(API_REPLY_MAX_BYTES);

        if (schema_append(&doctor_outcome_schema, outcome, &line) == 0 &&
            buf_append_string(&line, "\n") == 0)
                (void)http_reply_piece(doctor->call.exchange, line.data, line.n_bytes);
}

static void on_tick(LoopTimer *timer) {
        DoctorCall *doctor = container_of(timer, DoctorCall, tick);
        ApiCall *call = &doctor->call;
        char text[PROGRESS_MAX_BYTES];

        if (doctor->i_kind < _RECORD_KIND_MAX)
                (void)snprintf(text, sizeof(text), "%zu records read, now at %s", doctor->n_read,
                               record_format(doctor_view_kind(doctor->i_kind))->word);
        else if (doctor->next == doctor_poll_tunnels)
                (void)snprintf(text, sizeof(text), "the machines test their tunnels");
        else
                (void)snprintf(text, sizeof(text), "%zu machines have yet to answer",
                               doctor_view_count_silent(&doctor->view));
        if (!doctor->has_begun_reply)
                api_call_begin_lines(call);
        doctor->has_begun_reply = true;
        doctor_send_line(doctor, &(DoctorOutcome){ .progress = text });
        timer_set_in(api_call_loop(call), timer, TICK_US);
}

/* Runs the checks, replies and ends the call. `status` is 0, or the error that ended the reading. */
static int doctor_end(DoctorCall *doctor, int status) {
        _cleanup_(doctor_outcome_done) DoctorOutcome outcome = { 0 };
        ApiCall *call = &doctor->call;

        status = status ?: doctor_check(&doctor->view, &outcome);
        if (!doctor->has_begun_reply)
                return status != 0 ? api_call_give_up(call, status)
                                   : api_call_reply_value(call, &doctor_outcome_schema, &outcome);

        if (status == 0 ||
            (outcome.n_checks == 0 && doctor_check_failed(&doctor->view, status, &outcome) == 0))
                doctor_send_line(doctor, &outcome);
        http_reply_end(TAKE(call->exchange));
        api_call_end(call);
        return 0;
}

static int on_members(ApiCall *call) {
        DoctorCall *doctor = doctor_of(call);

        doctor->view.quorum = api_call_quorum(call);
        doctor->view.cluster = api_call_cluster(call);
        return doctor_end(doctor, 0);
}

static int doctor_finish(ApiCall *call) {
        return doctor_of(call)->is_replicated ? api_call_read_members(call, on_members)
                                              : doctor_end(doctor_of(call), 0);
}

/* If checkup/ask cannot be written, for instance because the store is full, that is a finding. */
static int doctor_fail(ApiCall *call, int status) {
        DoctorCall *doctor = doctor_of(call);

        if (doctor->step == DOCTOR_PROBING && status == REGISTRY_E_COMPACTED)
                return doctor_poll_answers(call);
        /* The page may have been too large: read again with the default size. */
        if (doctor->n_keys > 0 && status != -ENOMEM) {
                doctor->n_keys = -1;
                return doctor_read(call);
        }
        if (doctor->step != DOCTOR_ASKING || status == -ENOMEM)
                return doctor_end(doctor, status);
        doctor->step = DOCTOR_READING;
        doctor->view.unasked = registry_outcome_to_string(status);
        return doctor->view.is_quick ? doctor_poll_answers(call) : doctor_read(call);
}

/* Pausing between reads */

static uint64_t read_took_us(const ApiCall *call) {
        return loop_now_us(api_call_loop(call)) - call->read.request.started_us;
}

static void on_timer(LoopTimer *timer) {
        DoctorCall *doctor = container_of(timer, DoctorCall, timer);

        api_call_proceed(&doctor->call, doctor->next(&doctor->call));
}

/* Pauses for as long as the last read took, and for at least `least_us`, to spare the store. From
 * the first real pause on, a client that has asked for progress reports gets them. */
static int doctor_rest(DoctorCall *doctor, uint64_t least_us, ApiStep next) {
        Loop *loop = api_call_loop(&doctor->call);

        doctor->next = next;
        timer_set_in(loop, &doctor->timer, MAX(read_took_us(&doctor->call), least_us));
        if (doctor->wants_progress && !timer_is_set(&doctor->tick) &&
            (least_us == 0 || doctor->view.spread_us > 0))
                timer_set_in(loop, &doctor->tick, TICK_US);
        return 0;
}

/* The survey of the network, which takes longer than the answers if a tunnel is broken */

static int on_tunnels(ApiCall *call) {
        DoctorCall *doctor = doctor_of(call);

        if (!doctor_view_awaits_survey(&doctor->view) ||
            loop_now_us(api_call_loop(call)) >= doctor->until_us + DOCTOR_SURVEY_US)
                return doctor_finish(call);
        return doctor_rest(doctor, DOCTOR_POLL_US, doctor_poll_tunnels);
}

static int take_tunnel(ApiCall *call, const Record *record) {
        return doctor_apply_tunnel(&doctor_of(call)->view, record);
}

static int doctor_poll_tunnels(ApiCall *call) {
        const RegistryRange range = { .key.kind = RECORD_TUNNEL, .limit = STORE_PAGE_KEYS };

        if (!doctor_view_awaits_survey(&doctor_of(call)->view))
                return doctor_finish(call);
        return api_call_scan(call, (ApiScan){ range, take_tunnel, on_tunnels });
}

/* The daemons' answers */

static int on_answers(ApiCall *call, const RegistryPage *page) {
        DoctorCall *doctor = doctor_of(call);
        const DoctorView *view = &doctor->view;
        const uint64_t now_us = loop_now_us(api_call_loop(call));
        const size_t n_answers = view->answers.n_nodes;

        for (size_t i = 0; i < page->n_records; i++)
                if (doctor_view_answer(&doctor->view, &page->records[i], wall_ms(doctor)) < 0)
                        return -ENOMEM;
        if (view->answers.n_nodes > n_answers)
                doctor->until_us = MAX(doctor->until_us,
                                       now_us + view->machines.n_nodes * ANSWER_US);
        if (doctor_view_count_silent(view) == 0 || view->asked == 0 || now_us >= doctor->until_us)
                return doctor_poll_tunnels(call);
        return doctor_rest(doctor, DOCTOR_POLL_US + view->spread_us / 16, doctor_poll_answers);
}

static int doctor_poll_answers(ApiCall *call) {
        DoctorCall *doctor = doctor_of(call);
        const RegistryRange range = {
                .key = { RECORD_REPORT, doctor->view.is_quick ? doctor->view.leader : NULL }
        };

        doctor->step = DOCTOR_READING;
        return api_call_read(call, &range, on_answers);
}

/* The history */

static int on_first_revision(ApiCall *call, const RegistryPage *) {
        DoctorCall *doctor = doctor_of(call);

        doctor->view.n_uncompacted = doctor->view.revision;
        return doctor_poll_answers(call);
}

/* etcd does not say whether it is set to compact, but its first revision shows whether it ever has. */
static int doctor_probe_history(DoctorCall *doctor) {
        const RegistryRange range = { .key = { .kind = RECORD_LEADER },
                                      .revision = 1,
                                      .keys_only = true };

        doctor->step = DOCTOR_PROBING;
        return api_call_read(&doctor->call, &range, on_first_revision);
}

/* Collects "lost" events: once its units have moved, a lost machine appears only in the history. */
static int on_event(Event *event, void *userdata) {
        DoctorCall *doctor = userdata;
        DoctorView *view = &doctor->view;
        Event *loss = NULL;

        if (!streq_optional(event->change, "lost") || !event->machine ||
            event->at_ms + DOCTOR_LOSS_MS < view->asked_ms ||
            doctor_is_present(view, event->machine))
                return 0;
        FOREACH_IN_ARRAY (Event, earlier, view->losses, view->n_losses)
                if (streq(earlier->machine, event->machine))
                        loss = earlier;
        loss = loss ?: ARRAY_APPEND(view->losses, view->n_losses);
        if (!loss)
                return -ENOMEM;
        event_done(loss);
        *loss = *event;
        *event = (Event){ 0 };
        return 0;
}

/* `evict` and `remove` give a machine up, which ends its alert also in a cluster without keys. */
static int on_eviction(Event *event, void *userdata) {
        DoctorView *view = userdata;

        for (size_t i = 0; event->kind == EVENT_EVICTED && i < view->n_losses; i++)
                if (streq_optional(event->machine, view->losses[i].machine) &&
                    view->losses[i].revision < event->revision) {
                        event_done(&view->losses[i]);
                        ARRAY_REMOVE(view->losses, view->n_losses, i);
                        break;
                }
        return 0;
}

static int take_batch(ApiCall *call, const Record *record) {
        DoctorCall *doctor = doctor_of(call);
        int r;

        if (record->is_bad)
                return 0;
        r = history_batch_read(record->text, record->n_text_bytes, "lost", on_event, doctor);
        if (r != 0 || !doctor->view.lists_alerts)
                return r;
        return history_batch_read(record->text, record->n_text_bytes,
                                  event_kind_to_string(EVENT_EVICTED), on_eviction, &doctor->view);
}

static int on_batches(ApiCall *call) {
        DoctorCall *doctor = doctor_of(call);

        return doctor->view.revision >= DOCTOR_HISTORY_REVISIONS ? doctor_probe_history(doctor)
                                                                 : doctor_poll_answers(call);
}

static int doctor_read_losses(DoctorCall *doctor) {
        const RegistryRange range = { .key.kind = RECORD_BATCH,
                                      .after = doctor->before_batch,
                                      .limit = BATCHES_PAGE_KEYS };

        if (doctor->batch == 0)
                return on_batches(&doctor->call);
        history_number_print(doctor->batch - 1, doctor->before_batch);
        return api_call_scan(&doctor->call, (ApiScan){ range, take_batch, on_batches });
}

/* The records */

static int64_t count_fitting_keys(const RegistryPage *page) {
        uint64_t n_bytes = 1;

        for (size_t i = 0; i < page->n_records; i++)
                n_bytes += sizeof(Record) + page->records[i].n_text_bytes;
        return (int64_t)((uint64_t)PAGE_BYTES * page->n_records / n_bytes);
}

static int doctor_take_page(DoctorCall *doctor, const RegistryPage *page) {
        const RecordKey *last = page->n_records > 0 ? &page->records[page->n_records - 1].key
                                                    : NULL;
        int r = 0;

        for (size_t i = 0; r == 0 && i < page->n_records; i++) {
                const Record *record = &page->records[i];

                r = doctor_view_apply(&doctor->view, record);
                if (record->key.kind == RECORD_INDEX && !record->is_bad && doctor->batch == 0 &&
                    record->index.last_ms + DOCTOR_LOSS_MS >= doctor->view.asked_ms)
                        doctor->batch = history_number_parse(record->key.unit);
        }
        if (last && last->kind == RECORD_CLUSTER && !page->records->is_bad)
                doctor->is_replicated = page->records->cluster.n_members > 0;
        if (r == 0 && page->n_foreign > 0)
                r = doctor_view_stray(&doctor->view, page->foreign,
                                      "it is not a key that fleet uses", STRAY_RECORD);
        if (r < 0)
                return r;

        free(TAKE(doctor->after));
        if (!page->more || !last) {
                do
                        doctor->i_kind++;
                while (doctor->view.is_quick && doctor->i_kind < _RECORD_KIND_MAX &&
                       !doctor_kind_is_quick(doctor_view_kind(doctor->i_kind)));
                doctor->n_keys = 0;
                return 0;
        }
        if (doctor->n_keys >= 0)
                doctor->n_keys = count_fitting_keys(page);
        doctor->after = api_key_text(last);
        return doctor->after ? 0 : -ENOMEM;
}

static int on_page(ApiCall *call, const RegistryPage *page) {
        DoctorCall *doctor = doctor_of(call);

        doctor->view.revision = page->revision;
        doctor->n_read += page->n_records;
        if (page->more && (int64_t)page->n_records == doctor->n_keys_max &&
            read_took_us(call) < FAR_PAGE_US)
                doctor->n_keys_max *= 2;
        if (doctor_take_page(doctor, page) < 0)
                return -ENOMEM;
        if (doctor->i_kind < _RECORD_KIND_MAX)
                return (page->n_records >= STORE_PAGE_KEYS ||
                        (page->more && doctor->n_keys_max > 0)) &&
                                       !doctor->view.is_quick
                               ? doctor_rest(doctor, 0, doctor_read)
                               : doctor_read(call);
        if (doctor->view.is_quick)
                return doctor->view.leader ? doctor_ask(doctor) : doctor_finish(call);
        return doctor_read_losses(doctor);
}

static int doctor_read(ApiCall *call) {
        DoctorCall *doctor = doctor_of(call);
        const RecordKind kind = doctor_view_kind(doctor->i_kind);
        const RecordFormat *format = record_format(kind);
        const bool is_content = (format->flags & RECORD_IS_FILE) || kind == RECORD_SECRET ||
                                kind == RECORD_RELEASE;
        const int64_t n_least = is_content ? CONTENTS_PAGE_KEYS : STORE_PAGE_KEYS;
        const RegistryRange range = {
                .key = { .kind = kind },
                .after = doctor->after,
                .revision = doctor->view.revision,
                .limit = MIN(MAX(doctor->n_keys, n_least), doctor->n_keys_max ?: INT64_MAX),
                /* Values without a schema, such as the history's, are not checked. */
                .keys_only = !is_content && !format->schema,
        };

        return api_call_read(call, &range, on_page);
}

/* Starting */

static int on_asked(ApiCall *call, int status) {
        DoctorCall *doctor = doctor_of(call);
        Loop *loop = api_call_loop(call);

        if (status != 0)
                return doctor_fail(call, status);
        doctor->step = DOCTOR_READING;
        doctor->view.asked = call->written;
        doctor->until_us = loop_now_us(loop) + doctor_view_patience_us(&doctor->view);
        return doctor->view.is_quick ? doctor_poll_answers(call) : doctor_read(call);
}

static int doctor_ask(DoctorCall *doctor) {
        const DoctorRecord record = { .machine = doctor->view.machine,
                                      .notify = doctor->view.is_quick ? doctor->view.leader : NULL,
                                      .is_quick = doctor->view.is_quick,
                                      .spread_ms = (uint32_t)(doctor->view.spread_us / US_PER_MS) };
        ApiCall *call = &doctor->call;

        doctor->view.asked_ms = wall_ms(doctor);
        doctor->step = DOCTOR_ASKING;
        api_call_begin_write(call);
        registry_write_put(&call->write, &(Record){ { RECORD_DOCTOR }, .doctor = record });
        return api_call_write(call, on_asked);
}

static int on_machines_counted(ApiCall *call, const RegistryPage *page) {
        DoctorCall *doctor = doctor_of(call);

        if (page->n_in_range > PROMPT_MACHINES)
                doctor->view.spread_us = (uint64_t)(page->n_in_range - PROMPT_MACHINES) * SPREAD_US;
        return doctor_ask(doctor);
}

/* Is it the key of a `fleetctl login`? Its certificate renews itself, so fleetctl checks the expiry. */
static bool is_login(const Api *api, const HttpPeer *peer) {
        const KnownKey *key = key_table_find(api->options.keys, peer->fingerprint);

        return key && key->role != ROLE_NONE;
}

static ReportRecord own_report(const Api *api) {
        ReportRecord report = { 0 };

        if (api->options.report)
                api->options.report(&report, api->options.userdata);
        return report;
}

/* Reply with what this machine knows by itself. `why` stands in if its report gives no reason. */
static int reply_alone(ApiCall *call, ReportRecord report, const char *why) {
        _cleanup_(doctor_outcome_done) DoctorOutcome outcome = { 0 };
        const Api *api = call->api;

        report.why = report.why ?: why;
        if (doctor_check_alone(api->options.machine, &report, !!api->why_closed, api_obstacle(api),
                               list_parameter_is(call->exchange, "alerts", "true"), &outcome) < 0)
                return api_call_give_up(call, -ENOMEM);
        return api_call_reply_value(call, &doctor_outcome_schema, &outcome);
}

static int on_status(ApiCall *call, int status, const StoreReply *reply) {
        const RegistryRange machines = { .key.kind = RECORD_MACHINE,
                                         .limit = 1,
                                         .keys_only = true };
        DoctorView *view = &doctor_of(call)->view;

        view->store_outcome = status;
        if (status >= 0)
                view->round_trip_us = loop_now_us(api_call_loop(call)) - call->request.started_us;
        doctor_of(call)->n_keys_max = view->round_trip_us >= FAR_US ? FAR_PAGE_KEYS : 0;
        if (status == STORE_E_UNREACHABLE)
                return reply_alone(call, own_report(call->api), store_outcome_to_string(status));
        if (status == 0)
                view->status = reply->status;
        view->status.version = strdup(status == 0 ? reply->status.version : "");
        view->status.troubles = strdup(status == 0 ? reply->status.troubles : "");
        if (!view->status.version || !view->status.troubles)
                return api_call_give_up(call, -ENOMEM);
        if (view->is_quick)
                return doctor_read(call);
        return api_call_read(call, &machines, on_machines_counted);
}

bool api_call_claim_doctor(ApiCall *call, bool is_quick) {
        const ApiCall **slot = &call->api->doctors[is_quick];

        if (!*slot) {
                *slot = call;
                return true;
        }
        (void)http_exchange_add_header(call->exchange, "Retry-After", "1");
        api_call_error(call, 503, "another doctor run is in progress here: try again");
        return false;
}

/* The history is read only for the last hour, so the monitor names the machines lost before that. */
static int take_known_losses(DoctorCall *doctor) {
        DoctorView *view = &doctor->view;

        for (unsigned i = 0; i < DOCTOR_FINDINGS_MAX; i++) {
                _cleanup_(freep) char *id = http_query_parameter(
                        http_exchange_query(doctor->call.exchange), "lost", i);
                Event *loss;

                if (!id)
                        break;
                loss = ARRAY_APPEND(view->losses, view->n_losses);
                if (!loss)
                        return -ENOMEM;
                loss->machine = TAKE(id);
        }
        return 0;
}

static int doctor_start(ApiCall *call) {
        const HttpPeer *peer = http_exchange_peer(call->exchange);
        DoctorCall *doctor = doctor_of(call);
        const Api *api = call->api;
        const ReportRecord report = own_report(api);
        const bool is_quick = list_parameter_is(call->exchange, "quick", "true");
        Store *store = registry_store(api->registry);
        uint64_t seed;
        int r;

        if (!api->is_available)
                return reply_alone(call, report, NULL);
        if (!api_call_claim_doctor(call, is_quick))
                return 0;

        env_random_bytes(loop_env(api_call_loop(call)), &seed, sizeof(seed));
        doctor_view_init(&doctor->view, api->options.machine, seed);
        if (!is_login(api, peer))
                doctor->view.client_expires_s = peer->expires_s;
        doctor->timer.fn = on_timer;
        doctor->tick.fn = on_tick;
        doctor->view.is_quick = is_quick;
        doctor->view.lists_alerts = list_parameter_is(call->exchange, "alerts", "true");
        if (take_known_losses(doctor) < 0)
                return api_call_give_up(call, -ENOMEM);
        doctor->wants_progress = list_parameter_is(call->exchange, "progress", "true");
        doctor->view.endpoint = report.store ? strdup(report.store) : NULL;
        doctor->view.etcdctl = report.etcdctl;
        doctor->view.prefix = registry_prefix(api->registry);
        call->request_then = on_status;
        r = store_status(store, &call->request, store_timeout_us(store, STORE_CALL_TIMEOUT_US),
                         api_call_on_request);
        return r < 0 ? on_status(call, r, NULL) : 0;
}

const ApiHandler api_doctor = { doctor_start,        sizeof(DoctorCall),  .cancel = doctor_cancel,
                                .done = doctor_done, .fail = doctor_fail, .is_slow = true };

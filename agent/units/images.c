/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: a container keeps its image, and the volumes that its file does not name. Only its machine
 * can find out which these are, and fleet-quadlet writes them into the service. This carries them
 * between there and the store (lib/host/files/generated.h):
 *
 *   before it is prepared:  started/<service>, data/<unit> --> the host
 *   once it has passed:     its service --> started/<service>, data/<unit>
 *
 * A service that 2.4.0 has generated says nothing of either. It is prepared and installed again, which
 * does not touch its container. */

#include "agent/core/step.h"
#include "agent/units/units.h"
#include "lib/base/backoff.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/log.h"
#include "lib/base/text.h"
#include "lib/host/data.h"
#include "lib/host/facts.h"
#include "lib/host/files/generated.h"
#include "lib/unit/active-state.h"
#include "lib/unit/data/data.h"
#include "lib/unit/data/image-volumes.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-file.h"

enum { PINS_MAX = 64 }; /* in one record; the oldest is dropped */
constexpr uint64_t RETRY_MIN_US = 200 * US_PER_MS;
constexpr uint64_t RETRY_MAX_US = 60 * US_PER_S;

/* How far the loaded service has come. */
typedef enum ImageStage : uint8_t {
        IMAGE_UNREAD,
        IMAGE_OLD,      /* it must be prepared again */
        IMAGE_PREPARED, /* and now installed */
        IMAGE_DUE,      /* it has something to record, once the unit has passed */
        IMAGE_SETTLED,
} ImageStage;

typedef struct UnitImage {
        ImageStage stage;
        bool is_told : 1;   /* the host has what the next preparation needs */
        bool renews : 1;    /* the last one was for a restart, whose pin replaces the stored one */
        bool is_fresh : 1;  /* the last one was no adoption, and its pin has yet to be recorded */
        bool is_astray : 1; /* it runs another image than the stored one, and must be restarted */
} UnitImage;

/* A record started/, and whether its unit exists. */
typedef struct Pins {
        StartedRecord record;
        int64_t revision;
        bool has_unit;
} Pins;

/* One read of the records, and perhaps a write. */
typedef struct Exchange {
        AgentUnit *unit; /* back pointer */
        RegistryFollow follow;
        RegistryWrite write;
        LoopTimer timer; /* the records are read on expiry */
        unsigned n_failures;
        char *template; /* owned, or NULL: instances share the pins of their template */
        Pins own, shared;
        DataRecord data;
        int64_t data_revision;
        bool is_for_step; /* a preparation waits for it */
        AgentObject object;
} Exchange;

DEFINE_UNIT_STATE(state_of, UnitImage, images_feature)
DEFINE_UNIT_OBJECT(exchange, Exchange, images_feature)

static bool is_concerned(const AgentUnit *unit) {
        const QuadletKind kind = quadlet_kind(unit->name);

        return (kind == QUADLET_CONTAINER || kind == QUADLET_POD) &&
               host_has_images(unit->agent->host);
}

/* Reading */

static void on_reset(RegistryFollow *follow) {
        Exchange *exchange = container_of(follow, Exchange, follow);

        started_record_done(&exchange->own.record);
        started_record_done(&exchange->shared.record);
        data_record_done(&exchange->data);
        exchange->own = exchange->shared = (Pins){ 0 };
        exchange->data = (DataRecord){ 0 };
        exchange->data_revision = 0;
}

static void on_record(RegistryFollow *follow, const Record *record) {
        Exchange *exchange = container_of(follow, Exchange, follow);
        Pins *pins = streq(record->key.unit, exchange->unit->name) ? &exchange->own
                                                                   : &exchange->shared;
        int r = 0;

        if (record->key.kind == RECORD_UNIT)
                pins->has_unit = true;
        else if (record->key.kind == RECORD_STARTED) {
                pins->revision = record->mod_revision;
                r = started_record_copy(&record->started, &pins->record);
        } else {
                exchange->data_revision = record->mod_revision;
                r = data_record_copy(&record->data, &exchange->data);
        }
        if (r < 0)
                registry_follow_restart(follow);
}

static Pins *pins_of(Exchange *exchange) {
        return exchange->shared.has_unit ? &exchange->shared : &exchange->own;
}

static void exchange_close(AgentUnit *unit) {
        if (!exchange_of(unit))
                return;
        registry_follow_stop(&exchange_of(unit)->follow);
        timer_clear(&exchange_of(unit)->timer);
}

static void exchange_free(AgentUnit *unit) {
        Exchange *exchange = exchange_of(unit);

        if (!exchange)
                return;
        exchange_close(unit);
        on_reset(&exchange->follow);
        registry_write_clear(&exchange->write);
        free(exchange->template);
        free(exchange_detach(unit));
}

static void exchange_retry(Exchange *exchange) {
        Loop *loop = exchange->unit->agent->loop;

        timer_set_in(
                loop, &exchange->timer,
                backoff_next_us(&exchange->n_failures, loop_env(loop), RETRY_MIN_US, RETRY_MAX_US));
}

/* Telling the host */

/* A failover or a boot also finds the last request to be a restart, but no container. */
static bool is_restart(const AgentUnit *unit) {
        return unit->assignment.restart >= unit->assignment.generation &&
               unit->assignment.restart > unit->restarted && agent_unit_has_content(unit);
}

static bool is_adopted(const AgentUnit *unit) {
        return state_of(unit)->stage == IMAGE_OLD && agent_unit_is_done(unit) &&
               agent_unit_has_content(unit) && unit->failure != AGENT_FAILURE_LACK;
}

static int tell_host(Exchange *exchange) {
        _cleanup_(buf_done) Buf text = buf_make(UNIT_FILE_MAX_BYTES);
        const AgentUnit *unit = exchange->unit;
        int r = generated_print(generated_pin, &pins_of(exchange)->record.images, &text);

        if (r == 0 && !exchange->data.is_forgotten)
                r = generated_print(generated_volume, &exchange->data.image_volumes, &text);
        state_of(unit)->renews = !is_adopted(unit) && is_restart(unit);
        state_of(unit)->is_fresh = !is_adopted(unit);
        if (is_adopted(unit))
                r = r ?: buf_printf(&text, "%s\n", generated_adoption);
        if (state_of(unit)->renews)
                r = r ?: buf_printf(&text, "%s\n", generated_restart);
        else if (unit->assignment.skips_jobs || unit->assignment.has_returned)
                r = r ?: buf_printf(&text, "%s\n", generated_way_back);
        r = r ?: host_tell_image(unit->agent->host, unit->name, text.data ?: "");
        state_of(unit)->is_told = r == 0;
        return r;
}

/* Recording. The two functions return 1 if they have added to the write, 0 if not, or an errno. */

static int put_pin(Exchange *exchange, const char *pin) {
        Pins *pins = pins_of(exchange);
        StrList *images = &pins->record.images;
        const char *name = pins == &exchange->own ? exchange->unit->name : exchange->template;
        const char *former = generated_find_pin(images, pin);
        const RecordKey key = { RECORD_STARTED, .unit = name };

        if (!pins->has_unit ||
            (former && (streq(former, pin) || !state_of(exchange->unit)->renews)))
                return 0;
        if (former || images->n_items >= PINS_MAX)
                strlist_remove(images, former ?: images->items[0]);
        if (strlist_add(images, pin) < 0)
                return -ENOMEM;
        registry_write_if_modified_at(&exchange->write, key, pins->revision);
        registry_write_if_present(&exchange->write, (RecordKey){ RECORD_UNIT, .unit = name });
        registry_write_put(&exchange->write, &(Record){ key, .started = pins->record });
        return 1;
}

/* The leader knows of no data here. The record's former copy, if any, was given up or dropped. */
static int begin_record(const AgentUnit *unit, const DataRecord *former, DataRecord *ret_record) {
        MachineName room;
        const DataRecord fresh = {
                .machine = unit->agent->machine,
                .hostname = agent_own_name(unit, &room),
                .id = data_id_next(former->id,
                                   env_random_below(loop_env(unit->agent->loop), UINT64_MAX)),
                .left = former->left,
                .n_left = former->n_left,
        };
        const int r = data_record_copy(&fresh, ret_record);

        if (r < 0 || !former->machine)
                return r;
        return data_record_add_left(ret_record,
                                    &(DataCopy){ former->machine, former->hostname, former->names,
                                                 former->id, former->use });
}

/* Returns -EAGAIN until the leader has taken the volumes into the record's names. One of 2.4.0 never
 * does, and drops them. */
static int put_volumes(Exchange *exchange, const StrList *volumes) {
        _cleanup_(data_record_done) DataRecord next = { 0 };
        _cleanup_(strlist_done) StrList names = { 0 };
        const DataRecord *data = &exchange->data;
        const AgentUnit *unit = exchange->unit;
        const bool is_here = streq_optional(data->machine, unit->agent->machine) &&
                             !data->is_forgotten;
        int r = image_volumes_add_names(volumes, &names);

        if (r < 0 || (volumes->n_items == 0 && (!is_here || data->image_volumes.n_items == 0)))
                return r;
        if (is_here && strlist_equals(volumes, &data->image_volumes))
                return unit_data_count_common(&names, &data->names) == names.n_items ? 0 : -EAGAIN;
        if (!is_here && unit->assignment.data_id != 0)
                return -EAGAIN;

        r = is_here ? data_record_copy(data, &next) : begin_record(unit, data, &next);
        strlist_done(&next.image_volumes);
        r = r ?: strlist_copy(volumes, &next.image_volumes);
        if (r == 0)
                registry_write_put(&exchange->write,
                                   &(Record){ { RECORD_DATA, .unit = unit->name }, .data = next });
        return r ?: 1;
}

/* Whatever the outcome, the next read shows what is left to do. */
static void on_written(RegistryWrite *write, int, int64_t) {
        Exchange *exchange = container_of(write, Exchange, write);

        if (exchange->unit->agent->is_closing)
                return;
        exchange_retry(exchange);
        agent_mark(exchange->unit);
}

/* A global unit has data on each machine, and Data= may say that it does not matter where. */
static bool may_have_home(const AgentUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        return agent_unit_read(unit, &file) < 0 ||
               (!unit_data_is_waived(file) && !unit_file_is_true(file, "X-Fleet", "Global"));
}

/* Has the service passed, or does it run although its request has failed? While an update judges it,
 * an end is no success. */
static bool is_established(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);
        const bool is_judged = unit->assignment.healthy_ms > 0;

        if (!agent_assignment(unit) || !agent_unit_has_content(unit) || !agent_unit_is_done(unit))
                return false;
        if (active_state_is_up(host_unit->active))
                return !agent_is_provisional(unit) && !(unit->why && is_judged);
        return !unit->why && host_unit_facts(host_unit).result == UNIT_RESULT_SUCCESS &&
               !(is_judged && unit->assignment.desired == JOB_STATE_LAUNCHED);
}

/* Copies that are prepared before any has passed may get different images, if the tag moves or a
 * machine cannot ask the registry. The first to pass decides, and the others are restarted, unless they
 * are jobs. */
static void follow_first(Exchange *exchange, const char *pin) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        const char *first = generated_find_pin(&pins_of(exchange)->record.images, pin);
        AgentUnit *unit = exchange->unit;

        if (!first || streq_optional(strrchr(first, ' '), strrchr(pin, ' ')) ||
            !state_of(unit)->is_fresh || state_of(unit)->renews || unit->op || unit->is_kept ||
            unit->assignment.desired != JOB_STATE_LAUNCHED ||
            !active_state_is_up(agent_host_unit(unit)->active) ||
            agent_unit_read(unit, &file) < 0 || unit_runs_once(file))
                return;
        log_unit(LOG_NOTICE, unit->name,
                 "Restarting %s: another copy has passed with another image", unit->name);
        unit->done_generation = 0;
        unit->last_step = AGENT_STEP_NONE;
        unit->is_prepared = false;
        state_of(unit)->is_astray = true;
        agent_mark_work(unit);
}

/* Returns 0 if the store has everything, 1 if a write is on its way, or a negative errno. */
static int record_findings(Exchange *exchange) {
        _cleanup_(strlist_done) StrList pins = { 0 }, volumes = { 0 };
        _cleanup_(freep) char *service = NULL;
        const AgentUnit *unit = exchange->unit;
        int r = host_read_service(unit->agent->host, unit->name, &service), of_pin = 0;

        r = r ?: generated_list(service, generated_pin, &pins)
              ?: generated_list(service, generated_volume, &volumes);
        if (r < 0)
                return r;
        agent_begin_swap(unit, &exchange->write, RECORD_DATA, exchange->data_revision, true);
        if (pins.n_items > 0 && !unit->why)
                of_pin = put_pin(exchange, pins.items[0]);
        if (may_have_home(unit))
                r = put_volumes(exchange, &volumes);
        if (of_pin > 0 || r > 0)
                return registry_write_commit(&exchange->write, on_written) ?: 1;
        registry_write_clear(&exchange->write);
        if (of_pin < 0 || r < 0)
                return of_pin ?: r;
        if (pins.n_items > 0 && !unit->why)
                follow_first(exchange, pins.items[0]);
        state_of(unit)->is_fresh = false;
        return 0;
}

static void end_for_step(Exchange *exchange) {
        AgentUnit *unit = exchange->unit;
        const int r = tell_host(exchange);

        exchange_free(unit);
        agent_mark(unit);
        if (r == 0)
                return;
        log_unit(LOG_WARNING, unit->name, "Cannot note which image %s must run: %s", unit->name,
                 strerror(-r));
        agent_retry_later(unit);
}

static void on_synced(RegistryFollow *follow) {
        Exchange *exchange = container_of(follow, Exchange, follow);
        AgentUnit *unit = exchange->unit;

        registry_follow_stop(follow);
        if (exchange->is_for_step) {
                end_for_step(exchange);
                return;
        }
        if (state_of(unit)->stage == IMAGE_DUE && is_established(unit)) {
                const int r = record_findings(exchange);

                if (r < 0)
                        exchange_retry(exchange);
                if (r != 0)
                        return;
                state_of(unit)->stage = IMAGE_SETTLED;
        }
        exchange_free(unit);
        agent_mark(unit);
}

static void on_timer(LoopTimer *timer) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_synced = on_synced };
        Exchange *exchange = container_of(timer, Exchange, timer);
        const char *name = exchange->unit->name;
        const RegistryFollowKey keys[] = {
                { .key = { RECORD_DATA, .unit = name }, .is_list_only = true },
                { .key = { RECORD_UNIT, .unit = name }, .is_list_only = true },
                { .key = { RECORD_STARTED, .unit = name }, .is_list_only = true },
                { .key = { RECORD_UNIT, .unit = exchange->template }, .is_list_only = true },
                { .key = { RECORD_STARTED, .unit = exchange->template }, .is_list_only = true },
        };

        if (registry_follow_start(exchange->unit->agent->registry, &exchange->follow, keys,
                                  ELEMENTSOF(keys) - (exchange->template ? 0 : 2), &fns) < 0)
                exchange_retry(exchange);
}

/* A preparation takes the place of a recording, but not of its write. */
static void exchange_begin(AgentUnit *unit, bool is_for_step) {
        Exchange *exchange = exchange_of(unit);

        if (exchange &&
            (exchange->is_for_step || !is_for_step || registry_write_is_pending(&exchange->write)))
                return;
        exchange_free(unit);
        exchange = malloc(sizeof(*exchange));
        if (exchange)
                *exchange = (Exchange){ unit, .timer.fn = on_timer, .is_for_step = is_for_step };
        if (!exchange || unit_name_template(unit->name, &exchange->template) == -ENOMEM) {
                free(exchange);
                agent_retry_later(unit);
                return;
        }
        exchange_attach(unit, exchange);
        on_timer(&exchange->timer);
}

/* The hooks */

static ImageStage read_stage(const AgentUnit *unit) {
        _cleanup_(freep) char *service = NULL;

        if (host_read_service(unit->agent->host, unit->name, &service) < 0)
                return IMAGE_UNREAD;
        if (!generated_says(service, generated_examined))
                return IMAGE_OLD;
        return generated_says(service, generated_pin) ||
                               generated_says(service, generated_volume) ||
                               unit->assignment.data_id != 0
                       ? IMAGE_DUE
                       : IMAGE_SETTLED;
}

static void images_on_assignment(AgentUnit *unit, const ScheduleRecord *former) {
        const bool is_request = former->generation != unit->assignment.generation;
        UnitImage *state = state_of(unit);

        if (is_request)
                state->is_told = state->is_astray = false;
        if (state->stage == IMAGE_SETTLED &&
            (is_request || former->data_id != unit->assignment.data_id))
                state->stage = IMAGE_UNREAD;
}

static bool images_update(AgentUnit *unit) {
        UnitImage *state = state_of(unit);

        if (!is_concerned(unit) || !agent_assignment(unit) || !agent_unit_has_content(unit) ||
            !agent_view_is_current(unit->agent))
                return true;
        if (state->stage == IMAGE_UNREAD)
                state->stage = read_stage(unit);
        if (state->stage == IMAGE_DUE && is_established(unit))
                exchange_begin(unit, false);
        return true;
}

static void images_describe(const AgentUnit *unit, AgentSituation *situation) {
        situation->may_run_old |= state_of(unit)->is_astray;
}

static AgentStep images_filter(AgentUnit *unit, AgentStep step) {
        const UnitImage *state = state_of(unit);
        Agent *agent = unit->agent;

        if (step == AGENT_STEP_NONE && state->stage != IMAGE_UNREAD && agent_assignment(unit) &&
            agent->stay == AGENT_STAYS && agent_view_is_current(agent) &&
            unit->bar == AGENT_BAR_NONE) {
                if (state->stage == IMAGE_PREPARED && agent_unit_has_content(unit))
                        return AGENT_STEP_REPAIR;
                if (is_adopted(unit))
                        step = AGENT_STEP_PREPARE;
        }
        if (step != AGENT_STEP_PREPARE || state->is_told || !is_concerned(unit))
                return step;
        if (agent->recall) {
                (void)host_tell_image(agent->host, unit->name, NULL);
                return step;
        }
        exchange_begin(unit, true);
        return AGENT_STEP_DEFER;
}

static int images_begin(AgentOp *op) {
        if (op->step == AGENT_STEP_PREPARE && is_adopted(op->unit))
                op->is_upkeep = true;
        return 0;
}

static bool images_ended(AgentUnit *unit, AgentStep step, AgentOutcome outcome) {
        UnitImage *state = state_of(unit);
        const bool is_upkeep = step == AGENT_STEP_PREPARE && unit->op->is_upkeep;

        if (step == AGENT_STEP_PREPARE)
                state->is_told = false;
        if (agent_step_starts(step) && outcome != AGENT_UNSETTLED)
                state->is_astray = false;
        if (step == AGENT_STEP_PREPARE && state->stage == IMAGE_PREPARED)
                state->stage = IMAGE_UNREAD;
        if (is_upkeep)
                unit->is_prepared = false;
        if (is_upkeep && outcome != AGENT_UNSETTLED)
                state->stage = outcome == AGENT_SUCCEEDED ? IMAGE_PREPARED : IMAGE_SETTLED;
        else if (agent_step_loads(step) || step == AGENT_STEP_REPAIR || step == AGENT_STEP_UNLOAD)
                state->stage = IMAGE_UNREAD;
        return is_upkeep && outcome == AGENT_FAILED;
}

const AgentFeature images_feature = {
        .phase = AGENT_PHASE_FINISH,
        .unit_bytes = sizeof(UnitImage),
        .object_uses = AGENT_USES_OBJECT,
        .on_assignment = images_on_assignment,
        .update = images_update,
        .describe = images_describe,
        .filter = images_filter,
        .begin = images_begin,
        .ended = images_ended,
        .close = exchange_close,
        .free = exchange_free,
};

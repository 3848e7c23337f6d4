/* SPDX-License-Identifier: Apache-2.0 */

/* Answers to doctor runs.
 *
 *   checkup/ask changes --> wait, if it says so --> ask our store member for its status --> write
 *   report/<machine>/<lease>
 *
 * One answer is in progress at a time; all doctor runs that arrive meanwhile share the next answer. A
 * failed write is not retried, since the doctor run treats silence as an answer. An answer may
 * overwrite the previous one before anybody has read it, so it must also answer the previous question.
 */

#include "agent/requests/doctor.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/base/log.h"
#include "lib/registry/follow.h"
#include "lib/registry/write.h"
#include "lib/store/load.h"

enum { SPREAD_MAX_MS = 60 * 1000 };
/* Time for the client to read an answer with memory use. */
constexpr uint64_t MEMORY_READ_US = 5 * US_PER_S;

struct Doctor {
        Registry *registry; /* borrowed */
        char *machine;      /* owned */
        DoctorSource source;
        RegistryFollow follow; /* checkup/ask */
        LoopTimer delay;       /* delays the next answer */
        StoreRequest status;
        RegistryWrite write;
        int64_t asked;            /* revision of the newest doctor run known */
        int64_t answered;         /* revision of the newest one answered, or being answered */
        int64_t memory_asked;     /* newest unanswered run that wants memory use (revision); or 0 */
        uint64_t memory_until_us; /* until then, all answers include the memory use */
        uint64_t delayed_us;      /* since when the answer has had to wait; 0 = it has not */
        bool was_synced;
        bool is_stopped;
};

static void doctor_answer(Doctor *doctor);

static void on_written(RegistryWrite *write, int status, int64_t) {
        Doctor *doctor = container_of(write, Doctor, write);

        if (status != 0 && status != -ECANCELED)
                log_line(LOG_NOTICE, "Cannot answer fleetctl doctor: %s",
                         registry_outcome_to_string(status));
        doctor_answer(doctor);
}

static void doctor_write(Doctor *doctor, const char *store_version) {
        ReportRecord report = { 0 };
        int64_t lease = doctor->source.fill(&report, doctor->source.userdata);
        Loop *loop = registry_loop(doctor->registry);
        char instance[32];

        if (lease == 0)
                return;

        if (doctor->memory_asked > 0)
                doctor->memory_until_us = loop_now_us(loop) + MEMORY_READ_US;
        if (loop_now_us(loop) < doctor->memory_until_us &&
            doctor->source.measure(&report.memory, doctor->source.userdata) < 0)
                usages_done(&report.memory);
        if (doctor->memory_asked <= doctor->answered)
                doctor->memory_asked = 0;
        if (doctor->delayed_us > 0)
                report.waited_ms = (uint32_t)((env_now_us(loop_env(loop)) - doctor->delayed_us) /
                                              US_PER_MS);
        report.asked = (uint64_t)doctor->answered;
        report.wall_ms = env_wall_us(loop_env(loop)) / US_PER_MS;
        report.store_version = store_version;
        (void)snprintf(instance, sizeof(instance), "%" PRIx64, (uint64_t)lease);
        registry_write_begin(&doctor->write, doctor->registry);
        registry_write_put(&doctor->write, &(Record){ { RECORD_REPORT, doctor->machine, instance },
                                                      .lease = lease,
                                                      .report = report });
        usages_done(&report.memory);
        strlist_done(&report.unplaced);
        if (registry_write_commit(&doctor->write, on_written) < 0)
                log_line(LOG_NOTICE, "Cannot answer fleetctl doctor: %s", strerror(ENOMEM));
}

/* If the store does not answer, the report is sent without the store's version. */
static void on_status(StoreRequest *request, int status, const StoreReply *reply) {
        Doctor *doctor = container_of(request, Doctor, status);

        if (!doctor->is_stopped)
                doctor_write(doctor, status == 0 ? reply->status.version : NULL);
}

static void doctor_answer(Doctor *doctor) {
        Store *store = registry_store(doctor->registry);

        if (doctor->is_stopped || doctor->answered >= doctor->asked ||
            timer_is_set(&doctor->delay) || store_request_is_pending(&doctor->status) ||
            registry_write_is_pending(&doctor->write))
                return;

        doctor->answered = doctor->asked;
        if (store_status(store, &doctor->status, STORE_CALL_TIMEOUT_US + store_allowance_us(store),
                         on_status) < 0)
                doctor_write(doctor, NULL);
}

static void on_delay_over(LoopTimer *timer) {
        doctor_answer(container_of(timer, Doctor, delay));
}

/* Delays the answer by a random time up to `spread_ms`. A running delay is never extended. */
static void doctor_delay(Doctor *doctor, uint32_t spread_ms) {
        Loop *loop = registry_loop(doctor->registry);

        doctor->delayed_us = spread_ms > 0 ? loop_now_us(loop) : 0;
        if (spread_ms == 0)
                timer_clear(&doctor->delay);
        else if (!timer_is_set(&doctor->delay))
                timer_set_in(loop, &doctor->delay,
                             env_random_below(loop_env(loop),
                                              (uint64_t)MIN(spread_ms, SPREAD_MAX_MS) * US_PER_MS));
}

static void tell_network(const Doctor *doctor, DoctorNetworkCause cause, const Record *record) {
        if (doctor->source.on_network)
                doctor->source.on_network(cause, record->mod_revision, doctor->source.userdata);
}

static void on_record(RegistryFollow *follow, const Record *record) {
        Doctor *doctor = container_of(follow, Doctor, follow);
        bool is_due;

        if (record->key.kind == RECORD_NETWORK) {
                if (record->network.stage != NETWORK_OFF)
                        tell_network(doctor, DOCTOR_NETWORK_FOUND, record);
                return;
        }
        if (record->is_deleted || record->mod_revision <= doctor->asked)
                return;

        if (doctor->was_synced && streq_optional(record->doctor.notify, NETWORK_SURVEY))
                tell_network(doctor, DOCTOR_NETWORK_SURVEY, record);
        if (record->doctor.notify && !streq(record->doctor.notify, doctor->machine))
                return;
        if (record->doctor.notify && !record->doctor.is_quick) {
                doctor->source.on_notify(doctor->source.userdata);
                return;
        }

        is_due = doctor->answered < doctor->asked && !timer_is_set(&doctor->delay);
        doctor->asked = record->mod_revision;
        if (!doctor->was_synced) {
                doctor->answered = doctor->asked;
                return;
        }
        if (record->doctor.wants_memory)
                doctor->memory_asked = doctor->asked;
        else if (!record->doctor.is_quick)
                tell_network(doctor, DOCTOR_NETWORK_RUN, record);
        doctor_delay(doctor, is_due ? 0 : record->doctor.spread_ms);
        doctor_answer(doctor);
}

static void on_synced(RegistryFollow *follow) {
        container_of(follow, Doctor, follow)->was_synced = true;
}

int doctor_new(Doctor **ret_doctor, Registry *registry, const char *machine,
               const DoctorSource *source) {
        static const RegistryFollowFns fns = { .on_record = on_record, .on_synced = on_synced };
        static const RegistryFollowKey keys[] = {
                { .key.kind = RECORD_DOCTOR },
                { .key.kind = RECORD_NETWORK, .is_list_only = true },
        };
        _cleanup_(doctor_freep) Doctor *doctor = calloc(1, sizeof(*doctor));
        int r;

        if (!doctor)
                return -ENOMEM;

        doctor->registry = registry;
        doctor->source = *source;
        doctor->delay.fn = on_delay_over;
        doctor->machine = strdup(machine);
        if (!doctor->machine)
                return -ENOMEM;

        r = registry_follow_start(registry, &doctor->follow, keys, source->on_network ? 2 : 1,
                                  &fns);
        if (r < 0)
                return r;

        *ret_doctor = TAKE(doctor);
        return 0;
}

void doctor_stop(Doctor *doctor) {
        doctor->is_stopped = true;
        timer_clear(&doctor->delay);
        registry_follow_stop(&doctor->follow);
        registry_write_cancel(&doctor->write);
        store_cancel(&doctor->status);
}

Doctor *doctor_free(Doctor *doctor) {
        if (!doctor)
                return NULL;

        registry_write_clear(&doctor->write);
        free(doctor->machine);
        free(doctor);
        return NULL;
}

/* SPDX-License-Identifier: Apache-2.0 */

/* GET memory: what is reserved and used on each machine (docs/reference/api.md).
 *
 *   list the machines --> ask the daemons (checkup/ask) --> poll the keys of their reports until
 *   all are newer than the question, or the time is up --> read these reports
 *
 * Only the report on a machine's own lease counts, since a clone with its ID answers too. Like a doctor
 * run, this holds data of the whole cluster, so only one of the two may run at a time. */

#include "api/api-private.h"
#include "api/doctor/doctor.h"
#include "api/scope.h"
#include "lib/base/collections/array.h"

enum { REPORTS_PER_PAGE = 4 }; /* each may have most of a megabyte */

typedef struct MemoryCall {
        ApiCall call;
        int64_t *leases; /* owned array, sorted: the lease IDs of all machines */
        size_t n_leases;
        LoopTimer timer; /* when to poll for answers again */
        uint64_t until_us;
        Usages usages;
} MemoryCall;

static MemoryCall *memory_of(ApiCall *call) {
        return container_of(call, MemoryCall, call);
}

static void memory_done(ApiCall *call) {
        MemoryCall *memory = memory_of(call);

        timer_clear(&memory->timer);
        usages_done(&memory->usages);
        free(memory->leases);
}

static int compare_leases(const void *a, const void *b) {
        const int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

        return (x > y) - (x < y);
}

/* Is the report new, and on a machine's lease? A keys-only read has the lease only in the key. */
static bool is_answer(const MemoryCall *memory, const Record *report) {
        const int64_t lease = (int64_t)strtoull(report->key.unit, NULL, 16);

        return report->mod_revision > memory->call.written &&
               ARRAY_SEARCH(&lease, memory->leases, memory->n_leases, compare_leases);
}

static int reply(ApiCall *call) {
        return api_call_reply_value(call, &usages_schema, &memory_of(call)->usages);
}

static int take_report(ApiCall *call, const Record *record) {
        const Usages *usages = &record->report.memory;
        MemoryCall *memory = memory_of(call);
        int r = 0;

        if (!is_answer(memory, record))
                return 0;
        for (size_t i = 0; r == 0 && i < usages->n_items; i++)
                if (api_call_sees_unit(call, usages->items[i].unit))
                        r = usages_add(&memory->usages, usages->items[i]);
        return r;
}

static int on_keys(ApiCall *call, const RegistryPage *page) {
        const RegistryRange reports = { .key.kind = RECORD_REPORT, .limit = REPORTS_PER_PAGE };
        Loop *loop = api_call_loop(call);
        MemoryCall *memory = memory_of(call);
        size_t n = 0;

        for (size_t i = 0; i < page->n_records; i++)
                n += is_answer(memory, &page->records[i]);
        if (n >= memory->n_leases || loop_now_us(loop) >= memory->until_us)
                return api_call_scan(call, (ApiScan){ reports, take_report, reply });
        timer_set_in(loop, &memory->timer, DOCTOR_POLL_US);
        return 0;
}

static void on_timer(LoopTimer *timer) {
        const RegistryRange range = { .key.kind = RECORD_REPORT, .keys_only = true };
        ApiCall *call = &container_of(timer, MemoryCall, timer)->call;

        api_call_proceed(call, api_call_read(call, &range, on_keys));
}

static int on_asked(ApiCall *call, int status) {
        Loop *loop = api_call_loop(call);

        if (status != 0)
                return status;
        memory_of(call)->until_us = loop_now_us(loop) + DOCTOR_TIMEOUT_US;
        timer_set_in(loop, &memory_of(call)->timer, DOCTOR_POLL_US);
        return 0;
}

static int ask_daemons(ApiCall *call) {
        const DoctorRecord ask = { .machine = call->api->options.machine, .wants_memory = true };
        MemoryCall *memory = memory_of(call);

        ARRAY_SORT(memory->leases, memory->n_leases, compare_leases);

        api_call_begin_write(call);
        registry_write_put(&call->write, &(Record){ { RECORD_DOCTOR }, .doctor = ask });
        return api_call_write(call, on_asked);
}

static int take_machine(ApiCall *call, const Record *record) {
        MemoryCall *memory = memory_of(call);

        if (ARRAY_RESERVE(memory->leases, memory->n_leases + 1) < 0)
                return -ENOMEM;
        memory->leases[memory->n_leases++] = record->lease;
        return 0;
}

static int memory_start(ApiCall *call) {
        /* Not keys_only: such a read may omit the leases. */
        const RegistryRange machines = { .key.kind = RECORD_MACHINE, .limit = STORE_PAGE_KEYS };

        memory_of(call)->timer.fn = on_timer;
        if (!api_call_claim_doctor(call, false))
                return 0;
        return api_call_scan(call, (ApiScan){ machines, take_machine, ask_daemons });
}

const ApiHandler api_memory = { memory_start, sizeof(MemoryCall), .done = memory_done,
                                .is_slow = true };

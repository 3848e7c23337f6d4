/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/catch-up.h"

#include <sys/param.h>

static void on_timer(LoopTimer *timer) {
        CatchUp *catch_up = container_of(timer, CatchUp, timer);

        catch_up_stop(catch_up);
        catch_up->done(catch_up);
}

static void end_if_caught_up(CatchUp *catch_up) {
        if (timer_is_set(&catch_up->timer) && catch_up->seen >= catch_up->awaited)
                timer_set_in(term_loop(catch_up->term), &catch_up->timer, 0);
}

static void on_machines(RegistryRead *read, int status, const RegistryPage *page) {
        CatchUp *catch_up = container_of(read, CatchUp, read);

        if (status != 0)
                return;

        catch_up->awaited = 0;
        for (size_t i = 0; i < page->n_records; i++)
                catch_up->awaited = MAX(catch_up->awaited, page->records[i].mod_revision);
        end_if_caught_up(catch_up);
}

void catch_up_init(CatchUp *catch_up, const Term *term, void (*done)(CatchUp *catch_up)) {
        *catch_up = (CatchUp){ .term = term, .done = done, .timer.fn = on_timer };
        store_scope_bind(term->scope, &catch_up->read.request);
}

void catch_up_begin(CatchUp *catch_up, int64_t revision, uint64_t age_us) {
        const RegistryRange machines = { .key = { .kind = RECORD_MACHINE }, .keys_only = true };

        if (age_us <= CATCH_UP_FRESH_US) {
                catch_up->done(catch_up);
                return;
        }

        catch_up->seen = revision;
        catch_up->awaited = INT64_MAX;
        timer_set_in(term_loop(catch_up->term), &catch_up->timer, MIN(age_us, CATCH_UP_MAX_US));
        /* If this read fails, the timer ends the wait. */
        if (!registry_read_is_pending(&catch_up->read))
                (void)registry_read(catch_up->term->registry, &catch_up->read, &machines,
                                    on_machines);
}

void catch_up_on_record(CatchUp *catch_up, const Record *record) {
        if (record->key.kind != RECORD_MACHINE)
                return;
        catch_up->seen = record->mod_revision;
        end_if_caught_up(catch_up);
}

void catch_up_stop(CatchUp *catch_up) {
        timer_clear(&catch_up->timer);
        registry_read_cancel(&catch_up->read);
}

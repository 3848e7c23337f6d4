/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: if a unit differs from a restored store, its state lists the versions of its secrets. The
 * store lacks the unit's content, so nothing else shows that a secret was set after the backup. */

#include <sys/param.h>

#include "agent/restore/restore.h"
#include "agent/units/units.h"
#include "lib/unit/options/secret.h"

typedef struct Held {
        HeldSecrets secrets;
        AgentObject object;
} Held;

DEFINE_UNIT_OBJECT(held, Held, held_secrets_feature)

static void held_free(AgentUnit *unit) {
        if (held_of(unit))
                strlist_done(&held_of(unit)->secrets.pins);
        free(held_detach(unit));
}

static int held_read(AgentUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        const uint64_t written_s = agent_note_written_s(unit);
        const Registry *registry = unit->agent->registry;
        const bool is_of_backup = unit->assignment.generation <
                                  (uint64_t)registry_epoch_base(registry);
        Held *held = calloc(1, sizeof(*held));
        int r = held ? agent_unit_read(unit, &file) : -ENOMEM;

        if (held)
                held_attach(unit, held);
        for (size_t i = 0; r == 0 && i < file->n_options; i++)
                if (secret_is_pin(&file->options[i]))
                        r = strlist_add(&held->secrets.pins, file->options[i].value);
        if (r < 0 || held->secrets.pins.n_items == 0)
                return r;

        /* Cap the time at the restore: a machine that boots later got the content before that. */
        held->secrets.at_s = is_of_backup ? MIN(written_s, registry_epoch(registry)) : written_s;
        return 0;
}

static bool held_update(AgentUnit *unit) {
        const bool differs = agent_note(unit).mark == NOTE_DIFFERS ||
                             agent_is_found_differing(unit);

        if (differs == !!held_of(unit))
                return true;
        agent_mark_state(unit);
        if (!differs)
                held_free(unit);
        else if (held_read(unit) == -ENOMEM) {
                held_free(unit);
                agent_retry_later(unit);
        }
        return true;
}

static void held_report(const AgentUnit *unit, StateRecord *state) {
        if (held_of(unit) && state->is_differing)
                state->secrets = held_of(unit)->secrets;
}

const AgentFeature held_secrets_feature = {
        .phase = AGENT_PHASE_FINISH,
        .update = held_update,
        .report = held_report,
        .free = held_free,
};

/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/rollout/checks/newer.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/cli.h"
#include "fleetctl/client/access.h"
#include "fleetctl/client/data.h"
#include "fleetctl/client/secrets.h"
#include "fleetctl/rollout/checks/unplaced.h"
#include "fleetctl/units/expand.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/model/health.h"
#include "lib/unit/data/data.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/options/secret.h"

static uint64_t find_held(const char *name, void *userdata) {
        const StrList *pins = userdata;
        SecretPin pin;

        for (size_t i = 0; i < pins->n_items; i++)
                if (secret_pin_parse(pins->items[i], &pin) && streq(pin.name, name))
                        return pin.version;
        return 0;
}

bool newer_only_in_secrets(const UnitState *state, const UnitFile *file) {
        _cleanup_(unit_file_freep) UnitFile *copy = NULL;
        char hash[UNIT_HASH_BYTES];

        must(unit_file_copy(file, &copy));
        must(secret_pin(copy, find_held, (StrList *)&state->secrets.pins));
        must(unit_file_hash(copy, hash));
        return streq_optional(state->hash, hash);
}

void newer_list_secrets(const Snapshot *snapshot, const SecretList *secrets, StrList *ret_names) {
        FOREACH_IN_ARRAY (const UnitState, state, snapshot->states.states,
                          snapshot->states.n_states)
                must(secret_list_find_outdated(secrets, &state->secrets, ret_names));
}

/* --- secrets --- */

static bool holds_secrets(const UnitState *states, size_t n_states) {
        for (size_t i = 0; i < n_states; i++)
                if (states[i].secrets.pins.n_items > 0)
                        return true;
        return false;
}

static int check_pins(const Change *change, const Snapshot *snapshot, const SecretList *secrets,
                      const StrList *outdated, Diag *diag) {
        size_t n_states;
        const UnitState *states = states_of_unit(&snapshot->states, change->name, &n_states);

        FOREACH_IN_ARRAY (const UnitOption, option, change->file->options,
                          change->file->n_options) {
                const SecretEntry *secret;
                SecretPin pin;

                if (!secret_pin_read(option, &pin))
                        continue;
                if (strlist_has(outdated, pin.name))
                        return diag_set(
                                diag, -ESTALE,
                                "the secret %s was set after the backup, and %s would get the older value of the restored store; set it again first: fleetctl secret set %s",
                                pin.name, change->name, pin.name);
                secret = secret_list_find(secrets, pin.name);
                if (secret && secret->current.version != pin.version &&
                    holds_secrets(states, n_states))
                        return diag_set(
                                diag, -ESTALE,
                                "%s would get the backup's content, with an older value of the secret %s; use fleetctl apply, or start --replace",
                                change->name, pin.name);
        }
        return 0;
}

/* After a restore, any unit may hold a newer value of a secret, not only those that were read. */
static bool needs_all_states(Client *client, const Changes *changes) {
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (change_is_requested(change) && secret_is_used(change->file))
                        return client_may_be_restored(client);
        return false;
}

static int check_secrets(Client *client, const Changes *changes, const Snapshot *snapshot,
                         Diag *diag) {
        _cleanup_(secret_list_done) SecretList secrets = { 0 };
        _cleanup_(strlist_done) StrList outdated = { 0 };
        _cleanup_(snapshot_done) Snapshot all = { 0 };
        int r = 0;

        if (needs_all_states(client, changes)) {
                r = client_list(client, LIST_STATES, (ListScope){ 0 }, &all.states, diag);
                snapshot = &all;
        }
        if (r < 0 || !holds_secrets(snapshot->states.states, snapshot->states.n_states))
                return r;
        r = secrets_list(client, &secrets, diag);
        newer_list_secrets(snapshot, &secrets, &outdated);
        for (size_t i = 0; r == 0 && i < changes->n_items; i++)
                if (change_is_requested(&changes->items[i]))
                        r = check_pins(&changes->items[i], snapshot, &secrets, &outdated, diag);
        return r;
}

/* --- contents and data --- */

bool newer_has_data(const Change *change) {
        return change->kind == CHANGE_CONTENT && !change->is_global && change->file &&
               !unit_name_is_template(change->name) && change->current->options &&
               unit_data_is_local(change->current->options);
}

bool newer_leaves_data(const Change *change, const UnitFile *file, const char *machine) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;

        if (!machine || !newer_has_data(change) || change->stays_with_data)
                return false;
        must(requirements_new(&requirements, file, change->name));
        return !requirements_allow_machine(requirements, machine);
}

/* Warns if a change replaces a running version that the store lacks. Returns whether it did. */
static bool warn_of_content(const Changes *changes, const UnitState *state) {
        const ServiceName service = service_name(state->name);

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items) {
                if (!change_is_requested(change) || !change_brings_content(change) ||
                    !streq(service_name(change->name).text, service.text) ||
                    newer_only_in_secrets(state, change->file))
                        continue;
                cli_warn(
                        "%s runs a version that the restored store lacks, and %s gets another one. No revert or rollback can return to the version that runs, unless it is applied first",
                        state->name, change->name);
                return true;
        }
        return false;
}

static bool shares_data(const Change *heir, const Change *pruned) {
        _cleanup_(strlist_done) StrList names = { 0 }, taken = { 0 };

        must(unit_data_list(pruned->current->options, pruned->name, &names));
        must(unit_data_list(heir->file, heir->name, &taken));
        return unit_data_overlaps(&names, &taken);
}

/* For a unit that waits because its data may have moved: would the command wait for it, or start it or
 * a renamed unit on the backup's machine, although the user has not chosen that machine? */
static bool ignores_doubt(const Changes *changes, const Change *change) {
        if (change->kind == CHANGE_AWAIT || !change->current || !change->current->options)
                return change->kind == CHANGE_AWAIT;
        if (change->kind == CHANGE_STATE || change->kind == CHANGE_RESTART)
                return !changes->are_named && change->desired != JOB_STATE_INACTIVE;
        if (change->kind == CHANGE_CONTENT)
                return change->desired != JOB_STATE_INACTIVE && !change_names_machine(change);
        FOREACH_IN_ARRAY (const Change, heir, changes->items, changes->n_items)
                if (change->kind == CHANGE_PRUNE && heir->kind == CHANGE_CREATE &&
                    shares_data(heir, change) && !change_names_machine(heir))
                        return true;
        return false;
}

static int check_doubt(Client *client, const Changes *changes, const Change *change, Diag *diag) {
        _cleanup_(data_list_done) DataList data = { 0 };
        const bool keeps_content = change->kind <= CHANGE_RESTART;
        const DataRecord *record;
        int r;

        if (ignores_doubt(changes, change))
                return diag_set(
                        diag, -ESTALE,
                        "%s %s. Name that machine in MachineID=; or to use the data of the backup's machine, run: fleetctl %s %s%s",
                        change->name, health_why_data_in_doubt, keeps_content ? "start" : "stop",
                        change->name, keeps_content ? "" : ", and repeat this command");
        if (!keeps_content || !change_needs_request(change) || !changes->are_named)
                return 0;

        r = client_list_data(client, &data, diag);
        record = data_list_find(&data, change->name);
        if (r == 0 && record)
                r = unplaced_refuse_if_diverged(record, change->name, diag);
        if (r == 0)
                cli_warn(
                        "%s has waited since a restore, because newer data may be on another machine. This command ends that wait, so that it uses the data of the backup's machine",
                        change->name);
        return r;
}

static int check_states(Client *client, const Changes *changes, const Snapshot *snapshot,
                        Diag *diag) {
        ServiceName warned = { 0 };

        FOREACH_IN_ARRAY (const UnitState, state, snapshot->states.states,
                          snapshot->states.n_states) {
                const Change *change;
                int r;

                if (!state->is_differing || !state->name)
                        continue;
                change = changes_search(changes, state->name);
                r = change && unit_state_doubts_data(state)
                            ? check_doubt(client, changes, change, diag)
                            : 0;
                if (r < 0)
                        return r;
                if (change && change->current && unit_state_is_newer(state) &&
                    newer_leaves_data(change, change->current->options, state->machine_id))
                        cli_warn(
                                "if the update of %s fails, a revert would move it to the backup's machine, which has older data; --no-revert prevents that",
                                state->name);
                if (unit_state_is_newer(state) &&
                    !streq(warned.text, service_name(state->name).text) &&
                    warn_of_content(changes, state))
                        warned = service_name(state->name);
        }
        return 0;
}

/* May its machine be holding the unit back from its data? Only its state tells. */
static bool may_be_in_doubt(const Unit *unit) {
        const char *inactive = job_state_to_string(JOB_STATE_INACTIVE);

        return unit && unit->options && unit->machine_id &&
               streq(unit->current_state ?: inactive, inactive) &&
               unit_data_is_local(unit->options);
}

void newer_warn_of_doubt(Client *client, const Unit *units, size_t n_units) {
        _cleanup_(strlist_done) StrList names = { 0 };
        _cleanup_(page_done) Page page = { 0 };

        FOREACH_IN_ARRAY (const Unit, unit, units, n_units)
                if (may_be_in_doubt(unit))
                        xstrlist_add(&names, unit->name);
        if (names.n_items == 0 || client_list(client, LIST_STATES, (ListScope){ .units = &names },
                                              &page, &(Diag){ 0 }) < 0)
                return;
        FOREACH_IN_ARRAY (const UnitState, state, page.states, page.n_states)
                if (state->name && unit_state_doubts_data(state) &&
                    strlist_has(&names, state->name))
                        cli_warn(
                                "%s %s. This command ends that wait: without MachineID=, its next start uses the data of the backup's machine",
                                state->name, health_why_data_in_doubt);
}

static int read_needed(Client *client, const Changes *changes, Snapshot *ret_snapshot, Diag *diag) {
        _cleanup_(strlist_done) StrList prefixes = { 0 };

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (change_is_requested(change) &&
                    (secret_is_used(change->file) || may_be_in_doubt(change->current)))
                        name_add_family(change->name, &prefixes);
        return prefixes.n_items > 0 ? snapshot_read(client, &prefixes, ret_snapshot, diag) : 0;
}

int newer_check(Client *client, const Changes *changes, const Snapshot *snapshot, Diag *diag) {
        _cleanup_(snapshot_done) Snapshot own = { 0 };
        int r = 0;

        if (snapshot->units.n_units == 0 && snapshot->states.n_states == 0) {
                r = read_needed(client, changes, &own, diag);
                snapshot = &own;
        }
        r = r ?: check_secrets(client, changes, snapshot, diag);
        r = r ?: check_states(client, changes, snapshot, diag);
        return r ?: unplaced_check(client, changes, snapshot, diag);
}

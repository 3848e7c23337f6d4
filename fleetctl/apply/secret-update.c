/* SPDX-License-Identifier: Apache-2.0 */

/* The units that use the secret are put into a Folder with the new pin, and rolled out as rollback
 * would. Nothing is remembered here: the same value makes no new version, so a repeated command finds
 * the units that still have another pin.
 *
 * A rollout reverts only the service that has failed. The others follow in a second one, after the
 * secret's former version has become current again. */

#include <errno.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/apply/intent.h"
#include "fleetctl/client/secrets.h"
#include "fleetctl/rollout/newer.h"
#include "fleetctl/rollout/run.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/options/secret.h"

/* Others may add an instance from a template that has not had its turn yet. */
enum { ROUNDS_MAX = 3 };

/* What one rollout is to do. */
typedef struct Target {
        const char *name;
        uint64_t version;     /* to pin; 0 = none, which only a container can do without */
        uint64_t replaces;    /* change only units that pin this version; 0 = any */
        StrList *left;        /* gets the units that a restore keeps from getting it; or NULL */
        const UnitFile *file; /* for find_version(): the content as it is */
} Target;

static uint64_t find_version(const char *name, void *userdata) {
        const Target *target = userdata;

        return streq(name, target->name) ? target->version : secret_pinned(target->file, name);
}

static bool uses(const Unit *unit, const char *name) {
        _cleanup_(strlist_done) StrList names = { 0 };

        if (unit->options)
                must(secret_names(unit->options, &names));
        return strlist_has(&names, name);
}

/* --- before anything changes --- */

/* A global unit has two contents at most. A third would take its canaries' content to all machines. */
static int check_global(Client *client, const Unit *unit, Diag *diag) {
        _cleanup_(unit_versions_done) UnitVersions versions = { 0 };
        int r = client_get_versions(client, unit->name, &versions, diag);

        for (size_t i = 0; r == 0 && i < versions.n_versions; i++)
                if (streq(versions.versions[i].hash, unit->former) && versions.versions[i].options)
                        r = !secret_equals_unpinned(versions.versions[i].options, unit->options);
        if (r <= 0)
                return r;
        return diag_set(
                diag, -EBUSY,
                "%s has new content on some machines only: finish that update with 'fleetctl apply', or take it back with 'fleetctl rollback'",
                unit->name);
}

static int check_cluster(Client *client, const char *name, Diag *diag) {
        _cleanup_(page_done) Page page = { 0 };
        int r = client_list(client, LIST_UNITS_TO_CHANGE, (ListScope){ 0 }, &page, diag);

        for (size_t i = 0; r == 0 && i < page.n_units; i++)
                if (page.units[i].former && uses(&page.units[i], name))
                        r = check_global(client, &page.units[i], diag);
        return r;
}

/* --- one rollout --- */

/* How the copies of a unit relate to a restored store. */
typedef enum Newer {
        NEWER_IN_NOTHING,
        NEWER_IN_SECRETS, /* and the store has new values of all of them */
        NEWER_IN_MORE,    /* a request would bring back something older, or stop the unit */
} Newer;

static Newer newer_of(const Snapshot *cluster, const Unit *unit, const StrList *outdated) {
        size_t n_states;
        const UnitState *states = states_of_unit(&cluster->states, unit->name, &n_states);
        Newer newer = NEWER_IN_NOTHING;

        FOREACH_IN_ARRAY (const UnitState, state, states, n_states) {
                if (!state->is_differing)
                        continue;
                if (unit_desired(unit) == JOB_STATE_INACTIVE ||
                    !newer_only_in_secrets(state, unit->options))
                        return NEWER_IN_MORE;
                newer = NEWER_IN_SECRETS;
        }
        for (size_t i = 0; newer == NEWER_IN_SECRETS && i < outdated->n_items; i++)
                if (uses(unit, outdated->items[i]))
                        return NEWER_IN_MORE;
        return newer;
}

/* `current` is NULL unless the unit's other secrets are to get their current versions, too. */
static void want(Folder *folder, const Unit *unit, Target target, Pins *current) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        must(unit_file_copy(unit->options, &file));
        target.file = unit->options;
        if (current)
                must(pins_set(current, file, NULL));
        else if (target.replaces == 0 ||
                 secret_pinned(unit->options, target.name) == target.replaces)
                must(secret_pin(file, find_version, &target, NULL));
        if (secret_check_pinned(file, NULL) >= 0)
                folder_add(folder, unit->name, unit->name, file, unit_desired(unit));
}

/* Is there anything for a rollout to do? A unit that has the pin already and is merely down stays as it
 * is, unless an interrupted command has left it so. */
static bool leave_settled(Changes *changes) {
        bool has_work = false;

        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items)
                if (change->kind == CHANGE_CONTENT || change->is_unconfirmed || change->differs)
                        has_work |= change->kind != CHANGE_NONE;
                else
                        change->kind = CHANGE_NONE;
        return has_work;
}

static int find_changes(Client *client, Target target, Intent *intent, Diag *diag) {
        _cleanup_(pins_done) Pins pins = { .client = client, .is_read = true };
        _cleanup_(strlist_done) StrList outdated = { 0 };
        const Snapshot *cluster = &intent->cluster;
        int r = snapshot_read(client, NULL, &intent->cluster, diag);

        r = r ?: secrets_list(client, &pins.list, diag);
        if (r < 0)
                return r;
        newer_list_secrets(cluster, &pins.list, &outdated);
        strlist_remove(&outdated, target.name);
        FOREACH_IN_ARRAY (const Unit, unit, cluster->units.units, cluster->units.n_units) {
                Newer newer;

                if (!uses(unit, target.name))
                        continue;
                newer = newer_of(cluster, unit, &outdated);
                if (newer == NEWER_IN_NOTHING)
                        want(&intent->folder, unit, target, NULL);
                else if (newer == NEWER_IN_SECRETS && target.left)
                        want(&intent->folder, unit, target, &pins);
                else if (target.left)
                        xstrlist_add_once(target.left, unit->name);
        }
        folder_sort(&intent->folder);
        return intent_find_changes(intent, (ChangesOptions){ .leaves_jobs = true }, diag);
}

/* Otherwise rollback would return to the failed value in the units that had worked with it. */
static void mark_failed(Client *client, const Changes *changes) {
        _cleanup_(freep) VersionVerdict *verdicts = xcalloc(changes->n_items, sizeof(*verdicts));
        _cleanup_(strlist_done) StrList names = { 0 };

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items) {
                if (change->kind != CHANGE_CONTENT || streq(change->replaces, change->becomes))
                        continue;
                memcpy(verdicts[names.n_items].hash, change->replaces, UNIT_HASH_BYTES);
                verdicts[names.n_items].has_failed = true;
                xstrlist_add(&names, change->name);
        }
        if (names.n_items > 0)
                (void)client_put_verdicts(client, &names, verdicts, &(Diag){ 0 });
}

/* Returns the exit code. The result is zeroed if there was nothing to do. */
static int roll(const Cli *cli, Target target, RolloutResult *ret_result) {
        _cleanup_(intent_done) Intent intent = { 0 };
        RolloutPolicy policy = rollout_policy(&cli->options);
        Diag diag = { 0 };
        int r = find_changes(cli->client, target, &intent, &diag), code;

        *ret_result = (RolloutResult){ 0 };
        if (r < 0)
                return cli_fail_because("Error updating the units", r, &diag);
        if (!leave_settled(&intent.changes))
                return EXIT_OK;
        intent_print(cli, &intent);

        policy.runs = RUNS_ARE_LEFT;
        /* The way back must not end at the version that has failed. */
        if (target.replaces > 0)
                policy.on_failure = FAILURE_STOPS_SERVICE;
        code = rollout_run(cli, &intent.changes, &intent.cluster, &policy, ret_result);
        rollout_result_done(ret_result);
        if (target.replaces > 0)
                mark_failed(cli->client, &intent.changes);
        return code;
}

/* --- the whole update --- */

/* A new secret can only have taken the place of podman's in containers. It is removed again. */
static int revert(const Cli *cli, const char *name, CurrentRecord current) {
        RolloutResult result;
        Diag diag = { 0 };
        int r = current.former > 0 ? secrets_revert(cli->client, name, current, &diag) : 0, code;

        if (r < 0)
                return cli_fail_because("The secret was not reverted", r, &diag);
        code = roll(cli, (Target){ name, .version = current.former, .replaces = current.version },
                    &result);
        if (current.former == 0 && (r = secrets_remove(cli->client, name, &diag)) < 0)
                return cli_fail_because("The secret was not removed again", r, &diag);

        (void)fflush(stdout);
        return cli_fail("A unit has failed with the new value, so the secret %s %s.%s", name,
                        current.former > 0 ? "has its former value again" : "was removed again",
                        code == EXIT_OK ? "" : " Not all units run as they did before.");
}

static int on_wait(void *userdata, Diag *diag) {
        (void)userdata;
        (void)diag;
        if (interrupt_is_pending())
                interrupt_release();
        return 0;
}

int secret_update(const Cli *cli, const char *name, const Buf *value) {
        _cleanup_(secret_entry_done) SecretEntry entry = { 0 };
        _cleanup_(strlist_done) StrList left = { 0 };
        RolloutResult result = { .has_asked = true };
        Diag diag = { 0 };
        int r = check_cluster(cli->client, name, &diag), code = EXIT_OK;

        if (r == 0)
                r = secrets_set(cli->client, name, value, cli->options.by, &entry, &diag);
        if (r < 0)
                return cli_fail_because("Error setting the secret", r, &diag);
        if (entry.is_unchanged)
                (void)printf("Secret %s has this value already\n", name);
        else
                (void)printf("Secret %s %s\n", name, entry.current.former ? "updated" : "created");
        (void)fflush(stdout);

        interrupt_catch("Not all units have the new value yet. The same command again continues.");
        client_set_on_wait(cli->client, on_wait, NULL);
        for (size_t i = 0; code == EXIT_OK && result.has_asked && i < ROUNDS_MAX; i++)
                code = roll(cli, (Target){ name, .version = entry.current.version, .left = &left },
                            &result);
        interrupt_release();
        if (code == EXIT_OK && left.n_items > 0)
                return cli_fail(
                        "The secret %s has the new value. %s%s left alone, being newer than the restored store: set the other secrets that 'fleetctl doctor' names, and then apply the folder.",
                        name, left.items[0], left.n_items > 1 ? " and others were" : " was");
        if (code == EXIT_OK)
                return code;
        /* Without a former version, an unchanged one may have been in use for long. */
        if (result.has_failed && !cli->options.no_revert &&
            (entry.current.former > 0 || !entry.is_unchanged))
                return revert(cli, name, entry.current);
        return cli_fail(
                "The secret %s has the new value, but not all units run with it. The same command again continues.",
                name);
}

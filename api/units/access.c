/* SPDX-License-Identifier: Apache-2.0 */

/* Access control for changes to units: which ones the role operate may make, and how they are logged.
 *
 * Content is code that runs as root, and so is an instance's name, which systemd puts into command
 * lines (%i, %I). Clients create an instance by sending a copy of its template. So content is allowed
 * only if it is exactly what the store has: for that unit or, if the unit is new, for its template.
 */

#include "api/api-private.h"
#include "api/units/write.h"
#include "lib/unit/unit-name.h"

int unit_write_find_template(UnitWrite *change) {
        free(TAKE(change->template));
        if (change->mod_revision != 0 || !unit_name_is_instance(change->asked.name))
                return 0;
        return unit_name_template(change->asked.name, &change->template);
}

static bool instance_is_plain(const char *name) {
        static const char plain[] =
                "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
        UnitNameParts parts;

        return unit_name_split(name, &parts) == 0 &&
               strspn(parts.instance, plain) == parts.instance_bytes;
}

const char *unit_write_beyond_operate(const UnitWrite *change, const Record *model) {
        if (change->asked.set)
                return "changing the set of";
        if (unit_rollout_is_asked(&change->asked))
                return "changing the content of";
        if (change->text.n_bytes == 0)
                return NULL;
        if (!model || model->is_bad || !streq(model->unit.file, change->hash))
                return change->mod_revision == 0 ? "submitting" : "changing the content of";
        /* During a rollout, sending the new content again gives it to all machines. */
        if (model->unit.rollout)
                return "changing the content of";
        if (change->template && !instance_is_plain(change->asked.name))
                return "using other than letters and digits in the instance";
        return NULL;
}

/* Logging */

typedef enum Action {
        ACTION_SUBMIT,
        ACTION_REPLACE,
        ACTION_START,
        ACTION_RESTART,
        ACTION_LOAD,
        ACTION_STOP,
        ACTION_UNLOAD,
        ACTION_SET,
        _ACTION_MAX,
} Action;

static const char *const action_names[_ACTION_MAX] = {
        [ACTION_SUBMIT] = "submit",   [ACTION_REPLACE] = "replace", [ACTION_START] = "start",
        [ACTION_RESTART] = "restart", [ACTION_LOAD] = "load",       [ACTION_STOP] = "stop",
        [ACTION_UNLOAD] = "unload",   [ACTION_SET] = "set",
};

static Action action_of(const UnitWrite *change) {
        if (*change->former || unit_rollout_is_asked(&change->asked))
                return ACTION_REPLACE;
        if (change->is_no_request && !change->asked.desired_state)
                return ACTION_SET;
        if (change->asked.restart)
                return ACTION_RESTART;
        if (change->record.desired == JOB_STATE_LAUNCHED)
                return ACTION_START;
        if (change->record.desired == JOB_STATE_LOADED)
                return change->was_launched ? ACTION_STOP : ACTION_LOAD;
        return change->status == 201 ? ACTION_SUBMIT : ACTION_UNLOAD;
}

const char *unit_write_action(const UnitWrite *change) {
        return action_names[action_of(change)];
}

void write_log(ApiCall *call) {
        const WriteCall *write = write_of(call);
        const char *units[LOG_UNITS_MAX];

        for (Action action = 0; action < _ACTION_MAX; action++) {
                LogSubject subject = { .action = action_names[action], .units = units };

                for (size_t i = 0; i < write->n_changes; i++) {
                        if (write->changes[i].sent_action == action_names[action])
                                units[subject.n_units++] = write->changes[i].asked.name;
                        if (subject.n_units == LOG_UNITS_MAX ||
                            (subject.n_units > 0 && i + 1 == write->n_changes)) {
                                api_call_log(call, subject, NULL);
                                subject.n_units = 0;
                        }
                }
        }
}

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
        if (change->asked.data_of.n_items > 0)
                return "giving the data of another unit to";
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

const char *unit_write_action(const UnitWrite *change) {
        if (change->former || unit_rollout_is_asked(&change->asked))
                return "replace";
        if (change->is_no_request && !change->asked.desired_state)
                return "set";
        if (change->asked.restart)
                return "restart";
        if (change->record.desired == JOB_STATE_LAUNCHED)
                return "start";
        if (change->record.desired == JOB_STATE_LOADED)
                return change->was_launched ? "stop" : "load";
        return change->status == 201 ? "submit" : "unload";
}

void write_log(ApiCall *call) {
        /* All results of unit_write_action(), in the order in which they are logged. */
        static const char actions[][8] = { "submit", "replace", "start",  "restart",
                                           "load",   "stop",    "unload", "set" };
        const WriteCall *write = write_of(call);
        const char *units[LOG_UNITS_MAX];

        for (size_t k = 0; k < ELEMENTSOF(actions); k++) {
                LogSubject subject = { .action = actions[k], .units = units };

                for (size_t i = 0; i < write->n_changes; i++) {
                        const SentUnit *sent = write->changes[i].sent;

                        if (sent && streq_optional(sent->action, subject.action))
                                units[subject.n_units++] = write->changes[i].asked.name;
                        if (subject.n_units == LOG_UNITS_MAX ||
                            (subject.n_units > 0 && i + 1 == write->n_changes)) {
                                api_call_log(call, subject, NULL);
                                subject.n_units = 0;
                        }
                }
        }
}

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* An update (lib/model/record/updates/update.h), for the process that owns it.
 *
 *     command:        plan -> update_begin() -+-> carry_out_*() -> update_end()
 *     resume-update:  update_load() ----------+
 *
 * An update that is too large is stored without its description, so only its command can finish it. If
 * the cluster refuses the record, too, the same functions run the update in this process alone. */

#include <stdio.h>

#include "fleetctl/release/release.h"
#include "fleetctl/units/found.h"

/* In place of an exit code: another update was changing the units while they were read. It has stopped
 * by now, so the command must plan again. */
enum { UPDATE_PLANS_AGAIN = -1 };

/* Set `cli` and `record.kind`, and zero the rest. */
typedef struct Update {
        Cli *cli;             /* borrowed */
        UpdateRecord record;  /* its `number` is 0 unless the update is stored */
        RolloutResult result; /* the result of the latest rollout */

        /* Private to this folder. */
        UpdateDescription description; /* as it is stored */
        ReleaseLog *release;           /* borrowed while a release is being recorded, or NULL */
        uint64_t written_us;
        bool has_stopped_other;
        bool was_joined;   /* another process owned the update before this one */
        bool is_under_way; /* update_watch() has been called */
        bool is_begun;     /* an earlier owner has changed units */
} Update;

/* --- update.c: owning an update. */

/* Call `once` until it returns an exit code, and then update_end(). */
[[nodiscard]] int update_run(Update *update, int (*once)(Update *update));

/* Store the intent as the update; call update_name_*() first. This stops earlier updates that overlap
 * with it, or joins an update of the same command. Returns EXIT_OK, UPDATE_PLANS_AGAIN, or EXIT_FAILED
 * after printing why. */
[[nodiscard]] int update_begin(Update *update, Intent *intent);

/* As update_begin(), for a secret that the services in `record.services` use. Returns 0, or a negative
 * errno with a message. */
[[nodiscard]] int update_begin_secret(Update *update, const char *name, Diag *diag);

/* Can the leader finish the update? */
static inline bool update_is_described(const UpdateRecord *record) {
        return record->number > 0 && (record->kind == UPDATE_DEPLOY || *record->description);
}

/* The policy for the command's flags and this update. */
RolloutPolicy update_policy(Update *update);

/* Call resume_adapt_changes() if the update has had another owner. */
void update_adapt_changes(Update *update, Changes *changes);

/* From now on, send heartbeats during waits, and let a signal pause the update or hand it to the
 * leader. `advice` tells the user how to finish it, and is copied. May be called again. */
void update_watch(Update *update, const char *advice);

/* Write the record, if it is stored. Returns as updates_put(). */
[[nodiscard]] int update_save(Update *update, Diag *diag);

/* Apply the event to the record, and report it to the cluster. Returns as update_save(). After an
 * error, the next write reports it again. */
[[nodiscard]] int update_tell(Update *update, UpdateEvent event, Diag *diag);

/* Begin or end sending heartbeats during all requests, not only during waits. Reading a large cluster
 * may take longer than the leader waits. */
void update_beat_while_reading(Update *update, bool beats);

/* The event with which the update ends, given its `result` and the exit code. */
UpdateEvent update_final_event(const Update *update, int code);

/* Call cli_fail_because(), and note the error as the update's result. */
[[nodiscard]] int update_fail(Update *update, const char *context, int error, const Diag *diag);

/* Must another owner finish the update? True if one has taken over, or the cluster does not answer. */
bool update_is_handed_over(const Update *update);

/* Record the outcome, and free everything. If another owner has continued the update, wait for its
 * outcome instead. Returns the exit code. */
[[nodiscard]] int update_end(Update *update, int code);

/* Wait until another owner has ended the update, and print its log meanwhile. Returns 0, or a negative
 * errno with a message. */
[[nodiscard]] int update_await(Update *update, Diag *diag);

/* Print a line with the prefix and update_append_status(). */
void update_print_status(FILE *stream, const char *prefix, const UpdateRecord *record);

/* Print how the update has ended. Returns the exit code. */
[[nodiscard]] int update_report(const Update *update);

/* --- others.c: the updates that a command meets. Errors are negative errnos with a message. */

/* Stop the running updates of this service for `command`, which is no update itself. Does nothing to
 * deployments, or if the user is no admin. */
[[nodiscard]] int update_stop_all(Client *client, const char *service, const char *command,
                                  Diag *diag);

/* Wait until no deployment is changing any of these services. Returns 1 if it had to wait. */
[[nodiscard]] int update_await_deployments(Client *client, const StrList *services, Diag *diag);

/* For a deployment: wait until the later updates that have interrupted it have ended. Likewise. */
[[nodiscard]] int update_await_later(Client *client, const UpdateRecord *own, Diag *diag);

/* Print a note on stderr for each update of `set` or `services` that is running, or that has failed
 * after its client was gone. `set` and `services` may be NULL. */
void update_note_all(Client *client, const char *set, const StrList *services);

/* --- description.c: what is stored of a command. Unless noted, these return 0, or a negative
 * errno with a message. */

/* Set `command`, `request` and `set` in the record: for an apply; for a rollback to `release`, or of
 * the units in `found` if that is not NULL; for a secret. */
void update_name_apply(Update *update, const Intent *intent);
void update_name_rollback(Update *update, uint64_t release, const Found *found);
void update_name_removal(Update *update, const char *set);
void update_name_secret(Update *update, const char *secret);

/* Upload the description of the intent or, if that is NULL, of the secret, and the attached files. Sets
 * their hashes in the record. Also returns -E2BIG, and -EPERM if the user is no admin. */
[[nodiscard]] int update_describe(Update *update, const Intent *intent, const char *secret,
                                  Diag *diag);

/* After update_begin(): replace the intent by the one that its stored description gives, so that the
 * first owner does just what a later one would. Returns EXIT_OK, or EXIT_FAILED after printing why. */
[[nodiscard]] int update_adopt_description(Update *update, Intent *intent);

/* Become the owner of an update that the leader has taken over in this term. Restores the command's
 * flags and, for an apply or a rollback, compares the stored description with the cluster. Also
 * returns -ECANCELED if the term has ended, and -E2BIG without a description. The caller calls
 * intent_done(). */
[[nodiscard]] int update_load(Update *update, uint32_t number, uint64_t term, Intent *ret_intent,
                              Diag *diag);

/* A second rollback of units would undo the first. So if an earlier run of the same command is
 * unfinished, or was finished by the leader, fill in the intent's folder and cluster from that run's
 * description. Otherwise returns -ENOENT. */
[[nodiscard]] int update_find_earlier(const Update *update, Intent *intent, Diag *diag);

/* --- carry-out.c, deploy.c and secret.c: the goals (goal.h). These print what happens, and
 * return the exit code. */

/* For the leader: carry out a deployment, or continue to take it back. */
[[nodiscard]] int carry_out_deployment(Update *update);

/* Carry out an apply or a rollback. */
[[nodiscard]] int carry_out_apply(Update *update, Intent *intent);
[[nodiscard]] int carry_out_rollback(Update *update, Intent *intent);

/* After a takeover: update the units that use the secret, or continue to revert them. */
[[nodiscard]] int carry_out_secret(Update *update, const char *name);

/* The whole `secret set` command: give a secret a value, and update the units that use it. */
[[nodiscard]] int secret_update(Cli *cli, const char *name, const Buf *value);

/* The whole `destroy --set` command: destroy the set's units, and delete its releases. */
[[nodiscard]] int set_remove(Cli *cli);

/* Correct a plan whose starts repeat no job (Unit.skips_jobs). */
void way_back_spare_jobs(const Changes *changes);

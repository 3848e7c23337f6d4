/* SPDX-License-Identifier: Apache-2.0 */

/* The daemon's part in judging the state on disk (judge.h).
 *
 * The daemon judges the store by the witness (machine/state/witness.h): a file with the last change
 * seen there. With etcd, a child process writes it. With the built-in store, each commit does, and the
 * child only syncs it. The keys need OpenSSL, so `fleet-admin check` judges those, at the start and
 * whenever a file has changed. */

#include <glob.h>
#include <stdio.h>
#include <sys/stat.h>

#include "agent/member/lease-file.h"
#include "fleetd/daemon-private.h"
#include "lib/base/text.h"
#include "lib/loop/periodic.h"

/* Least time between looks at the files; never wakes the loop. */
constexpr uint64_t POLL_US = 3 * US_PER_S;
constexpr uint64_t AGAIN_US = 10 * US_PER_S; /* interval of the checks while something is wrong */

typedef struct DiskState {
        Daemon *daemon;
        StateFacts facts;    /* what is known about the store */
        StateJudgement keys; /* the last verdict of `fleet-admin check` */
        StateVerdict logged;
        bool has_joined; /* caches daemon_has_joined(), which needs too much stack when idle */
        bool may_join;   /* this machine is no clone, or the store would notice */
        bool was_member; /* of this cluster, in an earlier run of the daemon since the boot */
        Periodic check;
        uint64_t stamp, polled_us; /* digest of the files' ctimes; time of the last poll */
        LoopTimer save;            /* set while the witness file is out of date or not synced */
        Child *saver;              /* owned; or NULL */
        uint64_t cluster;          /* as in Witness */
        int64_t saved_revision;
        char why[STATE_WHY_BYTES];
} DiskState;

/* ---- the witness: the file that records the last change seen in the store */

/* Identifies the cluster by the pin of its authority, which stays the same when the store moves. A
 * cluster that was set up by hand has no pin, so its URLs are used. */
static uint64_t digest_cluster(const Daemon *daemon) {
        const char *prefix = daemon->config->etcd_key_prefix;
        const StrList *names = daemon_servers(daemon);
        _cleanup_(strlist_done) StrList pin = { 0 };
        uint64_t digest = text_digest(0, prefix, strlen(prefix));

        if (daemon_has_joined(daemon->config) && state_read_lines(STATE_PIN, &pin, NULL) == 0)
                names = &pin;
        for (size_t i = 0; i < names->n_items; i++)
                digest = text_digest(digest, names->items[i], strlen(names->items[i]));
        return digest;
}

static int64_t current_revision(const Daemon *daemon) {
        return daemon->sqlite ? builtin_position(daemon->sqlite).revision
                              : registry_witness(daemon->registry).revision;
}

static void read_witness(DiskState *state) {
        state->facts.is_witness_damaged = witness_read(&state->facts.witness) == -EBADMSG;
}

/* Replacing the built-in store's witness would drop what the daemon has noted since the fork. */
static void saver_run(int, void *userdata) {
        const DiskState *state = userdata;

        if (state->daemon->sqlite)
                (void)witness_sync();
        else
                (void)witness_write(&state->facts.witness, NULL);
}

/* A failure leaves the previous witness on disk. That one detects less, but is still correct. */
static void saver_on_end(size_t, void *userdata) {
        DiskState *state = userdata;

        state->saver = child_free(state->saver);
}

/* Updates the witness in memory. Returns whether it can be saved. */
static bool take_witness(DiskState *state) {
        const Daemon *daemon = state->daemon;
        const RegistryWitness seen = registry_witness(daemon->registry);
        Witness *witness = &state->facts.witness;

        if (current_revision(daemon) == 0)
                return false;
        *witness = (Witness){ .cluster = state->cluster,
                              .epoch = registry_epoch(daemon->registry),
                              .file = daemon->sqlite ? builtin_position(daemon->sqlite).identity
                                                     : 0,
                              .base = seen.base,
                              .revision = current_revision(daemon),
                              .is_deletion = seen.is_deletion };
        (void)snprintf(witness->machine, sizeof(witness->machine), "%s", daemon->identity->machine);
        return snprintf(witness->key, sizeof(witness->key), "%s", daemon->sqlite ? "-" : seen.key) <
               (int)sizeof(witness->key);
}

/* Only a member knows all that a new witness needs. But the store also serves other machines while this
 * one joins or leaves, so a witness that exists advances in any case. */
void daemon_note_builtin(BuiltinPosition position, void *userdata) {
        const Daemon *daemon = userdata;
        Witness *witness = &daemon->state->facts.witness;
        const bool is_complete = !daemon->is_closing && daemon_is_available(daemon) &&
                                 take_witness(daemon->state);

        if (position.identity == 0 || witness->file != position.identity)
                return;
        witness->revision = position.revision;
        witness_publish(daemon->runtime->lock_fd, witness);
        /* A new witness of a store that a command has set aside would refuse the next store. */
        if (witness_advance(witness) < 0 && is_complete && !builtin_is_gone(daemon->sqlite))
                (void)witness_write(witness, NULL);
}

static void on_save(LoopTimer *timer) {
        DiskState *state = container_of(timer, DiskState, save);
        Daemon *daemon = state->daemon;

        if (state->saver || !daemon_is_available(daemon) ||
            state->saved_revision == current_revision(daemon))
                return;
        state->saved_revision = current_revision(daemon);
        if (!daemon->sqlite && !take_witness(state))
                return;
        /* The built-in store may have had no commit since this machine became a member. But if its
         * file was replaced, a restore may have removed the witness, which must then stay removed. */
        if (daemon->sqlite && !builtin_is_gone(daemon->sqlite))
                daemon_note_builtin(builtin_position(daemon->sqlite), daemon);
        (void)child_new(&state->saver, daemon->loop,
                        &(ChildWork){ saver_run, saver_on_end, state });
}

/* Moves the built-in store's position to the first line, since an older version may run next. */
static void close_witness(DiskState *state) {
        const BuiltinPosition position = builtin_position(state->daemon->sqlite);
        Witness witness;

        if (position.identity == 0)
                return;
        if (state->saved_revision != position.revision)
                daemon_note_builtin(position, state->daemon);
        if (witness_read(&witness) == 0 && witness.file == position.identity)
                (void)witness_write(&witness, NULL);
}

static bool has_failed_to_serve(const Daemon *daemon) {
        return daemon->sqlite && daemon->config->store_listen.n_items > 0 && !daemon->serve;
}

/* Looks for files: the folder alone proves nothing, as it may be a mount point or made in advance. */
static bool has_backups(void) {
        _cleanup_(freep) char *pattern = state_has(STATE_BACKUPS)
                                                 ? text_format("%s/*.backup",
                                                               state_path(STATE_BACKUPS).text)
                                                 : NULL;
        glob_t found;

        if (!pattern || glob(pattern, GLOB_NOSORT, NULL, &found) != 0)
                return false;
        globfree(&found);
        return true;
}

int daemon_check_builtin(BuiltinPosition position, void *userdata, Diag *diag) {
        DiskState *state = ((Daemon *)userdata)->state;
        const char *remedy;

        /* Other machines could not reach the store, so this one would take all their units. */
        if (has_failed_to_serve(state->daemon))
                return diag_set(diag, -ENODATA, "it stays closed until it can be served");
        /* Read it again: `fleetd store restore` may have removed it while this daemon waited. */
        read_witness(state);
        state->facts.has_builtin = true;
        state->facts.is_still_open = false;
        state->facts.has_backups = position.identity == 0 && has_backups();
        state->facts.has_joined_other = position.identity == 0 && state_has(STATE_JOIN_SETTINGS) &&
                                        !state_has(STATE_AUTHORITY);
        state->facts.file = position.identity;
        state->facts.revision = position.revision;
        remedy = state_explain(state_judge(&state->facts), state->why);
        if (remedy)
                return diag_set(diag, -ENODATA, "%s; %s", state->why, remedy);
        state->facts.has_builtin = false;
        return 0;
}

/* ---- the keys */

static uint64_t stamp_files(void) {
        uint64_t stamp = 0;
        struct stat st;

        for (StateFile file = STATE_RESTORE_PLAN; file < _STATE_FILE_MAX; file++)
                if (file != STATE_BACKUPS && file != STATE_HARDWARE &&
                    stat(state_path(file).text, &st) == 0)
                        stamp = text_digest(stamp, &st.st_ctim, sizeof(st.st_ctim));
        return stamp;
}

/* Should the check note on disk that this machine is a clone? Not on one with the authorities: the
 * cluster may depend on it, so it stays out for good only if it has reached its original directly. */
static bool is_found_clone(const Daemon *daemon) {
        return daemon->membership && membership_is_clone(daemon->membership) &&
               !daemon->state->was_member && !daemon_has_authority(daemon);
}

static int check_words(Periodic *periodic, StrList *words) {
        DiskState *state = container_of(periodic, DiskState, check);
        const char *address = daemon_address(state->daemon) ?: state->daemon->config->public_ip;
        int r = strlist_add(words, FLEET_ADMIN) ?: strlist_add(words, "check");

        state->stamp = stamp_files();
        if (r == 0 && is_found_clone(state->daemon))
                r = strlist_add(words, "--clone");
        return r ?: strlist_add(words, address);
}

/* The machine may have started its original's units from the schedule on disk. */
static void stay_out_as_clone(DiskState *state) {
        state->may_join = false;
        agent_leave_now(state->daemon->agent);
}

/* A clone's agent has given up its units, so only another run of the daemon can join. */
static void check_clone_again(DiskState *state, bool has_answer, StateVerdict verdict) {
        if (has_answer && verdict != VERDICT_OTHER_MACHINE)
                daemon_close(state->daemon, DAEMON_EXIT_AGAIN);
        else
                periodic_run_in(&state->check, AGAIN_US);
}

/* Is this known to be a clone with a new ID? Whatever gives it a key of its own restarts the daemon. */
static bool has_foreign_key(const DiskState *state) {
        return state->keys.verdict == VERDICT_OTHER_MACHINE ||
               state->facts.hardware == HARDWARE_OTHER_NEW_ID;
}

/* With no verdict, all but a clone join anyway: `fleetd join` blocks the check while it awaits that. */
static void check_on_end(Periodic *periodic, const PeriodicResult *result) {
        DiskState *state = container_of(periodic, DiskState, check);
        const bool has_answer = result->code == 0 && *result->output;
        char *rest = (char *)result->output;
        const StateVerdict verdict = has_answer ? (StateVerdict)strtoul(rest, &rest, 10)
                                                : VERDICT_SOUND;

        if (state_is_same_id(state->keys) && !state->daemon->membership) {
                check_clone_again(state, has_answer, verdict);
                return;
        }
        if (!has_answer && has_foreign_key(state)) {
                periodic_run_in(periodic, result->code == 0 ? US_PER_S : AGAIN_US);
                return;
        }
        state->keys.verdict = verdict;
        state->keys.file = (StateFile)(strtoul(rest, &rest, 10) % _STATE_FILE_MAX);
        state->keys.has_authority = strtoul(rest, NULL, 10);
        if (!has_answer || verdict != VERDICT_SOUND)
                periodic_run_in(periodic, result->code == 0 && !has_answer ? US_PER_S : AGAIN_US);
        if (has_answer && verdict == VERDICT_SOUND && *state->daemon->access.fault.message)
                daemon_renew_access(state->daemon); /* its files may have been repaired */
        /* New keys make a backup due. */
        if (has_answer && state_has(STATE_BACKUPS))
                daemon_check_backups(state->daemon);
        /* Restart in two cases. A clone that was detected only after it had begun to join must
         * stay out. A store whose keys have been repaired can now be served. */
        if ((state_is_same_id(state->keys) && state->daemon->membership) ||
            (has_answer && verdict == VERDICT_SOUND && has_failed_to_serve(state->daemon)))
                daemon_close(state->daemon, DAEMON_EXIT_AGAIN);
        else if (state_is_same_id(state->keys))
                stay_out_as_clone(state);
        if (state->may_join || verdict == VERDICT_OTHER_MACHINE)
                return;
        state->may_join = true;
        daemon_try_joining(state->daemon);
}

/* ---- for the other files */

int daemon_make_state(Daemon *daemon, bool has_builtin) {
        static const PeriodicKind kind = { check_words, check_on_end, .limit_s = 120 };
        DiskState *state = daemon->state = malloc(sizeof(*state));

        if (!state)
                return -ENOMEM;
        *state = (DiskState){ daemon,
                              .facts = { daemon->identity->machine,
                                         .epoch = daemon->backend.cluster.epoch },
                              .keys.verdict = VERDICT_SOUND,
                              .logged = VERDICT_SOUND,
                              .check = { daemon->loop, &kind },
                              .save.fn = on_save };
        read_witness(state);
        daemon_check_hardware(daemon, has_builtin, &state->facts);
        return 0;
}

/* Does restarting fleetd accept a store that lacks the last changes? It does for the admin's own etcd
 * after a restore, and for the survivor of several members. A boot never does. */
static bool accepts_on_restart(const Daemon *daemon) {
        return !config_names_fleet_store(daemon->config) || daemon->backend.cluster.n_members > 1;
}

static bool keeps_witness(const Daemon *daemon) {
        return daemon->sqlite || daemon->config->keep_schedule || daemon->state->has_joined;
}

int daemon_start_state(Daemon *daemon) {
        const EarlierRun run = lease_file_read(daemon->runtime->lease_path,
                                               daemon->identity->machine,
                                               registry_prefix(daemon->registry));
        DiskState *state = daemon->state;
        const Witness *witness = &state->facts.witness;
        const bool is_restart = (run.lease != 0 && !run.is_foreign) || run.was_set_back;

        state->cluster = digest_cluster(daemon);
        state->has_joined = daemon_has_joined(daemon->config);
        /* The lease may be of the machine's own store, from before `fleetd join`. */
        state->was_member = is_restart && witness->cluster == state->cluster;
        state->may_join = !state->has_joined ||
                          (!daemon_has_authority(daemon) && !state_has(STATE_CLONE) &&
                           (is_restart || state_has_witness(&state->facts)));
        daemon_check_state(daemon, true);
        if (!keeps_witness(daemon) && witness->revision > 0)
                (void)state_remove(STATE_WITNESS, NULL);
        if (!keeps_witness(daemon) || daemon->sqlite || witness->file != 0 ||
            witness->cluster != state->cluster || !state_has_witness(&state->facts) ||
            (is_restart && accepts_on_restart(daemon)))
                return 0;
        return registry_expect(daemon->registry,
                               &(RegistryWitness){ witness->base, witness->revision,
                                                   witness->is_deletion, witness->key });
}

static void poll_files(DiskState *state, bool is_urgent) {
        Daemon *daemon = state->daemon;

        if (daemon->sqlite && store_is_connected(daemon->store)) {
                state->facts.has_builtin = builtin_is_gone(daemon->sqlite);
                state->facts.is_still_open = true;
                state->facts.file = 0;
        }
        if (state->has_joined &&
            (is_urgent || stamp_files() != state->stamp || is_found_clone(daemon)))
                periodic_run_in(&state->check, 0);
}

void daemon_check_state(Daemon *daemon, bool is_urgent) {
        DiskState *state = daemon->state;
        const uint64_t now_us = loop_now_us(daemon->loop);
        const StateJudgement judgement = daemon_judge(daemon);

        if (daemon->is_closing)
                return;
        /* Save promptly with the built-in store, which writes to this disk anyway. With etcd save less
         * often, because the leader of a large cluster sees changes all the time. */
        if (keeps_witness(daemon) && daemon_is_available(daemon) && !timer_is_set(&state->save) &&
            state->saved_revision != current_revision(daemon))
                timer_set_in(daemon->loop, &state->save,
                             daemon->sqlite ? US_PER_S : daemon_ttl_us(daemon) / 5);
        if (is_urgent || now_us - state->polled_us >= POLL_US) {
                state->polled_us = now_us;
                poll_files(state, is_urgent);
        }
        /* The membership logs VERDICT_ETCD_LOST itself. */
        if (judgement.verdict != state->logged && judgement.verdict != VERDICT_SOUND &&
            judgement.verdict != VERDICT_ETCD_LOST) {
                const char *remedy = state_explain(judgement, state->why);

                log_line(LOG_ERR, "This machine needs attention: %s; %s", state->why, remedy);
        }
        daemon->status.is_outdated |= judgement.verdict != state->logged;
        state->logged = judgement.verdict;
}

StateJudgement daemon_judge(const Daemon *daemon) {
        StateFacts *facts = &daemon->state->facts;
        const bool is_set_back = daemon->membership && membership_is_set_back(daemon->membership) &&
                                 store_is_connected(daemon->store);
        StateJudgement store;

        facts->is_revoked = daemon->is_removed && daemon->renewal;
        facts->is_store_behind = is_set_back;
        facts->is_store_replaced = is_set_back && registry_store_epoch(daemon->registry) <
                                                          registry_epoch(daemon->registry);
        facts->accepts_on_restart = is_set_back && !daemon->sqlite && accepts_on_restart(daemon);
        store = state_judge(facts);
        if (daemon->hardware.has_changed)
                return store; /* the remedies for the keys are refused until this is settled */
        return store.verdict < daemon->state->keys.verdict ? store : daemon->state->keys;
}

ApiObstacle daemon_explain(const Daemon *daemon, bool only_obstacles) {
        const StateJudgement judgement = daemon_judge(daemon);
        const char *remedy = state_explain(judgement, daemon->state->why);
        const bool is_harmless = judgement.verdict >= VERDICT_SECRETS_KEY_DAMAGED ||
                                 (judgement.verdict == VERDICT_SHARED_KEY &&
                                  store_is_connected(daemon->store));

        if (!remedy || (only_obstacles && is_harmless))
                return (ApiObstacle){ 0 };
        return (ApiObstacle){ daemon->state->why, remedy };
}

bool daemon_may_join(const Daemon *daemon) {
        return daemon->state->may_join && !daemon->hardware.has_changed;
}

void daemon_stop_state(Daemon *daemon) {
        DiskState *state = daemon->state;

        periodic_stop(&state->check);
        timer_clear(&state->save);
        state->saver = child_free(state->saver);
        if (daemon->sqlite)
                close_witness(state);
}

/* SPDX-License-Identifier: Apache-2.0 */

/* The runs of restic that take a lock in the repository.
 *
 * restic renews its lock every 5 minutes. `restic unlock` removes one that is 30 minutes old, or that
 * has its own host name and a process which does not exist. Machines can share a host name, so each job
 * gives restic one of its own. It can then only remove the expired locks, and its own. */

#include <sched.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/base/retry.h"
#include "programs/transfer/repository/restic.h"

enum {
        LOOK_AGE_S = 10 * 60,
        LOOK_PAUSE_S = 60,
        TRUSTED_AGE_S = 25 * 60, /* the rest is for clocks that differ */
        PAUSE_FIRST_MS = 2000,
        PAUSE_MAX_MS = 60 * 1000,
        NOTABLE_WAIT_MS = 5000,
        TICK_MS = 100,
};

/* One attempt. The times are by the wall clock, which alone counts while a machine is suspended. */
typedef struct Holder {
        const Restic *restic;
        const Run *run;
        uint64_t renewed_s; /* the lock is known to be this new */
        uint64_t looked_s;
        int cache;
} Holder;

static Path owner_name(const Job *job) {
        return path_of("%.40s-%s", job->identity.hostname ?: "fleet", job->id);
}

static int take_owner_name(const Job *job, Diag *diag) {
        const Path name = owner_name(job);

        if (unshare(CLONE_NEWUTS) < 0 || sethostname(name.text, strlen(name.text)) < 0)
                return fail_errno(diag, "give restic the host name", name.text);
        return 0;
}

/* No other restic of this job runs. restic looks for a lock's process by sending it SIGHUP, and after a
 * reboot that number may be a database's. So it gets to see no processes. */
static void remove_stale(const Restic *restic) {
        _cleanup_(run_done) Run run = { .environment = restic->environment };
        Diag diag = { 0 };

        words_add(&run.words, "unshare", "--pid", "--kill-child", "restic", "unlock", "--no-cache",
                  NULL);
        if (restic_ask(restic, &run, &diag) < 0)
                (void)fprintf(stderr, "Cannot remove stale locks: %s\n", diag.message);
}

void locks_tidy(Job *job) {
        _cleanup_(restic_close) Restic restic = { 0 };

        if (restic_begin(&restic, job, &(Diag){ 0 }) == 0 && take_owner_name(job, NULL) == 0)
                remove_stale(&restic);
}

/* Holding. restic 0.14 continues silently when its renewals hang, while a prune elsewhere may
 * remove its lock and then its uploads. */

/* The time of this job's newest lock; 0 if none can be read. */
static uint64_t find_renewal(const Restic *restic) {
        _cleanup_(strlist_done) StrList ids = { 0 };
        uint64_t newest_s = 0;

        (void)restic_list(restic, "locks", &ids, &(Diag){ 0 });
        FOREACH_IN_ARRAY (char *, id, ids.items, ids.n_items) {
                _cleanup_(run_done) Run run = restic_command(restic, "cat");
                json_auto_t *lock = NULL;

                words_add(&run.words, "--no-lock", "lock", *id, NULL);
                if (restic_ask(restic, &run, &(Diag){ 0 }) == 0)
                        lock = json_loads(run.output, 0, NULL);
                if (streq_optional(json_string_value(json_object_get(lock, "hostname")),
                                   owner_name(restic->job).text))
                        newest_s = MAX(newest_s, restic_time_of(lock));
        }
        return newest_s;
}

static int check_trusted(const Holder *holder, Diag *diag) {
        if (env_system_wall_s() <= holder->renewed_s + TRUSTED_AGE_S)
                return 0;
        return diag_set(
                diag, -ENOLCK,
                "restic may have lost its lock, which it has not renewed for %d minutes; check the connection to the repository, and try again",
                TRUSTED_AGE_S / 60);
}

static int hold(void *userdata, Diag *diag) {
        const uint64_t now_s = env_system_wall_s();
        Holder *holder = userdata;
        int r;

        /* A dump may take long to begin. */
        if (holder->run->pid == 0)
                holder->renewed_s = now_s;
        if (now_s > holder->renewed_s + LOOK_AGE_S && now_s > holder->looked_s + LOOK_PAUSE_S) {
                const uint64_t renewed_s = find_renewal(holder->restic);

                /* A renewal that comes too late does not undo what others have done meanwhile. */
                if (check_trusted(holder, NULL) == 0)
                        holder->renewed_s = MAX(holder->renewed_s, renewed_s);
                holder->looked_s = now_s;
        }
        r = check_trusted(holder, diag) ?: job_tick(holder->restic->job, diag);
        if (r == 0 && holder->cache >= 0 && !cache_has_room())
                return diag_set(diag, -EDQUOT, "the disk has no room for restic's cache");
        return r;
}

static int explain(const Restic *restic, Run *run, int result, Diag *diag) {
        const int r = restic_explain(restic, run, result, diag);

        return r == -ECHILD && run->status == RESTIC_LOCKED ? -EBUSY : r;
}

/* Takes a shared lock for a moment. */
static int probe(const Restic *restic, Diag *diag) {
        _cleanup_(run_done) Run run = restic_command(restic, "cat");
        int r;

        words_add(&run.words, "config", NULL);
        r = restic_ask(restic, &run, diag);
        return r == -ECHILD && run.status == RESTIC_LOCKED ? -EBUSY : r;
}

/* After a power cut, files in the cache may be damaged, and restic 0.14 keeps failing at them. */
static bool blames_cache(int result) {
        return result == -ECHILD || result == -EDQUOT;
}

static int try_once(const Restic *restic, const Run *wanted, ResticAttempt attempt, bool uses_cache,
                    char **ret_output, Diag *diag) {
        _cleanup_(run_done) Run run = { .environment = restic->environment, .tick = hold };
        Holder holder = { restic, &run, env_system_wall_s(),
                          .cache = uses_cache ? cache_open() : -1 };
        /* An attempt of the caller's is too costly for finding out whether the way is free. */
        int r = attempt ? probe(restic, diag) : 0;

        run.userdata = &holder;
        need(strlist_copy(&wanted->words, &run.words));
        if (holder.cache >= 0) {
                strlist_remove(&run.words, "--no-cache");
                words_add(&run.words, cache_flag, NULL);
        }
        if (r == 0)
                r = explain(restic, &run,
                            attempt ? attempt(restic->job, &run, diag) : run_program(&run, diag),
                            diag);
        r = r ?: check_trusted(&holder, diag);
        cache_close(holder.cache, blames_cache(r));
        if (r == 0)
                *ret_output = TAKE(run.output);
        return r;
}

/* Waiting */

/* The pause is random, since two machines that lock at the same moment both give way. Meanwhile the
 * record says that a restore or move may take this job's place. */
static int give_way(Job *job, uint64_t waited_ms, Diag *diag) {
        const uint64_t pause_ms = env_random_below(
                env_system(), MIN(PAUSE_FIRST_MS + waited_ms / 10, PAUSE_MAX_MS));
        const Retry retry = retry_for(pause_ms * US_PER_MS, TICK_MS);
        int r = 0;

        if (!job->news.is_waiting && waited_ms >= NOTABLE_WAIT_MS) {
                job->news.is_waiting = true;
                (void)job_report(job, TRANSFER_TAKEN, &(Diag){ 0 });
        }
        while (r == 0 && retry_pause(&retry))
                r = job_tick(job, diag);
        return r;
}

int locks_run(const Restic *restic, Run *run, ResticAttempt attempt, uint64_t wait_s, Diag *diag) {
        const uint64_t begin_us = env_system_us();
        bool uses_cache = true;
        int r = take_owner_name(restic->job, diag);

        while (r == 0) {
                uint64_t waited_ms;

                r = try_once(restic, run, attempt, uses_cache, &run->output, diag);
                if (r == 0)
                        break;
                remove_stale(restic);
                waited_ms = (env_system_us() - begin_us) / US_PER_MS;
                if (r == -EBUSY && waited_ms < wait_s * 1000)
                        r = give_way(restic->job, waited_ms, diag);
                else if (uses_cache && blames_cache(r)) {
                        uses_cache = false;
                        r = 0;
                }
        }
        return r;
}

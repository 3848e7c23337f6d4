/* SPDX-License-Identifier: Apache-2.0 */

/* Follows exactly the names that have a file in the resolver's directory. That directory belongs to a
 * program that reads untrusted input, so only the names of its files are read. */

#include <sys/stat.h>
#include <unistd.h>

#include "fleetd/answers/private.h"
#include "lib/base/log.h"
#include "lib/base/system/ip-route.h"
#include "lib/base/text.h"

constexpr uint64_t RETRY_US = US_PER_S;
constexpr uint64_t SWEEP_US = 500 * US_PER_MS;
constexpr uint64_t ROUTES_US = US_PER_S;

void answers_work_at(Answers *answers, uint64_t at_us) {
        if (at_us != UINT64_MAX &&
            (!timer_is_set(&answers->work) || at_us < answers->work.deadline_us))
                timer_set_at(answers->loop, &answers->work, at_us);
}

void answers_retry(Answers *answers) {
        answers_work_at(answers, loop_now_us(answers->loop) + RETRY_US);
}

static void want(const char *key, void *userdata) {
        Answers *answers = userdata;

        if (hash_map_get(&answers->names, key))
                return;
        /* If the table is full, the resolver has just removed a name. Read its directory again. */
        if (answers->names.n_nodes >= ANSWER_NAMES_MAX + answers->n_networks ||
            name_add(answers, key) < 0)
                answers->is_unsure = true;
}

static void want_network(const char *key, void *userdata) {
        Answers *answers = userdata;

        if (answer_key_is_network(key) && !hash_map_get(&answers->names, key) &&
            name_add(answers, key) < 0)
                answers->is_unsure = true;
}

static bool is_asked_for(const Answers *answers, const char *key) {
        _cleanup_(freep) char *path = text_format("%s/%s", answers->options.asked_directory, key);
        struct stat status;

        return !path || lstat(path, &status) == 0;
}

/* A file has changed in the resolver's directory. A name is not dropped at once, as all files vanish
 * when the resolver exits, but only if its file is still missing later while the directory exists. */
static void on_asked(DirectoryWatch *watch, const char *key) {
        Answers *answers = container_of(watch, Answers, asked);
        const bool is_new = key && answer_key_is_valid(key) && is_asked_for(answers, key);

        if (is_new && answers->names.n_nodes < ANSWER_NAMES_MAX + answers->n_networks) {
                want(key, answers);
                answers_work_at(answers, 0);
        } else if (is_new)
                answers_resume(answers);
        else if (!timer_is_set(&answers->sweep))
                timer_set_in(answers->loop, &answers->sweep, SWEEP_US);
}

static void on_sweep(LoopTimer *timer) {
        answers_resume(container_of(timer, Answers, sweep));
}

/* Networks do not end with the resolver: their containers rely on addresses that they have resolved. */
static void read_networks(Answers *answers) {
        if (!answers->is_store_away)
                FOREACH_IN_MAP_SAFE (Name, name, &answers->names, node)
                        if (name->is_network && !spans_are_asked_for(answers, name->key))
                                name_free(name, true);
        if (answers->options.spans_directory)
                (void)answer_each_file(answers->options.spans_directory, want_network, answers);
}

static void read_asked(Answers *answers) {
        const char *directory = answers->options.asked_directory;
        const int r = directory_watch_start(&answers->asked, answers->loop, directory, on_asked);

        if (r == -ENOENT) {
                answers->is_unsure = false;
                answers->ended_us = answers->ended_us ?: loop_now_us(answers->loop);
                read_networks(answers);
                return;
        }

        /* Without a watch, the directory is read at every retry. */
        answers->is_unsure = r < 0;
        answers->ended_us = 0;
        /* Drop no names while the store is away (they could not be read again), or before the resolver
         * has asked for the names of its previous run. */
        if (!answers->is_store_away && is_asked_for(answers, ANSWER_READY_FILE))
                FOREACH_IN_MAP_SAFE (Name, name, &answers->names, node)
                        if (!name->is_network && !is_asked_for(answers, name->key))
                                name_free(name, true);
        if (answer_each_file(directory, want, answers) < 0)
                answers->is_unsure = true;
        read_networks(answers);
}

/* Returns true if the answers were freed. */
static bool end_if_unneeded(Answers *answers) {
        const uint64_t end_us = answers->ended_us + ANSWERS_LINGER_US;

        if (answers->ended_us == 0 || answers->n_networks > 0 ||
            (answers->is_store_away && answers->names.n_nodes > 0))
                return false;
        if (loop_now_us(answers->loop) < end_us) {
                answers_work_at(answers, end_us);
                return false;
        }

        /* A resolver may have started whose SIGURG has not arrived yet. */
        read_asked(answers);
        if (answers->ended_us == 0 || answers->n_networks > 0)
                return false;
        FOREACH_IN_MAP_SAFE (Name, name, &answers->names, node)
                name_free(name, true);
        (void)rmdir(answers->options.answers_directory);
        answers->options.on_unneeded(answers->options.userdata);
        return true;
}

/* A bridge comes and goes with its containers. The endpoints that it may hide are then listed again. */
static void follow_routes(Answers *answers) {
        const uint64_t now_us = loop_now_us(answers->loop), former = answers->routes_digest;

        if (former != 0 && now_us >= answers->routes_due_us) {
                answers->routes_due_us = now_us + ROUTES_US;
                answers->routes_digest = 0;
                FOREACH_IN_MAP (Name, name, &answers->names, node) {
                        if (!name->depends_on_routes)
                                continue;
                        answers->routes_digest = answers->routes_digest ?: ip_route_digest();
                        if (answers->routes_digest != former)
                                registry_follow_stop(&name->follow); /* name_follow() starts over */
                }
        }
        if (answers->routes_digest != 0)
                answers_work_at(answers, answers->routes_due_us);
}

static void on_work(LoopTimer *timer) {
        Answers *answers = container_of(timer, Answers, work);
        int error;

        if (answers->is_unsure)
                read_asked(answers);
        if (end_if_unneeded(answers))
                return;

        inquiries_work(answers);
        hosts_work(answers);
        follow_routes(answers);
        error = spans_follow(answers);
        FOREACH_IN_MAP (Name, name, &answers->names, node) {
                error = name_follow(name) ?: error;
                error = name_publish(name) ?: error;
        }

        if (error < 0 && error != answers->error)
                log_line(LOG_WARNING, "Cannot update the answers for DNS in %s: %s. Still trying",
                         answers->options.answers_directory, strerror(-error));
        answers->error = error;
        if (error < 0 || answers->is_unsure)
                answers_retry(answers);
}

bool answers_are_needed(const AnswersOptions *options) {
        return access(options->asked_directory, F_OK) == 0 ||
               access(options->answers_directory, F_OK) == 0;
}

void answers_resume(Answers *answers) {
        answers->is_unsure = true;
        answers_work_at(answers, 0);
}

void answers_review(Answers *answers) {
        answers_work_at(answers, 0);
}

void answers_set_store(Answers *answers, bool is_available, uint64_t ttl_us) {
        if (is_available && answers->is_store_away) {
                answers->back_us = loop_now_us(answers->loop);
                answers->is_unsure = true;
        }
        answers->is_store_away = !is_available;
        answers->ttl_us = ttl_us;
        answers_work_at(answers, 0);
}

int answers_new(Answers **ret_answers, const AnswersOptions *options) {
        Loop *loop = registry_loop(options->registry);
        const uint64_t seed = env_random_below(loop_env(loop), UINT64_MAX);
        Answers *answers = calloc(1, sizeof(*answers));

        if (!answers)
                return -ENOMEM;
        *answers = (Answers){ .options = *options,
                              .loop = loop,
                              .names = hash_map_make(seed),
                              .inquiries = hash_map_make(seed),
                              .work.fn = on_work,
                              .sweep.fn = on_sweep };
        (void)answer_each_file(options->answers_directory, want, answers);
        answers_resume(answers);
        *ret_answers = answers;
        return 0;
}

Answers *answers_free(Answers *answers) {
        if (!answers)
                return NULL;

        FOREACH_IN_MAP_SAFE (Name, name, &answers->names, node)
                name_free(name, false);
        hash_map_done(&answers->names);
        inquiries_done(answers);
        registry_follow_stop(&answers->scan.follow);
        registry_follow_stop(&answers->spans);
        directory_watch_stop(&answers->asked);
        timer_clear(&answers->work);
        timer_clear(&answers->sweep);
        free(answers);
        return NULL;
}

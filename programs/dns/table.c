/* SPDX-License-Identifier: Apache-2.0 */

/* An answer is replaced only by a newer one. It stays if its file is missing or unreadable. */

#include "programs/dns/table.h"

#include <fcntl.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/log.h"
#include "lib/base/system/file.h"

constexpr uint64_t REWATCH_US = US_PER_S;

static TableName *find(const Table *table, const char *key) {
        return container_of_optional(hash_map_get(&table->names, key), TableName, node);
}

static uint64_t idle_ms(const Table *table, const TableName *name) {
        return (loop_now_us(table->loop) - name->used_us) / US_PER_MS;
}

static void name_free(Table *table, TableName *name) {
        hash_map_remove(&table->names, &name->node);
        answer_done(&name->answer);
        free(name);
}

static void forget(Table *table, TableName *name) {
        char path[PATH_MAX];

        (void)path_format(path, "%s/%s", table->asked_directory, name->key);
        (void)unlink(path);
        name_free(table, name);
}

/* Reads the name's answer from its file. Returns true if the name had no answer before. */
static bool load(Table *table, TableName *name) {
        const bool is_first = !name->answer.text;
        char path[PATH_MAX], *text;
        Answer answer;

        (void)path_format(path, "%s/%s", table->answers_directory, name->key);
        if (file_read(path, ANSWER_FILE_MAX_BYTES, &text, NULL) < 0 ||
            answer_parse(text, &answer) < 0)
                return false;
        answer_done(&name->answer);
        name->answer = answer;
        return is_first;
}

static void on_expiry(LoopTimer *timer) {
        Table *table = container_of(timer, Table, expiry);

        FOREACH_IN_MAP_SAFE (TableName, name, &table->names, node)
                if (name->answer.n_endpoints == 0 && idle_ms(table, name) >= TABLE_EMPTY_EXPIRES_MS)
                        forget(table, name);
        if (table->names.n_nodes > 0)
                timer_set_in(table->loop, timer, (uint64_t)TABLE_EMPTY_EXPIRES_MS * US_PER_MS);
}

static bool make_room(Table *table) {
        TableName *oldest_empty = NULL, *oldest_used = NULL, *victim;
        size_t n_empty = 0;

        FOREACH_IN_MAP (TableName, name, &table->names, node) {
                TableName **oldest = name->answer.n_endpoints > 0 ? &oldest_used : &oldest_empty;

                n_empty += name->answer.n_endpoints == 0;
                if (!*oldest || name->used_us < (*oldest)->used_us)
                        *oldest = name;
        }
        if (n_empty < TABLE_EMPTY_MAX && table->names.n_nodes < ANSWER_NAMES_MAX)
                return true;

        victim = oldest_empty ?: oldest_used;
        if (idle_ms(table, victim) < (oldest_empty ? TABLE_EMPTY_YIELDS_MS : TABLE_USED_YIELDS_MS))
                return false;
        forget(table, victim);
        return true;
}

static bool make_file(const Table *table, const char *file) {
        char path[PATH_MAX];
        int fd;

        (void)path_format(path, "%s/%s", table->asked_directory, file);
        fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0644);
        return fd >= 0 && close(fd) == 0;
}

static TableName *add(Table *table, const char *key) {
        TableName *name = hash_map_put_new(&table->names, key, offsetof(TableName, key));

        if (!name)
                return NULL;
        if (!make_file(table, key)) {
                name_free(table, name);
                return NULL;
        }

        name->used_us = loop_now_us(table->loop);
        (void)load(table, name);
        if (!timer_is_set(&table->expiry))
                timer_set_in(table->loop, &table->expiry,
                             (uint64_t)TABLE_EMPTY_EXPIRES_MS * US_PER_MS);
        return name;
}

static void warn_no_room(Table *table, const char *key) {
        unsigned n_dropped;

        if (!rate_limit_pass(&table->warnings, 1, loop_now_us(table->loop), &n_dropped))
                return;
        log_line(
                LOG_WARNING,
                "No room for %s." ENDPOINT_DOMAIN
                ": this machine follows %zu names, of at most %d, or %d without endpoints. Look in %s for names that a program asks for by mistake",
                key, table->names.n_nodes, ANSWER_NAMES_MAX, TABLE_EMPTY_MAX,
                table->asked_directory);
}

TableName *table_use(Table *table, const char *key) {
        TableName *name = find(table, key);

        if (!name && make_room(table))
                name = add(table, key);
        if (name)
                name->used_us = loop_now_us(table->loop);
        else
                warn_no_room(table, key);
        return name;
}

static void on_file(DirectoryWatch *watch, const char *key);

static void watch_answers(Table *table) {
        if (directory_watch_start(&table->watch, table->loop, table->answers_directory, on_file) <
            0)
                timer_set_in(table->loop, &table->rewatch, REWATCH_US);
        FOREACH_IN_MAP (TableName, name, &table->names, node)
                if (load(table, name))
                        table->on_answer(table, name);
}

static void on_file(DirectoryWatch *watch, const char *key) {
        Table *table = container_of(watch, Table, watch);
        TableName *name = key ? find(table, key) : NULL;

        if (!key)
                watch_answers(table);
        else if (name && load(table, name))
                table->on_answer(table, name);
}

static void on_rewatch(LoopTimer *timer) {
        watch_answers(container_of(timer, Table, rewatch));
}

static void take_over(const char *key, void *userdata) {
        Table *table = userdata;

        if (!answer_key_is_network(key) && !find(table, key) &&
            table->names.n_nodes < ANSWER_NAMES_MAX)
                (void)add(table, key);
}

void table_start(Table *table) {
        table->names = hash_map_make(env_random_below(loop_env(table->loop), UINT64_MAX));
        table->expiry.fn = on_expiry;
        table->rewatch.fn = on_rewatch;
        watch_answers(table);
        (void)answer_each_file(table->asked_directory, take_over, table);
        (void)answer_each_file(table->answers_directory, take_over, table);
        (void)make_file(table, ANSWER_READY_FILE);
}

void table_done(Table *table) {
        directory_watch_stop(&table->watch);
        timer_clear(&table->expiry);
        timer_clear(&table->rewatch);
        FOREACH_IN_MAP_SAFE (TableName, name, &table->names, node)
                name_free(table, name);
        hash_map_done(&table->names);
}

/* SPDX-License-Identifier: Apache-2.0 */

/* The tables here avoid pointers, whose relocation would cost every daemon private memory. */

#include "lib/model/facts.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/model/json/fields.h"

static const struct {
        char word[16], phrase[40];
} results[_UNIT_RESULT_MAX] = {
        [UNIT_RESULT_SUCCESS] = { "success" },
        [UNIT_RESULT_EXIT_CODE] = { "exit-code", "failed in one of its commands" },
        [UNIT_RESULT_SIGNAL] = { "signal", "had one of its commands killed" },
        [UNIT_RESULT_CORE_DUMP] = { "core-dump", "dumped core in one of its commands" },
        [UNIT_RESULT_OOM_KILL] = { "oom-kill", "was killed by the OOM killer" },
        [UNIT_RESULT_WATCHDOG] = { "watchdog", "was killed by its watchdog" },
        [UNIT_RESULT_TIMEOUT] = { "timeout", "timed out" },
        [UNIT_RESULT_START_LIMIT_HIT] = { "start-limit-hit", "hit its start limit" },
        [UNIT_RESULT_RESOURCES] = { "resources", "lacked a file or resource to start" },
        [UNIT_RESULT_PROTOCOL] = { "protocol", "did not start as its Type= requires" },
        [UNIT_RESULT_HEALTH_CHECK] = { "health-check", "failed its health check" },
        [UNIT_RESULT_OTHER] = { "other", "failed" },
};

const char *unit_result_to_string(UnitResult result) {
        return results[result].word;
}

UnitResult unit_result_from_string(const char *word) {
        UnitResult result = UNIT_RESULT_NONE;

        while (word && result < UNIT_RESULT_OTHER && !streq(word, results[result].word))
                result++;
        return result;
}

/* Words */

const char *span_format(uint64_t span_ms, char text[static SPAN_TEXT_BYTES]) {
        static const struct {
                uint32_t ms;
                char name[8];
        } units[] = {
                { 86400000, "days" }, { 3600000, "h" }, { 60000, "min" }, { 1000, "s" }, { 1, "ms" }
        };
        size_t i = 0;

        /* Use seconds from 1 s on: a time that was measured in seconds must not read "1000 ms". */
        while (i < ELEMENTSOF(units) - 1 && span_ms / units[i].ms < (units[i].ms > 1000 ? 2U : 1U))
                i++;
        (void)snprintf(text, SPAN_TEXT_BYTES, "%" PRIu64 " %s", span_ms / units[i].ms,
                       units[i].name);
        return text;
}

/* Does the exit status or signal of the main process explain more than `result`? This can be so even
 * for a success: systemd counts SIGTERM, a few other signals and SuccessExitStatus= as one. */
static bool is_explained_by_process(const UnitFacts *facts) {
        return (facts->exit_status > 0 || facts->signal > 0) &&
               (facts->result == UNIT_RESULT_EXIT_CODE || facts->result == UNIT_RESULT_SIGNAL ||
                facts->result == UNIT_RESULT_CORE_DUMP ||
                facts->result == UNIT_RESULT_START_LIMIT_HIT ||
                (facts->result == UNIT_RESULT_SUCCESS && facts->n_restarts > 0));
}

static void print_cause(const UnitFacts *facts, char *text, size_t n_bytes) {
        const char *name = sigabbrev_np((int)(facts->signal & 0xff));

        if (!is_explained_by_process(facts))
                (void)snprintf(text, n_bytes, "%s", results[facts->result].phrase);
        else if (facts->signal == 0)
                (void)snprintf(text, n_bytes, "exited with status %" PRIu32, facts->exit_status);
        else
                (void)snprintf(text, n_bytes, "was killed by signal %" PRIu32 "%s%s%s",
                               facts->signal, name ? "/" : "", name ?: "",
                               facts->result == UNIT_RESULT_CORE_DUMP ? " and dumped core" : "");
}

static void print_restarts(const UnitFacts *facts, char *text, size_t n_bytes) {
        const bool has_span = facts->restarts_since_s > 0 &&
                              facts->ended_s >= facts->restarts_since_s;
        const uint64_t span_s = has_span ? facts->ended_s - facts->restarts_since_s : 0;
        char span[SPAN_TEXT_BYTES];

        if (facts->n_restarts == 1)
                (void)snprintf(text, n_bytes, "restarted once");
        else if (has_span)
                (void)snprintf(text, n_bytes, "restarted %" PRIu32 " times in %s",
                               facts->n_restarts, span_format((span_s ?: 1) * 1000, span));
        else
                (void)snprintf(text, n_bytes, "restarted %" PRIu32 " times", facts->n_restarts);
}

static void append(char text[static UNIT_FACTS_TEXT_BYTES], const char *more) {
        const size_t n = strlen(text);

        (void)snprintf(text + n, UNIT_FACTS_TEXT_BYTES - n, "%s", more);
}

const char *unit_facts_describe(const UnitFacts *facts, char text[static UNIT_FACTS_TEXT_BYTES]) {
        print_cause(facts, text, UNIT_FACTS_TEXT_BYTES);
        if (facts->n_restarts > 0) {
                if (*text)
                        append(text, ", ");
                else if (facts->result == UNIT_RESULT_SUCCESS)
                        append(text, "exited with status 0, ");
                else
                        append(text, "was ");
                print_restarts(facts, strchr(text, '\0'), UNIT_FACTS_TEXT_BYTES - strlen(text));
        }
        if (facts->result == UNIT_RESULT_START_LIMIT_HIT && is_explained_by_process(facts))
                append(text, ", then hit its start limit");
        return text;
}

/* JSON: the facts are written directly into the enclosing object, not as a nested one. */

static const Field numbers[] = {
        { "ended", MEMBER(UnitFacts, ended_s) },
        { "exitStatus", MEMBER(UnitFacts, exit_status) },
        { "lastRun", MEMBER(UnitFacts, last_run_s) },
        { "nextRun", MEMBER(UnitFacts, next_run_s) },
        { "pullMs", MEMBER(UnitFacts, pull_ms) },
        { "restarts", MEMBER(UnitFacts, n_restarts) },
        { "restartsSince", MEMBER(UnitFacts, restarts_since_s) },
        { "runMs", MEMBER(UnitFacts, run_ms) },
        { "signal", MEMBER(UnitFacts, signal) },
        { "since", MEMBER(UnitFacts, since_s) },
};

static int facts_read(const json_t *object, const char *, void *value, Diag *diag) {
        const char *word;
        UnitFacts *facts = value;
        bool is_unprepared = false;
        int r = json_in_get_string(object, "result", &word, diag);

        r = r ?: json_in_get_bool(object, "unprepared", &is_unprepared, diag);
        facts->is_unprepared = is_unprepared;
        facts->result = unit_result_from_string(word);
        for (size_t i = 0; r == 0 && i < ELEMENTSOF(numbers); i++)
                r = field_read(&numbers[i], NULL, object, facts, diag);
        return r;
}

static void facts_write(JsonOut *out, const char *, const void *value) {
        const UnitFacts *facts = value;

        json_out_string(out, "result", unit_result_to_string(facts->result));
        for (size_t i = 0; i < ELEMENTSOF(numbers); i++)
                field_write(&numbers[i], NULL, facts, out);
        json_out_true(out, "unprepared", facts->is_unprepared);
}

static bool facts_equal(const void *a, const void *b) {
        return memcmp(a, b, sizeof(UnitFacts)) == 0;
}

const FieldOps unit_facts_ops = { facts_read, facts_write, .equals = facts_equal };

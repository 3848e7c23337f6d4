/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/why/evidence.h"

#include <inttypes.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/live/news.h"
#include "fleetctl/print/text.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/machine-name.h"

enum { WORDS_MAX = 16 };

const Event *evidence_last(const Evidence *evidence, uint32_t kinds, const char *unit) {
        for (size_t i = evidence->history.n_events; i-- > 0;) {
                const Event *event = &evidence->history.events[i];

                if ((HISTORY_KIND(event->kind) & kinds) &&
                    (!unit || streq_optional(event->unit, unit)))
                        return event;
        }
        return NULL;
}

static bool event_is_failure(const Event *event) {
        return event->kind == EVENT_STATE && event->unit && event->machine &&
               (event->why || event->count > 1 || unit_result_is_failure(event->facts.result) ||
                streq_optional(event->active, "failed") ||
                (event->sub && begins_with(event->sub, "auto-restart")));
}

/* --- text */

const char *lines_format(Lines *lines, const char *format, ...) {
        va_list arguments;
        char *text;

        va_start(arguments, format);
        text = xvformat(format, arguments);
        va_end(arguments);
        *XARRAY_APPEND(lines->scratch.items, lines->scratch.n_items) = text;
        return text;
}

void lines_add(Lines *lines, const char *label, const char *format, ...) {
        _cleanup_(buf_done) Buf line = xbuf_make();
        _cleanup_(freep) char *text = NULL;
        va_list arguments;

        va_start(arguments, format);
        text = xvformat(format, arguments);
        va_end(arguments);

        if (label && streq_optional(label, lines->label))
                xbuf_printf(&line, "%*s ", WHY_LABEL_WIDTH, "");
        else if (label)
                xbuf_printf(&line, "%*s: ", WHY_LABEL_WIDTH - 1, label);
        lines->label = label;
        text_append(&line, text, strlen(text), "");
        xstrlist_add(&lines->why->lines, line.data ?: "");
}

const char *lines_time(Lines *lines, uint64_t at_ms) {
        char text[NEWS_TIME_BYTES];

        return lines_format(lines, "%s", news_time(at_ms, text));
}

const char *lines_since(Lines *lines, uint64_t at_ms) {
        const uint64_t now_ms = lines->evidence->now_ms;
        char span[SPAN_TEXT_BYTES];

        if (at_ms == 0)
                return "";
        if (now_ms < at_ms + 1000)
                return lines_format(lines, " since %s", lines_time(lines, at_ms));
        return lines_format(lines, " since %s (%s ago)", lines_time(lines, at_ms),
                            span_format(now_ms - at_ms, span));
}

const char *lines_machine(Lines *lines, const char *id) {
        const HistoryPage *history = &lines->evidence->history;
        const Page *known = &lines->evidence->machines;
        const Machine *machine = page_find_machine(known, id);
        const char *name = NULL;

        if (machine && machine_hostname(machine))
                return lines_format(
                        lines, "%s",
                        machine_name_among(known->machines, known->n_machines, id).text);
        for (size_t i = history->n_events; !name && i-- > 0;)
                if (streq_optional(history->events[i].machine, id))
                        name = history->events[i].hostname;
        return lines_format(lines, "%s", machine_name(id, name, false).text);
}

const char *lines_machine_and_id(Lines *lines, const char *id) {
        const char *name = lines_machine(lines, id), *short_id = lines_format(lines, "%.8s", id);

        return strstr(name, short_id) ? name : lines_format(lines, "%s (%s)", name, short_id);
}

const char *lines_event(Lines *lines, const Event *event) {
        _cleanup_(news_done) News news = { 0 };

        news_of_history(event, &news);
        return lines_format(lines, "%s %s", lines_time(lines, event->at_ms), news.text ?: "");
}

/* --- states */

static StateVerdict judge_health(const UnitState *state, Expectation expectation) {
        static const StateKind kinds[] = {
                [HEALTH_IDLE] = STATE_STOPPED,   [HEALTH_WAITING] = STATE_WAITING,
                [HEALTH_PROVISIONAL] = STATE_UP, [HEALTH_UP] = STATE_UP,
                [HEALTH_RECOVERED] = STATE_UP,   [HEALTH_ENDED] = STATE_ENDED,
                [HEALTH_FAILED] = STATE_ENDED,
        };
        const bool waits = state->wait_cause != WAIT_CAUSE_NONE;
        const StateRecord record = { .active = state->active,
                                     .sub = state->sub,
                                     .waits = waits ? state->why : NULL,
                                     .why = waits ? NULL : state->why,
                                     .fell = state->fell,
                                     .is_unready = state->is_unready };
        const HealthVerdict health = health_judge(&record, expectation);
        const bool is_up = health_is_up(health.health);
        const char *word = is_up || (state->active && *state->active) ? state->active : "pending";
        Verdict verdict;

        if (is_up && STREQ_ANY(state->sub, "running", "listening"))
                word = state->sub;
        if (health.health == HEALTH_STARTING && state->is_unready)
                return (StateVerdict){ STATE_WAITING, GROUP_UNSETTLED, "waiting", health.why };
        verdict = verdict_of_health(health, word);
        return (StateVerdict){ kinds[health.health], verdict.health, verdict.word, verdict.why };
}

StateVerdict lines_judge(Lines *lines, const UnitState *state, Expectation expectation) {
        StateVerdict verdict = judge_health(state, expectation);
        char facts[UNIT_FACTS_TEXT_BYTES];

        if (state->is_differing && verdict.health != GROUP_FAILING)
                return (StateVerdict){ STATE_OTHER, GROUP_FAILING, "differs",
                                       state->why ?: health_why_differs };
        if (verdict.health == GROUP_FAILING &&
            health_is_starting_after_failure(&(StateRecord){
                    .active = state->active, .sub = state->sub, .why = state->why }))
                verdict.why = lines_format(lines, "%s; systemd is starting it now", verdict.why);
        if (verdict.health == GROUP_FAILING && !state->why &&
            *unit_facts_describe(&state->facts, facts))
                verdict.why = lines_format(lines, "it %s", facts);
        return verdict;
}

const char *lines_count(Lines *lines, const Page *states, Expectation expectation) {
        const char *words[WORDS_MAX], *text = "";
        size_t counts[WORDS_MAX] = { 0 }, n_words = 0;

        for (size_t i = 0; i < states->n_states; i++) {
                const char *word = judge_health(&states->states[i], expectation).word;
                size_t k = 0;

                while (k < n_words && !streq(words[k], word))
                        k++;
                if (k == WORDS_MAX)
                        continue;
                n_words += k == n_words;
                words[k] = word;
                counts[k]++;
        }
        for (size_t k = 0; k < n_words; k++)
                text = lines_format(lines, "%s%s%zu %s", text, k > 0 ? ", " : "", counts[k],
                                    words[k]);
        return text;
}

const UnitState *lines_add_worst(Lines *lines, const Page *states, Expectation expectation) {
        const UnitState *worst = NULL;
        size_t n_found = 0;

        for (HealthGroup group = GROUP_FAILING; group < GROUP_ACTIVE; group++)
                FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states) {
                        const StateVerdict verdict = lines_judge(lines, state, expectation);

                        if (verdict.health != group || !state->name || !state->machine_id ||
                            n_found++ >= WHY_ITEMS_MAX)
                                continue;
                        worst = worst ?: state;
                        lines_add(lines, "Trouble", "%s%s%s on %s%s%s%s",
                                  streq(state->name, lines->evidence->name) ? "" : state->name,
                                  streq(state->name, lines->evidence->name) ? "" : ": ",
                                  verdict.word, lines_machine(lines, state->machine_id),
                                  lines_since(lines, (uint64_t)state->facts.since_s * 1000),
                                  verdict.why ? ": " : "", verdict.why ?: "");
                }
        if (n_found > WHY_ITEMS_MAX)
                lines_add(lines, "Trouble", "and %zu more", n_found - WHY_ITEMS_MAX);
        return worst;
}

/* --- the history */

/* Do two events report one failure? Later states repeat its facts until the next run ends. */
static bool is_same_failure(const Event *a, const Event *b) {
        if (!streq_optional(a->unit, b->unit) || !streq(a->machine, b->machine))
                return false;
        if (a->facts.ended_s > 0 && b->facts.ended_s > 0)
                return a->facts.ended_s == b->facts.ended_s;
        return a->generation == b->generation && streq_optional(a->why, b->why) &&
               streq_optional(a->fell, b->fell);
}

static void add_failure(Lines *lines, const Event *event) {
        const bool is_own = streq_optional(event->unit, lines->evidence->name);
        const char *cause = event->why, *repeats = "";
        UnitFacts facts = event->facts;
        char text[UNIT_FACTS_TEXT_BYTES];

        facts.n_restarts = 0;
        if (!cause && *unit_facts_describe(&facts, text))
                cause = text;
        if (event->count > 1)
                repeats = lines_format(lines, " (%" PRIu32 " times until %s)", event->count,
                                       lines_time(lines, history_event_end_ms(event)));
        lines_add(lines, "Failures", "%s %s%son %s: %s%s",
                  lines_time(lines, event->count <= 1 && !event->why && facts.ended_s > 0
                                            ? (uint64_t)facts.ended_s * 1000
                                            : event->at_ms),
                  is_own ? "" : event->unit, is_own ? "" : " ", lines_machine(lines, event->machine),
                  cause ?: event->fell ?: "it has ended", repeats);
}

const Event *lines_add_failures(Lines *lines) {
        const HistoryPage *history = &lines->evidence->history;
        const Event *found[WHY_ITEMS_MAX];
        size_t n_found = 0;

        for (size_t i = history->n_events; i-- > 0;) {
                const Event *event = &history->events[i];
                size_t k = 0;

                if (!event_is_failure(event))
                        continue;
                while (k < n_found && !is_same_failure(found[k], event))
                        k++;
                /* Prefer the earliest report of a failure, which has its time and count. */
                if (k < n_found ? event->count >= found[k]->count : k < WHY_ITEMS_MAX)
                        found[k] = event;
                n_found += k == n_found && k < WHY_ITEMS_MAX;
        }
        for (size_t k = n_found; k-- > 0;)
                add_failure(lines, found[k]);
        return n_found > 0 ? found[0] : NULL;
}

void lines_add_gaps(Lines *lines) {
        const Evidence *evidence = lines->evidence;
        const Event *gap = evidence_last(evidence, HISTORY_KIND(EVENT_GAP), NULL);

        if (*evidence->unread.message)
                lines_add(lines, "History", "none: %s", evidence->unread.message);
        if (evidence->history.warning)
                lines_add(lines, "History", "%s", evidence->history.warning);
        if (gap)
                lines_add(lines, "History", "%s", lines_event(lines, gap));
}

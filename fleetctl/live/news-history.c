/* SPDX-License-Identifier: Apache-2.0 */

/* Describes the events of the history. A filter may hide earlier events, so there is no picture to
 * compare with, and each event's own members must say what has changed. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/live/news.h"
#include "lib/model/entity/history.h"
#include "lib/model/machine-name.h"

static const Picture empty;

typedef struct Words {
        Buf text;
        HealthGroup health;
} Words;

static void add(Words *words, const char *lead, const char *text) {
        if (text && *text)
                xbuf_printf(&words->text, "%s%s", lead, text);
}

static void begin(Words *words, HealthGroup health, const char *text) {
        words->health = health;
        add(words, "", text);
}

/* Adds nothing without an `id`. */
static void add_machine(Words *words, const char *lead, const char *id, const char *hostname) {
        if (id)
                add(words, lead, hostname ?: machine_name(id, NULL, false).text);
}

static bool is_change(const Event *event, const char *word) {
        return streq_optional(event->change, word);
}

static void add_hash(Words *words, const char *lead, const Event *event) {
        if (event->hash && *event->hash)
                xbuf_printf(&words->text, "%s%.*s", lead, UNIT_HASH_SHORT, event->hash);
}

static const char *request_words(const Event *event) {
        if (streq(event->desired, "launched"))
                return event->is_restart ? "asked to restart" : "asked to start";
        if (streq(event->desired, "loaded"))
                return is_change(event, "stopped") ? "asked to stop" : "asked to load";
        return is_change(event, "created") ? "submitted" : "asked to unload";
}

static void describe_request(const Event *event, Words *words) {
        words->health = GROUP_INACTIVE;
        if (is_change(event, "updated"))
                add_hash(words, "given new content ", event);
        else if (is_change(event, "reverted"))
                add_hash(words, "reverted to content ", event);
        if (words->text.n_bytes == 0)
                add(words, "", request_words(event));
        add(words, " by ", event->by);
}

static void describe_placement(const Event *event, Words *words) {
        if (event->kind == EVENT_UNPLACED) {
                begin(words, event->why ? GROUP_FAILING : GROUP_INACTIVE,
                      event->why ? "no machine fits" : "taken off its machine");
        } else if (event->why) {
                begin(words, GROUP_FAILING, "stranded");
                add_machine(words, " on ", event->machine, event->hostname);
        } else if (event->from) {
                begin(words, GROUP_UNSETTLED, "moved");
                add_machine(words, " from ", event->from, event->from_hostname);
                add_machine(words, " to ", event->machine, event->hostname);
        } else {
                begin(words, GROUP_INACTIVE, "placed");
                add_machine(words, " on ", event->machine, event->hostname);
        }
        add(words, ": ", event->why ?: event->reason);
}

static void describe_repeats(const Event *event, const Verdict *verdict, Words *words) {
        char last[NEWS_TIME_BYTES], cause[UNIT_FACTS_TEXT_BYTES];
        UnitFacts facts = event->facts;

        facts.n_restarts = 0;
        words->health = GROUP_FAILING;
        xbuf_printf(&words->text, "failed %u times", (unsigned)event->count);
        add_machine(words, " on ", event->machine, event->hostname);
        add(words, ", last at ",
            news_time(facts.ended_s * UINT64_C(1000) ?: history_event_end_ms(event), last));
        add(words, ": ", *unit_facts_describe(&facts, cause) ? cause : verdict->why);
        if (streq(event->active, "active"))
                add(words, "; ", "then it ran again");
}

/* Describes a successful end. That may be a signal: systemd counts SIGTERM as a success. */
static void describe_end(const Event *event, Words *words) {
        const UnitFacts killed = { .result = UNIT_RESULT_SIGNAL, .signal = event->facts.signal };
        char span[SPAN_TEXT_BYTES], cause[UNIT_FACTS_TEXT_BYTES];

        begin(words, GROUP_INACTIVE, killed.signal > 0 ? "ended" : "finished");
        add_machine(words, " on ", event->machine, event->hostname);
        if (event->facts.run_ms > 0)
                add(words, " after ", span_format(event->facts.run_ms, span));
        if (killed.signal > 0)
                add(words, ": ", unit_facts_describe(&killed, cause));
}

static void describe_state(const Event *event, Words *words) {
        Verdict verdict = verdict_of_state(&empty, event);
        char cause[UNIT_FACTS_TEXT_BYTES];

        if (event->count > 1) {
                describe_repeats(event, &verdict, words);
                return;
        }
        /* A stop keeps the last run's result, so check that the run ended with this change. */
        if (verdict.health == GROUP_INACTIVE && event->facts.result == UNIT_RESULT_SUCCESS &&
            event->facts.since_s <= event->facts.ended_s) {
                describe_end(event, words);
                return;
        }
        if (streq(event->sub, "running") && streq_optional(strrchr(event->unit, '.'), ".timer"))
                verdict.word = "fired";
        if (verdict.health == GROUP_FAILING && !event->why && !event->is_differing &&
            *unit_facts_describe(&event->facts, cause))
                verdict.why = cause;
        begin(words, verdict.health, verdict.word);
        add_machine(words, " on ", event->machine, event->hostname);
        add(words, ": ", verdict.why);
}

static void describe_machine(const Event *event, Words *words) {
        if (event->kind == EVENT_GONE && is_change(event, "left"))
                begin(words, GROUP_INACTIVE, "has left");
        else if (event->kind == EVENT_GONE)
                begin(words, GROUP_FAILING, "is lost: it has stopped renewing its lease");
        else if (event->why)
                begin(words, GROUP_FAILING,
                      is_change(event, "rebooted") ? "has rebooted, and is unhealthy"
                                                   : "is unhealthy");
        else if (is_change(event, "rebooted"))
                begin(words, GROUP_UNSETTLED, "has rebooted");
        else if (is_change(event, "renamed"))
                begin(words, GROUP_ACTIVE, "was renamed");
        else if (is_change(event, "changed"))
                begin(words, GROUP_ACTIVE, "is a member");
        else
                begin(words, GROUP_ACTIVE,
                      is_change(event, "healthy") ? "is healthy again" : "has joined");
        if (is_change(event, "changed"))
                add(words, ", now at ", event->address);
        add(words, is_change(event, "renamed") ? " from " : ", formerly named ",
            event->from_hostname);
        add(words, ": ", event->why);
}

static void describe_verdict(const Event *event, Words *words) {
        begin(words, event->has_failed ? GROUP_FAILING : GROUP_ACTIVE, "the update");
        add_hash(words, " to content ", event);
        add(words, " ", event->has_failed ? "has failed" : "has succeeded");
        add(words, ": ", event->why);
}

static void describe_gap(const Event *event, Words *words) {
        char last[NEWS_TIME_BYTES];

        begin(words, GROUP_UNSETTLED, "-- GAP: events are missing from here");
        add(words, " until ", event->last_ms > 0 ? news_time(event->last_ms, last) : "now");
        add(words, ": ", event->why);
}

static void describe_transfer(const Event *event, Words *words) {
        begin(words, event->why ? GROUP_FAILING : GROUP_ACTIVE, event->change);
        add(words, " ", "of its data");
        add_machine(words, " from ", event->from, event->from_hostname);
        add_machine(words, event->from ? " to " : " on ", event->machine, event->hostname);
        add(words, " by ", event->by);
        add(words, " has failed: ", event->why);
}

/* Adds nothing for the kinds of events that news_make() can describe without a picture. */
static void describe(const Event *event, Words *words) {
        switch (event->kind) {
        case EVENT_REQUESTED:
                describe_request(event, words);
                break;
        case EVENT_DESTROYED:
                begin(words, GROUP_INACTIVE, "destroyed");
                add(words, " by ", event->by);
                break;
        case EVENT_PLACED:
        case EVENT_UNPLACED:
                describe_placement(event, words);
                break;
        case EVENT_STATE:
                describe_state(event, words);
                break;
        case EVENT_FINISHED:
        case EVENT_REMOVED:
                begin(words, GROUP_INACTIVE,
                      event->kind == EVENT_FINISHED ? "has succeeded on" : "no longer reported by");
                add_machine(words, " ", event->machine, event->hostname);
                break;
        case EVENT_MEMBER:
        case EVENT_GONE:
                describe_machine(event, words);
                break;
        case EVENT_VERDICT:
                describe_verdict(event, words);
                break;
        case EVENT_TRANSFER:
                describe_transfer(event, words);
                break;
        case EVENT_BACKUP:
                begin(words, GROUP_FAILING, "could not back up the store");
                add(words, ": ", event->why);
                break;
        case EVENT_GAP:
                describe_gap(event, words);
                break;
        default:
                break;
        }
}

static char *subject_of(const Event *event) {
        if (event->unit || !event->machine)
                return xstrdup(event->unit ?: "cluster");
        return xstrdup(event->hostname ?: machine_name(event->machine, NULL, false).text);
}

void news_of_history(const Event *event, News *ret_news) {
        Words words = { .text = xbuf_make() };
        _cleanup_(news_done) News plain = { 0 };

        *ret_news = (News){ 0 };
        describe(event, &words);
        if (words.text.n_bytes == 0) {
                news_make(&empty, event, &plain);
                if (!plain.text)
                        return;
                begin(&words, plain.health, plain.text);
        }
        if (event->is_estimated && event->kind != EVENT_GAP)
                add(&words, " ", "(time estimated)");

        *ret_news = (News){ .revision = event->revision,
                            .at_ms = event->at_ms,
                            .health = words.health,
                            .is_of_unit = event->unit,
                            .subject = subject_of(event),
                            .text = TAKE(words.text.data) };
}

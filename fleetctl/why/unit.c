/* SPDX-License-Identifier: Apache-2.0 */

/* The answer for a unit. The present comes from the cluster, the past from the history; whatever is
 * unknown is left out. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/why/evidence.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/model/entity/state-health.h"
#include "lib/unit/options/wait-for.h"
#include "lib/unit/unit-file.h"
#include "lib/unit/unit-name.h"

#define REQUEST_KINDS (HISTORY_KIND(EVENT_REQUESTED) | HISTORY_KIND(EVENT_DESTROYED))

typedef enum Standing {
        STANDING_DESTROYED,
        STANDING_DAMAGED,
        STANDING_TEMPLATE,
        STANDING_INACTIVE,
        STANDING_UNPLACED,
        STANDING_COPIES, /* a global unit */
        STANDING_STRANDED,
        STANDING_PENDING, /* its machine has not reported it */
        STANDING_REPORTED,
} Standing;

/* What the lines so far have found out. Borrows from the evidence and the lines. */
typedef struct Story {
        Lines lines;
        const Evidence *evidence;
        const char *name;
        Standing standing;
        Expectation expectation;
        const char *machine;        /* the ID of its one machine, or NULL */
        const Machine *listed;      /* that machine, or NULL if the cluster does not list it */
        const UnitState *activated; /* the state there of the unit that it starts, or NULL */
        const UnitState *state; /* its state on `machine`; with several copies, the worst or NULL */
        StateVerdict verdict;   /* set only for STANDING_REPORTED */
        const Event *failure;   /* the latest failure in the history, or NULL */
} Story;

static const UnitState *state_on(const Page *states, const char *machine) {
        for (size_t i = 0; machine && i < states->n_states; i++)
                if (streq_optional(states->states[i].machine_id, machine))
                        return &states->states[i];
        return NULL;
}

static Standing standing_of(const Story *story) {
        const Evidence *evidence = story->evidence;
        const Unit *unit = &evidence->unit;

        if (unit_name_is_template(story->name) && (unit->name || evidence->instances.n_units > 0))
                return STANDING_TEMPLATE;
        if (!unit->name)
                return STANDING_DESTROYED;
        if (!unit->options)
                return STANDING_DAMAGED;
        if (streq_optional(unit->desired_state, "inactive"))
                return STANDING_INACTIVE;
        if (!story->machine)
                return evidence->is_global && !unit->why ? STANDING_COPIES : STANDING_UNPLACED;
        if (story->state)
                return STANDING_REPORTED;
        return story->listed && story->listed->missing_since_s == 0 ? STANDING_PENDING
                                                                    : STANDING_STRANDED;
}

static Expectation expectation_of(const Evidence *evidence) {
        const Unit *unit = &evidence->unit;

        if (!unit_name_is_template(evidence->name) &&
            !streq_optional(unit->desired_state, "launched"))
                return EXPECT_NOTHING;
        return unit->options && unit_runs_once(unit->options) ? EXPECT_FINISH : EXPECT_START;
}

static uint64_t last_ms(const Story *story, uint32_t kinds) {
        const Event *event = evidence_last(story->evidence, kinds, story->name);

        return event ? event->at_ms : 0;
}

static const char *time_of(Lines *lines, uint64_t at_s) {
        return lines_time(lines, at_s * 1000);
}

/* --- the present */

/* Is this a timer whose service has succeeded but stays active, by RemainAfterExit=? systemd reports
 * such a timer as running, and does not fire it again. */
static bool is_held_by_service(const Story *story) {
        return story->activated && streq_optional(story->activated->sub, "exited") &&
               streq_optional(story->state->sub, "running") &&
               streq_optional(strrchr(story->name, '.'), ".timer");
}

static void add_reported(Story *story) {
        const UnitState *state = story->state;
        Lines *lines = &story->lines;
        StateVerdict *verdict = &story->verdict;

        *verdict = lines_judge(lines, state, story->expectation);
        /* Its machine has loaded it, and has yet to start it. */
        if (verdict->kind == STATE_ENDED && verdict->health != GROUP_FAILING &&
            streq_optional(story->evidence->unit.current_state, "loaded"))
                *verdict = (StateVerdict){ STATE_OTHER, GROUP_UNSETTLED, "starting" };
        if (verdict->health == GROUP_INACTIVE && story->evidence->activator) {
                verdict->kind = STATE_IDLE;
                verdict->word = "idle";
        }
        if (verdict->kind == STATE_UP && is_held_by_service(story))
                verdict->word = "active";
        /* A job's success moves with it. */
        if (verdict->kind != STATE_IDLE && state->facts.ended_s == 0 &&
            unit_state_health(state, story->expectation).health == HEALTH_FINISHED)
                verdict->word = "finished earlier, and now";
        lines_add(lines, NULL, "%s: %s on %s%s", story->name, verdict->word,
                  lines_machine(lines, story->machine),
                  lines_since(lines, (uint64_t)state->facts.since_s * 1000));
        if (verdict->why && verdict->kind != STATE_WAITING &&
            (state->due.state == DUE_NONE || verdict->health == GROUP_FAILING))
                lines_add(lines, "Cause", "%s", verdict->why);
        if (state->due.state != DUE_NONE)
                lines_add(lines, "Due", "for %s%s: %s", state->due.cause ?: "another unit",
                          lines_since(lines, (uint64_t)state->due.since_s * 1000),
                          due_to_text(state->due.state));
        if (state->data_warning && *state->data_warning)
                lines_add(lines, "Warning", "%s", state->data_warning);
        if (state->is_stale)
                lines_add(lines, "Cause",
                          "systemd there does not answer, so this is the last known state");
}

static void add_several(Story *story) {
        const Evidence *evidence = story->evidence;
        const bool is_template = story->standing == STANDING_TEMPLATE;
        const size_t n = is_template ? evidence->instances.n_units : evidence->states.n_states;
        const char *before_count = evidence->has_more ? "; of the first ones, " : ": ";
        Lines *lines = &story->lines;
        size_t n_unplaced = 0;

        lines_add(lines, NULL, "%s: %s %s%zu %s%s%s%s", story->name,
                  is_template ? "template with" : "global, on",
                  evidence->has_more ? "more than " : "", n, is_template ? "instance" : "machine",
                  n == 1 ? "" : "s", evidence->states.n_states == 0 ? "" : before_count,
                  lines_count(lines, &evidence->states, story->expectation));
        story->state = lines_add_worst(lines, &evidence->states, story->expectation);
        FOREACH_IN_ARRAY (const Unit, unit, evidence->instances.units, evidence->instances.n_units)
                if (!unit->machine_id && unit->why && n_unplaced++ < WHY_ITEMS_MAX)
                        lines_add(lines, "Unplaced", "%s: %s", unit->name, unit->why);
        if (n_unplaced > WHY_ITEMS_MAX)
                lines_add(lines, "Unplaced", "and %zu more", n_unplaced - WHY_ITEMS_MAX);
}

static const char *why_pending(const Evidence *evidence) {
        if (evidence->unit.why)
                return evidence->unit.why;
        if (evidence->only)
                return "that machine does not fit, or has not reported it yet";
        return "its machine has not reported it yet";
}

static void add_present(Story *story) {
        const Evidence *evidence = story->evidence;
        Lines *lines = &story->lines;
        const char *where = story->machine ? lines_machine(lines, story->machine) : "";

        switch (story->standing) {
        case STANDING_DESTROYED:
        case STANDING_INACTIVE:
                lines_add(lines, NULL, "%s: %s%s", story->name,
                          evidence->unit.name ? "inactive" : "destroyed",
                          lines_since(lines, last_ms(story, REQUEST_KINDS)));
                for (size_t i = 0; i < evidence->states.n_states && i < WHY_ITEMS_MAX; i++)
                        lines_add(lines, "Waits", "for %s to stop it",
                                  lines_machine(lines, evidence->states.states[i].machine_id));
                break;
        case STANDING_DAMAGED:
                lines_add(lines, NULL, "%s: its record in the store is damaged", story->name);
                break;
        case STANDING_TEMPLATE:
        case STANDING_COPIES:
                add_several(story);
                break;
        case STANDING_UNPLACED:
                lines_add(lines, NULL, "%s: on no machine%s", story->name,
                          lines_since(lines, last_ms(story, HISTORY_KIND(EVENT_UNPLACED))));
                lines_add(lines, "Cause", "%s",
                          evidence->unit.why ?: "the leader has not placed it yet");
                break;
        case STANDING_STRANDED:
                lines_add(lines, NULL, "%s: stranded on %s, which is missing%s", story->name, where,
                          lines_since(lines,
                                      story->listed ? story->listed->missing_since_s * 1000 : 0));
                if (evidence->unit.why)
                        lines_add(lines, "Cause", "%s", evidence->unit.why);
                break;
        case STANDING_PENDING:
                lines_add(lines, NULL, "%s: %s %s%s", story->name,
                          evidence->only ? "not on" : "pending on", where,
                          lines_since(lines, last_ms(story, HISTORY_KIND(EVENT_PLACED))));
                lines_add(lines, "Cause", "%s", why_pending(evidence));
                break;
        case STANDING_REPORTED:
                add_reported(story);
                break;
        }
}

static void add_waits(Story *story) {
        const char *why = story->state->why;
        const char *activator = story->evidence->activator;

        if (why && (story->verdict.kind == STATE_WAITING || why != story->verdict.why) &&
            !story->state->is_differing)
                lines_add(&story->lines, "Waits", "%s",
                          begins_with(why, "waits ") ? why + strlen("waits ") : why);
        else if (activator && story->verdict.kind == STATE_IDLE)
                lines_add(&story->lines, "Waits", "for %s to start it", activator);
}

/* "succeeded after 3 s"; empty if no run has ended. */
static const char *describe_run(Lines *lines, const UnitFacts *facts) {
        char cause[UNIT_FACTS_TEXT_BYTES], span[SPAN_TEXT_BYTES];
        UnitFacts end = *facts;

        if (facts->result == UNIT_RESULT_NONE)
                return "";
        if (end.result == UNIT_RESULT_SUCCESS && end.signal > 0)
                end.result = UNIT_RESULT_SIGNAL;
        return lines_format(lines, "%s%s%s",
                            unit_result_is_failure(end.result) ? unit_facts_describe(&end, cause)
                                                               : "succeeded",
                            facts->run_ms > 0 ? " after " : "",
                            facts->run_ms > 0 ? span_format(facts->run_ms, span) : "");
}

static const char *describe_activated(Lines *lines, const UnitState *state) {
        if (!state)
                return "";
        if (streq_optional(state->active, "inactive"))
                return ", which is idle";
        return lines_format(lines, ", which is %s", lines_judge(lines, state, EXPECT_FINISH).word);
}

/* Adds the last and next run of a job, or of the unit that a timer or socket starts. */
static void add_runs(Story *story) {
        const Evidence *evidence = story->evidence;
        const UnitState *other = story->activated;
        const UnitFacts *facts = &story->state->facts;
        const UnitFacts *run = NULL; /* the last run that has ended */
        Lines *lines = &story->lines;
        char span[SPAN_TEXT_BYTES];

        if (evidence->activated)
                lines_add(lines, "Starts", "%s%s", evidence->activated,
                          describe_activated(lines, other));
        if (other && is_held_by_service(story)) {
                if (other->facts.since_s > 0)
                        lines_add(lines, "Last run", "%s succeeded",
                                  time_of(lines, other->facts.since_s));
                lines_add(lines, "Next run", "none, while %s stays active", other->name);
                return;
        }
        if (other && other->facts.ended_s > 0)
                run = &other->facts;
        else if (facts->ended_s > 0 && unit_runs_once(evidence->unit.options))
                run = facts;
        if (other && facts->last_run_s > other->facts.ended_s)
                lines_add(lines, "Last run", "%s", time_of(lines, facts->last_run_s));
        else if (run)
                lines_add(lines, "Last run", "%s %s", time_of(lines, run->ended_s),
                          describe_run(lines, run));
        if ((uint64_t)facts->next_run_s * 1000 > evidence->now_ms)
                lines_add(lines, "Next run", "%s (in %s)", time_of(lines, facts->next_run_s),
                          span_format((uint64_t)facts->next_run_s * 1000 - evidence->now_ms, span));
        else if (streq_optional(story->state->sub, "elapsed"))
                lines_add(lines, "Next run", "none, it has elapsed");
}

/* --- the past */

/* Adds the last few requests: a reverted update takes three lines (request, failure, revert). */
static void add_requests(Story *story) {
        const Evidence *evidence = story->evidence;
        const UnitVersions *versions = &evidence->versions;
        const Event *found[WHY_ITEMS_MAX];
        Lines *lines = &story->lines;
        size_t n = 0;

        for (size_t i = evidence->history.n_events; n < WHY_ITEMS_MAX && i-- > 0;) {
                const Event *event = &evidence->history.events[i];

                if (((HISTORY_KIND(event->kind) & REQUEST_KINDS) ||
                     (event->kind == EVENT_VERDICT && event->has_failed)) &&
                    (streq_optional(event->unit, story->name) ||
                     story->standing == STANDING_TEMPLATE))
                        found[n++] = event;
        }
        if (n == 0 && versions->asked_by && versions->asked_for)
                lines_add(lines, "Requests", "to be %s, by %s", versions->asked_for,
                          versions->asked_by);
        while (n-- > 0) {
                const char *what = lines_event(lines, found[n]);

                if (streq_optional(found[n]->unit, story->name))
                        lines_add(lines, "Requests", "%s", what);
                else
                        lines_add(lines, "Requests", "%s (%s)", what, found[n]->unit ?: "");
        }
}

static void add_content(Story *story) {
        const UnitVersions *versions = &story->evidence->versions;
        const UnitVersion *version = versions->versions;
        _cleanup_(buf_done) Buf text = xbuf_make();
        Lines *lines = &story->lines;

        if (versions->n_versions == 0)
                return;
        xbuf_printf(&text, "%.*s", UNIT_HASH_SHORT, version->hash);
        if (version->at_s > 0)
                xbuf_printf(&text, " of %s", time_of(lines, version->at_s));
        if (version->by)
                xbuf_printf(&text, " by %s", version->by);
        if (versions->set)
                xbuf_printf(&text, ", in the set %s", versions->set);
        if (version->has_failed)
                xbuf_append_string(&text, "; the update to it has failed");
        if (story->evidence->unit.former)
                xbuf_append_string(&text, "; some machines have the former one");
        lines_add(lines, "Content", "%s", text.data ?: "");
}

static void add_domains(Story *story) {
        _cleanup_(domain_claims_done) DomainClaims claims = { 0 };

        check_oom(domain_claims_read(story->evidence->unit.options, story->name, &claims, NULL));
        for (size_t i = 0; i < claims.n_items; i++)
                lines_add(&story->lines, "Domain", "https://%s", claims.items[i].domain);
}

static void add_update(Story *story) {
        const Evidence *evidence = story->evidence;
        const ServiceName service = service_name(story->name);
        UpdateAdvice advice;

        FOREACH_IN_ARRAY (const UpdateRecord, update, evidence->updates.items,
                          evidence->updates.n_items) {
                _cleanup_(buf_done) Buf text = xbuf_make();

                if (!update_is_notable(update) || !strlist_has(&update->services, service.text))
                        continue;
                must(update_append_status(update, &text));
                lines_add(&story->lines, "Update", "%s", text.data);
        }
        if (!strlist_has(&evidence->releases.services, service.text) ||
            !releases_advise(&evidence->releases, evidence->versions.set, &advice))
                return;
        lines_add(&story->lines, "Update", "%s", advice.what);
        lines_add(&story->lines, "Update", "%s", advice.how);
}

static const char *machine_trouble(Lines *lines, const Machine *machine) {
        if (!machine)
                return "";
        if (machine->unhealthy)
                return lines_format(lines, ", is unhealthy: %s", machine->unhealthy);
        if (machine->is_leaving)
                return ", is leaving";
        return machine->is_drained ? ", is drained" : "";
}

/* Adds the machine's last reboot or join after `after_ms`, which explains an unrequested start. */
static void add_return(Story *story, uint64_t after_ms) {
        const HistoryPage *history = &story->evidence->history;

        for (size_t i = history->n_events; i-- > 0 && history->events[i].at_ms > after_ms;) {
                const Event *event = &history->events[i];

                if (event->kind == EVENT_MEMBER && STREQ_ANY(event->change, "rebooted", "joined")) {
                        lines_add(&story->lines, "Machine", "%s",
                                  lines_event(&story->lines, event));
                        return;
                }
        }
}

static void add_placement(Story *story) {
        const Evidence *evidence = story->evidence;
        const Event *placed = evidence_last(evidence, HISTORY_KIND(EVENT_PLACED), story->name);
        Lines *lines = &story->lines;

        if (story->machine)
                lines_add(lines, "Machine", "%s%s", lines_machine_and_id(lines, story->machine),
                          machine_trouble(lines, story->listed));
        if (evidence->is_global && story->standing != STANDING_INACTIVE)
                lines_add(lines, "Machine", "a global unit is on every machine that fits");
        else if (placed && (!story->machine || streq_optional(placed->machine, story->machine)))
                lines_add(lines, story->machine ? "Machine" : "Before", "%s",
                          lines_event(lines, placed));
        add_return(story, placed ? placed->at_ms : last_ms(story, REQUEST_KINDS));
        if (evidence->is_exclusive && story->standing != STANDING_INACTIVE &&
            story->verdict.health != GROUP_ACTIVE)
                lines_add(lines, "Exclusive",
                          "it starts only when no other machine can still run it");
}

/* --- what to try */

static const char *advice_on(const UnitFacts *facts) {
        switch (facts->result) {
        case UNIT_RESULT_OOM_KILL:
                return "raise its MemoryMax=, or reserve memory with Memory= in [X-Fleet]";
        case UNIT_RESULT_WATCHDOG:
                return "find out where it hangs, or raise WatchdogSec=";
        case UNIT_RESULT_TIMEOUT:
                return "find out where it hangs, or raise TimeoutStartSec=";
        case UNIT_RESULT_HEALTH_CHECK:
                return "run its HealthCheck= by hand on that machine";
        default:
                return facts->exit_status == 203 /* EXIT_EXEC of systemd.exec(5) */
                               ? "check that the program exists on that machine, and may be run"
                               : NULL;
        }
}

static void advise_waiting(Story *story) {
        _cleanup_(strlist_done) StrList awaited = { 0 };
        const char *why = story->state->why;

        must(wait_for_read(story->evidence->unit.options, story->name, &awaited));
        for (size_t i = 0; why && i < awaited.n_items; i++)
                if (strstr(why, lines_format(&story->lines, " %s", awaited.items[i])))
                        lines_add(&story->lines, "Try", "fleetctl why %s", awaited.items[i]);
        if (!wait_cause_is_of_units(story->state->wait_cause))
                lines_add(&story->lines, "Try", "fleetctl doctor, if it keeps waiting");
}

static void advise_reported(Story *story) {
        const Evidence *evidence = story->evidence;
        const char *advice = advice_on(&story->state->facts);
        const StateKind kind = story->verdict.kind;
        Lines *lines = &story->lines;

        if (story->activated && unit_result_is_failure(story->activated->facts.result))
                lines_add(lines, "Try", "fleetctl why %s", evidence->activated);
        if (story->state->due.cause && story->state->due.state != DUE_FAILED)
                lines_add(lines, "Try", "fleetctl why %s", story->state->due.cause);
        if (story->state->due.state != DUE_NONE)
                lines_add(lines, "Try", "fleetctl stop %s, to keep it down", story->name);
        if (kind == STATE_WAITING)
                advise_waiting(story);
        else if (kind == STATE_STOPPED)
                lines_add(lines, "Try", "fleetctl start %s", story->name);
        else if (story->state->is_differing || story->state->is_stale)
                lines_add(lines, "Try", "fleetctl doctor");
        else if (story->verdict.why) {
                if (advice)
                        lines_add(lines, "Try", "%s", advice);
                if (!story->state->facts.is_unprepared)
                        lines_add(lines, "Try", "fleetctl journal -n 100 %s%s",
                                  evidence->only
                                          ? lines_format(lines, "--machine=%.8s ", evidence->only)
                                          : "",
                                  story->name);
                if (evidence->versions.n_versions > 1 && !evidence->versions.versions[1].has_failed)
                        lines_add(lines, "Try",
                                  "fleetctl rollback %s, if the last change is the cause",
                                  story->name);
                if (kind == STATE_ENDED)
                        lines_add(lines, "Try", "fleetctl restart %s", story->name);
        }
}

static void add_advice(Story *story) {
        const Evidence *evidence = story->evidence;
        Lines *lines = &story->lines;

        if (story->standing == STANDING_REPORTED)
                advise_reported(story);
        else if (story->standing == STANDING_INACTIVE)
                lines_add(lines, "Try", "fleetctl start %s", story->name);
        else if (story->standing == STANDING_DAMAGED)
                lines_add(lines, "Try", "fleetctl start --replace %s, with its file", story->name);
        else if (story->standing == STANDING_UNPLACED && evidence->unit.why)
                lines_add(lines, "Try", "compare fleetctl cat %s with fleetctl list-machines",
                          story->name);
        else if (story->standing == STANDING_UNPLACED || story->standing == STANDING_PENDING)
                lines_add(lines, "Try", "fleetctl doctor, if it stays so");
        else if (story->standing == STANDING_TEMPLATE && story->state)
                lines_add(lines, "Try", "fleetctl why %s", story->state->name);
        else if (story->standing == STANDING_COPIES && story->state)
                lines_add(lines, "Try", "fleetctl why --machine=%.8s %s", story->state->machine_id,
                          story->name);

        if (story->standing == STANDING_STRANDED || (story->listed && story->listed->unhealthy))
                lines_add(lines, "Try", "fleetctl why --machine=%.8s", story->machine);
        if (story->standing == STANDING_DESTROYED ||
            (story->failure && !streq_optional(story->failure->machine, story->machine) &&
             story->standing != STANDING_COPIES && story->standing != STANDING_TEMPLATE))
                lines_add(lines, "Try", "fleetctl journal --previous %s",
                          story->failure && !evidence->activated ? story->failure->unit
                                                                 : story->name);
}

/* --- all of it */

/* Did the last failure precede the start, as a failed pull does? After a revert, only the history shows
 * this. */
static bool is_unprepared(const Story *story) {
        const UnitState *state = story->state;
        const Event *failure = story->failure;

        if (state && (state->why || state->fell))
                return state->facts.is_unprepared;
        return failure && failure->facts.is_unprepared &&
               (!state || state->facts.since_s <= failure->at_ms / 1000);
}

/* Picks the journal to show: for a timer or socket, that of the unit it starts. None is picked on a
 * missing machine, where the read would only time out. */
static void choose_journal(Story *story) {
        const Evidence *evidence = story->evidence;
        const Event *last = evidence_last(
                evidence, HISTORY_KIND(EVENT_STATE) | HISTORY_KIND(EVENT_REMOVED), story->name);
        const char *unit = story->name, *id = NULL;
        const Machine *machine;
        Why *why = story->lines.why;

        if (story->state) {
                id = story->state->machine_id;
                unit = state_on(&evidence->activated_states, id) ? evidence->activated
                                                                 : story->state->name;
        } else if (last && story->standing != STANDING_COPIES)
                id = last->machine;
        machine = page_find_machine(&evidence->machines, id);
        if (!machine || machine->missing_since_s > 0)
                return;
        why->is_unprepared = is_unprepared(story);
        why->journal_unit = xstrdup(unit);
        why->journal_machine = xstrdup(machine->id);
}

void why_describe_unit(const Evidence *evidence, Why *ret_why) {
        Story story = { .lines = { evidence, ret_why },
                        .evidence = evidence,
                        .name = evidence->name,
                        .expectation = expectation_of(evidence),
                        .machine = evidence->only ?: evidence->unit.machine_id };

        story.listed = page_find_machine(&evidence->machines, story.machine);
        story.activated = state_on(&evidence->activated_states, story.machine);
        story.state = state_on(&evidence->states, story.machine);
        story.standing = standing_of(&story);
        add_present(&story);
        if (story.standing == STANDING_REPORTED) {
                add_waits(&story);
                add_runs(&story);
        }
        add_requests(&story);
        add_content(&story);
        add_domains(&story);
        add_update(&story);
        add_placement(&story);
        story.failure = lines_add_failures(&story.lines);
        lines_add_gaps(&story.lines);
        add_advice(&story);
        choose_journal(&story);
        strlist_done(&story.lines.scratch);
}

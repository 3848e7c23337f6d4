/* SPDX-License-Identifier: Apache-2.0 */

/* The journals of a lifelike story. fleetd's own code decides which lines they get
 * (fleetd/log/flow.h). While a daemon waits for its journal, its loop stands still. A slow journal is
 * no trouble of the machine, so every promise about healthy machines and their units must hold; and
 * the journal must learn how many lines it lacks.
 *
 * The length of a journal's queue follows from the time at which it will be empty (`read_us`). */

#include <stdio.h>
#include <string.h>

#include "tests/sim/story.h"

enum {
        QUEUE_LINES = 10,
        LINE_MAX_MS = 120, /* more than a daemon waits for a line */
        TROUBLE_MAX_MS = 60000,
        TELL_US = 5 * US_PER_S, /* by then a journal that has room knows how many lines it lacks */
};

/* There is one log in a process, and so one story that hears of it. */
static Story *listening;

static uint64_t journal_now_us(Env *env) {
        const StoryJournal *journal = container_of(env, StoryJournal, env);
        const uint64_t now_us = journal->story->sim.rig.env.now_us;

        return journal->busy_us > now_us ? journal->busy_us : now_us;
}

static void daemon_waits(StoryJournal *journal, uint64_t until_us) {
        Story *story = journal->story;

        if (until_us <= journal_now_us(&journal->env))
                return;
        journal->busy_us = until_us;
        virtual_env_block_loop(&story->sim.rig.env,
                               story->sim.machines[journal - story->life.journals].loop, until_us);
}

static uint64_t line_us(const StoryJournal *journal, uint64_t now_us) {
        return now_us < journal->slow_us ? journal->line_us : 0;
}

/* When does the queue have room for a line? */
static uint64_t room_us(const StoryJournal *journal, uint64_t now_us) {
        return journal->read_us - QUEUE_LINES * line_us(journal, now_us);
}

static void note_line(StoryJournal *journal, const char *text) {
        unsigned long long n_lost;

        if (strstr(text, " lost while ") && sscanf(text, "%llu line", &n_lost) == 1)
                journal->n_told_lost += n_lost;
        else
                journal->n_taken++;
}

static bool journal_write(int, const LogSubject *, const char *text, uint64_t until_us,
                          void *userdata) {
        StoryJournal *journal = userdata;
        uint64_t now_us = journal_now_us(&journal->env);

        if (room_us(journal, now_us) > now_us && room_us(journal, now_us) > until_us) {
                daemon_waits(journal, until_us);
                return false;
        }
        daemon_waits(journal, room_us(journal, now_us));
        now_us = journal_now_us(&journal->env);
        journal->read_us = (journal->read_us > now_us ? journal->read_us : now_us) +
                           line_us(journal, now_us);
        note_line(journal, text);
        return true;
}

/* A daemon that is being started or stopped by the story logs nothing: the story waits for it. */
static bool is_logging(const SimMachine *machine) {
        return machine->agent && !machine->is_closing;
}

static void on_line(int priority, const LogSubject *subject, const char *text) {
        const Sim *sim = &listening->sim;

        for (size_t i = 0; i < listening->options.n_machines; i++) {
                StoryJournal *journal = &listening->life.journals[i];

                if (sim->machines[i].loop != sim->rig.env.turning || !is_logging(&sim->machines[i]))
                        continue;
                journal->n_logged++;
                log_flow_write(&journal->flow, priority, subject, text);
        }
}

static void on_turn(LoopHook *hook) {
        StoryJournal *journal = container_of(hook, StoryJournal, hook);

        if (is_logging(&journal->story->sim.machines[journal - journal->story->life.journals]))
                log_flow_report_lost(&journal->flow);
}

void story_journal_restart(Story *story, size_t i) {
        StoryJournal *journal = &story->life.journals[i];

        if (!story->life.is_on)
                return;
        journal->flow = (LogFlow){ .env = &journal->env,
                                   .target = "the journal",
                                   .write = journal_write,
                                   .userdata = journal };
        journal->busy_us = journal->n_logged = journal->n_taken = journal->n_told_lost = 0;
        journal->untold_us = 0;
}

void story_journals_begin(Story *story) {
        static const EnvVtable vtable = { .now_us = journal_now_us };

        for (size_t i = 0; i < story->options.n_machines; i++) {
                StoryJournal *journal = &story->life.journals[i];

                *journal = (StoryJournal){ .story = story,
                                           .env.vtable = &vtable,
                                           .hook.prepare = on_turn,
                                           .read_us = story->sim.rig.env.now_us };
                loop_hook_add(story->sim.machines[i].loop, &journal->hook);
                story_journal_restart(story, i);
        }
        listening = story;
        log_set_sink(on_line);
        log_set_max_priority(LOG_DEBUG);
}

void story_journals_end(Story *story) {
        log_set_sink(NULL);
        log_set_max_priority(LOG_CRIT);
        for (size_t i = 0; i < story->options.n_machines; i++)
                loop_hook_remove(&story->life.journals[i].hook);
}

/* What happens */

static void journal_hangs(StoryJournal *journal, uint64_t for_us) {
        const uint64_t until_us = journal->story->sim.rig.env.now_us + for_us;

        if (journal->read_us < until_us)
                journal->read_us = until_us;
}

void story_journal_suffers(Story *story) {
        const size_t i = story_draw(story, story->options.n_machines);
        const uint64_t for_us = (1 + story_draw(story, TROUBLE_MAX_MS)) * US_PER_MS;
        StoryJournal *journal = &story->life.journals[i];

        journal->line_us = story_draw(story, 2) * (1 + story_draw(story, LINE_MAX_MS)) * US_PER_MS;
        journal->slow_us = story->sim.rig.env.now_us + for_us;
        if (journal->line_us == 0)
                journal_hangs(journal, for_us);
        story_tell(story, "the journal of machine %zu %s for %llu ms", i,
                   journal->line_us ? "is slow" : "hangs",
                   (unsigned long long)(for_us / US_PER_MS));
}

void story_journals_hang(Story *story, uint64_t for_us) {
        story_tell(story, "every journal hangs");
        for (size_t i = 0; i < story->options.n_machines; i++)
                journal_hangs(&story->life.journals[i], for_us);
}

/* The checks */

static void look_at_journal(Story *story, size_t i) {
        StoryJournal *journal = &story->life.journals[i];
        const uint64_t now_us = story->sim.rig.env.now_us;

        if (journal->n_logged != journal->n_taken + journal->n_told_lost + journal->flow.n_lost)
                story_violate(story,
                              "%llu of %llu lines of machine %zu are lost, and %llu are told",
                              (unsigned long long)(journal->n_logged - journal->n_taken),
                              (unsigned long long)journal->n_logged, i,
                              (unsigned long long)(journal->n_told_lost + journal->flow.n_lost));
        if (journal->flow.n_lost == 0 || room_us(journal, now_us) > now_us ||
            !is_logging(&story->sim.machines[i]) || story->machines[i].fault == STORY_PAUSED)
                journal->untold_us = 0;
        else if (journal->untold_us == 0)
                journal->untold_us = now_us;
        else if (journal->untold_us + TELL_US < now_us)
                story_violate(story,
                              "the journal of machine %zu has room, and does not know that it "
                              "lacks lines",
                              i);
}

void story_journals_look(Story *story) {
        for (size_t i = 0; i < story->options.n_machines; i++)
                look_at_journal(story, i);
}

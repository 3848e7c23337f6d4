/* SPDX-License-Identifier: Apache-2.0 */

/* Ends a deployment badly in each way, and follows that by each pair of commands. After every step, the
 * processes must be those of a model, which has the promises of docs/guides/deploy.md and calls no code
 * of the product.
 *
 * A run is named STYLE/END/STEP/STEP. An argument is a pattern for the runs to play, and a plain name
 * also prints what happens. Without one, a sample is played; without sanitizers, it has every end and
 * every pair. */

#include <check.h>
#include <fnmatch.h>
#include <stdarg.h>

#include "lib/base/collections/foreach.h"
#include "tests/sim/shop.h"
#include "tests/unit/fault.h"

enum {
        SAMPLE_STRIDE = 29 * CASE_STRIDE, /* primes, so that the pairs differ from end to end */
        POLL_MS = 100,
        SETTLE_MS = 3 * 1000,
        /* Enough for a failover, and well below the two minutes after which WaitFor= gives up. */
        PROMPT_MS = 60 * 1000,
        AFTERMATH_MS = 150 * 1000, /* for retries, and for waits that give up */
};

/* The tags. The first is there so that a rollback can go too far. */
enum { OLDEST = 1, FORMER, BAD, OVERLAPPING, FIRST_GOOD };

typedef struct Run {
        Shop shop;
        const char *step;
        char broken[512]; /* the first promise that was */

        /* The model. */
        unsigned tag;          /* of all units */
        unsigned rollback_tag; /* where a rollback leads */
        unsigned next_tag, secret, n_webs;
} Run;

static Run run; /* large */
static Shop *const shop = &run.shop;
static Sim *const sim = &run.shop.site.sim;
static const char *pattern;

/* --- checks --- */

__attribute__((format(printf, 2, 3))) static void expect(bool holds, const char *format, ...) {
        char what[256];
        va_list args;

        if (holds || *run.broken)
                return;
        va_start(args, format);
        (void)vsnprintf(what, sizeof(what), format, args);
        va_end(args);
        (void)snprintf(run.broken, sizeof(run.broken), "at %s, %s", run.step, what);
        site_trace(&shop->site, "BROKEN: %s", run.broken);
}

static void expect_exit(int code, int expected) {
        expect(code == expected, "the exit code is %d, not %d", code, expected);
}

/* Returns how often such a process has begun, and accepts those starts. All others are faults. */
static unsigned take_starts(ShopPart part, unsigned tag) {
        const unsigned n_begun = shop->n_begun[part][tag];

        shop->n_begun[part][tag] = 0;
        return n_begun;
}

static void accept_services(unsigned tag) {
        (void)take_starts(SHOP_WEB, tag);
        (void)take_starts(SHOP_WORKER, tag);
}

static void expect_migrations(unsigned tag, unsigned n_min, unsigned n_max) {
        const unsigned n_runs = take_starts(SHOP_MIGRATE, tag);

        expect(n_runs >= n_min && n_runs <= n_max, "migration %u has run %u times", tag, n_runs);
}

static void expect_copies(ShopPart part, unsigned n_instances) {
        for (unsigned i = 0; i < SHOP_INSTANCES_MAX; i++) {
                unsigned n_copies = 0;

                for (size_t machine = 1; machine < SITE_MACHINES; machine++) {
                        const unsigned tag = shop->running[part][i][machine];

                        if (tag == 0)
                                continue;
                        n_copies++;
                        expect(tag == run.tag, "%s@%u has the tag %u, not %u", shop_parts[part],
                               i + 1, tag, run.tag);
                        expect(shop_secret(shop, part, i, machine) == run.secret,
                               "%s@%u is not up with the secret %u", shop_parts[part], i + 1,
                               run.secret);
                }
                expect(n_copies == (i < n_instances), "%s@%u has %u copies", shop_parts[part],
                       i + 1, n_copies);
        }
}

static void expect_model(void) {
        unsigned n_reports;

        for (size_t i = 1; i < SITE_MACHINES; i++)
                (void)fake_machine_trigger(sim->machines[i].fake, "report.timer");
        rig_run_ms(&sim->rig, SETTLE_MS);
        n_reports = take_starts(SHOP_REPORT, run.tag);

        expect_copies(SHOP_WEB, run.n_webs);
        expect_copies(SHOP_WORKER, SHOP_INSTANCES);
        expect(shop->early_tag == 0, "tag %u has run before its migration", shop->early_tag);
        for (ShopPart part = 0; part < _SHOP_PART_MAX; part++)
                for (unsigned tag = 1; tag < SHOP_TAGS; tag++)
                        expect(take_starts(part, tag) == 0, "%s was started with the tag %u",
                               shop_parts[part], tag);
        expect(n_reports == 1, "the timer has run its job %u times", n_reports);
}

/* --- bad ends --- */

typedef struct End {
        const char *name;
        ShopPart part;
        FakeProgram program; /* of that part in the bad build, unless it is FAKE_RUNS */
        /* What happens once that program has begun on a machine; or NULL. */
        void (*meanwhile)(Ctl *client, size_t machine);
        const char *lost_image;
} End;

static void stop_migration(Ctl *, size_t) {
        expect_exit(shop_run(shop, "stop migrate.container"), 0);
}

static void overlap(ShopPart failing) {
        *shop_program(shop, failing, OVERLAPPING) = (FakeProgram){ FAKE_EXITS_1, 100, 500 };
        expect_exit(shop_run(shop, "deploy --set=shop TAG=%d", OVERLAPPING), 1);
        expect_migrations(OVERLAPPING, 1, 1);
        accept_services(OVERLAPPING);
}

static void overlap_with_bad_migration(Ctl *, size_t) {
        overlap(SHOP_MIGRATE);
}

static void overlap_with_bad_worker(Ctl *, size_t) {
        overlap(SHOP_WORKER);
}

static void lose_machine(Ctl *, size_t machine) {
        site_trace(&shop->site, "machine %zu loses power", machine);
        sim_power_off(sim, machine);
}

static void cut_machine_off(Ctl *, size_t machine) {
        site_trace(&shop->site, "machine %zu is cut off", machine);
        site_cut(&shop->site, machine, true);
}

/* The leader's child ends when the way back has begun. */
static void kill_child(Ctl *client, size_t) {
        while (shop->n_begun[SHOP_WEB][FORMER] == 0 && !ctl_wait(client, POLL_MS))
                continue;
        FOREACH_IN_ARRAY (SiteChild, child, shop->site.children, SITE_CHILDREN_MAX)
                ctl_kill(&child->ctl);
}

static const End ends[] = {
        { "no-migration-image", .lost_image = "migrate:3" },
        { "no-web-image", .lost_image = "web:3" },
        { "failed-migration", SHOP_MIGRATE, { FAKE_EXITS_1, 0, 1000 } },
        { "hung-migration", SHOP_MIGRATE, { FAKE_NEVER_READY } },
        { "late-migration",
          SHOP_MIGRATE,
          { FAKE_EXITS_0, 0, (SHOP_MIGRATION_TIMEOUT_S + 30) * 1000 } },
        { "stopped-migration", SHOP_MIGRATE, { FAKE_NEVER_READY }, stop_migration },
        { "web-crash", SHOP_WEB, { FAKE_EXITS_1, 100, 500 } },
        { "late-worker-crash", SHOP_WORKER, { FAKE_EXITS_1, 100, 3500 } },
        { "failing-check", SHOP_WEB, { FAKE_FAILS_CHECK, 100 } },
        { "interrupted-revert", SHOP_WORKER, { FAKE_NEVER_READY }, kill_child },
        { "overlap-at-web", SHOP_WEB, { FAKE_NEVER_READY }, overlap_with_bad_migration },
        { "overlap-at-migration", SHOP_MIGRATE, { FAKE_RUNS }, overlap_with_bad_worker },
        { "lost-web", SHOP_WEB, { FAKE_NEVER_READY }, lose_machine },
        { "lost-migration", SHOP_MIGRATE, { FAKE_EXITS_1, 0, 5000 }, lose_machine },
        { "cut-off-worker", SHOP_WORKER, { FAKE_NEVER_READY }, cut_machine_off },
};

/* Gives the units of lost machines the time to fail over, and then brings those machines back. */
static void recover_machines(void) {
        for (size_t i = 1; i < SITE_MACHINES; i++) {
                if (sim->machines[i].agent && !shop->site.is_cut[i])
                        continue;
                rig_run_ms(&sim->rig, PROMPT_MS);
                if (shop->site.is_cut[i]) {
                        site_cut(&shop->site, i, false);
                } else {
                        expect_copies(SHOP_WEB, run.n_webs);
                        expect_copies(SHOP_WORKER, SHOP_INSTANCES);
                        sim_start(sim, i);
                }
                rig_run_ms(&sim->rig, SIM_TTL_S * 1000ULL);
        }
        accept_services(run.tag);
}

static void end_badly(const End *end) {
        Ctl client = { 0 };

        if (end->program.course != FAKE_RUNS)
                *shop_program(shop, end->part, BAD) = end->program;
        shop_lose_image(shop, end->lost_image);
        site_start(&shop->site, &client, "*", "deploy --set=shop TAG=3");
        while (end->meanwhile && !ctl_wait(&client, POLL_MS)) {
                const size_t machine = shop_find(shop, end->part, BAD);

                if (machine > 0) {
                        end->meanwhile(&client, machine);
                        break;
                }
        }
        expect_exit(shop_finish(shop, &client), 1);
        /* A run that is lost with its machine starts over on another. */
        expect_migrations(BAD, end->lost_image ? 0 : 1,
                          end->part == SHOP_MIGRATE && end->meanwhile == lose_machine ? 2 : 1);
        accept_services(BAD);

        /* From here on, the bad build would work if anything started it. */
        shop_repair(shop);
        if (end->program.course == FAKE_NEVER_READY && shop_find(shop, SHOP_MIGRATE, BAD) > 0)
                stop_migration(NULL, 0);
        recover_machines();
        expect_model();

        (void)shop_run(shop, "history --set=shop");
        expect(strstr(shop->output, "failed"), "history does not show the failure");
        (void)shop_run(shop, "doctor");
        expect(strstr(shop->output, "shop"), "doctor does not show the failure");
}

/* --- what follows --- */

static void deploy(unsigned tag) {
        const bool had_migrated = shop->has_migrated[tag];
        const bool is_refused = shop->style->is_strict && tag < shop->schema;
        const int code = shop_run(shop, "deploy --set=shop TAG=%u", tag);

        if (tag == run.tag) {
                expect_exit(code, 0);
                return;
        }
        expect_exit(code, is_refused);
        /* The second attempt at a build may rely on the migration of the first. */
        expect_migrations(tag, tag == BAD && had_migrated ? 0 : 1, 1);
        run.rollback_tag = run.tag;
        if (is_refused)
                return;
        run.tag = tag;
        accept_services(tag);
}

static void step_good(void) {
        deploy(run.next_tag++);
}

static void step_former(void) {
        deploy(FORMER);
}

static void step_retry(void) {
        deploy(BAD);
}

static void step_apply(void) {
        expect_exit(shop_run(shop, "apply %s", shop->site.folder), 0);
}

static void roll_back(const char *command) {
        expect_exit(shop_run(shop, "%s --set=shop", command), 0);
        if (run.rollback_tag != run.tag)
                accept_services(run.rollback_tag);
        run.tag = run.rollback_tag;
}

static void step_rollback(void) {
        roll_back("rollback");
}

static void step_ci_rollback(void) {
        roll_back("deploy --rollback");
}

static void step_scale(void) {
        const uint64_t began_us = site_now_us(&shop->site);

        expect_exit(shop_run(shop, "scale web@.container=%u", ++run.n_webs), 0);
        expect(site_now_us(&shop->site) - began_us < (uint64_t)PROMPT_MS * US_PER_MS, "it is slow");
        expect(take_starts(SHOP_WEB, run.tag) == 1, "web was not started exactly once");
}

static void step_secret(void) {
        expect_exit(shop_set_secret(shop, ++run.secret), 0);
        accept_services(run.tag);
}

static void step_failover(void) {
        lose_machine(NULL, shop_find(shop, SHOP_WEB, run.tag));
        recover_machines();
}

static void step_job_failover(void) {
        for (size_t i = 1; i < SITE_MACHINES; i++)
                if (*sim_state(sim, i, "migrate.container")) {
                        lose_machine(NULL, i);
                        break;
                }
        recover_machines();
}

typedef struct Step {
        const char *name;
        void (*take)(void);
} Step;

static const Step steps[] = {
        { "good", step_good },         { "former", step_former },
        { "retry", step_retry },       { "apply", step_apply },
        { "rollback", step_rollback }, { "ci-rollback", step_ci_rollback },
        { "scale", step_scale },       { "secret", step_secret },
        { "failover", step_failover }, { "job-failover", step_job_failover },
};

/* --- the runs --- */

static const ShopStyle styles[] = {
        { "after", "[Unit]\nAfter=migrate.service\n", "", .is_strict = true },
        { "wait-for", "[X-Fleet]\nWaitFor=migrate.service\n", "", .leader = 1 },
        { "start-first", "[X-Fleet]\nWaitFor=migrate.service\n", "UpdateOrder=start-first\n",
          .is_strict = true, .leader = 2 },
};

static void take_step(const Step *step, const char *label) {
        if (*run.broken)
                return;
        run.step = label;
        site_trace(&shop->site, "STEP %s", step->name);
        step->take();
        expect_model();
}

/* Returns whether it got as far as the steps. */
static bool play(const ShopStyle *style, const End *end, const Step *first, const Step *second,
                 bool is_traced) {
        bool has_ended_well;

        run = (Run){ .step = "the bad end",
                     .tag = FORMER,
                     .rollback_tag = FORMER,
                     .next_tag = FIRST_GOOD,
                     .secret = 1,
                     .n_webs = SHOP_INSTANCES };
        shop_init(shop, style, false);
        site_run(&shop->site, "deploy --set=shop TAG=%d", FORMER);
        memset(shop->n_begun, 0, sizeof(shop->n_begun));
        shop->site.is_traced = is_traced;

        end_badly(end);
        has_ended_well = !*run.broken;
        take_step(first, "the first step");
        take_step(second, "the second step");
        run.step = "the last look";
        rig_run_ms(&sim->rig, AFTERMATH_MS);
        expect_model();
        site_done(&shop->site);
        return has_ended_well;
}

/* Returns the number of runs that fail. */
static unsigned play_pairs(const ShopStyle *style, const End *end, unsigned *n_runs) {
        unsigned n_failed = 0;

        for (size_t i = 0; i < ELEMENTSOF(steps) * ELEMENTSOF(steps); i++) {
                const Step *first = &steps[i / ELEMENTSOF(steps)],
                           *second = &steps[i % ELEMENTSOF(steps)];
                const size_t turn = (size_t)(end - ends) * ELEMENTSOF(styles) +
                                    (size_t)(style - styles);
                const bool is_its_turn = (i + turn * ELEMENTSOF(steps)) % SAMPLE_STRIDE == 0;
                bool has_ended_well;
                char name[128];

                (void)snprintf(name, sizeof(name), "%s/%s/%s/%s", style->name, end->name,
                               first->name, second->name);
                if (pattern ? fnmatch(pattern, name, 0) != 0 : !is_its_turn)
                        continue;
                has_ended_well = play(style, end, first, second, streq_optional(pattern, name));
                (*n_runs)++;
                if (*run.broken) {
                        (void)printf("%s: %s\n", name, run.broken);
                        n_failed++;
                }
                if (!has_ended_well)
                        break; /* all other pairs would say the same */
        }
        return n_failed;
}

START_TEST(test_each_pair_after_each_bad_end) {
        unsigned n_runs = 0, n_failed = 0;

        FOREACH_IN_ARRAY (const End, end, ends, ELEMENTSOF(ends))
                FOREACH_IN_ARRAY (const ShopStyle, style, styles, ELEMENTSOF(styles))
                        n_failed += play_pairs(style, end, &n_runs);
        (void)printf("%u runs\n", n_runs);
        ck_assert_msg(n_runs > 0 && n_failed == 0, "%u of %u runs fail", n_failed, n_runs);
}
END_TEST

int main(int argc, char **argv) {
        const TTest *const tests[] = { test_each_pair_after_each_bad_end };

        (void)setvbuf(stdout, NULL, _IOLBF, 0);
        pattern = argc > 1 ? argv[1] : NULL;
        return tests_run("sim after-failure", tests, ELEMENTSOF(tests));
}

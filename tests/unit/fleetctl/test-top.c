/* SPDX-License-Identifier: Apache-2.0 */

/* The screen of top, its keys and its actions, and the groups and measurements that it shows. */

#include <stdio.h>

#include "fleetctl/live/live.h"
#include "fleetctl/top/act.h"
#include "fleetctl/top/view.h"
#include "lib/base/env.h"
#include "tests/unit/fault.h"

static Live live;
static View view;
static char screen[32 * 1024], changes[1024];
static const char *role;

static void happen(Event event) {
        _cleanup_(buf_done) Buf json = buf_make(4096);
        static uint64_t revision;

        event.revision = ++revision;
        ck_assert_int_eq(event_encode(&event, &json), 0);
        ck_assert_int_eq(event_decode(json.data, json.n_bytes, &event, NULL), 0);
        ck_assert_int_eq(live.feed.on_event(&live.feed, &event), 0);
        event_done(&event);
}

static void change(const char *unit, const char *hash, uint64_t generation, const char *word) {
        happen((Event){ EVENT_REQUESTED, .generation = generation, .unit = unit,
                        .desired = "launched", .hash = hash, .change = word });
}

static void request(const char *unit, const char *hash, uint64_t generation) {
        change(unit, hash, generation, NULL);
}

static void report(const char *unit, const char *machine, bool is_up, uint64_t generation) {
        happen((Event){ EVENT_STATE, .generation = generation, .unit = unit, .machine = machine,
                        .active = is_up ? "active" : "failed", .sub = is_up ? "running" : "failed",
                        .facts.n_restarts = is_up ? 0 : 14, .content = "old" });
}

static void report_content(const char *unit, const char *machine, const char *content,
                           uint64_t generation) {
        happen((Event){ EVENT_STATE, .generation = generation, .unit = unit, .machine = machine,
                        .active = "active", .sub = "running", .content = content });
}

static void launch(const char *unit, const char *machine) {
        request(unit, "old", 1);
        happen((Event){ EVENT_PLACED, .unit = unit, .machine = machine });
        report(unit, machine, true, 1);
}

/* a and b, three instances of web, and the global unit log, on two machines. */
static void set_up(void) {
        live_init(&live, NULL);
        live.feed.state = FEED_CURRENT;
        view = (View){ .n_lines = 24, .n_columns = 80 };
        role = "operate";
        *changes = '\0';
        happen((Event){ EVENT_MEMBER, .machine = "1", .hostname = "ash" });
        happen((Event){ EVENT_MEMBER, .machine = "2", .hostname = "elm" });
        happen((Event){ EVENT_LEADER, .machine = "1" });
        launch("a.service", "1");
        launch("b.service", "2");
        launch("web@1.service", "1");
        launch("web@2.service", "2");
        launch("web@3.service", "1");
        request("log.service", "old", 1);
        report("log.service", "1", true, 1);
        report("log.service", "2", true, 1);
}

static void tear_down(void) {
        live_done(&live);
        view_done(&view);
}

/* The screen, with single spaces. */
static const char *draw(void) {
        _cleanup_(strlist_done) StrList lines = { 0 };
        size_t n = 0;

        frame_draw(&live, &view, &lines);
        ck_assert_uint_eq(lines.n_items, view.n_lines);
        for (size_t i = 0; i < lines.n_items; i++) {
                ck_assert_uint_le(strlen(lines.items[i]), view.n_columns);
                for (const char *c = lines.items[i]; *c; c++)
                        if (*c != ' ' || c[1] != ' ')
                                screen[n++] = *c;
                screen[n++] = '\n';
        }
        screen[n] = '\0';
        return screen;
}

#define assert_shown(text)  ck_assert_msg(strstr(draw(), text), "no %s in:\n%s", text, screen)
#define assert_hidden(text) ck_assert_msg(!strstr(draw(), text), "%s in:\n%s", text, screen)

static int answer(Client *, HttpRequest *http, Diag *) {
        http->reply = buf_make(1024);
        http->status = streq(http->method, "GET") ? 200 : 204;
        if (http->status == 200)
                return buf_printf(&http->reply, "{\"role\":\"%s\",\"user\":\"cert:vera\"}", role);
        (void)snprintf(changes, sizeof(changes), "%s %s %.*s", http->method, http->path,
                       (int)http->n_body_bytes, http->body ?: "");
        return 0;
}

static void press(const char *keys) {
        static const ClientVtable vtable = { .send = answer };
        Client client = { &vtable };
        Cli cli = { .client = &client };

        while (*keys) {
                keys = view_press(&view, keys);
                if (view.must_seek)
                        (void)draw();
                if (view.action != ACTION_NONE)
                        act(&cli, &live, &view);
        }
        free(client.author);
}

START_TEST(test_keys_of_top) {
        static const char *const steps[][2] = {
                { "", "2 machines units: 0 failing 0 unsettled 7 active" },
                { "", ">a.service ash running" },
                { "\033[B\033OB", ">+ log 2/2 running" },
                { "\033[5~k", ">a.service" },
                { "G\n", ">- web@* 3/3 running - - 0\n web@1.service ash" },
                { "jjjj", "> web@3.service" },
                { "\033[D", ">+ web@* 3/3" },
                { "/EB@2q\177\n",
                  ">- web@* 3/3 running - - 0\n web@2.service elm running - - 0\n\n" },
                { "j", "> web@2.service" },
                { "\033", " web@1.service ash running - - 0\n> web@2.service" },
                { "?", "drain or undrain" },
                { "q\tj", ">elm " },
                { "\t\t", "EVENT OF" },
                { "r", "No unit or machine is selected." },
        };

        set_up();
        for (size_t i = 0; i < ELEMENTSOF(steps); i++) {
                press(steps[i][0]);
                assert_shown(steps[i][1]);
        }
        ck_assert_str_eq(changes, "");
        tear_down();
}
END_TEST

START_TEST(test_the_selection_stays_on_its_unit) {
        set_up();
        (void)draw();
        press("j");
        report("web@2.service", "2", false, 1);
        assert_shown(" + web@* 2/3 elm failed - - 14 @2: ");
        assert_shown(">b.service elm");

        happen((Event){ EVENT_PLACED, .unit = "b.service", .machine = "1" });
        happen((Event){ EVENT_REMOVED, .unit = "b.service", .machine = "2" });
        assert_shown(">b.service ash pending");

        happen((Event){ EVENT_DESTROYED, .unit = "b.service" });
        assert_hidden(">");
        press("ry");
        ck_assert_str_eq(changes, "");
        press("j");
        assert_shown(">a.service");
        tear_down();
}
END_TEST

START_TEST(test_a_confirmation_acts_on_what_it_named) {
        set_up();
        (void)draw();
        press("rn");
        ck_assert_str_eq(changes, "");

        press("jr");
        report("web@2.service", "2", false, 1);
        assert_shown("Restart b.service?");
        press("y");
        ck_assert(strstr(changes, "\"name\":\"b.service\"") && strstr(changes, "\"restart\":true"));
        ck_assert(!strstr(changes, "machineID"));

        press("d");
        happen((Event){ EVENT_PLACED, .unit = "b.service", .machine = "1" });
        happen((Event){ EVENT_REMOVED, .unit = "b.service", .machine = "2" });
        assert_shown("Drain machine elm");
        press("y");
        ck_assert(begins_with(changes, "PUT /fleet/v1/drains/2 "));

        press("/log\njjr");
        assert_shown("Restart log.service on elm?");
        press("y");
        ck_assert(strstr(changes, "\"machineID\":\"2\""));
        tear_down();
}
END_TEST

START_TEST(test_top_refuses_changes_that_would_surprise) {
        set_up();
        (void)draw();
        press("r");
        happen((Event){ EVENT_REQUESTED, .generation = 2, .unit = "a.service",
                        .desired = "loaded" });
        press("y");
        assert_shown("somebody has changed it");
        press("r");
        assert_shown("is not launched");

        role = "view";
        press("jr");
        assert_shown("needs the role operate, but cert:vera has the role view");
        press("ydy");

        role = "admin";
        press("d");
        live.feed.state = FEED_LOST;
        press("y");
        assert_shown("Nothing was changed");
        ck_assert_str_eq(changes, "");
        tear_down();
}
END_TEST

START_TEST(test_top_shows_the_progress_of_rollouts) {
        set_up();
        assert_hidden("updated");
        request("web@1.service", "new", 2);
        assert_shown("0/3 updated");
        report_content("web@1.service", "1", "new", 2);
        assert_shown("web@* 3/3 updating - - 0 1/3 updated [##....]");
        change("web@1.service", "old", 3, "reverted");
        assert_shown("web@* 3/3 reverting - - 0 1/3 updated");
        press("/web@*\n");
        assert_shown("web@1.service ash running - - 0 new version\n"
                     " web@2.service elm running - - 0 old version");
        press("\033");
        report("web@1.service", "1", true, 3);
        assert_hidden("updated");

        request("log.service", "new", 4);
        report_content("log.service", "1", "new", 4);
        assert_shown("1/2 updated");
        report_content("log.service", "2", "new", 4);
        assert_hidden("updated");

        /* A restart and a move make states lag behind their requests, too. */
        request("log.service", "new", 5);
        happen((Event){ EVENT_PLACED, .unit = "web@1.service", .machine = "2" });
        report("web@1.service", "2", true, 0);
        assert_hidden("updated");
        tear_down();
}
END_TEST

static void measure(uint64_t uptime_ms, uint64_t cpu_ms) {
        const Usage all[] = {
                { "1", NULL, 0, 1536, 2 * cpu_ms, .total_mib = 16384, .n_cpus = 4, uptime_ms },
                { "1", "web@1.service", 0, 100, cpu_ms },
                { "1", "web@3.service", 0, 20, cpu_ms },
        };
        Usages usages = { 0 };

        for (size_t i = 0; i < ELEMENTSOF(all); i++)
                ck_assert_int_eq(usages_add(&usages, all[i]), 0);
        meter_take(&live.meter, &usages, uptime_ms);
}

START_TEST(test_top_shows_memory_and_cpu) {
        set_up();
        measure(1000, 100);
        assert_shown("web@* 3/3 running 120M - 0");
        measure(3000, 900);
        assert_shown("web@* 3/3 running 120M 80% 0");
        assert_shown("leader 1.5G/16G 20% ");
        measure(5000, 10); /* they were restarted */
        assert_shown("web@* 3/3 running 120M - 0");

        ck_assert(!meter_expire(&live.meter, 1000, 7000));
        ck_assert(meter_expire(&live.meter, 1000, 9000));
        assert_hidden("120M");
        assert_shown("not measured until you press a key");
        tear_down();
}
END_TEST

START_TEST(test_measurements_are_rare_and_on_demand) {
        const uint64_t interval_ms = meter_interval_ms(5000, 20000);
        Meter meter = { .tried_ms = 1 };

        ck_assert_uint_ge(interval_ms, 500000);
        ck_assert(!meter_is_due(&meter, interval_ms, 2 * interval_ms));
        meter.wanted_until_ms = 3 * interval_ms;
        ck_assert(!meter_is_due(&meter, interval_ms, interval_ms));
        ck_assert(meter_is_due(&meter, interval_ms, 2 * interval_ms));
        ck_assert(!meter_is_due(&meter, interval_ms, 3 * interval_ms));
}
END_TEST

START_TEST(test_a_silent_daemon_makes_the_screen_stale) {
        set_up();
        live.feed.heard_ms = env_wall_us(env_system()) / US_PER_MS + 1000000;
        live.n_read_changes = live.n_changes;
        ck_assert_int_eq(live_tick(&live, NULL), 0);
        assert_hidden("Out of date");
        live.feed.heard_ms -= 1008000;
        live_look(&live, 60000);
        ck_assert_int_eq(live_tick(&live, NULL), 0);
        assert_shown("Out of date since ");
        press("?");
        assert_shown("fleetd is silent");
        tear_down();
}
END_TEST

static const char *failing_route, *updates, *data;
static unsigned n_requests;

static int give_container(Client *, const StrList *names, Unit *ret_units, Diag *diag) {
        static const char text[] = "[Container]\nImage=r.test/shop:1.4\nVolume=data.volume:/d\n";

        return streq(names->items[0], "web@.container")
                       ? unit_file_parse(text, strlen(text), &ret_units->options, diag)
                       : 0;
}

/* The set shop has web, and a release that was interrupted. */
static int answer_about_shop(Client *, HttpRequest *http, Diag *) {
        const char *const bodies[][2] = {
                { "data", data ?: "{}" },
                { "services", "{'services':[{'name':'a.service'},{'name':'b.service'},"
                              "{'name':'data.volume','set':'shop'},{'name':'log.service'},"
                              "{'name':'spare.volume','set':'shop'},"
                              "{'name':'web@.container','set':'shop','running':1},"
                              "{'name':'web@.service','set':'shop'}]}" },
                { "releases", "{'serial':3,'to':7,'outcome':'interrupted',"
                              "'releases':[{'number':7,'outcome':'interrupted'}]}" },
                { "domains",
                  "{'domains':[{'domain':'shop.test','target':'t','unit':'web@1.service'}]}" },
                { "updates", updates ?: "{}" },
                { "history",
                  "{'events':[{'event':'gone','revision':1,'atMs':4102444800000,'machineID':'7','hostname':'oak'},"
                  "{'event':'gone','revision':1,'atMs':4102444800000,'machineID':'8','hostname':'fir','change':'left'}]}" },
        };

        n_requests++;
        http->reply = buf_make(1024);
        http->status = failing_route && strstr(http->path, failing_route) ? 503 : 200;
        for (size_t i = 0; i < ELEMENTSOF(bodies); i++)
                if (strstr(http->path, bodies[i][0]))
                        ck_assert_int_eq(buf_append_string(&http->reply, bodies[i][1]), 0);
        for (char *quote = http->reply.data; (quote = strchr(quote, '\''));)
                *quote = '"';
        return 0;
}

static const ClientVtable shop_vtable = { .get_units = give_container, .send = answer_about_shop };

START_TEST(test_top_groups_units_by_set_and_puts_a_stopped_update_first) {
        set_up();
        happen((Event){ EVENT_REQUESTED, .unit = "data.volume", .desired = "inactive" });
        happen((Event){ EVENT_REQUESTED, .unit = "spare.volume", .desired = "inactive" });
        live.feed.heard_ms = UINT64_MAX / 2;
        ck_assert_int_eq(live_tick(&live, &(Client){ &shop_vtable }), 0);
        assert_shown(
                ">set shop update stopped release 7: shop:1.4 release 7: interrupted shop.te~\n data.volume - in use");
        assert_shown("oak - lost");
        assert_hidden("fir");
        assert_shown(" spare.volume - on demand - - 0\n no set\n a.service");

        press("r");
        assert_shown("Select a unit of the set.");
        press("\n");
        assert_shown("\nrelease 7: shop:1.4\nrelease 7: interrupted\nshop.test\n");
        press("q/sho\n");
        assert_shown("web@* 3/3");
        assert_hidden("log 2/2");
        tear_down();
}
END_TEST

START_TEST(test_applications_are_read_whole_or_not_at_all_and_then_only_checked) {
        static const char *const routes[] = { "services", "releases", "domains", "updates" };
        Client client = { &shop_vtable };

        set_up();
        for (size_t i = 0; i < ELEMENTSOF(routes); i++) {
                failing_route = routes[i];
                applications_refresh(&live.applications, &client);
                assert_hidden("set shop");
        }
        failing_route = NULL;
        applications_refresh(&live.applications, &client);
        assert_shown("set shop");

        n_requests = 0;
        applications_refresh(&live.applications, &client);
        ck_assert_uint_eq(n_requests, 1);
        tear_down();
}
END_TEST

START_TEST(test_top_shows_a_paused_update_of_units_without_a_set) {
        set_up();
        updates = "{'updates':[{'number':4,'kind':'secret','state':'paused','by':'anna',"
                  "'request':'0123456789012345678901234567890123456789',"
                  "'description':'0123456789012345678901234567890123456789','command':'c'}]}";
        applications_refresh(&live.applications, &(Client){ &shop_vtable });
        updates = NULL;
        assert_shown("no set update stopped update 4 (c, by anna) is paused");
        ck_assert_int_eq(applications_find(&live.applications, "a.service")->stage, STAGE_STOPPED);
        tear_down();
}
END_TEST

START_TEST(test_top_shows_where_data_is_and_its_backup) {
        char text[1024];

#define ON_ELM "'machine':'2','hostname':'elm','id':1,'hasUnit':true"
        (void)snprintf(text, sizeof(text),
                       "{'data':[{'unit':'a.service'," ON_ELM ",'forgotten':true},"
                       "{'unit':'b.service'," ON_ELM "},"
                       "{'unit':'web@1.service'," ON_ELM ",'backupMade':%ld},"
                       "{'unit':'web@2.service'," ON_ELM ",'backupMade':%ld}]}",
                       (long)(env_wall_us(env_system()) / US_PER_S) - 2 * 3600,
                       (long)(env_wall_us(env_system()) / US_PER_S) - 5 * 3600);
        set_up();
        view.n_columns = 109;
        data = text;
        live_read_details(&live, &(Client){ &shop_vtable });
        data = NULL;
        assert_shown("a.service ash running - - 0\n");
        assert_shown("b.service elm running - - 0 data on elm, no backup\n");
        assert_shown("web@* 3/3 running - - 0 data of web@2.service on elm, backup: 5 h ago\n");
        press("/web@.service\n");
        assert_shown("web@1.service ash running - - 0 data on elm, backup: 2 h ago\n");
        tear_down();
}
END_TEST

START_TEST(test_top_tells_machines_with_one_host_name_apart) {
        set_up();
        happen((Event){ EVENT_MEMBER, .machine = "1", .hostname = "ash" });
        ck_assert_str_eq(picture_machine_name(&live.picture, "1"), "ash");
        happen((Event){ EVENT_MEMBER, .machine = "0123456789", .hostname = "Ash" });
        ck_assert_str_eq(picture_machine_name(&live.picture, "1"), "ash (1)");
        assert_shown("Ash (01234567)");
        tear_down();
}
END_TEST

START_TEST(test_top_fits_every_terminal) {
        set_up();
        report("web@2.service", "2", false, 1);
        (void)draw();
        for (const char *key = "+jrn?"; *key; key++) {
                for (view.n_lines = 1; view.n_lines < 40; view.n_lines += view.n_lines / 2 + 1)
                        for (view.n_columns = 1; view.n_columns < 200; view.n_columns *= 2)
                                (void)draw();
                press((char[]){ *key, '\0' });
        }
        for (view.n_columns = 1; view.n_columns < 30; view.n_columns++)
                (void)draw();
        tear_down();
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_keys_of_top,
                test_the_selection_stays_on_its_unit,
                test_a_confirmation_acts_on_what_it_named,
                test_top_refuses_changes_that_would_surprise,
                test_top_shows_the_progress_of_rollouts,
                test_top_shows_memory_and_cpu,
                test_measurements_are_rare_and_on_demand,
                test_a_silent_daemon_makes_the_screen_stale,
                test_top_groups_units_by_set_and_puts_a_stopped_update_first,
                test_applications_are_read_whole_or_not_at_all_and_then_only_checked,
                test_top_shows_a_paused_update_of_units_without_a_set,
                test_top_shows_where_data_is_and_its_backup,
                test_top_tells_machines_with_one_host_name_apart,
                test_top_fits_every_terminal
        };

        return tests_run("fleetctl top", tests, ELEMENTSOF(tests));
}

/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/monitor/alerts.h"

#include "lib/base/text.h"
#include "programs/monitor/message.h"
#include "tests/unit/fault.h"

enum { DELAY_MS = 60000, ROUND_MS = 20000, TEXT_BYTES = 1 << 20 };

/* In a story, each character is a round. Its messages are '!' for a problem, 'c' for an all-clear and
 * 'm' for one that was missed. */
static const struct {
        const char *what;
        FindingKind kind;
        /* x: found; X: and worse; p: planned; s: no store; S: during a reboot; l: its machine is lost;
         * +: doctor has left findings out. */
        const char *found;
        const char *messages;
        const char *refused; /* '-' in the rounds in which the receiver fails */
} stories[] = {
        { "brief", FINDING_SERVICE, "xxx........", "..........." },
        { "lasting", FINDING_SERVICE, "xxxxxxxxx.....", "...!.......c.." },
        { "rare blips do not add up", FINDING_SERVICE, "xxx.........xxx", "..............." },
        { "frequent ones do", FINDING_SERVICE, "xxx.....xxx", "........!.." },
        { "up in every other round", FINDING_SERVICE, "x.x.x.x.x.x.x.x.x.x....",
          "......!..............c." },
        { "it returns", FINDING_SERVICE, "xxxx....xxxx....xxxx..........",
          "...!..c....!................c." },
        { "planned", FINDING_SERVICE, "ppppppppppppppppppppxx....", ".........................." },
        { "planned, and never back", FINDING_MACHINE,
          "pppppppppppppppppppppppppppppppppppppppppppppppp",
          ".............................................!.." },
        { "a plan does not clear it", FINDING_SERVICE, "xxxxpppppp...", "...!........c" },
        { "an update is told at once", FINDING_UPDATE, "xxxxxXXXX...", "!....!.....c" },
        { "worse", FINDING_CERTIFICATE, "xxxxxXXXXxxXXXX", "...!...!......." },
        { "the entry has longer", FINDING_ENTRY, "xxxxxxxxxxxxxxxxx", "...............!." },
        { "retried", FINDING_SERVICE, "xxxxxxxx......", "......!.....c.", "------....--.." },
        { "over before it was heard", FINDING_SERVICE, "xxxx.......", "........m..",
          "--------..." },
        { "back before the all-clear was heard", FINDING_SERVICE, "xxxx....xxxx", "...!........",
          "....----...." },
        { "unknown without the store", FINDING_SERVICE, "xxxxSSSSSSxxxx...", "...!............c" },
        { "unknown while its machine is lost", FINDING_BACKUP, "xxxxllllll...", "...!........c" },
        { "unknown in a full list", FINDING_SERVICE, "xxxx++++++...", "...!........c" },
        { "the store", FINDING_NO_STORE, "ssssss....", "...!....c." },
        { "the store reboots", FINDING_NO_STORE, "SSSSSSSSSSSS....", "................" },
};

static void observe(MonitorRecord *record, FindingKind kind, char found) {
        Finding finding = { "check",
                            "m1",
                            .what = "it is bad",
                            .kind = kind,
                            .id = "it",
                            .number = 1U + (found == 'X'),
                            .is_planned = found == 'p' };

        if (kind != FINDING_NO_STORE && found == 'S')
                finding = (Finding){ .what = "no store", .kind = FINDING_NO_STORE };
        if (found == 'l' || found == '+')
                finding = (Finding){ .subject = "m1",
                                     .kind = found == 'l' ? FINDING_MACHINE : FINDING_MORE };
        ck_assert_int_eq(
                alerts_observe(record,
                               &(Observation){ &(DoctorOutcome){ .findings = &finding,
                                                                 .n_findings = found != '.' },
                                               ROUND_MS, found == 'S' },
                               DELAY_MS),
                0);
}

/* As if the other monitor took over, or this one was restarted. */
static void pass_through_store(MonitorRecord *record) {
        _cleanup_(freep) char *json = NULL;

        ck_assert_int_eq(monitor_record_encode(record, &json), 0);
        monitor_record_done(record);
        ck_assert_int_eq(monitor_record_decode(json, strlen(json), record, NULL), 0);
}

static char deliver(MonitorRecord *record) {
        static const char marks[_ALERT_PHASE_MAX] = {
                [ALERT_DUE] = '!', [ALERT_OVER] = 'c', [ALERT_MISSED] = 'm'
        };
        const AlertPhase phase = record->n_alerts > 0 ? record->alerts->phase : ALERT_PENDING;

        if (!alerts_have_message(record))
                return '.';
        alerts_delivered(record, DELAY_MS);
        return marks[phase];
}

START_TEST(test_when_a_problem_is_told) {
        for (size_t i = 0; i < ELEMENTSOF(stories); i++) {
                _cleanup_(monitor_record_done) MonitorRecord record = { 0 };
                char messages[64] = "";

                for (size_t k = 0; stories[i].found[k]; k++) {
                        observe(&record, stories[i].kind, stories[i].found[k]);
                        messages[k] = '.';
                        if (!stories[i].refused || stories[i].refused[k] != '-')
                                messages[k] = deliver(&record);
                        pass_through_store(&record);
                }
                ck_assert_msg(streq(messages, stories[i].messages), "%s: %s", stories[i].what,
                              messages);
        }
}
END_TEST

START_TEST(test_a_day_of_flapping_makes_few_messages) {
        for (unsigned n_rounds = 1; n_rounds < 80; n_rounds++) {
                _cleanup_(monitor_record_done) MonitorRecord record = { 0 };
                unsigned n_messages = 0;

                for (unsigned i = 0; i < 24 * 3600 * 1000 / ROUND_MS; i++) {
                        observe(&record, FINDING_SERVICE, i / n_rounds % 2 == 0 ? 'x' : '.');
                        n_messages += deliver(&record) != '.';
                }
                ck_assert_uint_ge(n_messages, 1);
                ck_assert_uint_le(n_messages, 7);
                for (unsigned i = 0; i < ALERTS_MEMORY_DELAYS * DELAY_MS / ROUND_MS; i++) {
                        observe(&record, FINDING_SERVICE, '.');
                        (void)deliver(&record);
                }
                ck_assert_uint_eq(record.n_alerts, 0);
        }
}
END_TEST

/* Fifty more services fail in each round. */
START_TEST(test_many_problems_make_few_short_messages) {
        _cleanup_(monitor_record_done) MonitorRecord record = { 0 };
        _cleanup_(doctor_outcome_done) DoctorOutcome outcome = { 0 };
        unsigned n_messages = 0;

        for (unsigned round = 0; round < 20; round++) {
                _cleanup_(buf_done) Buf out = buf_make(TEXT_BYTES);

                for (unsigned i = 0; i < 50 && round < 4; i++) {
                        _cleanup_(freep) char *name = text_format("s%u-%u.service", round, i);

                        ck_assert_int_eq(
                                doctor_outcome_add(
                                        &outcome,
                                        &(Finding){
                                                "services", name,
                                                .what = "no copy is healthy, for a reason that takes many words to explain",
                                                .kind = FINDING_SERVICE, .id = name,
                                                .set = "shop" }),
                                0);
                }
                ck_assert_int_eq(
                        alerts_observe(&record, &(Observation){ &outcome, ROUND_MS }, DELAY_MS), 0);
                if (!alerts_have_message(&record))
                        continue;
                ck_assert_int_eq(message_append(&record, FORMAT_NTFY, "fleet", &out), 0);
                ck_assert_uint_le(strlen(strstr(out.data, "\n\n")), 3000);
                ck_assert_ptr_nonnull(strstr(out.data, " more; see fleetctl doctor."));
                alerts_delivered(&record, DELAY_MS);
                n_messages++;
        }
        ck_assert_uint_eq(n_messages, 2);
        ck_assert_uint_eq(record.n_alerts, ALERTS_OF_KIND_MAX);
}
END_TEST

START_TEST(test_a_monitor_that_was_cut_off_owes_an_all_clear) {
        _cleanup_(monitor_record_done) MonitorRecord stored = { 0 };
        Alert alerts[] = { { "it", .what = "away", .kind = FINDING_NO_STORE, .phase = ALERT_TOLD },
                           { "cleared meanwhile", .what = "down", .kind = FINDING_SERVICE,
                             .phase = ALERT_TOLD } };
        const MonitorRecord own = { .alerts = alerts, .n_alerts = ELEMENTSOF(alerts) };

        ck_assert_int_eq(alerts_merge(&stored, &own), 1);
        ck_assert_int_eq(alerts_merge(&stored, &own), 0);
        ck_assert_uint_eq(stored.n_alerts, 1);
        for (unsigned i = 0; i < DELAY_MS / ROUND_MS; i++)
                observe(&stored, FINDING_NO_STORE, '.');
        ck_assert_int_eq(deliver(&stored), 'c');
}
END_TEST

#define TITLE "prod X: y: 1 new problem, 1 problem has ended"
#define ESCAPED \
        "Problem: db.service (set shop): &lt;!here&gt; &amp; \\\"x\\\"  Y: z \\n  What to do: fix it\\nEnded: m2: it was: lost\\n"
#define BLOCK(text)                                   \
        "{\"text\":{\"emoji\":false,\"text\":\"" text \
        "\",\"type\":\"plain_text\"},\"type\":\"section\"}"

START_TEST(test_text_from_units_stays_text_in_messages) {
        static const char *const expected[] = {
                [FORMAT_SLACK] = "Content-Type: application/json\n\n{\"blocks\":[" BLOCK(
                        TITLE) "," BLOCK(ESCAPED) "],\"text\":\"" TITLE "\"}",
                [FORMAT_NTFY] =
                        "Content-Type: text/plain; charset=utf-8\nX-Title: " TITLE
                        "\nX-Priority: high\n\n"
                        "Problem: db.service (set shop): <!here> & \"x\"  Y: z \n  What to do: fix it\nEnded: m2: it was: lost\n",
                [FORMAT_JSON] =
                        "\"status\":\"resolved\",\"subject\":\"m2\",\"what\":\"lost\"}],\"text\":\"" ESCAPED
                        "\",\"title\":\"" TITLE "\"}",
        };
        Alert alerts[] = {
                { "a", "db.service", NULL, "shop", "<!here> & \"x\"\r\nY: z\xff", "fix it",
                  FINDING_SERVICE, ALERT_DUE },
                { "b", "0123", "m2", NULL, "lost", "start it", FINDING_MACHINE, ALERT_OVER },
                { "c", "known.service", .what = "down", .kind = FINDING_SERVICE,
                  .phase = ALERT_TOLD },
        };

        for (Format format = 0; format < ELEMENTSOF(expected); format++) {
                _cleanup_(buf_done) Buf out = buf_make(TEXT_BYTES);

                ck_assert_int_eq(message_append(&(MonitorRecord){ .alerts = alerts,
                                                                  .n_alerts = ELEMENTSOF(alerts) },
                                                format, "prod\nX: y", &out),
                                 0);
                ck_assert_msg(strstr(out.data, expected[format]), "%s", out.data);
        }
}
END_TEST

START_TEST(test_the_format_follows_from_the_host) {
        static const struct {
                const char *name, *url;
                Format format;
        } rows[] = {
                { "auto", "https://hooks.slack.com/services/T/B/X", FORMAT_SLACK },
                { "auto", "https://ntfy.sh/topic", FORMAT_NTFY },
                { "auto", "https://me:secret@ntfy.example.com/topic", FORMAT_NTFY },
                { "auto", "https://example.com/hooks.slack.com/ntfy.sh", FORMAT_JSON },
                { "ntfy", "https://push.example.com/topic", FORMAT_NTFY },
                { "json", "https://ntfy.sh/topic", FORMAT_JSON },
        };
        Format format;

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                ck_assert_int_eq(format_choose(rows[i].name, rows[i].url, &format), 0);
                ck_assert_int_eq(format, rows[i].format);
        }
        ck_assert_int_eq(format_choose("teams", rows->url, &format), -EINVAL);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_when_a_problem_is_told,
                test_a_day_of_flapping_makes_few_messages,
                test_many_problems_make_few_short_messages,
                test_a_monitor_that_was_cut_off_owes_an_all_clear,
                test_text_from_units_stays_text_in_messages,
                test_the_format_follows_from_the_host,
        };

        return tests_run("alerts", tests, ELEMENTSOF(tests));
}

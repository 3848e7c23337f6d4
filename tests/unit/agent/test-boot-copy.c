/* SPDX-License-Identifier: Apache-2.0 */

/* The copy of the schedule: its format, what a merge asks for and keeps, and which units start. */

#include <errno.h>
#include <stdio.h>

#include "agent/boot/choose.h"
#include "agent/boot/copy.h"
#include "tests/unit/fault.h"

#define BLOB      "86f7e437faa5a7fce15d1ddcb9eaeaea377667b8"
#define SERVICE   "[Service]\nExecStart=/bin/true\n"
#define ONESHOT   "[Service]\nType=oneshot\n"
#define EXCLUSIVE SERVICE "[X-Fleet]\nExclusive=true\n"
#define WAITS     SERVICE "[X-Fleet]\nWaitFor=far.service\n"

typedef char Hash[UNIT_HASH_BYTES];

static const char *hash_of(const char *text, Hash ret_hash) {
        unit_text_hash(text, strlen(text), ret_hash);
        return ret_hash;
}

static void add(Buf *out, const char *word, const char *name, const char *value) {
        ck_assert_int_eq(copy_append(out, word, name, 0, value, strlen(value)), 0);
}

static void add_file(Buf *out, const char *text) {
        Hash hash;

        add(out, "file/", hash_of(text, hash), text);
}

static void add_assignment(Buf *out, const char *name, const char *text, JobState desired) {
        ScheduleRecord assignment = { .desired = desired, .generation = 1 };
        _cleanup_(freep) char *json = NULL;

        (void)hash_of(text, assignment.file);
        ck_assert_int_eq(schedule_record_encode(&assignment, &json), 0);
        add(out, "schedule/", name, json);
}

static Copy entries_of(const Buf *text) {
        Copy copy = { 0 };

        ck_assert_int_eq(copy_add_entries(&copy, text->data, text->n_bytes), 0);
        return copy;
}

START_TEST(test_any_damage_to_the_schedule_is_noticed) {
        _cleanup_(buf_done) Buf text = buf_make(1000);
        Copy copy = { 0 };

        ck_assert_int_eq(copy_begin(&text), 0);
        ck_assert_int_eq(copy_append(&text, "kept/", BLOB, 7, "a\0b", 3), 0);
        ck_assert_int_eq(copy_end(&text), 0);
        ck_assert_int_eq(copy_parse(&copy, text.data, text.n_bytes), 0);
        ck_assert_mem_eq(copy_find(&copy, "kept/", BLOB)->value, "a\0b", 4);
        ck_assert_uint_eq(copy_find(&copy, "kept/", BLOB)->number, 7);
        copy_done(&copy);

        for (size_t i = 0; i < text.n_bytes; i++) {
                ck_assert_int_eq(copy_parse(&copy, text.data, i), -EBADMSG);
                text.data[i] ^= 1;
                ck_assert_int_eq(copy_parse(&copy, text.data, text.n_bytes), -EBADMSG);
                text.data[i] ^= 1;
        }
}
END_TEST

START_TEST(test_owner_and_age_of_the_copy) {
        _cleanup_(buf_done) Buf text = buf_make(1000);
        _cleanup_(copy_done) Copy copy = { 0 };

        add(&text, "machine", "", "m");
        add(&text, "prefix", "", "/fleet/");
        add(&text, "cluster", "", "one two ");
        ck_assert_int_eq(copy_append(&text, "contact", "", 100, "", 0), 0);
        copy = entries_of(&text);

        ck_assert(copy_is_of(&copy, &(CopyOwner){ "m", "/fleet/", "three two" }));
        ck_assert(!copy_is_of(&copy, &(CopyOwner){ "m", "/fleet/", "on twos " }));
        ck_assert(!copy_is_of(&copy, &(CopyOwner){ "m", "/fleet/", "" }));
        ck_assert(!copy_is_of(&copy, &(CopyOwner){ "m", "/other/", "one" }));
        ck_assert(!copy_is_of(&copy, &(CopyOwner){ "n", "/fleet/", "one" }));
        ck_assert_uint_eq(copy_age_s(&copy, 130), 30);
        ck_assert_uint_eq(copy_age_s(&copy, 5), 0);
}
END_TEST

/* Merging */

/* Returns the keys that are missing, each followed by a blank; if there are none, `file` is replaced. */
static const char *merge(const Buf *text, Buf *file, bool is_last) {
        static char keys[1000];
        _cleanup_(copy_done) Copy news = entries_of(text), former = { 0 };
        _cleanup_(strlist_done) StrList missing = { 0 };
        Buf out = buf_make(file->max_bytes);
        size_t n = 0;

        if (file->data)
                ck_assert_int_eq(copy_parse(&former, file->data, file->n_bytes), 0);
        ck_assert_int_eq(copy_merge(&news, &former, is_last, &missing, &out), 0);
        *keys = '\0';
        for (size_t i = 0; i < missing.n_items; i++)
                n += (size_t)snprintf(keys + n, sizeof(keys) - n, "%.13s ", missing.items[i]);
        if (out.data) {
                buf_done(file);
                *file = out;
        }
        return keys;
}

static bool has(const Buf *file, const char *text) {
        return file->data && memmem(file->data, file->n_bytes, text, strlen(text));
}

START_TEST(test_merge_follows_an_assignment_to_all_that_it_needs) {
        static const char web[] = "[Unit]\nOnFailure=alert@%n.service\n[Container]\n"
                                  "Network=n@1.network\n[X-Fleet]\nFile=a " BLOB
                                  "\nSecret=pw\nSecretVersion=pw 3\n";
        static const char network[] = "[Network]\nLabel=net\n";
        _cleanup_(buf_done) Buf news = buf_make(9000), file = buf_make(9000);
        Hash hash;

        add_assignment(&news, "web.container", web, JOB_STATE_LAUNCHED);
        ck_assert(begins_with(merge(&news, &file, false), "file/"));
        add_file(&news, web);
        ck_assert_str_eq(merge(&news, &file, false),
                         "kept/86f7e437 secret/pw/3 unit/n@1.netw unit/alert@.s ");
        add(&news, "kept/", BLOB, "attached");
        add(&news, "secret/", "pw/3", "cipher");
        add(&news, "unit/", "n@1.network", "");
        add(&news, "unit/", "alert@.service", "");
        ck_assert_str_eq(merge(&news, &file, false), "unit/n@.netwo ");
        add(&news, "unit/", "n@.network", hash_of(network, hash));
        add_file(&news, network);
        ck_assert_str_eq(merge(&news, &file, false), "");
        ck_assert(has(&file, "attached") && has(&file, "cipher") && has(&file, "Label=net"));

        /* Only what may have changed is asked for again. */
        buf_clear(&news);
        add_assignment(&news, "web.container", web, JOB_STATE_LAUNCHED);
        ck_assert(begins_with(merge(&news, &file, false), "secret/pw/3 unit/"));
        ck_assert_str_eq(merge(&news, &file, true), "");
        ck_assert(has(&file, "attached") && has(&file, "cipher") && has(&file, "Label=net"));

        buf_clear(&news);
        ck_assert_str_eq(merge(&news, &file, false), "");
        ck_assert(!has(&file, "/"));
}
END_TEST

START_TEST(test_merge_falls_back_to_the_former_assignment) {
        _cleanup_(buf_done) Buf news = buf_make(9000), file = buf_make(9000);

        add_assignment(&news, "a.service", SERVICE, JOB_STATE_LAUNCHED);
        add_file(&news, SERVICE);
        ck_assert_str_eq(merge(&news, &file, false), "");

        /* It is being handed over. */
        buf_clear(&news);
        add(&news, "schedule/", "a.service", "");
        ck_assert_str_eq(merge(&news, &file, false), "");
        ck_assert(has(&file, SERVICE));

        /* Its new content could not be fetched. */
        buf_clear(&news);
        add_assignment(&news, "a.service", ONESHOT, JOB_STATE_LAUNCHED);
        ck_assert_str_eq(merge(&news, &file, true), "");
        ck_assert(has(&file, SERVICE));

        buf_clear(&news);
        add_assignment(&news, "a.service", ONESHOT, JOB_STATE_LOADED);
        ck_assert_str_eq(merge(&news, &file, true), "");
        ck_assert(!has(&file, SERVICE));
}
END_TEST

START_TEST(test_merge_leaves_out_a_file_that_does_not_fit) {
        static const char text[] = "[X-Fleet]\nFile=a " BLOB "\n";
        static const char large[2000] = "large";
        _cleanup_(buf_done) Buf news = buf_make(9000), file = buf_make(sizeof(large));

        add_assignment(&news, "a.service", text, JOB_STATE_LAUNCHED);
        add_file(&news, text);
        ck_assert_int_eq(copy_append(&news, "kept/", BLOB, 0, large, sizeof(large)), 0);
        ck_assert_str_eq(merge(&news, &file, false), "");
        ck_assert(has(&file, text) && !has(&file, "large"));
}
END_TEST

/* Choosing. The units of a case are sorted by name. */

typedef struct Chosen {
        const char *name, *text;
        BootVerdict verdict;
        bool is_loaded, was_started;
} Chosen;

static const Chosen cases[][3] = {
        { { "a.service", SERVICE "[X-Fleet]\nGlobal=true\n", BOOT_USE } },
        { { "a.service", EXCLUSIVE, BOOT_EXCLUSIVE } },
        { { "a.service", ONESHOT, BOOT_JOB } },
        { { "a.service", ONESHOT "[X-Fleet]\nGlobal=true\n", BOOT_JOB } },
        { { "a.service", ONESHOT "RemainAfterExit=yes\n", BOOT_USE } },
        { { "a.service", "[X-Fleet]\nFile=a " BLOB "\n", BOOT_INCOMPLETE } },
        { { "a.service", "[X-Fleet]\nSecret=pw\nSecretVersion=pw 3\n", BOOT_INCOMPLETE } },
        { { "a.service", ONESHOT, BOOT_USE, true },
          { "a.timer", "[Timer]\nOnCalendar=daily\n", BOOT_USE } },
        { { "a.service", ONESHOT, BOOT_USE, true },
          { "a.timer", "[Timer]\nOnCalendar=daily\nPersistent=true\n", BOOT_PERSISTENT_TIMER } },
        { { "a.service", EXCLUSIVE, BOOT_EXCLUSIVE, true },
          { "a.socket", "[Socket]\nListenStream=1\n", BOOT_NEEDS_OTHER } },
        { { "a.service", "[Unit]\nBindsTo=b.service\n", BOOT_NEEDS_OTHER },
          { "b.service", "[Unit]\nRequires=a.service c.service\n", BOOT_NEEDS_OTHER },
          { "c.container", "[Container]\nImage=x\n" ONESHOT, BOOT_JOB } },
        { { "a.service", "[Unit]\nWants=b.service\n", BOOT_USE },
          { "b.service", ONESHOT, BOOT_JOB, true } },
        { { "a.service", SERVICE, BOOT_USE },
          { "b.service", ONESHOT "[Install]\nWantedBy=a.service\n", BOOT_JOB, true } },
        { { "a.service", SERVICE, BOOT_NEEDS_OTHER },
          { "b.service", ONESHOT "[Install]\nRequiredBy=a.service\n", BOOT_JOB, true } },
        { { "a.service", "[Unit]\nRequires=db.service\n", BOOT_NEEDS_OTHER },
          { "b.service", EXCLUSIVE "[Install]\nAlias=db.service\n", BOOT_EXCLUSIVE } },
        { { "a.container", "[Container]\nImage=x\nPod=p.pod\n", BOOT_NEEDS_OTHER },
          { "p.pod", "[Pod]\nPodName=p\n[X-Fleet]\nExclusive=true\n", BOOT_EXCLUSIVE } },
        { { "a.service", WAITS, BOOT_USE, .was_started = true } },
        { { "a.service", WAITS, BOOT_NEVER_STARTED } },
        { { "a.service", WAITS, BOOT_USE, true },
          { "a.socket", "[Socket]\nListenStream=1\n", BOOT_NEVER_STARTED } },
};

START_TEST(test_which_units_start_from_the_copy) {
        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                _cleanup_(buf_done) Buf text = buf_make(9000);
                _cleanup_(boot_choice_done) BootChoice choice = { 0 };
                _cleanup_(copy_done) Copy copy = { 0 };
                size_t n = 0;

                for (; n < ELEMENTSOF(cases[i]) && cases[i][n].name; n++) {
                        const Chosen *unit = &cases[i][n];

                        add_assignment(&text, unit->name, unit->text,
                                       unit->is_loaded ? JOB_STATE_LOADED : JOB_STATE_LAUNCHED);
                        add_file(&text, unit->text);
                        if (unit->was_started)
                                add(&text, "started/", unit->name, "");
                }
                copy = entries_of(&text);
                ck_assert_int_eq(boot_choose(&copy, &choice), 0);
                ck_assert_uint_eq(choice.n_units, n);
                for (size_t u = 0; u < n; u++)
                        ck_assert_msg(choice.units[u].verdict == cases[i][u].verdict,
                                      "case %zu: %s has verdict %d", i, cases[i][u].name,
                                      choice.units[u].verdict);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_any_damage_to_the_schedule_is_noticed,
                test_owner_and_age_of_the_copy,
                test_merge_follows_an_assignment_to_all_that_it_needs,
                test_merge_falls_back_to_the_former_assignment,
                test_merge_leaves_out_a_file_that_does_not_fit,
                test_which_units_start_from_the_copy,
        };

        return tests_run("agent boot-copy", tests, ELEMENTSOF(tests));
}

/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/unit-file.h"

#include <errno.h>

#include "tests/unit/fault.h"

static UnitFile *parse(const char *text) {
        UnitFile *file = NULL;

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        return file;
}

/* A hash that fleet 1.0 itself gave for this file. */
START_TEST(test_hash_of_the_contract) {
        _cleanup_(unit_file_freep) UnitFile *file = parse(
                "[Unit]\nDescription=Hello\n\n[Service]\n"
                "ExecStart=/bin/bash -c \"while true; do echo Hello; sleep 1; done\"\n");
        char hash[UNIT_HASH_BYTES];

        ck_assert_int_eq(unit_file_hash(file, hash), 0);
        ck_assert_str_eq(hash, "8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7");
}
END_TEST

/* Two texts, and whether they have the same content. */
typedef struct SameRow {
        const char *a, *b;
        bool same;
} SameRow;

static const SameRow same_rows[] = {
        { "[A]\nx=1\n", "#c\n[A]\n\n x = 1 \n", true },
        { "[A]\nx=1\n[B]\ny=2\n[A]\nz=3\n", "[A]\nx=1\nz=3\n[B]\ny=2\n", true },
        { "[A]\nx=1\n[B]\ny=2\n", "[B]\ny=2\n[A]\nx=1\n", false },
        { "[A]\nx=1\ny=2\n", "[A]\ny=2\nx=1\n", false },
        { "[A]\nx=1\n", "[A]\nx=1\nx=1\n", false },
        { "[A]\nx=1\n", "[A]\nx=2\n", false },
        { "[A]\nx=1\n", "[a]\nx=1\n", false },
        { "", "[A]\n", true },
        { "[A]\nx=1\n[X-Fleet]\nGlobal=true\n", "[A]\nx=1\n", false },
};

/* Files are equal exactly when their hashes are. */
START_TEST(test_equality_is_that_of_hashes) {
        for (size_t i = 0; i < ELEMENTSOF(same_rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *a = parse(same_rows[i].a);
                _cleanup_(unit_file_freep) UnitFile *b = parse(same_rows[i].b);
                char hash_a[UNIT_HASH_BYTES], hash_b[UNIT_HASH_BYTES];

                ck_assert_int_eq(unit_file_hash(a, hash_a), 0);
                ck_assert_int_eq(unit_file_hash(b, hash_b), 0);
                ck_assert_int_eq(streq(hash_a, hash_b), same_rows[i].same);
                ck_assert_int_eq(unit_file_equals(a, b), same_rows[i].same);
        }
}
END_TEST

/* Added options are copied, and printed as they are. */
START_TEST(test_add_and_print) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(buf_done) Buf out = buf_make(1000);
        char name[] = "Name";

        ck_assert_int_eq(unit_file_new(&file), 0);
        ck_assert_int_eq(unit_file_print(file, &out), 0);
        ck_assert_uint_eq(out.n_bytes, 0);

        ck_assert_int_eq(unit_file_add(file, "S", name, "a \\\n b"), 0);
        name[0] = 'X';
        ck_assert_int_eq(unit_file_add(file, "T", "", ""), 0);
        ck_assert_int_eq(buf_append_string(&out, "before:"), 0);
        ck_assert_int_eq(unit_file_print(file, &out), 0);
        ck_assert_str_eq(out.data, "before:[S]\nName=a \\\n b\n\n[T]\n=\n");
}
END_TEST

/* When the canonical form does not fit, nothing of it is appended. */
START_TEST(test_print_respects_the_limit) {
        _cleanup_(unit_file_freep) UnitFile *file = parse("[S]\nA=b\nC=d\n");
        _cleanup_(buf_done) Buf out = buf_make(14);

        ck_assert_int_eq(buf_append_string(&out, "abc"), 0);
        ck_assert_int_eq(unit_file_print(file, &out), -ENOBUFS);
        ck_assert_str_eq(out.data, "abc");
        buf_clear(&out);
        ck_assert_int_eq(unit_file_print(file, &out), 0);
}
END_TEST

/* The first option of a name counts, and only in its section. */
START_TEST(test_unit_file_get) {
        _cleanup_(unit_file_freep) UnitFile *file = parse("[S]\nA=1\nA=2\n[Install]\nB=3\n[E]\n");

        ck_assert_str_eq(unit_file_get(file, "S", "A"), "1");
        ck_assert_ptr_null(unit_file_get(file, "S", "B"));
        ck_assert_ptr_null(unit_file_get(file, "s", "A"));
        ck_assert(unit_file_has_section(file, "Install"));
        ck_assert(!unit_file_has_section(file, "E"));
}
END_TEST

/* Where an option has one value, the last one counts, unless it is empty. */
START_TEST(test_get_last) {
        _cleanup_(unit_file_freep) UnitFile *file = parse("[S]\nA=1\nA=2\nB=3\nB=\n[T]\nA=4\n");

        ck_assert_str_eq(unit_file_get_last(file, "S", "A"), "2");
        ck_assert_ptr_null(unit_file_get_last(file, "S", "B"));
        ck_assert_ptr_null(unit_file_get_last(file, "S", "C"));
}
END_TEST

/* All options of the name go, in this section only; others can be added afterwards. */
START_TEST(test_unit_file_remove) {
        _cleanup_(unit_file_freep) UnitFile *file = parse("[S]\nA=1\nB=2\nA=3\n[T]\nA=4\n");
        _cleanup_(buf_done) Buf out = buf_make(1000);

        unit_file_remove(file, "S", "A");
        unit_file_remove(file, "S", "none");
        for (char name[] = "C"; *name < 'F'; ++*name)
                ck_assert_int_eq(unit_file_add(file, "T", name, ""), 0);
        ck_assert_int_eq(unit_file_print(file, &out), 0);
        ck_assert_str_eq(out.data, "[S]\nB=2\n\n[T]\nA=4\nC=\nD=\nE=\n");
}
END_TEST

/* Options share the name of their section, which outlives the removal of any of them. */
START_TEST(test_section_is_stored_once) {
        for (char name[] = "A"; *name <= 'C'; ++*name) {
                _cleanup_(unit_file_freep) UnitFile *file = parse("[S]\nA=1\nB=2\n[S]\nC=3\n");

                unit_file_remove(file, "S", name);
                ck_assert_ptr_eq(file->options[0].section, file->options[1].section);
                ck_assert_str_eq(file->options[0].section, "S");
        }
}
END_TEST

/* A copy has its own strings, and the lines of the original. */
START_TEST(test_unit_file_copy) {
        UnitFile *file = parse("x\n[S]\nA=1\n\nB=2\n");
        _cleanup_(unit_file_freep) UnitFile *copy = NULL;

        ck_assert_int_eq(unit_file_copy(file, &copy), 0);
        ck_assert(unit_file_equals(copy, file));
        unit_file_free(file);
        ck_assert_uint_eq(copy->ignored_line, 1);
        ck_assert_uint_eq(copy->options[1].line, 5);
        ck_assert_str_eq(copy->options[1].value, "2");
}
END_TEST

/* A hash is 40 lower-case hex digits and nothing else. */
START_TEST(test_hash_is_valid) {
        ck_assert(unit_hash_is_valid("8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7"));
        ck_assert(!unit_hash_is_valid("8bde57c6ec0ee8bfbc9bee3787b2151cb33320b"));
        ck_assert(!unit_hash_is_valid("8bde57c6ec0ee8bfbc9bee3787b2151cb33320b77"));
        ck_assert(!unit_hash_is_valid("8BDE57c6ec0ee8bfbc9bee3787b2151cb33320b7"));
        ck_assert(!unit_hash_is_valid("8bde57c6ec0ee8bfbc9bee3787b2151cb33320b/"));
        ck_assert(!unit_hash_is_valid(""));
}
END_TEST

/* As many sections as a file can hold print in order, in a time that does not grow with the square
 * of their number. */
START_TEST(test_many_sections) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(buf_done) Buf text = buf_make(4 * UNIT_FILE_MAX_BYTES);
        _cleanup_(buf_done) Buf out = buf_make(4 * UNIT_FILE_MAX_BYTES);
        char hash[UNIT_HASH_BYTES], hash_of_text[UNIT_HASH_BYTES];

        for (int i = 0; i < 100000; i++)
                ck_assert_int_eq(buf_printf(&text, "%s[%x]\n=\n", i ? "\n" : "", i), 0);
        ck_assert_int_eq(unit_file_parse(text.data, text.n_bytes, &file, NULL), 0);
        ck_assert_uint_eq(file->n_options, 100000);
        ck_assert_int_eq(unit_file_print(file, &out), 0);
        ck_assert_uint_eq(out.n_bytes, text.n_bytes);
        ck_assert_mem_eq(out.data, text.data, out.n_bytes);

        ck_assert_int_eq(unit_file_hash(file, hash), 0);
        unit_text_hash(text.data, text.n_bytes, hash_of_text);
        ck_assert_str_eq(hash, hash_of_text);
}
END_TEST

static int run_build(void *) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        char hash[UNIT_HASH_BYTES] = "untouched";
        char section[] = "S0";
        int r;

        r = unit_file_new(&file);
        for (size_t i = 0; r == 0 && i < 5; i++) {
                section[1] = (char)('0' + i % 2);
                r = unit_file_add(file, section, "name", "value");
                fault_assert(file->n_options == (r == 0 ? i + 1 : i));
        }
        if (r == 0) {
                r = unit_file_hash(file, hash);
                fault_assert(streq(hash, "untouched") == (r < 0));
        }
        return r;
}

/* Without memory there is an error, the file stays as it was, and no hash is written. */
START_TEST(test_unit_file_survives_oom) {
        ck_assert_uint_gt(fault_sweep(run_build, NULL), 20);
}
END_TEST

/* Without memory for sorting, files in different orders count as different; those in the same order
 * still count as equal. */
START_TEST(test_equality_without_memory) {
        _cleanup_(unit_file_freep) UnitFile *a = parse("[A]\nx=1\n[B]\ny=2\n[A]\nz=3\n");
        _cleanup_(unit_file_freep) UnitFile *b = parse("[A]\nx=1\nz=3\n[B]\ny=2\n");

        for (size_t n = 0; n < 2; n++) {
                fault_arm(n);
                fault_assert(!unit_file_equals(a, b));
                ck_assert(fault_disarm());
        }
        fault_arm(0);
        fault_assert(unit_file_equals(a, a));
        ck_assert(!fault_disarm());
}
END_TEST

/* Files differ if a section, a name or a value does, or the order within a section. */
START_TEST(test_small_differences) {
        static const char *const texts[] = {
                "[A]\na=1\nb=2\n", "[B]\na=1\nb=2\n", "[A]\na=1\nc=2\n",
                "[A]\na=1\nb=3\n", "[A]\nb=2\na=1\n", "[A]\na=1\n",
        };

        for (size_t i = 0; i < ELEMENTSOF(texts); i++) {
                _cleanup_(unit_file_freep) UnitFile *a = NULL, *b = NULL;

                ck_assert_int_eq(unit_file_parse(texts[0], strlen(texts[0]), &a, NULL), 0);
                ck_assert_int_eq(unit_file_parse(texts[i], strlen(texts[i]), &b, NULL), 0);
                ck_assert_int_eq(unit_file_equals(a, b), i == 0);
                ck_assert_int_eq(unit_file_equals(b, a), i == 0);
        }
}
END_TEST

/* Messages about a copy name the lines of the original. */
START_TEST(test_copy_keeps_lines) {
        static const char text[] = "[A]\r\nignored\r\n\r\nab=\\\n1\nignored\n";
        _cleanup_(unit_file_freep) UnitFile *file = NULL, *copy = NULL;

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        ck_assert_int_eq(unit_file_copy(file, &copy), 0);
        ck_assert_uint_eq(copy->ignored_line, 2);
        ck_assert_uint_eq(copy->options[0].line, 4);
        ck_assert_uint_eq(unit_file_bytes(copy), strlen("ab\\\n1"));
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_hash_of_the_contract,   test_equality_is_that_of_hashes,
                test_add_and_print,          test_print_respects_the_limit,
                test_unit_file_get,          test_get_last,
                test_unit_file_remove,       test_unit_file_copy,
                test_hash_is_valid,          test_many_sections,
                test_unit_file_survives_oom, test_equality_without_memory,
                test_small_differences,      test_copy_keeps_lines,
                test_section_is_stored_once,
        };

        return tests_run("unit-file", tests, ELEMENTSOF(tests));
}

/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/options/secret.h"

#include <errno.h>

#include "lib/unit/change.h"
#include "tests/unit/fault.h"

#define FLEET  "[X-Fleet]\nSecret="
#define PINNED "[X-Fleet]\nSecretVersion=a 7\n[Container]\nSecret="

static UnitFile *parse(const char *text) {
        UnitFile *file = NULL;

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        return file;
}

static void assert_prints(const UnitFile *file, const char *text) {
        _cleanup_(unit_file_freep) UnitFile *expected = parse(text);

        ck_assert_msg(unit_file_equals(file, expected), "%s", text);
}

START_TEST(test_secret_uses_and_refusals) {
        /* A file, and its uses or a part of the refusal. */
        static const char *const rows[][2] = {
                { FLEET "a b\nSecret=a\n", "a>a 0|b>b 0|" },
                { FLEET "a\nSecret=\nSecret=b,target=c\n", "b>c 0|" },
                { FLEET "\"a,type=env,target=A_1\" \\\n b\n", "a>A_1 1|b>b 0|" },
                { FLEET "a-%i\n", "no specifiers" },
                { FLEET "a,target=%i\n", "no specifiers" },
                { FLEET "../a\n", "a secret's name must" },
                { FLEET "a,target=../b\n", "a credential's name" },
                { FLEET "a-b,type=env\n", "name the variable" },
                { FLEET "a,uid=1\n", "NAME,type=env,target=VARIABLE" },
                { FLEET "a,source=b\n", "two names" },
                { FLEET "a b,target=a\n", "a and b have the same target" },
                { "[X-Fleet]\nSecretVersion=a 01\n", "SecretVersion= is not valid" },
                { "[X-Fleet]\nSecretVersion=a 1\nSecretVersion=a 2\n", "is not valid" },
                { PINNED "b,nonsense %i type=env,source=a\n", "a>a 3|" },
                { PINNED "a,target=/etc/a,uid=1,gid=2,mode=0400\n", "a>/etc/a 2|" },
                { PINNED "a,mode=4755\n", "the mode must" },
                { PINNED "a,uid=-1\n", "must be numbers" },
                { PINNED "a,target=/a:rw\n", "the target must" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(rows[i][0]);
                _cleanup_(secret_uses_done) SecretUses uses = { 0 };
                _cleanup_(buf_done) Buf got = buf_make(1024);
                Diag diag = { 0 };

                if (secret_check(file, &diag) < 0) {
                        ck_assert_msg(strstr(diag.message, rows[i][1]), "%s", diag.message);
                        continue;
                }
                ck_assert_int_eq(secret_uses_read(file, &uses, NULL), 0);
                for (size_t j = 0; j < uses.n_items; j++)
                        (void)buf_printf(&got, "%s>%s %u|", uses.items[j].name,
                                         uses.items[j].target, (unsigned)uses.items[j].form);
                ck_assert_pstr_eq(got.data, rows[i][1]);
        }
}
END_TEST

static uint64_t only_a(const char *name, void *version) {
        return streq(name, "a") ? *(uint64_t *)version : 0;
}

START_TEST(test_secret_pins_follow_the_cluster) {
        _cleanup_(unit_file_freep) UnitFile *file = parse(FLEET "a b\nSecretVersion=b 1\n"),
                                            *old = NULL;
        uint64_t version = 7;

        ck_assert_int_eq(secret_pin(file, only_a, &version), 0);
        assert_prints(file, FLEET "a b\nSecretVersion=a 7\n");
        ck_assert_int_eq(secret_check_pinned(file, NULL), -EINVAL);

        ck_assert_int_eq(unit_file_copy(file, &old), 0);
        version++;
        ck_assert_int_eq(secret_pin(file, only_a, &version), 0);
        ck_assert_int_eq(unit_file_change(old, file), UNIT_CHANGE_RESTART);
}
END_TEST

START_TEST(test_secret_of_podman_stays_podmans) {
        _cleanup_(unit_file_freep)
                UnitFile *own = parse("[Container]\nSecret=b\n"),
                         *mixed = parse("[Container]\nSecret='b,target=c d' a\n");
        uint64_t version = 7;

        ck_assert_int_eq(secret_pin(own, only_a, &version), 0);
        assert_prints(own, "[Container]\nSecret=b\n");
        ck_assert(!secret_is_used(own));

        ck_assert_int_eq(secret_pin(mixed, only_a, &version), 0);
        ck_assert_int_eq(secret_leave_podmans(mixed), 0);
        ck_assert_str_eq(unit_file_get(mixed, "Container", "Secret"), "'b,target=c d'");
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_secret_uses_and_refusals,
                                       test_secret_pins_follow_the_cluster,
                                       test_secret_of_podman_stays_podmans };

        return tests_run("secret", tests, ELEMENTSOF(tests));
}

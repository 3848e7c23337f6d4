/* SPDX-License-Identifier: Apache-2.0 */

/* What readers who are not admins get of core dumps and command lines. */

#include "api/logs/redact.h"
#include "tests/unit/fault.h"

static const struct {
        const char *format; /* NULL = the status */
        const char *printed, *passed;
} outputs[] = {
        { "json", "{\"A\":\"}\\\"\",\"COREDUMP_ENVIRON\":\"x\\\\\",\"COREDUMP_UNIT\":\"a\"}\n",
          "{\"A\":\"}\\\"\",\"COREDUMP_UNIT\":\"a\"}\n" },
        { "json",
          "{\"COREDUMP\":[1,2],\"A\":null,\"COREDUMP_CMDLINE\":[\"\\\",\",[3]]}\n{\"B\":[1,2]}\n",
          "{\"A\":null}\n{\"B\":[1,2]}\n" },
        { "json-sse", "data: {\"COREDUMP_NEW\":\"x\",\"MESSAGE\":\"COREDUMP\"}\n\n",
          "data: {\"MESSAGE\":\"COREDUMP\"}\n\n" },
        { "json-pretty",
          "{\n\t\"A\" : \"1\",\n\t\"COREDUMP\" : [\n\t\t1,\n\t\t2\n\t],\n\t\"B\" : \"2\"\n}\n",
          "{\n\t\"A\" : \"1\",\n\t\"B\" : \"2\"\n}\n" },
        { "verbose",
          "Mon [s=1]\n    A=1\n      2\n    COREDUMP_ENVIRON=B=x\n                     C=y\n"
          "                     \n                     z\n    COREDUMP_PID=7\n    COREDUMP=[1K "
          "blob data]\n"
          "Tue [s=2]\n    A=\n",
          "Mon [s=1]\n    A=1\n      2\n    COREDUMP_PID=7\nTue [s=2]\n    A=\n" },
        { "json",
          "{\"_CMDLINE\":\"a x\",\"_COMM\":\"a\",\"OBJECT_CMDLINE\":\"a x\",\"PODMAN_CONTAINER_INSPECT_DATA\":\"{x}\"}\n",
          "{\"_COMM\":\"a\"}\n" },
        { "verbose", "Mon [s=1]\n    _CMDLINE=a x\n             y\n    _COMM=a\n",
          "Mon [s=1]\n    _COMM=a\n" },
        { NULL,
          "● 1.service - a b\n    Drop-In: /run\n             └─50-a.conf, 90-b.conf\n"
          "    Process: 7 ExecStartPre=a ${P}\n     CGroup: /a\n             ├─payload\n"
          "             │ ├─ 98 /bin/sh -c \"a x\"\n             │ └─100 \"redis: x\"\n"
          "             └─runtime\n               └─97 conmon\n\nJan 09 m1 a[1]: 2 b c\n     3 d e\n",
          "● 1.service - a b\n    Drop-In: /run\n             └─50-a.conf, 90-b.conf\n"
          "    Process: 7 ExecStartPre=a ${P}\n     CGroup: /a\n             ├─payload\n"
          "             │ ├─ 98 /bin/sh\n             │ └─100 redis:\n"
          "             └─runtime\n               └─97 conmon\n\nJan 09 m1 a[1]: 2 b c\n     3 d e\n" },
        { NULL, "  |-1 a x\n  | `-2 b x\n  > 3 c x\n  ‣ 4 d x",
          "  |-1 a\n  | `-2 b\n  > 3 c\n  ‣ 4 d" },
        { "short", "m1 a[1]: {\"COREDUMP\":1}\n", "m1 a[1]: {\"COREDUMP\":1}\n" },
};

START_TEST(test_secret_parts_are_omitted_wherever_reads_end) {
        for (size_t i = 0; i < ELEMENTSOF(outputs); i++) {
                size_t n_bytes = strlen(outputs[i].printed);

                for (size_t cut = 0; cut <= n_bytes; cut++) {
                        LogsRequest logs = { .kind = outputs[i].format ? LOGS_JOURNAL : LOGS_STATUS,
                                             .output = outputs[i].format };
                        char out[512] = "";
                        Redactor redactor;
                        size_t n;

                        ck_assert_int_eq(redact_request(&logs, &redactor), 0);
                        n = redact(&redactor, outputs[i].printed, cut, out);
                        (void)redact(&redactor, outputs[i].printed + cut, n_bytes - cut, out + n);
                        ck_assert_str_eq(out, outputs[i].passed);
                }
        }
}
END_TEST

START_TEST(test_secret_fields_cannot_be_selected) {
        static const char *const rows[][2] = {
                { "MESSAGE,COREDUMP_ENVIRON,,COREDUMP_UNIT", "MESSAGE,COREDUMP_UNIT" },
                { "COREDUMP,COREDUMP_CMDLINE,_CMDLINE,", "FLEET_NO_FIELD" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                LogsRequest logs = { .output = "cat", .fields = strdup(rows[i][0]) };
                Redactor redactor;

                ck_assert_int_eq(redact_request(&logs, &redactor), 0);
                ck_assert_str_eq(logs.fields, rows[i][1]);
                free_text(logs.fields);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_secret_parts_are_omitted_wherever_reads_end,
                test_secret_fields_cannot_be_selected,
        };

        return tests_run("api redact", tests, ELEMENTSOF(tests));
}

/* SPDX-License-Identifier: Apache-2.0 */

#include <stdio.h>

#include "tests/unit/api/checkup.h"
#include "tests/unit/fault.h"

void answer(Fixture *f, const char *key, int64_t ahead_ms, const char *more) {
        char value[1024];

        (void)snprintf(value, sizeof(value),
                       "{\"asked\":1000000,\"hostname\":\"web1\",\"late\":0,\"storeVersion\":\"3\","
                       "\"version\":\"2.0.0\",\"wallMs\":%lld%s}",
                       (long long)(env_wall_us(&f->env.env) / 1000) + ahead_ms, more);
        put(f, key, value);
}

Fixture *healthy(void) {
        Fixture *f = fixture_new(100);

        put(f, "/fleet/engine/leader", "{\"epoch\":1,\"machine\":\"m1\"}");
        put(f, "/fleet/machine/m1",
            "{\"level\":6,\"address\":\"10.0.0.1\",\"hostname\":\"web1\",\"version\":\"2.0.0\"}");
        put(f, "/fleet/file/" HASH, "");
        put(f, "/fleet/unit/a.service", UNIT);
        put(f, "/fleet/placement/a.service", PLACED);
        put(f, "/fleet/schedule/m1/a.service", ROW);
        put(f, "/fleet/state/m1/a.service", UP);
        answer(f, "/fleet/report/m1/1", 0, "");
        return f;
}

char *doctor(Fixture *f) {
        Reply reply = request(f, "GET", "/fleet/v1/doctor", NULL, NULL);
        char *body = strdup(reply.body);

        ck_assert_int_eq(reply.status, 200);
        reply_free(&reply);
        return body;
}

void expect_part(Fixture *f, const char *part) {
        char *body = doctor(f);

        ck_assert_msg(strstr(body, part), "%s: %s", part, body);
        free(body);
}

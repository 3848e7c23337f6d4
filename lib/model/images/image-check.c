/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/images/image-check.h"

#include "lib/base/macro.h"
#include "lib/model/json/in.h"

static int read_check(const json_t *object, ImageCheck *check) {
        const json_t *test = json_object_get(object, "Test");
        const char *form = json_string_value(json_array_get(test, 0)) ?: "";
        int r = 0;

        if (json_array_size(test) < 2 || !STREQ_ANY(form, "CMD", "CMD-SHELL"))
                return 0;
        if (streq(form, "CMD-SHELL"))
                r = strlist_add(&check->command, "/bin/sh") ?: strlist_add(&check->command, "-c");
        for (size_t i = 1; r == 0 && i < json_array_size(test); i++) {
                const char *word = json_string_value(json_array_get(test, i));

                r = word ? strlist_add(&check->command, word) : -EBADMSG;
        }
        r = r ?: json_in_get_number(object, "Interval", &check->interval_ns, NULL);
        r = r ?: json_in_get_number(object, "Timeout", &check->timeout_ns, NULL);
        r = r ?: json_in_get_number(object, "StartPeriod", &check->start_period_ns, NULL);
        return r ?: json_in_get_number(object, "Retries", &check->n_retries, NULL);
}

int image_check_parse(const char *json, size_t n_bytes, ImageCheck *ret_check) {
        json_t *root = NULL;
        int r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, NULL);

        if (r < 0)
                return r;
        r = read_check(json_object_get(json_object_get(root, "config"), "Healthcheck"), ret_check);
        json_decref(root);
        return r;
}

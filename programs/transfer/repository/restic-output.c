/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/transfer/repository/restic-output.h"

#include <time.h>

#include "lib/base/system/file.h"
#include "programs/transfer/run.h"

static const char retry_mark[] = " returned error, retrying after ";

/* Before 0.17, each failure has the status 1, and `restic init` takes each for a missing repository.
 * So only the storage's own words tell. Unknown ones prove nothing. */
static bool says_missing(const char *errors) {
        static const char *const phrases[] = {
                ": no such file or directory", /* a folder */
                ": file does not exist",       /* SFTP */
                "<config/> does not exist",    /* REST, rclone */
                "key does not exist",          /* S3 */
                "bucket does not exist",       /* S3; restic creates it */
                "blob does not exist",         /* Azure */
                ": object doesn't exist",      /* Google */
                ": Object Not Found",          /* Swift */
                "_by_name: 404",               /* B2 */
        };
        const char *line = strstr(errors, "Fatal: unable to open config file:");

        for (size_t i = 0; line && i < ELEMENTSOF(phrases); i++)
                if (memmem(line, strcspn(line, "\n"), phrases[i], strlen(phrases[i])))
                        return true;
        return false;
}

ResticCause restic_cause(int status, const char *errors) {
        if (status == RESTIC_NO_REPOSITORY || (status == RESTIC_OTHER && says_missing(errors)))
                return RESTIC_NO_REPOSITORY;
        if (status == RESTIC_LOCKED ||
            (status == RESTIC_OTHER && strstr(errors, "repository is already locked")))
                return RESTIC_LOCKED;
        return RESTIC_OTHER;
}

size_t restic_count_retries(const char *errors) {
        size_t n = 0;

        for (const char *at = errors; (at = strstr(at, retry_mark)); at++)
                n++;
        return n;
}

static const char *message_of(const json_t *object) {
        return json_string_value(
                json_object_get(json_object_get(object, "error") ?: object, "message"));
}

char *restic_plain_errors(const char *errors) {
        _cleanup_(freep) char *copy = need_pointer(strdup(errors));
        _cleanup_(strlist_done) StrList lines = { 0 };
        size_t n_retries = restic_count_retries(errors);
        char *text;

        for (char *rest = copy; rest;) {
                const char *line = text_trim(strsep(&rest, "\n"));
                json_auto_t *object = json_loads(line, 0, NULL);

                if (*line && !(strstr(line, retry_mark) && --n_retries > 0))
                        words_add(&lines, message_of(object) ?: line, NULL);
        }
        text = need_pointer(strlist_join(&lines, " "));
        for (char *at = text; (at = strchr(at, '\n'));)
                *at = ' ';
        return text;
}

/* The time is like 2026-01-31T12:00:00.123+01:00. */
uint64_t restic_time_of(const json_t *object) {
        struct tm parts = { 0 }, zone = { 0 };
        const char *rest = strptime(json_string_value(json_object_get(object, "time")) ?: "",
                                    "%Y-%m-%dT%H:%M:%S", &parts);
        time_t at_s;

        if (!rest || !strptime(rest + strspn(rest, ".0123456789"), "%z", &zone))
                return 0;
        at_s = timegm(&parts) - zone.tm_gmtoff;
        return at_s > 0 ? (uint64_t)at_s : 0;
}

/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/data/backup.h"

#include "lib/base/text.h"
#include "lib/unit/data/data.h"

enum { KEEP_DIGITS_MAX = 4 };

static const char keep_default[] = "last=3 daily=7 weekly=4 monthly=6";
static const char keep_periods[] = "last hourly daily weekly monthly yearly";

/* restic keeps the last snapshot of a day or week, which may be of data that was wiped and filled
 * again. Nothing tells that from ordinary writes, so all recent snapshots stay. */
static const char keep_all_days_default[] = "7";

static const char *value_of(const UnitFile *file, const char *name) {
        const char *value = unit_file_get_last(file, "X-Fleet", name);

        return value && *value ? value : NULL;
}

const char *backup_calendar(const UnitFile *file) {
        return value_of(file, "Backup");
}

const char *backup_command(const UnitFile *file) {
        return value_of(file, "BackupCommand");
}

static bool is_count(const char *text) {
        return text && *text > '0' && strlen(text) <= KEEP_DIGITS_MAX &&
               strspn(text, "0123456789") == strlen(text);
}

int backup_keep_flags(const UnitFile *file, StrList *flags, Diag *diag) {
        _cleanup_(freep) char *words = strdup(value_of(file, "BackupKeep") ?: keep_default);
        const char *days = keep_all_days_default;
        char *position;

        if (!words)
                return -ENOMEM;
        if (streq(words, "all"))
                return 0;
        for (char *word = strtok_r(words, " \t", &position); word;
             word = strtok_r(NULL, " \t", &position)) {
                const char *period = strsep(&word, "=");

                if (streq(period, "days") && (is_count(word) || streq_optional(word, "0"))) {
                        days = word;
                        continue;
                }
                if (!*period || !text_has_word(keep_periods, period) || !is_count(word))
                        return diag_set(
                                diag, -EINVAL,
                                "BackupKeep= must be 'all', or counts from 1 to 9999 as in 'daily=7 weekly=4', for any of: days %s",
                                keep_periods);
                if (strlist_addf(flags, "--keep-%s=%s", period, word) < 0)
                        return -ENOMEM;
        }
        return streq(days, "0") ? 0 : strlist_addf(flags, "--keep-within=%sd", days);
}

int backup_check(const UnitFile *file, Diag *diag) {
        _cleanup_(strlist_done) StrList flags = { 0 }, names = { 0 };
        const int r = backup_keep_flags(file, &flags, diag);

        if (r < 0 || !backup_calendar(file))
                return r;
        if (boolean_parse(backup_calendar(file)) >= 0)
                return diag_set(
                        diag, -EINVAL,
                        "Backup= takes a calendar expression, such as 'daily' (systemd.time(7))");
        if (unit_data_is_waived(file) || unit_file_is_true(file, "X-Fleet", "Global"))
                return diag_set(
                        diag, -EINVAL,
                        "Backup= is for local data: it cannot be used with Global=, Data=shared or Data=disposable");
        if (unit_data_list(file, NULL, &names) < 0)
                return -ENOMEM;
        /* Only its machine knows the volumes of an image. */
        if (names.n_items == 0 && !unit_file_get_last(file, "Container", "Image"))
                return diag_set(
                        diag, -EINVAL,
                        "Backup= finds no data: name it by StateDirectory=, Volume= or DataPath=");
        return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */

/* Suggests names by edit distance (insert, delete, substitute: Levenshtein), computed with a single
 * row of memory, and regardless of case. Names and typed words are short; anything longer than the row
 * matches nothing. */

#include "fleetctl/options/suggest.h"

#include <stdio.h>
#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "lib/base/macro.h"

enum {
        WORD_MAX_BYTES = 32,
        NEAR_MAX_EDITS = 2,
};

static size_t edit_distance(const char *a, size_t n_a, const char *b, size_t n_b) {
        size_t row[WORD_MAX_BYTES + 1];

        for (size_t j = 0; j <= n_b; j++)
                row[j] = j;

        for (size_t i = 1; i <= n_a; i++) {
                size_t diagonal = row[0];

                row[0] = i;
                for (size_t j = 1; j <= n_b; j++) {
                        size_t above = row[j];

                        row[j] = MIN(MIN(above, row[j - 1]) + 1,
                                     diagonal + (strncasecmp(a + i - 1, b + j - 1, 1) != 0));
                        diagonal = above;
                }
        }
        return row[n_b];
}

static bool is_near(const char *typed, size_t n_typed, const char *name) {
        size_t n_name = strlen(name), edits;

        if (n_typed == 0 || n_typed > WORD_MAX_BYTES || n_name > WORD_MAX_BYTES)
                return false;
        if (strncasecmp(typed, name, n_typed) == 0)
                return true;

        /* If every letter would have to change, it is a different word, however short. */
        edits = edit_distance(typed, n_typed, name, n_name);
        return edits <= NEAR_MAX_EDITS && edits < n_typed;
}

void suggestions_offer(Suggestions *suggestions, const char *name) {
        if (suggestions->n_names < SUGGESTIONS_MAX &&
            is_near(suggestions->typed, suggestions->n_typed, name))
                suggestions->names[suggestions->n_names++] = name;
}

static void append_line(Diag *diag, const char *indent, const char *prefix, const char *text) {
        const size_t used = strlen(diag->message);

        (void)snprintf(diag->message + used, sizeof(diag->message) - used, "\n%s%s%s", indent,
                       prefix, text);
}

int suggestions_append(const Suggestions *suggestions, const char *prefix, Diag *diag, int code) {
        if (!diag || suggestions->n_names == 0)
                return code;

        append_line(diag, "", "", "Did you mean this?");
        for (size_t i = 0; i < suggestions->n_names; i++)
                append_line(diag, "\t", prefix, suggestions->names[i]);
        return code;
}

/* --- habits from other programs. They get hints, not aliases, since few mean quite the same here. */

typedef struct Habit {
        const char *commands; /* commands where `words` are flags; NULL = they are commands */
        const char *words;    /* both lists are separated by spaces */
        const char *advice;
} Habit;

static const Habit habits[] = {
        { NULL, "ps ls list get services pods",
          "Use 'fleetctl list-services', 'fleetctl list-units' or 'fleetctl list-machines'." },
        { NULL, "node nodes machines hosts", "Use 'fleetctl list-machines'." },
        { NULL, "describe inspect show",
          "'fleetctl why UNIT' explains a unit or a machine, and 'fleetctl cat UNIT' shows its file." },
        { NULL, "is-active is-failed", "'fleetctl status UNIT' exits with 3 unless it is active." },
        { NULL, "log logs tail", "Use 'fleetctl journal UNIT'." },
        { NULL, "stats", "Use 'fleetctl top'." },
        { NULL, "up create enable",
          "Use 'fleetctl start FILE' or 'fleetctl apply FOLDER'. Started units survive a reboot." },
        { NULL, "edit patch set update daemon-reload",
          "Change the unit file, and run 'fleetctl apply FOLDER'. 'fleetctl cat UNIT' shows the present one." },
        { NULL, "reload",
          "With ReloadOn= in [X-Fleet], 'fleetctl apply FOLDER' reloads a unit whose File= has changed.\nBy hand: fleetctl ssh UNIT sudo systemctl reload UNIT" },
        { NULL, "rollout",
          "'fleetctl apply FOLDER' rolls out a change, 'fleetctl list-services' shows its state,\n"
          "'fleetctl history --set=NAME' lists releases, and 'fleetctl rollback --set=NAME' goes back." },
        { NULL, "rm delete down kill disable",
          "'fleetctl stop UNIT' stops a unit, and 'fleetctl destroy UNIT' also deletes it." },
        { NULL, "cordon",
          "'fleetctl drain MACHINE' keeps new units off a machine, but also moves away those that it has." },
        { NULL, "uncordon", "Use 'fleetctl undrain MACHINE'." },

        { "apply", "--dry-run", "'fleetctl plan FOLDER' shows what apply would do." },
        { "apply plan diff start submit destroy", "-f --filename --file -k -R",
          "Name the folder or the file without a flag." },
        { "start stop restart", "--now", "Leave it out: the command always acts at once." },
        { "scale", "--replicas", "Write the number after the template: fleetctl scale web@=3" },
        { "list-units", "-a -A --all",
          "'fleetctl list-unit-files' also shows the units that are on no machine." },
        { "list-units list-unit-files", "-t --type", "Use a pattern, such as '*.timer'." },
        { "list-units list-services", "-w --watch", "Use 'fleetctl top' or 'fleetctl events -f'." },
        { "journal events why", "--tail", "Use -n N." },
        { "journal", "-fu -xu -eu -xeu -xe -x -e",
          "Write each letter by itself, and leave out -x and -e: fleetctl journal -f -u UNIT" },
        { "journal", "-p --priority -U --until -g --grep -b --boot -r --reverse",
          "Only journalctl itself has this flag. To run that on the machine of a unit:\n"
          "\tfleetctl ssh UNIT -- sudo journalctl -u UNIT FLAG..." },
};

bool habit_append(const char *command, const char *word, size_t n_bytes, Diag *diag) {
        _cleanup_(freep) char *typed = xstrndup(word, n_bytes);

        for (const Habit *habit = habits; diag && habit < habits + ELEMENTSOF(habits); habit++) {
                if (!command != !habit->commands || !text_has_word(habit->words, typed) ||
                    (command && !text_has_word(habit->commands, command)))
                        continue;
                append_line(diag, "", "", habit->advice);
                return true;
        }
        return false;
}

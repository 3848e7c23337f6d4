/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Tables of flags, and the one parser for them (sections 2.1 and 2.2 of tests/compatibility.md). */

#include "fleetctl/options/options.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/base/macro.h"

/* The value that a flag takes. Each comment ends with the type of the flag's field in Options. */
typedef enum FlagKind {
        FLAG_BOOL,     /* no value, or =true/=false; bool */
        FLAG_COUNT,    /* a whole number; Count */
        FLAG_PORT,     /* a port number, from 1 to 65535; Count */
        FLAG_SECONDS,  /* a duration of more than 0; uint64_t milliseconds */
        FLAG_FORMAT,   /* "table" or "json"; bool, true for json */
        FLAG_STRING,   /* any text; const char * */
        FLAG_OPTIONAL, /* no value, which counts as "", or =TEXT; const char * */
        FLAG_LIST,     /* any text, and may be repeated; StrList */
        FLAG_ARGUMENT, /* its value is an argument of the command; no field */
} FlagKind;

/* One flag. */
typedef struct Flag {
        const char *name;     /* without dashes */
        const char *metavar;  /* name of its value in help texts; NULL if it needs none */
        const char *fallback; /* default value, or NULL */
        const char *help;     /* one sentence for the help text; NULL leaves the flag out of it */
        size_t offset;        /* of its field in Options */
        FlagKind kind;
        char letter; /* short form, after one dash or two (tests/compatibility.md 2.2); 0 = none */
        bool has_environment; /* can FLEETCTL_<NAME> set it (tests/compatibility.md 2.1)? */
} Flag;

/* A table of flags. */
typedef struct FlagTable {
        const Flag *flags; /* borrowed */
        size_t n_flags;
} FlagTable;

/* Makes a FlagTable from an array of Flag, for Command.flags. */
#define FLAG_TABLE(rows) (&(const FlagTable){ (rows), ELEMENTSOF(rows) })

/* In a Flag's initialiser: names its field in Options, and derives `kind` from the field's type. */
/* clang-format off */
#define FLAG_SETS(field)                                        \
        .offset = offsetof(Options, field),                     \
        .kind = _Generic((Options){ 0 }.field,                  \
                         bool: FLAG_BOOL,                       \
                         Count: FLAG_COUNT,                     \
                         StrList: FLAG_LIST,                    \
                         uint64_t: FLAG_SECONDS,                \
                         const char *: FLAG_STRING)
/* clang-format on */

/* Initialisers for flags that many commands have. Most take the command's own help text. */
#define OUTPUT_FLAG(help_text)                                                             \
        {                                                                                  \
                .name = "output", .metavar = "FORMAT", .fallback = "table",                \
                .help = "Output format: " help_text, .offset = offsetof(Options, is_json), \
                .kind = FLAG_FORMAT, .letter = 'o'                                         \
        }
#define OUTPUT_HELP "table, or json for a JSON array of the API's objects"
#define PARALLEL_FLAG(fallback_text, help_text)                                  \
        {                                                                        \
                .name = "parallel", .metavar = "N", .fallback = (fallback_text), \
                .help = (help_text), FLAG_SETS(parallel)                         \
        }
#define LOCAL_FLAG                                                                         \
        {                                                                                  \
                .name = "local",                                                           \
                .help = "Only units on the machine that answers; works without the store", \
                FLAG_SETS(local)                                                           \
        }
#define MACHINE_FLAG(metavar_text, help_text) \
        { .name = "machine", .metavar = (metavar_text), .help = (help_text), FLAG_SETS(machine) }
#define SET_NAME_FLAG(help_text) \
        { .name = "set", .metavar = "NAME", .help = (help_text), FLAG_SETS(set) }
#define FORCE_FLAG(help_text) \
        { .name = "force", .help = (help_text), FLAG_SETS(force) }
#define FOLLOW_FLAG(help_text) \
        { .name = "follow", .help = (help_text), FLAG_SETS(follow), .letter = 'f' }
#define TIMEOUT_FLAG(fallback_text, help_text)                                        \
        {                                                                             \
                .name = "timeout", .metavar = "SECONDS", .fallback = (fallback_text), \
                .help = (help_text), FLAG_SETS(timeout_ms)                            \
        }

/* The flags that all commands accept. */
extern const FlagTable global_flags;

/* Set one flag; `options` borrows the value. Returns 0, or -EINVAL with a message. */
[[nodiscard]] int flag_assign(const Flag *flag, const char *value, Options *options, Diag *diag);

/* Set the defaults of a table in `options`. */
void flags_set_defaults(const FlagTable *table, Options *options);

enum { FLAG_ENVIRONMENT_BYTES = 64 }; /* name of a variable, with its NUL */

/* Write the name of a flag's environment variable: FLEETCTL_ and the flag's name in capitals, with
 * '_' for '-'. */
void flag_environment_name(const Flag *flag, char ret_name[FLAG_ENVIRONMENT_BYTES]);

/* Read the flags that can be set in the environment. Empty and invalid values are ignored (section
 * 2.1 of tests/compatibility.md). */
void flags_read_environment(const FlagTable *table, Options *options);

/* Parse `words` against `tables`. Flags are stored in `options`; other words are appended to
 * `ret_words`, but with `until_word` parsing stops at the first of them instead. `ret_n_taken` is
 * the number of words consumed. "--" ends the flags. Returns 0, or -EINVAL with a message,
 * which may have several lines (a suggestion). */
typedef struct FlagParse {
        const FlagTable *const *tables; /* searched in this order */
        size_t n_tables;
        char *const *words; /* borrowed; string values of flags point into them */
        size_t n_words;
        bool until_word;
        const char *command; /* whose flags these are, for hints; or NULL */
} FlagParse;
[[nodiscard]] int flags_parse(const FlagParse *parse, Options *options, StrList *ret_words,
                              size_t *ret_n_taken, Diag *diag);

/* Parse a timestamp of systemd.time(7) into milliseconds since the epoch, at least 1: "-2h", "2 hours
 * ago", "03:12", "yesterday", "2026-03-01 03:12:30", "@1771000000". Also "yesterday 22:00", "Mar 01
 * 03:12:30" as journals print it, and RFC 3339. Times are local unless a zone follows. Returns 0 or
 * -EINVAL. */
[[nodiscard]] int time_parse(const char *text, uint64_t now_ms, uint64_t *ret_ms);

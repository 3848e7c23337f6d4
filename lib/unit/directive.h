/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The directives of [Unit] that name other units, and what each makes systemd do (systemd.unit(5)). */

#include "lib/base/macro.h"

/* What a directive in one unit means for the other unit that it names. They can be combined. */
typedef enum DirectiveEffect {
        DIRECTIVE_PULLS = 1 << 0,      /* a start also starts the other */
        DIRECTIVE_NEEDS = 1 << 1,      /* a start fails without the other */
        DIRECTIVE_STOPS_WITH = 1 << 2, /* a stop or restart of the other reaches this unit */
        DIRECTIVE_UPHOLDS = 1 << 3,    /* the other is started again whenever it is down */
        DIRECTIVE_EXCLUDES = 1 << 4,   /* a start stops the other */
        DIRECTIVE_AFTER = 1 << 5,      /* the other starts first */
        DIRECTIVE_BEFORE = 1 << 6,     /* this unit starts first */
        DIRECTIVE_ON_END = 1 << 7,     /* the other starts when this unit has ended */
        DIRECTIVE_RELOADS = 1 << 8,    /* reloads are passed on, in either direction */
        DIRECTIVE_FOLLOWS = 1 << 9,    /* it stops with the other, but can start without it */
        DIRECTIVE_STOPS = 1 << 10,     /* a stop reaches the other */
        DIRECTIVE_ANY = (1 << 11) - 1,
} DirectiveEffect;

/* A row of the table. It has no pointers, which would cost each daemon memory for relocations. */
typedef struct Directive {
        char name[21];    /* also that of systemd's property */
        char reverse[21]; /* the property of the other unit that lists this one */
        DirectiveEffect effects;
        /* If `reverse` is an option of [Install]: the suffix of the folder for its links. Else "". */
        char folder[10];
} Directive;

/* Return the next row with one of `effects`, or NULL. Begin with `previous` = NULL. Rows are static. */
const Directive *directive_next(const Directive *previous, DirectiveEffect effects);

/* Loop over the rows with one of `effects`. */
#define FOREACH_DIRECTIVE(directive, effects) \
        for (const Directive *directive = NULL; (directive = directive_next(directive, effects));)

/* Return the row for an option of [Unit], or for one of [Install] such as WantedBy=; or NULL. */
const Directive *directive_find(const char *name);
const Directive *directive_find_install(const char *name);

/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/directive.h"

static const Directive directives[] = {
        { "Wants", "WantedBy", DIRECTIVE_PULLS, ".wants" },
        { "Requires", "RequiredBy", DIRECTIVE_PULLS | DIRECTIVE_NEEDS | DIRECTIVE_STOPS_WITH,
          ".requires" },
        { "Requisite", "RequisiteOf", DIRECTIVE_NEEDS | DIRECTIVE_STOPS_WITH },
        { "BindsTo", "BoundBy", DIRECTIVE_PULLS | DIRECTIVE_NEEDS | DIRECTIVE_STOPS_WITH },
        { "PartOf", "ConsistsOf", DIRECTIVE_STOPS_WITH | DIRECTIVE_FOLLOWS },
        { "After", "Before", DIRECTIVE_AFTER },
        { "Before", "After", DIRECTIVE_BEFORE },
        { "Upholds", "UpheldBy", DIRECTIVE_PULLS | DIRECTIVE_UPHOLDS, ".upholds" },
        { "Conflicts", "ConflictedBy", DIRECTIVE_EXCLUDES },
        { "OnFailure", "OnFailureOf", DIRECTIVE_ON_END },
        { "OnSuccess", "OnSuccessOf", DIRECTIVE_ON_END },
        { "PropagatesReloadTo", "ReloadPropagatedFrom", DIRECTIVE_RELOADS },
        { "ReloadPropagatedFrom", "PropagatesReloadTo", DIRECTIVE_RELOADS },
        { "PropagatesStopTo", "StopPropagatedFrom", DIRECTIVE_STOPS },
        { "StopPropagatedFrom", "PropagatesStopTo", DIRECTIVE_FOLLOWS },
};

const Directive *directive_next(const Directive *previous, DirectiveEffect effects) {
        const Directive *const end = directives + ELEMENTSOF(directives);

        for (const Directive *row = previous ? previous + 1 : directives; row < end; row++)
                if (row->effects & effects)
                        return row;
        return NULL;
}

const Directive *directive_find(const char *name) {
        FOREACH_DIRECTIVE (directive, DIRECTIVE_ANY)
                if (streq(directive->name, name))
                        return directive;
        return NULL;
}

const Directive *directive_find_install(const char *name) {
        FOREACH_DIRECTIVE (directive, DIRECTIVE_ANY)
                if (*directive->folder && streq(directive->reverse, name))
                        return directive;
        return NULL;
}

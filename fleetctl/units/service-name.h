/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* People call a service "app" or "app@", while the cluster has app@1.service and app@2.service.
 * Commands that only explain take such a word for the instances; the others suggest the pattern. */

#include "fleetctl/client/client.h"

/* If `word` is "app@", or "app" and there is no app.service, return the template that it stands for:
 * app@.service, or app@.container or app@.pod if the cluster has only those. The caller frees it.
 * `ret_exists` (may be NULL): does the cluster have the template or an instance? Returns NULL for
 * other words, and after any error, which the command's own requests will report. */
char *service_name_template(Client *client, const char *word, bool *ret_exists);

/* What service_name_expand() does with a word that stands for a template. */
typedef enum ServiceNameUse {
        SERVICE_NAME_PRESENT, /* replace it by the pattern, if the cluster has the service */
        SERVICE_NAME_PAST,    /* add the pattern: the history may have either */
} ServiceNameUse;

/* Put patterns for the instances into `words`. Returns how many. */
int service_name_expand(Client *client, ServiceNameUse use, StrList *words);

/* Remember that the command could do nothing with the unit that this word names. */
void service_name_note_miss(Client *client, const char *word);

/* Print the pattern on stderr, for each such word that names a service with instances. */
void service_name_suggest(Client *client);

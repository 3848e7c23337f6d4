/* SPDX-License-Identifier: Apache-2.0 */

/* Points a container or pod at fleet's resolver, and has it record the address that podman gave it.
 *
 * On a network with aardvark-dns, podman keeps that as the container's name server, and has it
 * forward to the address of --dns. So the names of the network keep working. */

#include "lib/unit/options/names.h"
#include "lib/unit/options/forward.h"
#include "lib/unit/sandbox.h"
#include "programs/quadlet/task.h"

#define ADDRESS_PATH "%t/fleet/addresses/%n"

static bool has_spanning_network(const Task *task) {
        for (size_t i = 1; i < task->n_sources; i++)
                if (task->sources[i].spans)
                        return true;
        return false;
}

/* Returns why the unit's pod or network cannot reach the resolver, or NULL if nothing prevents it. */
static const char *find_obstacle(const Task *task) {
        const bool is_in_pod = unit_file_get_last(task->sources->file, "Container", "Pod");

        for (size_t i = 1; i < task->n_sources; i++) {
                const UnitFile *file = task->sources[i].file;

                if (is_in_pod && task->sources[i].kind == QUADLET_POD && !names_are_given(file) &&
                    !has_spanning_network(task))
                        return "it uses the name servers of its pod; add Names=true to the pod";
                if (quadlet_says(file, "Network", "Driver", "macvlan") ||
                    quadlet_says(file, "Network", "Driver", "ipvlan"))
                        return "a macvlan or ipvlan network does not reach the machine's resolver";
        }
        return NULL;
}

static bool gets_names(const Task *task, const Source *source) {
        if (source == task->sources && task->n_joined > 0)
                return true;
        return source == task->sources && !quadlet_is_resource(source->kind) &&
               names_are_given(source->file) && !streq_optional(task->manager, "--user") &&
               !find_obstacle(task);
}

int task_check_names(const Task *task, Diag *diag) {
        if (names_wish(task->sources->file) != NAMES_REQUIRED || !find_obstacle(task))
                return 0;
        return diag_set(diag, -EBADMSG, "the unit cannot have Names=true, since %s",
                        find_obstacle(task));
}

int adapt_source_names(const Task *task, const Source *source, UnitFile *file) {
        if (!gets_names(task, source))
                return 0;
        return unit_file_add(file, source->section, "PodmanArgs", "--dns=" NAMES_CONTAINER_ADDRESS);
}

/* Finds the first value of `flag` in a generated command, up to a colon, and returns its length. The
 * value is empty if the flag is missing, or if the value is quoted. */
static int find_flag(const char *command, const char *flag, const char **ret_value) {
        for (const char *at = command; (at = strstr(at, flag));) {
                at += strlen(flag);
                if (*at == ' ' || *at == '=') {
                        *ret_value = at + 1;
                        return (int)strcspn(at + 1, " :\"'\\;");
                }
        }
        *ret_value = "";
        return 0;
}

/* Adds the commands that record the container's address. They run before the commands of drop-ins,
 * so a health check finds the address. If one more command would make systemd reset the service's
 * files, a separate service records the address just after the start. */
static int add_address_commands(const Task *task, UnitFile *file, bool is_pod) {
        const bool is_apart = sandbox_resets_files(file);
        _cleanup_(buf_done) Buf command = buf_make(UNIT_FILE_MAX_BYTES);
        const char *creation_key = is_pod ? "ExecStartPre" : "ExecStart";
        const char *creation = unit_file_get_last(file, "Service", creation_key) ?: "";
        const char *name, *network;
        const int n_name = find_flag(creation, " --name", &name);
        const int n_network = find_flag(creation, " --network", &network);
        int r;

        if (n_name == 0)
                return 0;
        r = is_apart ? buf_printf(&command,
                                  "-systemd-run %s --quiet --collect --no-block -p After=%%n ",
                                  task->manager)
                     : buf_append_string(&command, "-");
        if (r == 0)
                r = buf_printf(&command, "%s address %s %s %.*s \"%.*s\"", FLEET_QUADLET,
                               ADDRESS_PATH, is_pod ? "pod" : "container", n_name, name, n_network,
                               network);
        if (r == 0)
                r = unit_file_add(file, "Service", is_apart ? "ExecStartPre" : "ExecStartPost",
                                  command.data);
        return r < 0 ? r
                     : unit_file_add(file, "Service", "ExecStopPost",
                                     "-rm -f " ADDRESS_PATH " " ADDRESS_PATH FORWARDS_SUFFIX);
}

int adapt_service_names(const Task *task, const Source *source, UnitFile *file) {
        int r = 0;

        if (gets_names(task, source)) {
                r = unit_file_add(file, "Unit", "Wants", "fleet-dns.service");
                if (r == 0)
                        r = unit_file_add(file, "Unit", "After", "fleet-dns.service");
        }
        if (r == 0 && source == task->sources &&
            (names_need_address(source->file) ||
             (task->n_joined > 0 && !unit_runs_once(source->file))))
                r = add_address_commands(task, file, source->kind == QUADLET_POD);
        return r;
}

/* SPDX-License-Identifier: Apache-2.0 */

/* Decides whether a service is root on its machine, or only a step away from it. In doubt, it is. */

#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>

#include "lib/base/text.h"
#include "lib/unit/needs.h"
#include "programs/exec/service.h"

enum { GROUPS_MAX = 256 };

/* Distributions give these the disks, a way to root, or everybody's passwords and logs. */
static const char mighty_groups[] =
        "adm admin disk docker incus-admin kmem libvirt lxd podman shadow sudo systemd-journal wheel";

/* Whoever can open fleetd's socket may be an admin. */
static int check_group(const struct group *group, Diag *diag) {
        struct stat api;

        if (!group)
                return diag_set(diag, -EPERM, "one of its groups is unknown");
        if (group->gr_gid == 0 || text_has_word(mighty_groups, group->gr_name) ||
            (stat("/run/fleet.sock", &api) == 0 && api.st_gid == group->gr_gid))
                return diag_set(diag, -EPERM, "it is in the group %s", group->gr_name);
        return 0;
}

static bool is_number(const char *name) {
        return !name[strspn(name, "0123456789")];
}

static int check_user(const char *name, bool is_dynamic, Diag *diag) {
        const struct passwd *user = is_number(name) ? getpwuid((uid_t)number_parse(name))
                                                    : getpwnam(name);
        gid_t groups[GROUPS_MAX];
        int n_groups = GROUPS_MAX, r = 0;

        if (!user)
                return is_dynamic ? 0 : diag_set(diag, -EPERM, "its user %s is unknown", name);
        if (user->pw_uid == 0)
                return diag_set(diag, -EPERM, "it has no User= other than root");
        if (getgrouplist(user->pw_name, user->pw_gid, groups, &n_groups) < 0)
                return diag_set(diag, -EPERM, "its user %s is in too many groups", name);
        for (int i = 0; r == 0 && i < n_groups; i++)
                r = check_group(getgrgid(groups[i]), diag);
        return r;
}

static int check_groups(const UnitFile *settings, const char *name, bool is_dynamic, Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 };
        int r = unit_read_words(settings, "Service", "Group", name, &names)
                        ?: unit_read_words(settings, "Service", "SupplementaryGroups", name,
                                           &names);

        for (size_t i = 0; r == 0 && i < names.n_items; i++) {
                const char *word = names.items[i];
                const struct group *group = is_number(word) ? getgrgid((gid_t)number_parse(word))
                                                            : getgrnam(word);

                if (group || !is_dynamic || strpbrk(word, "%\\\"'"))
                        r = check_group(group, diag);
        }
        return r;
}

/* A command with the prefix + or ! runs as root, with files that the unit's user may have written. */
static bool is_privileged(const UnitOption *option) {
        const char *value = option->value;
        const size_t n_prefix = strspn(value, "-@:+!|\"' \t\\\n");

        if (streq(option->name, "AmbientCapabilities"))
                return !STREQ_ANY(value, "", "CAP_NET_BIND_SERVICE");
        if (STREQ_ANY(option->name, "PAMName", "PermissionsStartOnly"))
                return *value && boolean_parse(value) != 0;
        if (!begins_with(option->name, "ExecS") && !begins_with(option->name, "ExecRe") &&
            !streq(option->name, "ExecCondition"))
                return false;
        return strstr(value, " ; ") || (strcspn(value, "+!") < n_prefix &&
                                        !begins_with(value + n_prefix, FLEET_FINISH " "));
}

int service_check_confined(const UnitFile *settings, const char *name, const char *user,
                           Diag *diag) {
        const bool is_dynamic = unit_file_is_true(settings, "Service", "DynamicUser");

        FOREACH_OPTION (option, settings, "Service", NULL)
                if (is_privileged(option))
                        return diag_set(diag, -EPERM, "it has %s=%.200s", option->name,
                                        option->value);
        return check_user(user, is_dynamic, diag) ?: check_groups(settings, name, is_dynamic, diag);
}

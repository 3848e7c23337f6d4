#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# exec.sh container|service SERVICE COMMAND...: what `fleetctl exec` runs as root on the unit's machine.
set -eu
kind=$1 service=$2
shift 2

property() {
        systemctl show "--property=$1" --value -- "$service"
}

pid=$(property MainPID)
if [ "$pid" = 0 ]; then
        echo "$service has no process on this machine; see: fleetctl why" >&2
        exit 1
fi

if [ "$kind" = container ]; then
        container=$(podman ps --quiet --filter "label=PODMAN_SYSTEMD_UNIT=$service")
        # fleet's init sets the variables that are secrets.
        if podman inspect --format '{{range .Mounts}}{{println .Destination}}{{end}}' "$container" | grep -q '^/run/fleet-env/'; then
                set -- /run/podman-init -- "$@"
        fi
        terminal=false
        [ ! -t 0 ] || terminal=true
        exec podman exec --interactive "--tty=$terminal" "$container" "$@"
fi

field() {
        awk -v name="$1:" '$1 == name { $1 = ""; print }' "/proc/$pid/status"
}
uid=$(field Uid | cut -d ' ' -f 3)
gid=$(field Gid | cut -d ' ' -f 3)
groups=$(echo "$gid$(field Groups)" | tr ' ' ,)
umask "$(field Umask | tr -d ' ')"
privileges=
[ "$(field NoNewPrivs)" != ' 1' ] || privileges=--no-new-privs

# Turns NAME=VALUE entries, each ending in a NUL, into commands for a shell.
as_exports() {
        LC_ALL=C sed -zn "s/'/'\\\\''/g; s/^[A-Za-z_][A-Za-z0-9_]*=.*/export '&';/p" | tr -d '\000'
}

# A program that sets its title for ps overwrites what /proc/PID/environ shows. So systemd is asked to start
# an idle process with the same settings, whose variables are read instead. It is confined, because the
# service may be able to write LD_PRELOAD into one of its files.
twin=fleet-exec-$$.service
start_twin() {
        set --
        for name in User DynamicUser Environment PassEnvironment UnsetEnvironment; do
                # systemctl quotes for a shell, which has two more escapes than systemd.
                value=$(property "$name" | sed -E 's/\\([$`])|(\\.)/\1\2/g')
                [ -z "$value" ] || set -- "$@" "--property=$name=$value"
        done
        while read -r entry; do
                file=${entry% (*}
                [ -n "$file" ] || continue
                set -- "$@" "--property=EnvironmentFile=-$file"
                case $entry in
                *[*?[]* | *=yes\)) ;;
                *) [ -e "$file" ] || echo "warning: $file is gone, so its variables may be missing" >&2 ;;
                esac
        done <<END
$(property EnvironmentFiles)
END
        systemd-run --quiet --collect "--unit=$twin" "--description=Variables of $service for fleetctl exec" --service-type=exec \
                -p RuntimeMaxSec=60 -p ProtectSystem=strict -p ProtectHome=yes -p NoNewPrivileges=yes -p CapabilityBoundingSet= \
                -p RestrictAddressFamilies=AF_NETLINK "$@" sleep 60 </dev/null
}

# The variables that systemd derives from the service's name and directories.
derived_variables() {
        printf 'INVOCATION_ID=%s\0' "$(property InvocationID)"
        [ ! -d "/run/credentials/$service" ] || printf 'CREDENTIALS_DIRECTORY=/run/credentials/%s\0' "$service"
        for place in Runtime:/run State:/var/lib Cache:/var/cache Logs:/var/log Configuration:/etc; do
                paths=$(property "${place%:*}Directory" | xargs -r printf ":${place#*:}/%s")
                [ -z "$paths" ] || printf '%s_DIRECTORY=%s\0' "$(echo "${place%:*}" | tr '[:lower:]' '[:upper:]')" "${paths#:}"
        done
}

# Later entries win. The process adds what a wrapper script has set, and its search path and home count, too.
all_variables() {
        of_twin=/proc/$(systemctl show --property=MainPID --value -- "$twin")/environ
        overridable='PATH|HOME|SHELL|USER|LOGNAME|LANG'
        derived_variables
        grep -zE "^($overridable)=" "$of_twin" || true
        cat "/proc/$pid/environ"
        printf '\0'
        grep -zvE "^($overridable|INVOCATION_ID|JOURNAL_STREAM|SYSTEMD_EXEC_PID|MEMORY_PRESSURE_[A-Z]*)=" "$of_twin" || true
}

start_twin
exports=$(all_variables | as_exports)
if ! systemctl --quiet is-active -- "$twin"; then
        echo "cannot read the variables of $service; see: journalctl -u $twin" >&2
        exit 1
fi
systemctl --quiet stop -- "$twin"

# The service's user can change its environment and its files. So root runs nothing with those: the variables
# are set by a shell of that user. They arrive on a pipe, since they may be secrets.
exec 4<&0
# shellcheck disable=SC2016
printf %s "$exports" |
        env -i "TERM=${TERM:-dumb}" "$(command -v setpriv)" "--regid=$gid" "--groups=$groups" $privileges \
                "$(command -v nsenter)" "--target=$pid" --mount --uts --ipc --net --pid --root --wd "--setuid=$uid" \
                /bin/sh -c 'eval "$(cat <&3)"; exec "$@" 3<&-' sh "$@" 3<&0 <&4 4<&-

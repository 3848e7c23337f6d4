#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# exec.sh container|service SERVICE COMMAND...: what `fleetctl exec` runs as root on the unit's machine.
set -eu
kind=$1 service=$2
shift 2

pid=$(systemctl show --property=MainPID --value -- "$service")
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

# The service's user can change its environment and its files. So root runs nothing with those: the variables
# are set by a shell of that user. They arrive on a pipe, since they may be secrets.
exec 4<&0
# shellcheck disable=SC2016
sed -zn "s/'/'\\\\''/g; s/^[A-Za-z_][A-Za-z0-9_]*=.*/export '&';/p" "/proc/$pid/environ" | tr -d '\000' |
        env -i "TERM=${TERM:-dumb}" "$(command -v setpriv)" "--regid=$gid" "--groups=$groups" $privileges \
                "$(command -v nsenter)" "--target=$pid" --mount --uts --ipc --net --pid --root --wd "--setuid=$uid" \
                /bin/sh -c 'eval "$(cat <&3)"; exec "$@" 3<&-' sh "$@" 3<&0 <&4 4<&-

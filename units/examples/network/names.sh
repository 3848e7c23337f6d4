#!/bin/bash
# names.sh: keeps /run/fleet-net/hosts up to date, from which dnsmasq answers this machine's containers. Only podman knows the
# address of a container; so when the state of a unit changes, every machine asks that unit's machine, through the tunnel.
# names.sh list: the answer, lines of a hosts file and then "# end".
set -euo pipefail
. ./cluster.sh

list() { # web@1.service is 1.web.fleet.internal, and one of web.fleet.internal
        local address unit
        podman ps --quiet | xargs -r podman container inspect |
                jq -r '.[] | [.NetworkSettings.Networks.fleet.IPAddress, .Config.Labels.PODMAN_SYSTEMD_UNIT] | select(all(. > "")) | join(" ")' |
                while read -r address unit; do
                        systemctl --quiet is-active -- "$unit" || continue
                        unit=${unit%.service}
                        [[ $unit != *@* ]] || echo "$address ${unit#*@}.${unit%%@*}.fleet.internal"
                        echo "$address ${unit%%@*}.fleet.internal"
                done
        echo "# end"
}

own_address() { ip -brief -4 address show | awk -F '[ /]+' '$1 == "fleet-tunnel" { print $3 }'; }

ask() { # ID RANGE: if the machine does not answer, its former answer stays
        timeout 3 bash -c 'until cat <"$0"; do sleep 0.2; done' "/dev/tcp/$2.254/$names_port" >"$1.new" 2>/dev/null &&
                grep -qx '# end' "$1.new" && mv "$1.new" "$1.hosts"
}

update_hosts() {
        local all id range files=(/dev/null)
        local -A asked=()
        all=$(members) || return 0
        while read -r id _ range _ && [ -n "$id" ]; do
                files+=("$id.hosts")
                [ -z "${is_fresh[$id]-}" ] || continue
                ask "$id" "$range" &
                asked[$id]=$!
        done <<<"$all"
        is_stale=false
        for id in "${!asked[@]}"; do
                if wait "${asked[$id]}"; then is_fresh[$id]=true; else is_stale=true; fi
        done
        grep -hs '\.fleet\.internal$' "${files[@]}" >hosts.new || true
        cmp -s hosts.new hosts || { mv hosts.new hosts && kill -HUP "$dns"; }
}

if [ "${1-}" = list ]; then
        list
        exit
fi

until address=$(own_address) && [ -n "$address" ]; do sleep 1; done
SYSTEMD_LOG_LEVEL=warning systemd-socket-activate --accept --inetd --listen "$address:$names_port" bash "$0" list &
lister=$!
cd "$RUNTIME_DIRECTORY"
touch hosts
dnsmasq --conf-file=/dev/null --pid-file="$PWD/dnsmasq.pid" --bind-interfaces --listen-address="$address" \
        --no-hosts --addn-hosts="$PWD/hosts" --local=/fleet.internal/
dns=$(<dnsmasq.pid)

declare -A is_fresh=()
is_stale=true
while read -r event machine unit; do
        kill -0 "$dns" && kill -0 "$lister" || exit
        case $event in
        present) is_fresh=() is_stale=true ;;
        state | removed | member | gone | retained) is_fresh[$machine]='' is_stale=true ;;
        esac
        # With another range, systemd starts this service again.
        if [ "$unit" = net.service ] && now=$(own_address) && [ "${now:-$address}" != "$address" ]; then exit; fi
        if $is_stale && ! read -rt 0; then update_hosts; fi # once for events that come together
done < <(events)

#!/bin/sh
# address.sh [check|release]: runs keepalived for $ADDRESS, on the interface that leads there; or checks the variables; or removes the address from this
# machine, and resets its connections.
set -eu
# A prefix length is left out: `ip address flush` would remove every address of that network.
# shellcheck disable=SC2153 # the unit sets it
address=${ADDRESS%/*}
# Exists once the address is known not to be the machine's own.
checked=$RUNTIME_DIRECTORY/checked

refuse() {
        echo "$*" >&2
        exit 1
}

check() {
        echo "$ADDRESS" | grep -Eqx '(([0-9]{1,3}\.){3}[0-9]{1,3}|[0-9a-fA-F]*:[0-9a-fA-F:]+)(/[0-9]{1,3})?' ||
                refuse "ADDRESS=$ADDRESS: expected one IP address, such as 192.0.2.10"
        echo "$ROUTER" | grep -Eqx '[1-9][0-9]?|1[0-9][0-9]|2[0-4][0-9]|25[0-5]' || refuse "ROUTER=$ROUTER: expected a number from 1 to 255"
        route=$(ip -oneline route get "$address") || refuse "ADDRESS=$ADDRESS: this machine has no route there; choose a free address of its LAN"
        case $route in
        local* | broadcast* | multicast*) refuse "ADDRESS=$ADDRESS: this machine or its network already uses it; choose a free address" ;;
        esac
        if ip -oneline route show table all | grep -Fq " via $address "; then
                refuse "ADDRESS=$ADDRESS: it belongs to a router; choose a free address"
        fi
        # Without an answer, as in a boot without the store, the address counts as free.
        if timeout 3 fleetctl list-machines --no-legend --fields=ip 2>/dev/null | grep -Fqx "$address"; then
                refuse "ADDRESS=$ADDRESS: it belongs to a machine of the cluster; choose a free address"
        fi
        echo "$address" >"$checked"
}

case ${1:-} in
check)
        check
        exit
        ;;
release)
        # In an update, $ADDRESS may already be the new one.
        [ -s "$checked" ] || exit 0
        ip address flush to "$(cat "$checked")"
        # Clients that wait for an answer must ask the new holder. This comes last, so that no connection can follow it.
        ss --kill --tcp --numeric src "[$(cat "$checked")]" >/dev/null || true
        exit
        ;;
esac

interface=$(ip -oneline route get "$address" | sed 's/.* dev \([^ ]*\).*/\1/')
cat >"$RUNTIME_DIRECTORY/keepalived.conf" <<END
global_defs {
    vrrp_version 3
    enable_script_security
    script_user nobody
}
# Any answer will do. A proxy that hangs gives none. The entry exempts this source from the PROXY protocol and from local.cfg.
vrrp_script proxy {
    script "/usr/bin/curl --silent --max-time 1 --interface 127.0.0.154 --output /dev/null http://127.0.0.1/"
    interval 1
    timeout 2
    fall 2
    init_fail
}
vrrp_instance entry {
    interface $interface
    virtual_router_id $ROUTER
    advert_int 0.5
    # Two machines may take the address at the same moment, and the LAN may hear last from the one that then yields. Only the next ARP corrects that.
    garp_master_delay 1
    garp_lower_prio_delay 1
    # A machine that returns does not take the address back, which would break its connections.
    state BACKUP
    nopreempt
    virtual_ipaddress {
        $address
    }
    track_script {
        proxy
    }
}
END
exec keepalived --dont-fork --vrrp --log-console --no-syslog --use-file "$RUNTIME_DIRECTORY/keepalived.conf" \
        --pid "$RUNTIME_DIRECTORY/main.pid" --vrrp_pid "$RUNTIME_DIRECTORY/vrrp.pid"

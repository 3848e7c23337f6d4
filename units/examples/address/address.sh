#!/bin/sh
# address.sh [release]: runs keepalived for $ADDRESS, on the interface that leads there; or removes the address from this machine.
set -eu
if [ "${1:-}" = release ]; then
        exec ip address flush to "$ADDRESS"
fi

interface=$(ip -oneline route get "$ADDRESS" | sed 's/.* dev \([^ ]*\).*/\1/')
cat >"$RUNTIME_DIRECTORY/keepalived.conf" <<END
global_defs {
    vrrp_version 3
    enable_script_security
    script_user nobody
}
# Any answer will do. A proxy that hangs gives none.
vrrp_script proxy {
    script "/usr/bin/curl --silent --max-time 1 --output /dev/null http://127.0.0.1/"
    interval 1
    timeout 2
    fall 2
    init_fail
}
vrrp_instance entry {
    interface $interface
    virtual_router_id $ROUTER
    advert_int 0.5
    # A machine that returns does not take the address back, which would break its connections.
    state BACKUP
    nopreempt
    virtual_ipaddress {
        $ADDRESS
    }
    track_script {
        proxy
    }
}
END
exec keepalived --dont-fork --vrrp --log-console --no-syslog --use-file "$RUNTIME_DIRECTORY/keepalived.conf" \
        --pid "$RUNTIME_DIRECTORY/main.pid" --vrrp_pid "$RUNTIME_DIRECTORY/vrrp.pid"

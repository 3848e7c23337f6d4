#!/bin/sh
# upgrade.sh start|stop: see address-upgrade.service. The drop-in suits both versions, so it also holds after a failed update has been reverted.
set -eu
drop_in=/run/systemd/system/address.service.d/without-prefix.conf

# shellcheck disable=SC2016 # the text of the old script
if [ "$1" = start ] && grep -Fqs 'flush to "$ADDRESS"' /run/fleet/files/address.service/address.sh; then
        mkdir -p "${drop_in%/*}"
        cat >"$drop_in" <<'END'
[Service]
ExecStopPost=
ExecStopPost=/bin/sh -c 'ADDRESS=$${ADDRESS%%/*} exec /bin/sh /run/fleet/files/%n/address.sh release'
END
        systemctl daemon-reload
elif [ "$1" = stop ] && [ -e "$drop_in" ] && ! grep -Fqs 'flush to "$ADDRESS"' /run/fleet/files/address.service/address.sh; then
        rm "$drop_in"
fi

# SPDX-License-Identifier: Apache-2.0
# Shared by the scripts (bash, sourced): installs the packages that a plain Debian lacks, and builds the tree.
# shellcheck shell=bash disable=SC2034

top=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
logs=$top/build/logs # the output of each step; .gitignore covers build/
released=b7e0b3a9beff40a13a411b6f719edeb123120f5f # the commit of the latest release, 2.4.0

build_tool_packages=(gcc meson ninja-build pkg-config protobuf-c-compiler)
# The build needs GCC 16 or this clang (meson.build). Debian 12 and 13 have only the latter.
clang='clang-22'
compiler_packages=()
if [ -z "${CC:-}" ] && ! [ "$(gcc -dumpversion 2>/dev/null | cut -d . -f 1)" -ge 16 ] 2>/dev/null; then export CC=$clang; fi
if [ "${CC:-}" = $clang ]; then compiler_packages=("$clang"); fi
library_packages=(libc6-dev libcurl4-openssl-dev libevent-dev libjansson-dev libnghttp2-dev libprotobuf-c-dev libsqlite3-dev libssl-dev
        libsystemd-dev libyaml-dev)
build_packages=("${build_tool_packages[@]}" "${compiler_packages[@]}" "${library_packages[@]/%/${DEB_HOST_ARCH:+:$DEB_HOST_ARCH}}") # see scripts/cross
deb_packages=(build-essential debhelper)
tar_packages=(cmake dpkg-dev "zlib1g-dev${DEB_HOST_ARCH:+:$DEB_HOST_ARCH}") # a static SQLite asks for zlib
lab_packages=(etcd-server etcd-client systemd dbus iproute2 python3 openssh-client openssh-server)
quick_packages=(python3 python3-acme check openssl curl groff-base clang-format universal-ctags shellcheck flake8 mypy)
smoke_packages=("${quick_packages[@]}" git lld haproxy pebble restic rsync rclone python3-psycopg2 python3-jsonschema)
test_packages=("${smoke_packages[@]}" redis-server "$clang" clang-tidy-22 libclang-rt-22-dev lld-22 chromium musl-tools prometheus keepalived
        tmux postgresql openapi-specification python3-django gunicorn nginx-light strace systemd-journal-remote)
package_test_packages=(debootstrap lintian)

say() { echo "== $*"; }

die() {
        echo "$(basename "$0"): $*" >&2
        exit 1
}

usage() { sed -n '3,/^set /s/^# \{0,1\}//p' "$0"; } # prints the comment at the head of the script

need_root() { [ "$(id -u)" = 0 ] || die "needs root: $1"; }

step() { # TITLE LOG COMMAND..: prints one line on success; on failure the end of the output, and where the rest is
        local title=$1 log=$logs/$2 started=$SECONDS
        shift 2
        mkdir -p "$logs"
        if "$@" >"$log" 2>&1 </dev/null; then
                say "$title: done in $((SECONDS - started)) s"
        else
                tail -n 25 "$log" >&2
                die "$title failed; everything it printed is in $log"
        fi
}

# ---- packages

is_installed() { [ "$(dpkg-query -W -f '${db:Status-Status}' "$1" 2>/dev/null)" = installed ]; }

missing_of() {
        local p
        for p in "$@"; do
                is_installed "$p" || echo "$p"
        done
}

forbid_service_starts() { # by Debian's policy-rc.d; the host's own one is put back afterwards
        policy=/usr/sbin/policy-rc.d
        if [ -e $policy ] && [ ! -e $policy.before-fleet ]; then mv $policy $policy.before-fleet; fi
        printf '#!/bin/sh\nexit 101\n' >$policy
        chmod 755 $policy
        trap allow_service_starts EXIT
}

allow_service_starts() {
        rm -f /usr/sbin/policy-rc.d
        if [ -e /usr/sbin/policy-rc.d.before-fleet ]; then mv /usr/sbin/policy-rc.d.before-fleet /usr/sbin/policy-rc.d; fi
        trap - EXIT
}

install_quietly() { # PACKAGE..
        local no_cluster=/etc/postgresql-common/createcluster.d/fleet-tests.conf status=0
        apt-get update
        if [[ " $* " = *" postgresql "* ]]; then # its package would create a database on this host
                mkdir -p "${no_cluster%/*}"
                echo 'create_main_cluster = false' >$no_cluster
        fi
        DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends "$@" || status=$?
        rm -f $no_cluster
        return $status
}

install_packages() { # PACKAGE..: installs the missing ones, without starting or enabling their services
        local missing
        mapfile -t missing < <(missing_of "$@")
        [ "${#missing[@]}" -gt 0 ] || return 0
        command -v apt-get >/dev/null || die "these packages are missing, and only Debian's apt-get is known here: ${missing[*]}"
        need_root "packages are missing. To install them: apt-get install --no-install-recommends ${missing[*]}"
        say "installing ${#missing[@]} packages: ${missing[*]}"
        forbid_service_starts
        step "packages" packages.log install_quietly "${missing[@]}"
        allow_service_starts
        case " ${missing[*]} " in *" etcd-server "*) systemctl disable etcd.service >>"$logs/packages.log" 2>&1 || true ;; esac
        case " ${missing[*]} " in *" prometheus "*) systemctl disable prometheus.service >>"$logs/packages.log" 2>&1 || true ;; esac
        case " ${missing[*]} " in *" haproxy "*) systemctl disable haproxy.service >>"$logs/packages.log" 2>&1 || true ;; esac
        case " ${missing[*]} " in *" keepalived "*) systemctl disable keepalived.service >>"$logs/packages.log" 2>&1 || true ;; esac
        case " ${missing[*]} " in *" nginx-light "*) systemctl disable nginx.service >>"$logs/packages.log" 2>&1 || true ;; esac
        case " ${missing[*]} " in *" postgresql "*) systemctl disable postgresql.service >>"$logs/packages.log" 2>&1 || true ;; esac
        case " ${missing[*]} " in *" openssh-server "*) systemctl disable ssh.service >>"$logs/packages.log" 2>&1 || true ;; esac
}

has_node() { [ "$(node -p 'parseInt(process.versions.node)' 2>/dev/null)" -ge 26 ] 2>/dev/null && command -v npm >/dev/null; } # Debian's is older

install_eslint() { # into node_modules, unless that is newer than the lock file
        [ "$top/node_modules/.package-lock.json" -nt "$top/package-lock.json" ] || step "eslint" npm.log npm ci --prefix "$top" --no-audit --no-fund
}

known_debian_sources() {
        # shellcheck disable=SC2016 # apt's own placeholders
        apt-get indextargets --format '$(REPO_URI) $(RELEASE) $(LABEL)' 'Origin: Debian' 'Created-By: Packages' | sort -u | grep -E ' Debian(-Security)?$'
}

debian_sources() { # prints where this host's apt gets Debian from: lines of address, suite and label
        known_debian_sources || { apt-get update >&2 && known_debian_sources; } || die "apt knows no mirror of Debian here: see sources.list(5)"
}

# ---- build

declare -A last_options=() # by folder: after `meson configure`, ninja sets the build up again even if no option has changed

set_up_build() { # FOLDER [MESON OPTION..]
        local folder=$1
        shift
        if [ ! -e "$folder/build.ninja" ]; then
                meson setup "$folder" "$top" --prefix /usr "$@" || return
        elif [ $# = 0 ] || [ "$*" = "${last_options[$folder]:-}" ]; then
                return 0
        else
                meson configure "$folder" "$@" || return
        fi
        last_options[$folder]=$*
}

build() { # FOLDER [MESON OPTION..]
        set_up_build "$@" && ninja -C "$1"
}

build_product() { # FOLDER [MESON OPTION..]: only what is installed, also in a folder that has the tests
        local files
        set_up_build "$@" && ninja -C "$1" build.ninja || return
        mapfile -t files < <(python3 -c 'import json, os, sys
for target in json.load(open(sys.argv[1] + "/meson-info/intro-targets.json")):
    if target["installed"]: print(*(os.path.relpath(file, sys.argv[1]) for file in target["filename"]), sep="\n")' "$(realpath "$1")")
        ninja -C "$1" "${files[@]}"
}

install_to() { # BUILD-FOLDER DESTINATION: replaces DESTINATION by the files that `meson install` puts on a machine
        rm -rf "$2"
        DESTDIR=$2 meson install -C "$1" --no-rebuild --quiet
}

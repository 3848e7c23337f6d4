# SPDX-License-Identifier: Apache-2.0
# On Fedora: rpmbuild -ba, with the archive of `git archive --prefix=fleet-VERSION/` in SOURCES. On Debian: scripts/package rpm.

# The modules are no libraries for others.
%global __provides_exclude_from ^%{_libdir}/fleet/.*$
%global selinuxtype targeted
# What `fleetd init` and `fleetd join` may enable.
%global enabled_units fleet-secure.service fleet-authority.socket fleet.socket fleet.service fleet-host-names.service fleet-etcd.service

Name:           fleet
Version:        3.0.0
Release:        1%{?snapshot:.%{snapshot}}%{?dist}
Summary:        Runs systemd units on a cluster of machines
License:        Apache-2.0
Source0:        %{name}-%{version}.tar.gz

BuildRequires:  gcc >= 16
BuildRequires:  meson >= 1.0
# fleet-env runs inside containers, whose images may have no C library. fleet-finish must not obey a job's LD_PRELOAD.
BuildRequires:  glibc-static
BuildRequires:  protobuf-c-compiler
BuildRequires:  pkgconfig(jansson)
BuildRequires:  pkgconfig(libcurl) >= 7.87
BuildRequires:  pkgconfig(libevent_core)
BuildRequires:  pkgconfig(libevent_extra)
BuildRequires:  pkgconfig(libnghttp2)
BuildRequires:  pkgconfig(libprotobuf-c)
BuildRequires:  pkgconfig(libsystemd)
BuildRequires:  pkgconfig(openssl) >= 3.0
BuildRequires:  pkgconfig(sqlite3) >= 3.37
BuildRequires:  pkgconfig(yaml-0.1)
BuildRequires:  firewalld-filesystem
BuildRequires:  selinux-policy-devel
BuildRequires:  systemd-rpm-macros

Requires:       %{name}-client%{?_isa} = %{version}-%{release}
Requires:       (%{name}-selinux = %{version}-%{release} if selinux-policy-%{selinuxtype})
Requires:       firewalld-filesystem
Requires:       systemd
Requires(preun): grep
Recommends:     iproute
Recommends:     openssl
Suggests:       etcd
Suggests:       haproxy >= 2.6
Suggests:       python3
Suggests:       python3-acme >= 2.1
Suggests:       restic
Suggests:       rsync
Suggests:       podman >= 4.4
Suggests:       nftables
Suggests:       wireguard-tools

%description
You submit ordinary unit files, and fleet picks a machine for each and has
its systemd start it. When a machine dies, its units start on the others.

This package has the daemon, fleetd, for each machine of the cluster.
Installing it starts nothing.

%package client
Summary:        Command line for a cluster that runs systemd units
Recommends:     openssh-clients
Suggests:       skopeo

%description client
fleetctl starts, stops, updates and lists the units of a fleet cluster. It
works on a machine of the cluster, or from a workstation over SSH, and needs
no systemd there.

%package selinux
Summary:        SELinux policy module for fleet
BuildArch:      noarch
Requires:       selinux-policy-%{selinuxtype}
Requires(post): selinux-policy-%{selinuxtype}
%{?selinux_requires}

%description selinux
Labels fleet's helper programs, and the files that it writes for units, so
that confined services and containers may use them.

%prep
%autosetup

%build
%meson
%meson_build

%install
%meson_install
rm -r %{buildroot}%{_sysconfdir}/ufw
install -d %{buildroot}%{_datadir}/fleet
mv %{buildroot}%{_sysconfdir}/fleet/fleet.conf.sample %{buildroot}%{_datadir}/fleet

%check
# The project's tests need root, to boot machines.
%{buildroot}%{_bindir}/fleetctl version

%post
%systemd_post %{enabled_units}
%firewalld_reload

# Before a removal the machine leaves the cluster, and its units move to the others. Records and configuration stay.
%preun
if [ $1 -eq 0 ] && grep -Eqs '^[[:space:]]*store_listen[[:space:]]*=[^#;]*[0-9]' %{_sysconfdir}/fleet/fleet.conf; then
    echo "fleet: warning: this machine serves the store of its cluster. Without it, nothing can be changed on the other" \
        "machines, and their Exclusive units stop. The records stay in /var/lib/fleet." >&2
fi
if [ $1 -eq 0 ] && [ -e %{_sharedstatedir}/fleet/pki/etcd.env ]; then
    echo "fleet: warning: this machine is a member of the replicated store, which counts it as missing until you run" \
        "'fleetctl remove' for it." >&2
fi
%systemd_preun %{enabled_units} fleet-authority.service fleet-members.service
%systemd_preun fleet-net.service
if [ $1 -eq 0 ] && [ -e %{_sharedstatedir}/fleet/network ]; then
    %{_prefix}/lib/fleet/fleet-net down || :
fi

# An upgrade touches no unit. fleet-guard.service keeps running, because Exclusive units would stop with it. So does
# fleet-etcd.service: an upgrade of several members at once would cost the quorum.
%postun
%systemd_postun_with_restart fleet-dns.service fleet-authority.service fleet-health.service fleet-members.service fleet-names.service fleet-net.service fleet.service

%pre selinux
%selinux_relabel_pre -s %{selinuxtype}

%post selinux
%selinux_modules_install -s %{selinuxtype} %{_datadir}/selinux/packages/fleet.cil

%postun selinux
if [ $1 -eq 0 ]; then
    %selinux_modules_uninstall -s %{selinuxtype} fleet
fi

%posttrans selinux
%selinux_relabel_post -s %{selinuxtype}

%files
%doc NEWS.md SECURITY.md docs/README.md docs/guides docs/internals docs/reference units/examples
%dir %{_sysconfdir}/fleet
%{_sbindir}/fleetd
%{_sbindir}/fleet-certs
%{_prefix}/lib/fleet/
%if "%{_libdir}" != "%{_prefix}/lib"
%{_libdir}/fleet/
%endif
%{_datadir}/fleet/
%{_prefix}/lib/firewalld/policies/fleet-network.xml
%{_prefix}/lib/firewalld/services/fleet.xml
%{_prefix}/lib/firewalld/services/fleet-containers.xml
%{_prefix}/lib/firewalld/services/fleet-entry.xml
%{_prefix}/lib/firewalld/services/fleet-network.xml
%{_prefix}/lib/firewalld/services/fleet-store.xml
%{_prefix}/lib/firewalld/zones/fleet.xml
%{_unitdir}/fleet*.service
%{_unitdir}/fleet*.socket
%{_unitdir}/address.service.d/
%{_unitdir}/wg-quick@.service.d/
%{_userunitdir}/fleet-*.service
%{_mandir}/man5/fleet-access.conf.5*
%{_mandir}/man5/fleet.conf.5*
%{_mandir}/man8/fleet*.8*

%files client
%license LICENSE
%{_bindir}/fleetctl
%{bash_completions_dir}/fleetctl
%{_mandir}/man1/fleetctl.1*
%{_mandir}/man5/fleet.unit.5*

%files selinux
%license LICENSE
%{_datadir}/selinux/packages/fleet.cil

%changelog
* Sat Jan 09 2027 The fleet maintainers <maintainers@fleet.example> - 3.0.0-1
- NEWS.md says what changed.

<?xml version="1.0" encoding="utf-8"?>
<!-- SPDX-License-Identifier: Apache-2.0 -->
<service>
  <short>fleet network</short>
  <description>The WireGuard tunnels between the machines of a fleet cluster.</description>
  <port protocol="udp" port="4446"/>
</service>

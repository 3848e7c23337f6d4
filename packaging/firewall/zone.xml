<?xml version="1.0" encoding="utf-8"?>
<!-- SPDX-License-Identifier: Apache-2.0 -->
<zone target="ACCEPT">
  <short>fleet</short>
  <description>The tunnel between the machines of a fleet cluster, and the bridges of the podman networks that span them. fleet keeps these networks apart itself.</description>
  <interface name="fleet0"/>
  <interface name="fleet-n+"/>
</zone>

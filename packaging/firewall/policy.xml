<?xml version="1.0" encoding="utf-8"?>
<!-- SPDX-License-Identifier: Apache-2.0 -->
<policy target="ACCEPT">
  <short>fleet</short>
  <description>Leaves it to fleet who may reach its podman networks. Without this, machines whose addresses are sources of another zone could not.</description>
  <ingress-zone name="ANY"/>
  <egress-zone name="fleet"/>
</policy>

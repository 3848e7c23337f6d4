<?xml version="1.0" encoding="utf-8"?>
<!-- SPDX-License-Identifier: Apache-2.0 -->
<service>
  <short>fleet</short>
  <description>The API of a machine of a fleet cluster, for workstations, and moves of data between its machines.</description>
  <port protocol="tcp" port="4443"/>
  <port protocol="tcp" port="4445"/>
</service>

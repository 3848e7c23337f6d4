<?xml version="1.0" encoding="utf-8"?>
<!-- SPDX-License-Identifier: Apache-2.0 -->
<service>
  <short>fleet entry</short>
  <description>The public ports of a fleet cluster: HTTP and HTTPS for its domains.</description>
  <port protocol="tcp" port="80"/>
  <port protocol="tcp" port="443"/>
</service>

<?xml version="1.0" encoding="utf-8"?>
<!-- SPDX-License-Identifier: Apache-2.0 -->
<service>
  <short>fleet containers</short>
  <description>The ports that fleet publishes for containers with a domain. It admits only the cluster's machines there.</description>
  <port protocol="tcp" port="61000-64999"/>
</service>

# For fleetctl and fleet-admin. fleetd never links it.
pki = static_library('pki', 'channel.c', 'client.c', 'crl-check.c', 'key.c', 'message.c', 'relay.c', 'sign.c', 'token.c',
  '../tls/crl-text.c',
  dependencies: openssl, link_with: base, include_directories: root)

http = static_library('http', 'accept.c', 'exchange.c', 'peer.c', 'relay.c', 'server.c', 'uri.c',
  dependencies: [libevent, libevent_extra],
  link_with: [base, loop],
  include_directories: root)

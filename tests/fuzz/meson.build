# Fuzz targets. Each is built as a program that replays its corpus and a fixed number of mutations of it, and runs with the other
# tests. With -Dfuzz=true and clang, each is built as a libFuzzer binary, too; tests/fuzz/run builds and runs them.
fuzz_replay = static_library('fuzz-replay', 'replay.c', include_directories: root)
fuzz_require = static_library('fuzz-require', 'require.c', include_directories: root)
tls_holder = static_library('tls-holder', '../../lib/tls/holder.c', dependencies: openssl, include_directories: root)

api_libraries = [api, http, registry, store, model, unit, loop, base]

# Each target NAME has a fuzz-NAME.c and a corpus/NAME; listed with the libraries that it links.
fuzz_targets = {
  'access': api_libraries,
  'arguments': [fleetctl_parts, model, unit, base],
  'authority': [pki_parts, pki, base],
  'backup': [backup, base],
  'check-reply': [health_parts, host, unit, base],
  'compose': [fleetctl_parts, model, unit, base],
  'content-type': api_libraries,
  'config': [fleetd_parts, serve, etcd, store, model, unit, loop, base],
  'crl': [pki, base],
  'dns': [dns_parts, base],
  'entity': [model, unit, base],
  'events': [fleetctl_parts, model, unit, base],
  'events-query': api_libraries,
  'history-query': api_libraries,
  'grpc-frame': [etcd, loop, base],
  'grpc-server': [grpc, loop, base],
  'holder': [tls_holder, unit, base],
  'json-plain': [model, base],
  'keys': api_libraries,
  'members': [members_parts, pki_parts],
  'metadata': [model, unit, base],
  'page-token': api_libraries,
  'quadlet': [quadlet_parts, fleetd_parts, host, unit, base],
  'readout': [fleetctl_parts] + api_libraries,
  'record': [model, unit, base],
  'requirements': [model, unit, base],
  'schedule': [agent, model, unit, base],
  'saved-answers': [answers, dns_parts, base],
  'secret': [unit, base],
  'served': [serve, store, loop, base],
  'settings': [fleetctl_parts, model, unit, base],
  'states': [fleetctl_parts, model, unit, base],
  'ui-gate': [fleetctl_parts, base],
  'unit-file': [model, unit, base],
  'unit-name': [model, unit, base],
  'url-path': api_libraries,
  'url-query': [http, loop, base],
  'words': [fleetctl_parts, model, unit, base],
}

foreach name, libraries : fuzz_targets
  test('fuzz ' + name,
    executable('replay-' + name, 'fuzz-' + name + '.c', etcd_proto[1],
      link_with: [fuzz_replay, fuzz_require] + libraries, dependencies: [jansson, libcurl, protobuf_c], include_directories: root),
    args: [meson.current_source_dir() / 'corpus' / name], suite: 'fuzz', timeout: 120)

  if get_option('fuzz')
    executable('fuzz-' + name, 'fuzz-' + name + '.c', etcd_proto[1],
      c_args: '-fsanitize=fuzzer', link_args: '-fsanitize=fuzzer',
      link_with: [fuzz_require] + libraries, dependencies: [jansson, libcurl, protobuf_c], include_directories: root)
  endif
endforeach

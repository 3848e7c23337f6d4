# Manual pages and completion, generated from the programs' tables. The prose is in the templates.
pages = ['fleetctl.1']
daemon_tables = []
if get_option('daemon')
  pages += ['fleetd.8', 'fleet.conf.5', 'fleet.unit.5', 'fleet-access.conf.5', 'fleet-certs.8']
  daemon_tables = declare_dependency(sources: 'manual-fleetd.c', compile_args: '-DMANUAL_HAS_DAEMON',
    link_with: [fleetd_parts, registry, serve, builtin, etcd, store, loop])
endif

generate = executable('generate', 'completion.c', 'generate.c', 'manual-fleetctl.c', 'roff.c',
  include_directories: root, link_with: [fleetctl_parts, model, unit, base], dependencies: [daemon_tables, libcurl, jansson],
  build_by_default: false)

manuals = []
foreach page : pages
  manuals += custom_target(page,
    input: page + '.in', output: page, command: [generate, '@INPUT@'], capture: true,
    install: true, install_dir: get_option('mandir') / 'man' + page.split('.')[-1])
endforeach

completion = custom_target('fleetctl.bash',
  input: 'fleetctl.bash.in', output: 'fleetctl', command: [generate, '@INPUT@'], capture: true,
  install: true, install_dir: get_option('datadir') / 'bash-completion' / 'completions')

# The tree held against its own rules; see `tests/lint/lint --help`.
lint = find_program('lint')
foreach name : ['layers', 'circles', 'banned', 'size', 'comments', 'width', 'conditionals', 'results', 'names', 'compatibility', 'mutations', 'version', 'selftest']
  if name not in ['size', 'selftest'] or find_program('ctags', required: false).found()
    test('lint ' + name, lint, args: [name], suite: 'lint', timeout: 120)
  endif
endforeach

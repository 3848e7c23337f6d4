# The manual pages and the completion, held against what the programs say of themselves.
test('docs manual', import('python').find_installation('python3'),
  args: [files('test_manual.py'), fleetctl, fleetd, completion, manuals], suite: ['unit', 'slow'], timeout: 120)
test('docs pages', import('python').find_installation('python3'), args: files('test_pages.py'), suite: 'unit', timeout: 120)

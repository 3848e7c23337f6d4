test('entry scripts', python3, args: ['-B', files('test_scripts.py')], suite: 'unit')

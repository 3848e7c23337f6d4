test('entry scripts', python3, args: ['-B', files('test_scripts.py')], suite: 'unit')
test('entry client', python3, args: ['-B', files('test_client.py')], suite: 'unit')
test('entry stored', python3, args: ['-B', files('test_stored.py')], suite: 'unit')

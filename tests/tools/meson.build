# What is typed, read by bash, or looked at in the finished program.
python = find_program('/usr/bin/python3', 'python3')
foreach subject : ['run', 'setup', 'static_libraries']
  test('tools-' + subject, python, args: files('test_' + subject + '.py'), suite: 'tools')
endforeach

# Only contributors and CI use these tools.
foreach subject : ['coverage', 'lint', 'rotation', 'tidy']
  test('tools-' + subject, python, args: files('test_' + subject + '.py'), suite: ['tools', 'slow'])
endforeach

test('tools-completion', python, args: [files('test_completion.py'), counterfoil], suite: 'tools')

if is_hardened
  test('tools-hardening', python,
    args: [files('test_hardening.py'), counterfoil],
    suite: 'tools')
endif

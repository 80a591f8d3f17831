profiles = [
  'adyen', 'gitea', 'github', 'gitlab', 'jira', 'linear', 'paypal', 'resend', 'slack', 'square',
  'stripe', 'zendesk',
]
profile_files = []
foreach name : profiles
  profile_files += files('../../../profiles/' + name + '.yaml')
endforeach

sources += custom_target('profiles',
  input: profile_files,
  output: 'profile_texts.h',
  command: [files('../../../tools/embed-text'), '@INPUT@'],
  capture: true)

sources += custom_target('profile-baseline',
  input: 'baseline.txt',
  output: 'baseline_text.h',
  command: [files('../../../tools/embed-text'), '@INPUT@'],
  capture: true)

sources += files(
  'catalog.c',
  'merge.c',
  'precedence.c')

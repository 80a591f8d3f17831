"""What a new user does: `init`, and then a strict drill of the file as it was written."""
from harness.drilled import User
from servers import installed


class Newcomer(User):
    def __init__(self, home):
        super().__init__(home)
        self.variables['PATH'] = installed('node').rpartition('/')[0] + ':' + self.variables['PATH']

    def init_and_drill(self, options, command, reset, check):
        """Returns the number of cases. `check` counts the effects at the upstream after each."""
        assert self.run('init', *options, '--', *command).returncode == 0
        print(self.file.read_text())
        self.reset = reset
        ran = self.drill('', '--strict', '--check', check, script=command)
        assert (ran.returncode, set(ran.results)) == (0, {'once'})
        return len(ran.results)

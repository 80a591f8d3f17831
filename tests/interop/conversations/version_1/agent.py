"""The scripted agent behind a wrapper without a file, which guesses and has a confirmation tool."""
from harness.mcp import operation

from .. import agent
from ..agent import content


class Agent(agent.Agent):
    def declare(self, _writes):
        return ()

    def confirm(self, held, *_):
        [tool] = [name for name in self.tools if name.startswith('counterfoil_confirm')]
        assert tool in content(held)
        return self.client.call(tool, operation=operation(held)['id'])

    def start_twice(self, *steps):
        """Runs a task, then runs it again in a new chat that remembers nothing and confirms nothing."""
        for tool, arguments in steps:
            self.call(tool, **arguments)
        self.restart()
        for tool, arguments in steps:
            self.client.call(tool, **arguments)

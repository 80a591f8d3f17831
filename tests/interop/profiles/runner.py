"""Runs all cases of one profile at the same time, on one gateway."""
import concurrent.futures
import contextlib
import json

import yaml

from harness.gate import Gate, command
from servers import Gitea

from .apis import gitea
from .relay import Relay
from .trial import Trial

CONCURRENT_TRIALS = 32
CONCURRENT_GITEA_TRIALS = 8  # their writes take turns, and must not time out meanwhile


def run_cases(profile, cases, driver, directory):
    """For each name in `cases`, the futures of its direct trial and of its trial with the gateway."""
    with contextlib.ExitStack() as cleanup:
        relay = Relay()
        cleanup.callback(relay.stop)
        gateway = Gate(directory, config=json.dumps(configuration(profile, relay), indent=1))
        cleanup.callback(gateway.stop)
        gateway.start()
        servers = []
        if profile == 'gitea':
            servers.append(cleanup.enter_context(Gitea('http://gitea.test')))
            gitea.create_repositories(*servers)

        def run(write, script, gateway):
            trial = Trial(write, write.api(*servers), relay, gateway, driver)
            script.run(trial)
            trial.wait_for_background()
            return trial

        with concurrent.futures.ThreadPoolExecutor(CONCURRENT_GITEA_TRIALS if servers else CONCURRENT_TRIALS) as pool:
            return {name: [pool.submit(run, *case, each) for each in (None, gateway)] for name, case in cases.items()}


def configuration(profile, relay):
    """The profile as shipped, except that its probes wait only a second."""
    actions = yaml.safe_load(command('config', 'profiles', profile).stdout)['actions']
    shortened = {name: {'probe': {'settle': '1s', 'every': '1s'}}
                 for name, action in actions.items() if action.get('probe')}
    return {'upstreams': {'default': {'profile': profile, 'url': relay.url}}, 'actions': shortened}

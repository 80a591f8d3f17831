"""Runs all cases of one profile at the same time on two gateways, of which the second has the business keys."""
import concurrent.futures
import contextlib
import functools
import json

import yaml

from harness.gate import Gate, command
from servers import Gitea

from .apis import gitea
from .cases import BUSINESS_KEYS, OWN_ROUTES
from .relay import Relay
from .trial import Trial

CONCURRENT_TRIALS = 32
CONCURRENT_GITEA_TRIALS = 8  # their writes take turns, and must not time out meanwhile


def run_cases(profile, cases, driver, directory):
    """For each name in `cases`, the futures of its direct trial and of its trial with the gateway."""
    with contextlib.ExitStack() as cleanup:
        relay = Relay()
        cleanup.callback(relay.stop)
        servers = []  # they stop after the gateways, which may still probe
        if profile == 'gitea':
            servers.append(cleanup.enter_context(Gitea('http://gitea.test')))
            gitea.create_repositories(*servers)

        @functools.cache
        def start(has_business_keys):
            settings = configuration(profile, relay, BUSINESS_KEYS[profile] if has_business_keys else {})
            gateway = Gate(directory / ('unique' if has_business_keys else 'plain'), config=json.dumps(settings))
            cleanup.callback(gateway.stop)
            return gateway.start()

        gateways = {name: start(write.needs_business_key(script))
                    for name, (write, script) in cases.items()}

        def run(write, script, gateway):
            trial = Trial(write, write.api(*servers), relay, gateway, driver)
            script.run(trial)
            trial.wait_for_background()
            return trial

        with concurrent.futures.ThreadPoolExecutor(CONCURRENT_GITEA_TRIALS if servers else CONCURRENT_TRIALS) as pool:
            return {name: [pool.submit(run, *case, each) for each in (None, gateways[name])]
                    for name, case in cases.items()}


def configuration(profile, relay, business_keys):
    """The profile as shipped, except that its probes wait only a second."""
    actions = yaml.safe_load(command('config', 'profiles', profile).stdout)['actions']
    shortened = {name: {'probe': {'settle': '1s', 'every': '1s'}}
                 for name, action in actions.items() if action.get('probe')}
    upstream = {'profile': profile, 'url': relay.url}
    for name, field in business_keys.items():
        shortened.setdefault(name, {})['unique'] = {'by': [field], 'scope': 'account'}
        if name in OWN_ROUTES:
            shortened[name]['route'] = OWN_ROUTES[name]
    # All trials meet their faults at once, which would look like an outage. A held retry waits for the next probe.
    return {'version': 2, 'accounts': {'from': 'credential'}, 'upstreams': {'default': {**upstream, 'pause': False}},
            'tokens': {'max_wait': '2s'}, 'actions': shortened}

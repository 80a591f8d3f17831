"""Three gateways under load, and the faults that are injected into them and their database."""
import asyncio
import collections
import contextlib
import itertools
import json
import random
import signal
import time
from asyncio import to_thread

from database import DEADLINE_SECONDS
from harness.gate import Gate
from harness.ports import reserve
from harness.postgres import write_key
from relay import CUTS, Relay
from workload import FILE, Clients, Upstream, polls, until


def reports_lost_commits(gateway):
    return any('store_lost_commits' in line for line in gateway.log)


class Experiment:
    def __init__(self, database, directory, seed):
        self.database, self.directory, self.rng = database, directory, random.Random(seed)
        self.upstream, self.relay = Upstream(), Relay()
        self.clients = Clients(seed, [reserve() for _ in range(3)])
        self.interrupted = itertools.cycle(['hold', 'hold_order'])
        self.gateways, self.counts, self.began = [], collections.Counter(), time.monotonic()

    @contextlib.asynccontextmanager
    async def running(self, is_synchronous):
        name = self.database.create(is_synchronous)
        hosts = ','.join([f'127.0.0.1:{await self.relay.listen(node.port)}' for node in self.database.nodes])
        server = await asyncio.start_server(self.upstream.serve, '127.0.0.1', 0, backlog=1024)
        self.url = f'postgresql://counterfoil:{self.database.password}@{hosts}/{name}' \
                   '?sslmode=disable&gssencmode=disable&target_session_attrs=read-write'
        settings = {
            'store': self.url, 'store_lease': '4s', 'allow_async_replication': not is_synchronous,
            'master_key': {'file': write_key(self.directory / 'master.key')},
            'upstreams': {'default': {'url': f'http://127.0.0.1:{server.sockets[0].getsockname()[1]}'}},
            'threads': 1, 'log': {'requests': False}, 'audit': {'checkpoint_interval': '1s'},
            **FILE}
        # Most credits fail at first, which would keep their route paused.
        settings['upstreams']['failing'] = settings['upstreams']['default'] | {'pause': False}
        try:
            for i, port in enumerate(self.clients.ports):
                directory = self.directory / f'gateway{i}'
                gateway = Gate(directory, config=json.dumps({**settings, 'data': str(directory / 'data')}))
                gateway.port, gateway.admin_port = port, reserve()
                self.gateways.append(gateway)
                await to_thread(gateway.start)
            self.load = asyncio.create_task(self.clients.run())
            yield self
        finally:
            for gateway in self.gateways:
                gateway.kill9()
                (gateway.directory / 'log').write_text('\n'.join(gateway.log))
            self.relay.close()
            server.close()

    def note(self, text):
        print(f'{time.monotonic() - self.began:5.0f} s {len(self.clients.writes):7} keys  {text}', flush=True)

    async def wait_serving(self):
        """Every gateway completes a new write, without having been restarted for it."""
        for gateway in self.gateways:
            async for _ in polls(f'{gateway.directory} to serve'):
                assert gateway.is_running, gateway.tail()
                assert not (self.database.is_synchronous and reports_lost_commits(gateway)), gateway.tail()
                if (await self.clients.send(self.clients.add('plain'), gateway.port)).status == 201:
                    break

    async def run(self, faults, keys):
        """Spreads the faults over the keys."""
        for i, fault in enumerate(faults):
            self.primary = await to_thread(self.database.wait_healthy)
            # Clients are at full speed when the fault begins.
            target = max(keys * (i + 1) // len(faults), self.clients.generated + 100)
            self.clients.quota = target + keys // len(faults) // 2
            await until(lambda: self.clients.generated >= target or self.load.done(), 'the clients')
            self.note(fault.__name__)
            await fault()
            await self.wait_serving()
            self.counts[fault.__name__] += 1

    async def finish(self):
        self.clients.is_stopping = True
        await self.load
        if self.database.is_synchronous and (missing := set(self.clients.promised)):
            async for _ in polls(missing):  # before any retry could make them
                missing -= self.upstream.responses.keys()
                if not missing:
                    break
            self.note(f'the gateways finished {len(self.clients.promised)} writes that no client retried')
        self.note('retrying every key')
        await self.clients.settle()

    def schedule(self, failovers):
        """Each failover is followed by another fault, and each of those occurs at least once."""
        def deal(kinds, count):
            return self.rng.sample([kinds[i % len(kinds)] for i in range(count)], count)
        faults = deal([self.kill_gateway, self.pause_gateway, self.cut_commits, self.rolling_restart],
                      max(failovers, 4))
        kinds = [self.isolate_primary, self.stale_primary, self.kill_primary_and_gateway, self.switchover]
        for i, failover in enumerate(deal(kinds, failovers)):
            faults.insert(2 * i, failover)
        return faults

    async def interrupt_write(self, how):
        """Signals a gateway during a write, and returns it once another reports that write as unknown."""
        victim, witness = self.rng.sample(self.gateways, 2)
        kind = next(self.interrupted)
        async for _ in polls('a write to reach the upstream'):
            write = self.clients.add(kind)
            key, sending = write.request['key'], asyncio.create_task(self.clients.send(write, victim.port))
            await until(lambda: key in self.upstream.held or sending.done(), key)
            if key in self.upstream.held:
                break
            self.upstream.held.setdefault(key, asyncio.Event()).set()
        victim.process.send_signal(how)
        async for _ in polls('the lease to expire'):
            if (await self.clients.send(write, witness.port)).state == 'unknown':
                break
        self.upstream.held[key].set()
        victim.process.send_signal(signal.SIGCONT)
        await sending
        return victim

    async def kill_gateway(self):
        victim = await self.interrupt_write(signal.SIGKILL)
        await to_thread(victim.wait_exit)
        await to_thread(victim.restart)

    async def pause_gateway(self):
        await self.interrupt_write(signal.SIGSTOP)

    async def cut_commits(self):
        cuts = [(cut, is_writer) for cut in CUTS for is_writer in (True, True, True, False)]
        self.relay.cuts = self.rng.sample(cuts, len(cuts))
        await until(lambda: not self.relay.cuts, 'commits to cut')
        self.counts['commits cut'] += len(cuts)

    async def rolling_restart(self):
        for gateway in self.gateways:
            gateway.terminate()
            assert await to_thread(gateway.wait_exit, DEADLINE_SECONDS) == 0, gateway.tail()
            await to_thread(gateway.restart)

    async def hold_back_async_standbys(self):
        """Also saves time: a standby that is ahead of the promoted one must be cloned again."""
        await to_thread(self.primary.stall_replication, 'async')

    async def promote(self):
        await to_thread(self.database.expire_leader)
        await to_thread(self.database.wait_primary, self.primary)

    async def replace_primary(self):
        await to_thread(self.primary.destroy)
        await self.promote()
        self.primary.start()

    async def isolate_primary(self):
        """The primary stops replicating, goes on receiving writes, and is then lost."""
        await to_thread(self.database.wait_replicated)
        await self.hold_back_async_standbys()
        if not self.database.is_synchronous:
            await self.wait_serving()
            return await self.replace_primary()
        await to_thread(self.primary.stall_replication, 'sync')
        stalled = asyncio.gather(*(self.clients.send(self.clients.add('plain'), port) for port in self.clients.ports))
        await asyncio.sleep(1.5)
        # Every gateway is waiting for a commit. Cancelled, it reports success although no standby has it.
        await to_thread(self.primary.sql,
                        "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
        await asyncio.sleep(0.5)
        await self.replace_primary()
        await stalled

    async def stale_primary(self):
        """Patroni dies, so the old primary still accepts connections after the promotion."""
        await self.hold_back_async_standbys()
        await to_thread(self.primary.kill_patroni)
        await self.promote()
        self.relay.unreachable = self.primary.port
        self.relay.disconnect_all()
        await self.wait_serving()
        # Gateways that have used the new primary now find only the old one.
        self.relay.unreachable = (await to_thread(self.database.wait_primary)).port
        self.relay.disconnect_all()
        await asyncio.sleep(2)
        self.relay.unreachable = None
        await to_thread(self.primary.destroy)
        self.primary.start()

    async def kill_primary_and_gateway(self):
        victim = self.rng.choice(self.gateways)
        await self.hold_back_async_standbys()
        await asyncio.gather(self.replace_primary(), to_thread(victim.kill9))
        await to_thread(self.database.wait_healthy)
        await to_thread(victim.restart)

    async def switchover(self):
        await to_thread(self.database.switch_over, self.primary)
        await to_thread(self.database.wait_primary, self.primary)

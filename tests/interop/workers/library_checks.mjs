// The Node.js library's tasks, on the real fetch. test_libraries.py provides NAMED, OTHER and IDS.
import assert from 'node:assert/strict';
import { AsyncResource } from 'node:async_hooks';
import { test } from 'node:test';
import { Refused, connect, headers, task } from '../../../bindings/npm/index.js';

const { NAMED, OTHER } = process.env;
const IDS = JSON.parse(process.env.IDS);
const taskFetch = connect(fetch, new URL(NAMED).host);

async function received(response) {
  const { headers } = await (await response).json();
  return [headers['counterfoil-task'], headers['counterfoil-attempt']].filter(Boolean);
}

test('only a nested call keeps the attempt', async () => {
  const retry = () => task('a', headers);
  let first, inherited;
  await assert.rejects(task('a', async () => {
    [first, inherited] = [headers(), AsyncResource.bind(retry)];
    assert.equal((await task('b', headers))['Counterfoil-Task'], 'b');
    assert.deepEqual(await task('b', retry), first);
    assert.deepEqual(await retry(), first);
    throw new RangeError();
  }), RangeError);
  assert.deepEqual(headers(), {});
  assert.notDeepEqual(await retry(), first);
  assert.notDeepEqual(await inherited(), first);
});

test('only named hosts get the headers', async () => {
  await task('a', async () => {
    for (const url of [NAMED, new URL(NAMED), new Request(NAMED), `${NAMED}/307?/`, `${NAMED}/308?${OTHER}/307?${NAMED}`])
      assert.deepEqual(await received(taskFetch(url)), Object.values(headers()));
    for (const url of [OTHER, `${NAMED}/307?${OTHER}`, `${NAMED}/302?${OTHER}`])
      assert.deepEqual(await received(taskFetch(url)), []);
    assert.deepEqual(await received(connect(taskFetch, '127.0.0.1')(OTHER, { redirect: 'error' })), Object.values(headers()));
    assert.deepEqual(await received(fetch(NAMED)), []);
  });
  assert.deepEqual(await received(taskFetch(NAMED)), []);
});

test('concurrent jobs each send their ID, as UTF-8', () => Promise.all(IDS.valid.map((id) => task(id, async () => {
  const [sent] = await received(taskFetch(`${NAMED}/307?/`));
  assert.equal(Buffer.from(sent, 'latin1').toString(), id);
}))));

async function summary(pending) {
  const response = await pending;
  const { method, body, headers } = await response.json();
  return [response.url, response.redirected, method, body, headers.authorization, headers.cookie, headers['content-type']];
}

test('redirects are followed as by fetch', () => task('a', async () => {
  for (const url of [301, 302, 303, 307, 308].flatMap((status) => [`${NAMED}/${status}?/`, `${NAMED}/${status}?${OTHER}`])) {
    for (const method of ['post', 'PUT']) {
      const init = { method, body: 'text', headers: { authorization: 'Bearer a', cookie: 'b=c' } };
      const expected = await summary(fetch(url, init));
      assert.deepEqual(await summary(taskFetch(url, init)), expected);
      assert.deepEqual(await summary(taskFetch(new Request(url, init))), expected);
    }
  }
  const url = `${NAMED}/307?/`;
  assert.equal((await taskFetch(url, { redirect: 'manual' })).status, 307);
  await assert.rejects(taskFetch(url, { redirect: 'error' }), TypeError);
  await assert.rejects(taskFetch(new Request(url, { signal: AbortSignal.abort() })), { name: 'AbortError' });
  await assert.rejects(taskFetch(url, { method: 'POST', body: new Blob(['a']).stream(), duplex: 'half' }), /streamed body/);
  await assert.rejects(taskFetch(`${NAMED}/307?data:,a`), /data: URL/);
  await assert.rejects(taskFetch(`${NAMED}${'/307?'.repeat(21)}/`), /more than 20 redirects/);
}));

test('bad arguments', async () => {
  for (const id of [...IDS.invalid, undefined, null, 7])
    await assert.rejects(task(id, assert.fail), typeof id === 'string' ? Refused : /must be a string/);
  await assert.rejects(task('a'), /takes a function/);
  for (const host of ['', NAMED, '*.example.test', 'a:65536', 'a:0', 'a/v1', 'a\n', undefined, ['a']])
    assert.throws(() => connect(fetch, host), /is not a host/);
  assert.throws(() => connect('a'), /takes a fetch function/);
});

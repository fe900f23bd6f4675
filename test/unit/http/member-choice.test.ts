// Which member a client calls.
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { ClusterLink } from '../../../src/client/cluster-link.ts';
import { checkConnectOptions } from '../../../src/client/options.ts';
import { checkWorkerOptions } from '../../../src/cluster/options/check-options.ts';
import { encodeValue } from '../../../src/http/protocol/index.ts';

/** The members are a, b and c, and c leads. */
function client(given: string, down: string, env = {}) {
  const clock = new ManualClock();
  const urlsOf = (ids: string) => [...ids].map((id) => `https://${id}`);
  const world = { down, leaderless: '', unready: '' };
  const answer = async (id: string) => {
    if (world.down.includes(id)) throw new Error('no answer');
    const outage = world.leaderless.includes(id) && { outage: 'no leader' };
    return encodeValue({
      cluster: 'x',
      index: 0,
      revision: 0,
      replies: [],
      urls: urlsOf('abc'),
      isLeader: id === 'c',
      isUnready: world.unready.includes(id),
      ...outage,
    });
  };
  const endpointOf = (url: URL) => ({
    url,
    post: () => ({ body: answer(url.host) }),
    closeIdle() {},
  });
  const settings = checkConnectOptions(checkWorkerOptions({ urls: urlsOf(given) }, env).connect);
  const link = new ClusterLink({ ...settings, clock, endpointOf }, { moved() {} });
  /** Makes a call each second, and returns who has got them. */
  const calls = async (count: number) => {
    let ids = '';
    while (ids.length < count) {
      const { endpoint, replies } = link.send({ calls: [], waitMs: 1 });
      await replies.catch(() => link.avoid(endpoint));
      await clock.advance(1000);
      ids += endpoint.url.host;
    }
    return ids;
  };
  return { calls, world };
}

test('a learned URL gets no call until it has answered in the background', async () => {
  const { calls, world } = client('p', 'abc');
  await calls(1);
  world.down = 'abcp';
  expect(await calls(3)).toBe('ppp');
  world.down = 'acp';
  expect(await calls(4)).toBe('ppbb');
});

test('a learned URL that has answered takes over at the first failure', async () => {
  const { calls, world } = client('c', '');
  await calls(1);
  world.down = 'c';
  expect(await calls(2)).toBe('ca');
});

test('a client follows the leader by default', async () => {
  expect(await client('ab', '').calls(3)).toBe('acc');
});

test('a client returns to a leader that has failed a call only after 10 s', async () => {
  const { calls, world } = client('ab', '');
  await calls(2);
  world.down = 'c';
  await calls(1);
  world.down = '';
  expect(await calls(12)).toBe('aaaaaaaaaacc');
});

const STAYING = { COXSWAIN_FOLLOW_LEADER: 'false' };

test('without followLeader, a client returns to its first URL after 10 s', async () => {
  const { calls, world } = client('ab', '', STAYING);
  expect(await calls(3)).toBe('aaa');
  world.down = 'a';
  await calls(1);
  world.down = '';
  expect(await calls(12)).toBe('bbbbbbbbbbaa');
});

test('without followLeader, a client avoids a member that knows no leader', async () => {
  const { calls, world } = client('ab', 'a', STAYING);
  await calls(1);
  Object.assign(world, { down: '', leaderless: 'a' });
  expect(await calls(15)).not.toContain('a');
});

test('without followLeader, a client leaves a member while only others know a leader', async () => {
  const { calls, world } = client('ab', '', STAYING);
  world.leaderless = 'abc';
  expect(await calls(3)).toBe('aaa');
  world.leaderless = 'a';
  expect(await calls(4)).toBe('abbb');
  world.leaderless = '';
  expect(await calls(3)).toBe('baa');
});

test('without followLeader, a client leaves an unready member only for a ready one', async () => {
  const { calls, world } = client('ab', '', STAYING);
  world.unready = 'abc';
  expect(await calls(3)).toBe('aaa');
  world.unready = 'ab';
  expect(await calls(4)).toBe('accc');
  world.unready = 'b';
  expect(await calls(3)).toBe('caa');
});

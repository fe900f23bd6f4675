// Commands and results that are longer than the default frame and the default request.
import { defineMachine } from 'coxswain';
import { openCluster } from 'coxswain/cluster';
import { expect, test } from 'vitest';
import { allReady, freeAddress, listOf, open } from '../support/open-cluster/members.ts';

const machines = {
  text: defineMachine({
    state: () => ({}),
    commands: {
      count: (_, text: string) => text.length,
      make: (_, length: number) => 'x'.repeat(length),
    },
  }),
};
const node = { limits: { maxCommandBytes: 40_000_000 } };
const patiently = { timeoutMs: 60_000 };

test('followers and their workers send long commands and get long results', async () => {
  const member = await listOf('ab');
  const urls = { a: await freeAddress(), b: await freeAddress() };
  const all = await Promise.all(
    Object.entries(urls).map(([id, http]) => open({ ...member(id), http, machines, node })),
  );
  await allReady(all);
  const at = all.findIndex((each) => each.node?.status().role === 'follower');
  const worker = await open({ urls: `http://${Object.values(urls)[at]}`, machines });
  for (const cluster of [worker, all[at]]) {
    expect(await cluster?.machines.text.count('x'.repeat(9e6), patiently)).toBe(9e6);
    expect((await cluster?.machines.text.make(9e6, patiently))?.length).toBe(9e6);
  }
  await expect(worker.machines.text.count('x'.repeat(42e6))).rejects.toMatchObject({
    code: 'ERR_COMMAND_TOO_LARGE',
    outcome: 'not-applied',
    message: expect.stringContaining('limits.maxCommandBytes'),
  });
});

test.each(['a shared folder', 'memory'])('a cluster in %s takes a long command', async (place) => {
  const inFolder = { ...(await listOf('a'))('a'), shared: true };
  const where = place === 'memory' ? { data: ':memory:' } : inFolder;
  const cluster = await open({ ...where, machines, node });
  expect(await cluster.machines.text.count('x'.repeat(35e6), patiently)).toBe(35e6);
});

test.each([
  [{ transport: { maxFrameBytes: 2_000_000 }, node }, 'frames of 2000000 bytes'],
  [{ transport: { silenceMs: 0 } }, 'transport: silenceMs'],
  [{ transport: { secret: 'x' } }, 'transport.secret'],
  [{ transport: { isMember: () => true } }, "for 'tls'"],
])('openCluster refuses the options %j', async (options, text) => {
  const opening = openCluster({ ...(await listOf('a'))('a'), ...options } as never);
  await expect(opening).rejects.toThrow(text);
});

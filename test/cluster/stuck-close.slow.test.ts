// A member closes although a method of its machine never ends.
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { testCluster } from '../support/cluster/test-cluster.ts';

const never = () => new Promise<never>(() => undefined);

/** Applies one command, runs `use`, and closes. Returns the time that the close took. */
async function close(methods: (clock: ManualClock) => object, use?: (calls) => Promise<unknown>) {
  const clock = new ManualClock();
  const own = () => ({
    apply: (command: unknown) => (command === 'stuck' ? never() : 0),
    snapshot: () => Buffer.of(),
    restore() {},
    ...methods(clock),
  });
  const { leader, lines, run } = await testCluster({
    size: 1,
    workers: 0,
    machines: { own },
    clock,
  });
  const cluster = await leader();
  await run(cluster.machines.own.propose('first'));
  const { last = 0 } = cluster.node?.status() ?? {};
  void use?.(cluster.machines.own).catch(() => undefined);
  await clock.advance(100);
  const startMs = clock.now();
  await run(cluster.close());
  const isSaved = (cluster.node?.status().snapshot?.index ?? 0) >= last;
  return { tookMs: clock.now() - startMs, log: lines.join('\n'), isSaved };
}

async function* stuckChunks() {
  yield Buffer.of(1);
  await never();
}

test.each([
  ['apply', {}, (calls) => calls.propose('stuck')],
  ['query', { query: never }, (calls) => calls.read(1)],
  ['snapshot', { snapshot: never }, undefined],
  ['snapshot', { snapshot: stuckChunks }, undefined],
  ['snapshot', { snapshot: never, memberClosing: never }, undefined],
])('a member closes behind a stuck %s, and names it (case %#)', async (method, methods, use) => {
  const { log, tookMs } = await close(() => methods, use);
  expect(log).toContain(`${method} of the machine 'own' has made no progress`);
  expect(tookMs).toBeLessThan(30_000);
});

test('a close waits for a snapshot that is slow but makes progress', async () => {
  const { isSaved, log } = await close((clock) => ({
    async *snapshot() {
      for (let at = 0; at < 4; at++) {
        await new Promise<void>((done) => clock.after(3000, done));
        yield Buffer.of(at);
      }
    },
  }));
  expect([isSaved, log.includes('no snapshot was taken')]).toEqual([true, false]);
});

// A member closes although a method of its machine never ends.
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { listOf, open, PATIENTLY, recordingLogger } from '../support/open-cluster/members.ts';

const never = () => new Promise<never>(() => undefined);

/** Applies one command, runs `use`, and closes. Returns the time that the close took. */
async function close(methods: (clock: ManualClock) => object, use?: (calls) => Promise<unknown>) {
  const clock = new ManualClock();
  const { lines, logger } = recordingLogger();
  const own = () => ({
    apply: (command: unknown) => (command === 'stuck' ? never() : 0),
    snapshot: () => Buffer.of(),
    restore() {},
    ...methods(clock),
  });
  const cluster = await open({ ...(await listOf('a'))('a'), machines: { own }, clock, logger });
  const run = async (promise: Promise<unknown>, stepMs: number) => {
    let isDone = false;
    void promise.finally(() => (isDone = true));
    const step = () => clock.advance(stepMs).then(() => isDone);
    await expect.poll(step, { ...PATIENTLY, interval: 1 }).toBe(true);
  };
  await run(cluster.machines.own.propose('first'), 1);
  const { last = 0 } = cluster.node?.status() ?? {};
  void use?.(cluster.machines.own).catch(() => undefined);
  if (use !== undefined) {
    await run(new Promise<void>((done) => clock.after(100, done)), 2);
  }
  const startMs = clock.now();
  await run(cluster.close(), 50);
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

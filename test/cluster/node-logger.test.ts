import { MemoryNetwork, MemoryStorage, RaftNode } from 'coxswain';
import { KvMachine } from 'coxswain/kv';
import { createTestCluster, ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NOT_ADDED, nodeLogger } from '../../src/cluster/member/node-logger.ts';
import { listOf, open } from '../support/open-cluster/members.ts';

/** Returns what a real node logs through the adapter in its first minute alone. */
async function logOf(listed: number, options: object) {
  const clock = new ManualClock();
  const lines: { level: string; count?: number; reason?: string }[] = [];
  const at = (level: string) => (fields: object) => void lines.push({ level, ...fields });
  const logger = { debug() {}, info: at('info'), warn: at('warn'), error: at('error') };
  const node = await RaftNode.open({
    cluster: 'shop',
    id: 'a',
    address: 'a',
    stateMachine: await KvMachine.create(),
    storage: new MemoryStorage(),
    transport: new MemoryNetwork({ clock }).transport('a'),
    logger: nodeLogger(logger, listed),
    clock,
    ...options,
  });
  onTestFinished(() => clock.run(node.close()));
  await clock.advance(60_000);
  return { lines, status: node.status() };
}

const bootstrap = [...'ab'].map((id) => ({ id, address: id }));

test.each([
  [3, 'info'],
  [2, 'warn'],
])('two voters of %i listed members are logged as %s', async (listed, level) => {
  const { lines, status } = await logOf(listed, { bootstrap });
  expect(lines.filter(({ count }) => count === 2)).toMatchObject([{ level }]);
  expect(lines.map(({ reason }) => reason)).not.toContain(NOT_ADDED);
  expect(status.waitsToBeAdded).toBe(false);
});

test('a member that waits to be added is not advised to call changeMembers', async () => {
  const { lines, status } = await logOf(3, { join: true });
  expect(lines).toContainEqual({ level: 'warn', reason: NOT_ADDED });
  expect(JSON.stringify(lines)).not.toContain('changeMembers({');
  expect(status.waitsToBeAdded).toBe(true);
});

test('a member that receives its first snapshot says so, and advises no recovery', async () => {
  const clock = new ManualClock();
  const lines: string[] = [];
  const warn = (...line: unknown[]) => void lines.push(JSON.stringify(line));
  const logger = { debug() {}, info() {}, warn, error: warn };
  const node = { snapshot: { keepEntries: 0, chunkBytes: 1000, maxBytesPerSec: 1000 } };
  const cluster = await createTestCluster({ size: 3, clock, logger, node, replaceAfterMs: 1000 });
  onTestFinished(() => cluster.close());
  const leader = await cluster.leader();
  await clock.run(leader.keys('files').set('large', 'x'.repeat(40_000)));
  await clock.run(Promise.all(cluster.members.map(async (each) => each.node?.takeSnapshot())));
  await cluster.stop('c');
  const joiner = await cluster.start('c', { emptyDisk: true });
  await expect(clock.run(joiner.ready({ timeoutMs: 25_000 }))).rejects.toThrow(
    /it has received [1-9]\d % of a snapshot from the leader/,
  );
  expect(lines.join()).not.toMatch(/log recover|follows no leader/);
  await cluster.crash('a');
  await cluster.crash('b');
  await clock.advance(15_000);
  expect(lines.join()).toContain('follows no leader');
});

test('the default logger prints the end of an outage once, and no routine lines', async () => {
  const clock = new ManualClock();
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const cluster = await createTestCluster({ size: 3, clock });
  onTestFinished(() => cluster.close());
  await cluster.leader();
  for (const id of 'ab') await cluster.crash(id);
  await clock.advance(15_000);
  await cluster.start('a');
  await clock.advance(15_000);
  expect(write.mock.calls.flat().filter((line) => /process: c/.test(line))).toEqual([
    expect.stringContaining('this member follows no leader'),
    expect.stringMatching(/a leader is known .*leader: [ac]/),
  ]);
});

test('an empty member logs a recovery only if it has warned of its wait', async () => {
  const clock = new ManualClock();
  const lines = [];
  const info = ({ recovered }, message) => recovered && lines.push(message);
  const logger = { debug() {}, info, warn() {}, error() {} };
  const cluster = await createTestCluster({ size: 3, clock, logger });
  onTestFinished(() => cluster.close());
  await cluster.leader();
  expect(lines).toEqual([]);
  for (const id of 'abc') await cluster.crash(id);
  await cluster.start('c', { emptyDisk: true });
  await clock.advance(5000);
  for (const id of 'ab') await cluster.start(id);
  await clock.advance(1000);
  expect(lines).toEqual(['this member will join the cluster']);
});

test('a connection warning at the first start is followed by a recovery', async () => {
  const optionsOf = await listOf('ab');
  const logger = { debug() {}, info: vi.fn(), warn: vi.fn(), error() {} };
  await open({ ...optionsOf('a'), logger });
  await expect.poll(() => logger.warn.mock.calls.flat()).toContain('a member cannot be reached');
  await open(optionsOf('b'));
  const decision = () => logger.info.mock.calls.find(([, text]) => /member will/.test(text))?.[0];
  await expect.poll(decision).toMatchObject({ recovered: true });
});

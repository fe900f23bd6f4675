// The quotas of memory, in a process that is told that its container has 16 MiB. The keys may then
// take 1 MiB. All machines of a process share that, so this file has a process of its own.
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { Worker } from 'node:worker_threads';
import { createMemoryCluster, defineMachine } from 'coxswain';
import { openCluster } from 'coxswain/cluster';
import { changeSettings, KvClient, KvMachine, proposeWrites } from 'coxswain/kv';
import { Locks } from 'coxswain/services';
import { transform } from 'esbuild';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { readMemoryLimits } from '../../../src/kv/quota/memory-limits.ts';
import { processMemory } from '../../../src/kv/quota/process-memory.ts';
import { TestMachine } from '../../support/kv/machine.ts';

const MIB = 2 ** 20;
const refused = { code: 'ERR_QUOTA_EXCEEDED', outcome: 'not-applied' };
const content = new Uint8Array(10);

beforeEach(() => {
  vi.spyOn(process, 'constrainedMemory').mockReturnValue(16 * MIB);
  // Whatever else this process holds would not fit into that container.
  vi.spyOn(processMemory, 'watch').mockImplementation(() => undefined);
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

function ending(site: TestMachine): TestMachine {
  onTestFinished(() => site.machine.memberEnded());
  return site;
}

const quotaOf = ({ machine }, name = 'memory') => machine.quotas().find((q) => q.name === name);

function openAlarms() {
  const alarms = defineMachine({
    transactional: true,
    state: () => ({}),
    commands: {
      set(_, count, { after }) {
        for (let at = 0; at < count; at++) after(3_600_000, 'ring', at);
      },
    },
    timers: { ring() {} },
  });
  return openCluster({ data: ':memory:', machines: { alarms }, memoryBytes: 1024 * MIB });
}

async function fullCluster() {
  const machine = await KvMachine.create();
  const cluster = await createMemoryCluster({ size: 1, stateMachine: () => machine });
  onTestFinished(() => cluster.close());
  const proposer = await cluster.leader();
  const keys = new KvClient({ proposer, namespace: 'n' });
  await changeSettings(proposer, {});
  const fill = async () => {
    for (let at = 0; at < 20; at++) await keys.set(`key ${at}`, 'x'.repeat(100_000));
  };
  await expect(fill()).rejects.toMatchObject(refused);
  return { keys, machine, proposer };
}

test('a full cluster deletes and compacts, and then accepts writes again', async () => {
  const { keys, machine, proposer } = await fullCluster();
  const mixed = [
    { namespace: 'n', key: 'key 0', delete: true },
    { namespace: 'n', key: 'new', content },
  ];
  await expect(proposeWrites(proposer, { writes: mixed })).rejects.toMatchObject(refused);
  await expect(keys.rollback('key 1', 1)).rejects.toMatchObject(refused);
  expect((await keys.get('key 0'))?.version).toBe(1);
  await changeSettings(proposer, { keepVersions: 1 });
  await keys.delete('key 0');
  await keys.delete('key 1');
  await expect(keys.set('new', 1)).rejects.toThrow('coxswain compact');
  await proposer.propose({ type: 'compact', revision: machine.revision });
  await keys.set('new', 1);
});

test('a full cluster renews leases, grants locks, publishes leaders and records jobs', async () => {
  const { keys, machine, proposer } = await fullCluster();
  const lease = await keys.grant(60_000);
  await keys.renew(lease);
  await expect(keys.set('leased', 1, { lease })).rejects.toMatchObject(refused);
  const locks = new Locks({ proposer, grants: machine });
  const lead = async (held) => {
    expect((await keys.get('leader'))?.content).toMatchObject({ token: held.token });
    await expect(keys.set('second', 1, { lease: held.lease })).rejects.toMatchObject(refused);
  };
  await locks.lead('leader', lead, { publish: { namespace: 'n', key: 'leader' } });
  const work = vi.fn(async () => [{ namespace: 'n', key: 'report', content }]);
  await expect(locks.once('job', work)).rejects.toThrow(/writes were refused: .* quota/);
  expect(await locks.once('job', () => undefined)).toEqual({ ran: true });
  expect(await locks.once('job', work)).toEqual({ ran: false });
  expect(work).toHaveBeenCalledOnce();
});

test.each(['.cluster', '.sync', '.tables'])('a full cluster writes to %s', async (namespace) => {
  const { proposer } = await fullCluster();
  const metadata = new KvClient({ proposer, namespace });
  expect((await metadata.set('short', 1)).version).toBe(1);
  await expect(metadata.set('long', 'x'.repeat(70_000))).rejects.toMatchObject(refused);
});

test('far beyond its quota a state still accepts locks, but not without end', async () => {
  const site = ending(await TestMachine.create());
  site.write([{ key: 'from an earlier release', content: Buffer.alloc(3 * MIB) }]);
  let count = 0;
  for (; count < 1000; count++) {
    const acquire = { type: 'acquire', lock: `lock ${count}`, claim: 'c', ttlMs: 1000 };
    if (!site.machine.isAllowedOverQuota(acquire)) break;
    site.apply(acquire);
  }
  expect(count).toBeGreaterThan(50);
  expect(count).toBeLessThan(200);
  expect(site.machine.isAllowedOverQuota({ type: 'revoke', lease: 2 })).toBe(true);
});

test('the estimate of memory survives a restore, and returns to 0 without keys', async () => {
  const site = ending(await TestMachine.create());
  const { lease } = site.apply({ type: 'grant', ttlMs: 100 });
  const labels = { long: 'x'.repeat(600) };
  const kinds = [
    { lease },
    { keepMs: 9 },
    { by: 'anna' },
    { labels },
    { content: Buffer.alloc(5e3) },
  ];
  const pin = { namespace: 'n', key: 'key 0', version: 1 };
  const commands = [
    ...kinds.map((kind, at) => {
      return { type: 'write', writes: [{ namespace: 'n', key: `key ${at}`, content, ...kind }] };
    }),
    { type: 'acquire', lock: 'lock', claim: 'claim', ttlMs: 100 },
    { type: 'pin', ...pin, tag: 'tag' },
  ];
  for (const command of commands) {
    const before = quotaOf(site, 'heap').usedBytes;
    site.apply(command);
    expect(quotaOf(site, 'heap').usedBytes - before, JSON.stringify(command)).toBeGreaterThan(250);
  }
  const usedBy = (each) => [quotaOf(each, 'heap').usedBytes, quotaOf(each).usedBytes];
  const used = usedBy(site);
  const copy = ending(await site.copy());
  // The machines of a process count together, until their members end.
  expect(usedBy(copy)).toEqual(used.map((bytes) => 2 * bytes));
  site.machine.memberEnded();
  expect(usedBy(copy)).toEqual(used);
  copy.write(kinds.map((_, at) => ({ key: `key ${at}` })));
  copy.apply({ type: 'unpin', ...pin });
  copy.timeMs += 100;
  copy.tick();
  copy.apply({ type: 'compact', revision: copy.machine.revision });
  expect(usedBy(copy)).toEqual([0, 0]);
});

test('a host that takes all memory lowers the quota only to a quarter', async () => {
  vi.mocked(process.constrainedMemory).mockReturnValue(460 * MIB);
  const site = ending(await TestMachine.create());
  const limitBeside = (mib: number) => {
    processMemory.others = { heapBytes: 0, totalBytes: mib * MIB };
    return quotaOf(site).limitBytes / MIB;
  };
  expect([460, 268, 0].map(limitBeside)).toEqual([25, 50, 100]);
});

test('the rows have a quota below the 16 GiB that their addresses reach', async () => {
  const site = ending(await TestMachine.create());
  site.set('key', 'x'.repeat(1000));
  const { limitBytes, usedBytes } = quotaOf(site, 'rows');
  expect(usedBytes).toBeGreaterThan(1000);
  expect(limitBytes * (9 / 8)).toBeLessThan(15 * 1024 * MIB);
});

test('a new cluster proposes a keepBytes that fits, unless that would remove history', async () => {
  vi.mocked(process.constrainedMemory).mockReturnValue(208 * MIB);
  const proposed = ({ machine }) => machine.ownCommand({ machineVersion: 8, members: 3 }).settings;
  const site = new TestMachine(await KvMachine.create(), 1);
  expect([site.machine.settings.keepBytes, proposed(site).keepBytes]).toEqual([2 ** 30, 4 * MIB]);
  expect(proposed(await TestMachine.create({ keepBytes: 2 ** 31 })).keepBytes).toBe(2 ** 31);
  for (let at = 0; at < 6; at++) site.write([{ key: 'a', content: Buffer.alloc(MIB) }]);
  expect(proposed(site).keepBytes).toBe(2 ** 30);
});

test.each([0, undefined, 2 ** 64])('a container limit of %s means none', (limit) => {
  vi.mocked(process.constrainedMemory).mockReturnValue(limit);
  const { totalBytes } = readMemoryLimits();
  expect(totalBytes).toBeGreaterThan(256 * MIB);
  expect(totalBytes).toBeLessThanOrEqual(process.getBuiltinModule('node:os').totalmem());
});

test('the limit of the heap is that of its old generation', () => {
  vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=100 --max_old_space_size=64');
  expect(readMemoryLimits().heapBytes).toBe(64 * MIB);
});

test('memoryBytes replaces the limit of the container', async () => {
  processMemory.others = { heapBytes: 0, totalBytes: 0 };
  const machine = await KvMachine.create({}, { memoryBytes: 460 * MIB });
  expect(quotaOf({ machine }).limitBytes).toBe(100 * MIB);
  await using cluster = await openCluster({ data: ':memory:', memoryBytes: 190 * MIB });
  await cluster.keys('shop').set('key', 'x'.repeat(100_000));
  expect(cluster.node.metrics().gauges.quotaLimitBytes).toBe((190 / 16) * MIB);
  await expect(KvMachine.create({}, { memoryBytes: 512 })).rejects.toThrow(/memoryBytes is 512/);
});

test('keys get a third of the memory, and custom machines a quarter of the heap', async () => {
  vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=256');
  processMemory.others = { heapBytes: 0, totalBytes: 0 };
  const machine = await KvMachine.create({}, { memoryBytes: 1024 * MIB });
  const mibOf = ({ limitBytes }) => Math.round(limitBytes / MIB);
  expect(['memory', 'heap'].map((name) => mibOf(quotaOf({ machine }, name)))).toEqual([288, 83]);
  await using cluster = await openAlarms();
  await cluster.machines.alarms.set(1000);
  await vi.waitFor(() => expect(cluster.node.metrics().gauges.quotaLimitBytes).toBe(62 * MIB));
});

test('a timer counts with about 200 bytes', async () => {
  await using cluster = await openAlarms();
  await cluster.machines.alarms.set(5000);
  const perTimer = () => cluster.node.metrics().gauges.quotaUsedBytes / 5000;
  await vi.waitFor(() => expect(perTimer()).toBeGreaterThan(150));
  expect(perTimer()).toBeLessThan(250);
});

test('the quota memory counts the states of worker threads until they end', async () => {
  const site = ending(await TestMachine.create());
  site.set('key', 'x'.repeat(100_000));
  const { usedBytes } = quotaOf(site);
  const heapBytes = quotaOf(site, 'heap').usedBytes;
  const source = new URL('../../../src/kv/quota/thread-sums.ts', import.meta.url);
  const { code } = await transform(await readFile(source, 'utf8'), { loader: 'ts', format: 'cjs' });
  const script = `${code}; const sums = new module.exports.ThreadSums();
    const port = require('node:worker_threads').parentPort;
    port.on('message', () => port.postMessage(sums.exchange(${5 * MIB})));`;
  const workers = [0, 1].map(() => new Worker(script, { eval: true }));
  onTestFinished(async () => void (await Promise.all(workers.map((each) => each.terminate()))));
  await Promise.all(workers.map((worker) => once(worker, 'online')));
  const seen: number[] = [];
  for (const worker of workers) {
    worker.postMessage('go');
    seen.push(...(await once(worker, 'message')));
  }
  const rounded = Math.ceil(usedBytes / 1024) * 1024;
  expect(seen).toEqual([rounded, rounded + 5 * MIB]);
  expect(quotaOf(site).usedBytes).toBe(usedBytes + 10 * MIB);
  expect(quotaOf(site, 'heap').usedBytes).toBe(heapBytes);
  await workers[0].terminate();
  expect(quotaOf(site).usedBytes).toBe(usedBytes + 5 * MIB);
});

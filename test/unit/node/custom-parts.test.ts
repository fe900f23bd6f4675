// A node on a store or a transport whose author has made a mistake.
import { type LogEntry, type LogStore, MemoryNetwork, MemoryStorage, RaftNode } from 'coxswain';
import { expect, onTestFinished, test } from 'vitest';
import { Recorder } from '../../support/cluster/recorder.ts';
import { recordingLogger } from '../../support/open-cluster/members.ts';

const WORDS = ['one', 'two', 'three', 'four'];
const SELF = { id: 'a', address: 'a' };

async function open(storage: MemoryStorage, more: object = {}) {
  const transport = new MemoryNetwork().transport('a');
  const parts = { storage, transport, stateMachine: new Recorder(), ...more };
  const node = await RaftNode.open({ ...SELF, cluster: 'c', bootstrap: [SELF], ...parts });
  onTestFinished(() => node.close());
  return node;
}

/** Returns the state after a restart, from which on `change` alters the results of the method. */
async function replay(method: keyof LogStore, change: (result: never) => unknown) {
  const storage = new MemoryStorage();
  const first = await open(storage);
  for (const word of WORDS) await first.propose(word);
  await first.close();
  const call = storage.log[method].bind(storage.log);
  Object.assign(storage.log, { [method]: (...args: unknown[]) => call(...args).then(change) });
  return (await open(storage)).read();
}

const each = (change: (entry: LogEntry) => object) => (all: LogEntry[]) =>
  all.map((entry) => {
    const { body, index, kind, term, timeMs } = entry;
    return { body, index, kind, term, timeMs, ...change(entry) };
  });

test.each([
  ['entries out of order', (all: LogEntry[]) => all.toReversed(), 'in place of entry'],
  ['a gap', (all: LogEntry[]) => all.toSpliced(2, 1), 'in place of entry'],
  ['an entry twice', (all: LogEntry[]) => [all[0], ...all], 'in place of entry'],
  ['nothing', () => [], 'no entries'],
  ['bodies as text', each(({ body }) => ({ body: String(body) })), 'valid body'],
  ['no time', each(() => ({ timeMs: null })), 'valid timeMs'],
])('a node stops if read returns %s', async (_name, change, text) => {
  const error = { code: 'ERR_STORE_FAILED', message: expect.stringContaining(text) };
  await expect(replay('read', change)).rejects.toMatchObject(error);
});

test.each([
  ['numbers as text', each(({ index, term }) => ({ index: `${index}`, term: `${term}` }))],
  ['one entry at a time', (all: LogEntry[]) => all.slice(0, 1)],
  ['more than the range', (all: LogEntry[]) => [...all, all[0]]],
])('a node replays its log if read returns %s', async (_name, change) => {
  expect(await replay('read', change)).toEqual(WORDS);
});

test.each([
  ['hardState', { term: '2', commit: 1 }],
  ['meta', null],
  ['runs', [2, 1].map((term) => ({ from: term, term }))],
  ['configIndexes', [3, 1]],
])('a node does not open if load returns a malformed %s', async (field, value) => {
  await expect(replay('load', (log: object) => ({ ...log, [field]: value }))).rejects.toMatchObject(
    {
      code: 'ERR_STORE_FAILED',
      message: expect.stringContaining(`load() has returned ${field}`),
    },
  );
});

test('a node warns of snapshots in memory only beside a durable log', async () => {
  const { lines, logger } = recordingLogger();
  await open(new MemoryStorage(), { logger });
  expect(lines).toEqual([]);
  const storage = new MemoryStorage();
  Object.assign(storage.log.supports, { durable: true });
  await open(storage, { logger });
  expect(lines).toEqual([expect.stringContaining('Use openSnapshotFolder')]);
});

test('short frames lower the default limits, but not the limits that were given', async () => {
  const transport = new MemoryNetwork({ maxFrameBytes: 65_536 }).transport('a');
  const limits = { maxCommandBytes: 70_000 };
  await expect(open(new MemoryStorage(), { transport, limits })).rejects.toThrow('at most 61440');
  const node = await open(new MemoryStorage(), { transport });
  await node.propose('x'.repeat(61_000));
  const error = { code: 'ERR_COMMAND_TOO_LARGE' };
  await expect(node.propose('x'.repeat(62_000))).rejects.toMatchObject(error);
});

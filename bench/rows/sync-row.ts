// One row of the sync bench: two databases in this process, the second of which becomes a copy of
// the first. The processor time is that of both.
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { median } from '../report/statistics.ts';
import { openEnginePair } from './engine-pair.ts';
import { openPouchPair } from './pouch-pair.ts';
import type { SyncCost, SyncResult, SyncSpec } from './row-types.ts';
import type { SyncDoc, SyncPair } from './sync-pair.ts';

const openers = { coxswain: openEnginePair, pouchdb: openPouchPair };

/** The number of documents that are written at the same time. */
const FILL_BATCH = 1000;
const CHANGE_BATCH = 100;
const REST_MS = 30;
/** A prime number, so that keys are written in another order than their own. */
const STEP = 7919;
/** With it, a value is 100 bytes of JSON. */
const TEXT_LENGTH = 72;
const FIRST_COUNT = 10_000_000;

export async function measureSync(spec: SyncSpec): Promise<SyncResult> {
  const keys = spec.warmKeys;
  await measurePair({ ...spec, keys, changes: Math.min(spec.changes, keys), rounds: 1 });
  return measurePair(spec);
}

async function measurePair(spec: SyncSpec): Promise<SyncResult> {
  const { changes, keys, medium, rounds, system } = spec;
  const pair = await openers[system](medium);
  try {
    const sets = await fill(pair, keys);
    const copy = await costOf(pair, keys, async () => {
      await pair.connect();
      await pair.caughtUp();
    });
    const changed = docsFrom(keys, changes, 1);
    const tail = await costOf(pair, changes, async () => {
      await write(pair, changed, CHANGE_BATCH);
      await pair.caughtUp();
    });
    const single = await changeOneByOne(pair, keys, rounds);
    await checkCopied(pair, changed.slice(rounds));
    const before = pair.writes();
    const nothing = await costOf(pair, rounds, () => pair.askInVain(rounds));
    const writesInVain = pair.writes() - before;
    const waiting = docsFrom(keys, changes, 3);
    await write(pair, waiting, FILL_BATCH);
    const backlog = await costOf(pair, changes, () => pair.catchUp());
    await checkCopied(pair, waiting);
    return { sets, copy, tail, backlog, single, nothing, writesInVain };
  } finally {
    await pair.close();
  }
}

async function checkCopied(pair: SyncPair, docs: readonly SyncDoc[]): Promise<void> {
  for (const doc of docs) {
    if (!(await pair.has(doc))) throw new Error(`the copy lacks ${doc.key}`);
  }
}

/** Creating the documents is not measured. */
async function fill(pair: SyncPair, keys: number): Promise<SyncCost> {
  let [ms, cpuUs] = [0, 0];
  for (let from = 0; from < keys; from += FILL_BATCH) {
    const docs = docsFrom(keys, Math.min(FILL_BATCH, keys - from), 0, from);
    const cost = await costOf(pair, 1, () => pair.write(docs));
    ms += cost.ms;
    cpuUs += cost.cpuUs;
  }
  return { ms: ms / keys, cpuUs: cpuUs / keys, bytes: 0 };
}

/** Each change begins when both databases are at rest. */
async function changeOneByOne(pair: SyncPair, keys: number, rounds: number): Promise<SyncCost> {
  const times: number[] = [];
  const docs = docsFrom(keys, rounds, 2);
  const cost = await costOf(pair, rounds, async () => {
    for (const doc of docs) {
      await sleep(REST_MS);
      const startMs = performance.now();
      await pair.write([doc]);
      await pair.caughtUp();
      times.push(performance.now() - startMs);
    }
  });
  return { ...cost, ms: median(times) };
}

async function write(pair: SyncPair, docs: readonly SyncDoc[], batch: number): Promise<void> {
  for (let from = 0; from < docs.length; from += batch) {
    await pair.write(docs.slice(from, from + batch));
    await nextTurn();
  }
}

async function costOf(pair: SyncPair, count: number, work: () => Promise<void>): Promise<SyncCost> {
  const bytes = pair.bytes();
  const cpu = process.cpuUsage();
  const startMs = performance.now();
  await work();
  const ms = (performance.now() - startMs) / count;
  const { system, user } = process.cpuUsage(cpu);
  return { ms, cpuUs: (system + user) / count, bytes: (pair.bytes() - bytes) / count };
}

function docsFrom(keys: number, count: number, edition: number, from = 0): readonly SyncDoc[] {
  return Array.from({ length: count }, (_, at) => {
    const number = ((from + at) * STEP) % keys;
    const value = {
      count: FIRST_COUNT * (edition + 1) + number,
      text: textOf(number * 3 + edition),
    };
    return { key: `user:${String(number).padStart(8, '0')}`, value };
  });
}

/** Each is another text, which cannot be packed into much less. */
function textOf(seed: number): string {
  let [text, state] = ['', seed + 1];
  while (text.length < TEXT_LENGTH) {
    state = Math.imul(state ^ (state >>> 15), 0x9e3779b1) + 0x5f356495;
    text += (state >>> 0).toString(36);
  }
  return text.slice(0, TEXT_LENGTH);
}

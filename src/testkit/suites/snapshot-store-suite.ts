// What every SnapshotStore must do. A store that passes is safe for a node's snapshots, as far as a
// process can tell without a power cut.
import { joinBytes } from '../../lib/bytes.ts';
import { storeCase } from './part-case.ts';
import { receivingCases } from './snapshot-receiving-cases.ts';
import {
  collect,
  expectBytes,
  expectNothing,
  expectSnapshot,
  from,
  infoOf,
  nextTurn,
  patternOf,
  reasonOf,
  type SnapshotCase,
  type SnapshotStoreUnderTest,
  save,
} from './snapshot-samples.ts';
import { type Case, expectCode, expectEqual, expectTrue } from './suite.ts';

/** How long to wait for a store that ignores an abort. */
const PATIENCE_MS = 1000;

/**
 * Returns the test cases that every `SnapshotStore` must pass. Each case calls `make` for a new,
 * empty store.
 */
export function snapshotStoreSuite(make: () => Promise<SnapshotStoreUnderTest>): readonly Case[] {
  return [...cases, ...receivingCases].map(([name, body]) => storeCase(name, make, body));
}

const cases: readonly SnapshotCase[] = [
  ['a new store has no snapshot', emptyAtFirst],
  ['a saved snapshot can be read, even after the store is opened again', keepsSaves],
  ['an empty and a large snapshot can be saved', keepsSizes],
  ['a reader that changes the bytes it got does not change the snapshot', keepsBytes],
  ['a snapshot does not exist while it is being saved', savesAtOnce],
  ['save takes chunks one at a time', takesOneAtATime],
  ['when the chunks fail, save rejects with their error and leaves nothing', refusesFailingChunks],
  ['an aborted save leaves nothing and stops reading chunks', abortsSaves],
  ['a save can be aborted while it waits for a chunk', abortsWaitingSaves],
  ['a save that was aborted before it began rejects', abortsAtOnce],
  ['a save that fails does not harm other snapshots', leavesOthers],
  ['latest returns the snapshot with the highest index', findsHighest],
  ['of two snapshots with the same index, latest returns the newer one', findsLastOfEqual],
  [
    'latest returns the newer one even if the store was opened again in between',
    findsLastAfterReopens,
  ],
  ['read can begin at any byte', readsFrom],
  ['a chunk that was read does not change later', leavesPieces],
  ['several readers can read at once, and one can stop early', readsAtOnce],
  ['reading a snapshot that does not exist is refused with ERR_COMPACTED', refusesMissing],
  ['prune deletes every snapshot that is not named', prunes],
  ['prune can be called while a snapshot is being read', prunesWhileReading],
  ['close waits for a save that is in progress', closesAfterSaves],
  ['a closed store refuses every call, and can be closed again', refusesClosed],
];

async function emptyAtFirst({ store }: SnapshotStoreUnderTest): Promise<void> {
  expectEqual(await store.latest(), undefined, 'latest(), no snapshot');
  await store.prune([]);
}

async function keepsSaves({ store, reopen }: SnapshotStoreUnderTest): Promise<void> {
  const header = Uint8Array.from({ length: 128 * 1024 }, (_, at) => at % 253);
  const info = { ...infoOf('one', 7), header };
  const saved = await save(store, info, [patternOf(10), new Uint8Array(0), patternOf(5)]);
  expectSnapshot(saved, { ...info, bytes: 15 }, 'save(), what save gives');
  for (const open of [async () => store, reopen]) {
    const each = await open();
    expectSnapshot(await each.latest(), { ...info, bytes: 15 }, 'latest()');
    const expected = joinBytes([patternOf(10), patternOf(5)]);
    expectBytes(await collect(each.read('one')), expected, 'read(), its bytes');
    expectBytes(await collect(each.read('one')), expected, 'read(), its bytes, again');
  }
}

async function keepsSizes({ store, reopen }: SnapshotStoreUnderTest): Promise<void> {
  await save(store, { ...infoOf('empty', 1), header: new Uint8Array(0) }, []);
  expectEqual((await store.latest())?.bytes, 0, 'latest(), length of the empty one');
  const chunks = Array.from({ length: 30 }, (_, at) => patternOf(100_000 + at));
  await save(store, infoOf('large', 2), chunks);
  const again = await reopen();
  expectEqual((await again.latest())?.bytes, 3_000_435, 'latest(), length of the large one');
  expectBytes(await collect(again.read('empty')), new Uint8Array(0), 'read(), the empty one');
  expectBytes(await collect(again.read('large')), joinBytes(chunks), 'read(), the large one');
}

async function keepsBytes({ store }: SnapshotStoreUnderTest): Promise<void> {
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (const byte of [1, 2, 3]) yield Buffer.alloc(1000, byte);
  }
  await store.save(infoOf('one', 1), chunks(), new AbortController().signal);
  const expected = joinBytes([1, 2, 3].map((byte) => new Uint8Array(1000).fill(byte)));
  expectBytes(await collect(store.read('one')), expected, 'read(), what was given');
  for await (const piece of store.read('one')) piece.fill(9);
  expectBytes(
    await collect(store.read('one')),
    expected,
    'read(), after a reader changed its pieces',
  );
}

async function savesAtOnce({ store }: SnapshotStoreUnderTest): Promise<void> {
  await save(store, infoOf('before', 1), [patternOf(3)]);
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield patternOf(50_000);
    expectEqual((await store.latest())?.id, 'before', 'latest() while another is being saved');
    await expectCode(collect(store.read('after')), 'ERR_COMPACTED', 'read()');
    yield patternOf(50_000);
  }
  await store.save(infoOf('after', 2), chunks(), new AbortController().signal);
  expectEqual((await store.latest())?.id, 'after', 'latest() once it is there');
}

async function takesOneAtATime({ store }: SnapshotStoreUnderTest): Promise<void> {
  let asked = 0;
  const source: AsyncIterable<Uint8Array> = {
    [Symbol.asyncIterator]: () => ({
      next: async () => {
        asked++;
        expectEqual(asked, 1, 'save(), concurrent requests for a chunk');
        await Promise.resolve();
        asked--;
        left--;
        return left < 0 ? { done: true, value: undefined } : { done: false, value: patternOf(9) };
      },
    }),
  };
  let left = 20;
  await store.save(infoOf('one', 1), source, new AbortController().signal);
  expectEqual((await store.latest())?.bytes, 180, 'latest(), length');
}

async function refusesFailingChunks({ store, reopen }: SnapshotStoreUnderTest): Promise<void> {
  const failure = new Error('the machine has failed');
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield patternOf(100_000);
    throw failure;
  }
  const saving = store.save(infoOf('bad', 5), chunks(), new AbortController().signal);
  expectEqual(await reasonOf(saving), failure, 'save(), the error of the chunks');
  await expectNothing(store, 'bad');
  await expectNothing(await reopen(), 'bad');
}

async function abortsSaves({ store, reopen }: SnapshotStoreUnderTest): Promise<void> {
  const aborting = new AbortController();
  const reason = new Error('enough');
  let letGo = false;
  async function* chunks(): AsyncGenerator<Uint8Array> {
    try {
      yield patternOf(100_000);
      aborting.abort(reason);
      yield patternOf(100_000);
      yield patternOf(100_000);
    } finally {
      letGo = true;
    }
  }
  const saving = store.save(infoOf('bad', 5), chunks(), aborting.signal);
  expectEqual(await reasonOf(saving), reason, 'save(), the reason of the signal');
  await nextTurn();
  expectTrue(letGo, 'save() must call return() of the chunks');
  await expectNothing(store, 'bad');
  await save(store, infoOf('good', 4), [patternOf(3)]);
  const again = await reopen();
  expectEqual((await again.latest())?.id, 'good', 'latest() after a reopen');
  await expectCode(collect(again.read('bad')), 'ERR_COMPACTED', 'read()');
}

async function abortsWaitingSaves({ store }: SnapshotStoreUnderTest): Promise<void> {
  const aborting = new AbortController();
  let letGo = false;
  let timer: NodeJS.Timeout | undefined;
  const { promise: waiting, resolve: asked } = Promise.withResolvers<void>();
  const never: AsyncIterable<Uint8Array> = {
    [Symbol.asyncIterator]: () => ({
      next: () => {
        asked();
        return new Promise((_, reject) => {
          timer = setTimeout(
            () => reject(new Error('save() still waits for a chunk')),
            PATIENCE_MS,
          );
        });
      },
      return: async () => {
        letGo = true;
        clearTimeout(timer);
        return { done: true, value: undefined };
      },
    }),
  };
  const saving = reasonOf(store.save(infoOf('bad', 5), never, aborting.signal));
  await waiting;
  aborting.abort('enough');
  expectEqual(await saving, 'enough', 'save(), the reason of the signal');
  expectTrue(letGo, 'save() must call return() of the chunks');
  await expectNothing(store, 'bad');
}

async function abortsAtOnce({ store }: SnapshotStoreUnderTest): Promise<void> {
  const saving = store.save(infoOf('bad', 5), from([patternOf(3)]), AbortSignal.abort('before'));
  expectEqual(await reasonOf(saving), 'before', 'save(), the reason of the signal');
  await expectNothing(store, 'bad');
}

async function leavesOthers({ store, reopen }: SnapshotStoreUnderTest): Promise<void> {
  await save(store, infoOf('good', 4), [patternOf(50_000)]);
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield patternOf(100_000);
    throw new Error('the machine has failed');
  }
  await reasonOf(store.save(infoOf('bad', 5), chunks(), new AbortController().signal));
  for (const open of [async () => store, reopen]) {
    const each = await open();
    expectEqual((await each.latest())?.id, 'good', 'latest()');
    expectBytes(
      await collect(each.read('good')),
      patternOf(50_000),
      'read(), the one that was there',
    );
  }
}

async function findsHighest({ store, reopen }: SnapshotStoreUnderTest): Promise<void> {
  for (const index of [9, 100, 20]) await save(store, infoOf(`at-${index}`, index), []);
  expectEqual((await store.latest())?.id, 'at-100', 'latest()');
  expectEqual((await (await reopen()).latest())?.id, 'at-100', 'latest after a reopen');
}

async function findsLastOfEqual({ store, reopen }: SnapshotStoreUnderTest): Promise<void> {
  for (const id of ['b', 'c', 'a']) await save(store, infoOf(id, 4), [patternOf(1)]);
  expectEqual((await store.latest())?.id, 'a', 'latest(), the last that was saved');
  const snapshot = { ...infoOf('0', 4), bytes: 2 };
  const sink = await store.receive(snapshot);
  await sink.write(patternOf(2));
  await sink.commit();
  expectEqual((await store.latest())?.id, '0', 'latest(), the last that was received');
  expectEqual((await (await reopen()).latest())?.id, '0', 'latest after a reopen');
}

async function findsLastAfterReopens(under: SnapshotStoreUnderTest): Promise<void> {
  let { store } = under;
  for (const id of ['b', 'c', 'a', 'd']) {
    await save(store, infoOf(id, 4), [patternOf(1)]);
    store = await under.reopen();
    expectEqual((await store.latest())?.id, id, 'latest(), the last that was saved');
  }
}

async function readsFrom({ store }: SnapshotStoreUnderTest): Promise<void> {
  const bytes = patternOf(200_000);
  await save(store, infoOf('one', 1), [bytes.subarray(0, 70_000), bytes.subarray(70_000)]);
  for (const at of [0, 1, 65_536, 70_000, 131_073, 199_999, 200_000]) {
    expectBytes(
      await collect(store.read('one', at)),
      bytes.subarray(at),
      `read(), from byte ${at}`,
    );
  }
}

async function leavesPieces({ store }: SnapshotStoreUnderTest): Promise<void> {
  const bytes = patternOf(600_000);
  const chunks = [0, 200_000, 400_000].map((from) => bytes.subarray(from, from + 200_000));
  await save(store, infoOf('one', 1), chunks);
  const pieces: Uint8Array[] = [];
  for await (const piece of store.read('one')) pieces.push(piece);
  expectBytes(joinBytes(pieces), bytes, 'read(), all pieces, after the last');
}

async function readsAtOnce({ store }: SnapshotStoreUnderTest): Promise<void> {
  const bytes = patternOf(300_000);
  await save(store, infoOf('one', 1), [bytes]);
  const early = (async () => {
    for await (const piece of store.read('one')) return piece.length;
    return 0;
  })();
  const all = await Promise.all([
    collect(store.read('one')),
    collect(store.read('one', 1000)),
    collect(store.read('one')),
  ]);
  expectTrue((await early) > 0, 'read() must yield a first piece');
  for (const [at, read] of all.entries()) {
    expectBytes(read, bytes.subarray(at === 1 ? 1000 : 0), `read(), reader ${at}`);
  }
  expectBytes(await collect(store.read('one')), bytes, 'read(), a reader after them');
}

async function refusesMissing({ store }: SnapshotStoreUnderTest): Promise<void> {
  await expectCode(collect(store.read('one')), 'ERR_COMPACTED', 'read()');
  await save(store, infoOf('one', 1), [patternOf(3)]);
  await expectCode(collect(store.read('two')), 'ERR_COMPACTED', 'read()');
}

async function prunes({ store, reopen }: SnapshotStoreUnderTest): Promise<void> {
  for (const index of [1, 2, 3])
    await save(store, infoOf(`at-${index}`, index), [patternOf(index)]);
  await store.prune(['at-2', 'unknown']);
  for (const open of [async () => store, reopen]) {
    const each = await open();
    expectEqual((await each.latest())?.id, 'at-2', 'latest()');
    expectBytes(await collect(each.read('at-2')), patternOf(2), 'read(), the one that was named');
    for (const id of ['at-1', 'at-3'])
      await expectCode(collect(each.read(id)), 'ERR_COMPACTED', 'read()');
  }
}

async function prunesWhileReading({ store, reopen }: SnapshotStoreUnderTest): Promise<void> {
  const bytes = patternOf(1_000_000);
  await save(store, infoOf('one', 1), [bytes]);
  const pieces: Uint8Array[] = [];
  const reading = (async () => {
    for await (const piece of store.read('one')) {
      if (pieces.length === 0) await store.prune([]);
      pieces.push(piece);
    }
  })();
  await reading.catch(() => expectCode(reading, 'ERR_COMPACTED', 'read() of a pruned snapshot'));
  const read = joinBytes(pieces);
  expectBytes(read, bytes.subarray(0, read.length), 'read(), what was read');
  await expectNothing(await reopen(), 'one');
}

async function closesAfterSaves({ store, reopen }: SnapshotStoreUnderTest): Promise<void> {
  const { promise: held, resolve: release } = Promise.withResolvers<void>();
  async function* chunks(): AsyncGenerator<Uint8Array> {
    await held;
    yield patternOf(100_000);
  }
  const saving = store.save(infoOf('one', 1), chunks(), new AbortController().signal);
  let isClosed = false;
  const closing = store.close().then(() => {
    isClosed = true;
  });
  await nextTurn();
  const isTooSoon = isClosed;
  release();
  await Promise.all([saving, closing]);
  expectTrue(!isTooSoon, 'close() has resolved before save()');
  expectEqual((await (await reopen()).latest())?.id, 'one', 'latest after a reopen');
}

async function refusesClosed({ store }: SnapshotStoreUnderTest): Promise<void> {
  await save(store, infoOf('one', 8), [patternOf(3)]);
  const snapshot = { ...infoOf('theirs', 9), bytes: 3 };
  const sink = await store.receive(snapshot);
  await store.close();
  await store.close();
  await expectCode(save(store, infoOf('two', 9), []), 'ERR_STORE_FAILED', 'save()');
  await expectCode(store.latest(), 'ERR_STORE_FAILED', 'latest()');
  await expectCode(collect(store.read('one')), 'ERR_STORE_FAILED', 'read()');
  await expectCode(store.receive(snapshot), 'ERR_STORE_FAILED', 'receive()');
  await expectCode(store.prune([]), 'ERR_STORE_FAILED', 'prune()');
  await expectCode(sink.write(patternOf(3)), 'ERR_STORE_FAILED', 'sink.write()');
  await expectCode(sink.commit(), 'ERR_STORE_FAILED', 'sink.commit()');
}

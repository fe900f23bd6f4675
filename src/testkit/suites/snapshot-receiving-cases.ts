// What a SnapshotStore must do with a snapshot that it receives from another member.
import type { SnapshotSink } from '../../contracts/index.ts';
import {
  collect,
  expectBytes,
  expectNothing,
  expectSnapshot,
  infoOf,
  nextTurn,
  patternOf,
  type SnapshotCase,
  type SnapshotStoreUnderTest,
  save,
} from './snapshot-samples.ts';
import { expectCode, expectEqual, expectTrue } from './suite.ts';

export const receivingCases: readonly SnapshotCase[] = [
  ['a received snapshot does not exist until it is committed', receives],
  ['a snapshot that has arrived in part can be continued', goesOn],
  ['a snapshot that has arrived in part can be continued after a restart', goesOnAfterReopen],
  ['receiving another snapshot drops the one that has arrived in part', forgetsOther],
  [
    'receiving another snapshot with the same index also drops the partial one',
    forgetsOtherOfSameIndex,
  ],
  ['commit refuses a snapshot that is too short or too long', refusesIncomplete],
  ['discard drops a snapshot, and may be called twice and after a commit', discards],
  ['prune does not touch a snapshot that is being received', prunesNothingBegun],
  ['close waits for bytes that are being received', closesAfterWrites],
];

async function receives({ store, reopen }: SnapshotStoreUnderTest): Promise<void> {
  const bytes = patternOf(150_000);
  const snapshot = { ...infoOf('theirs', 9), bytes: bytes.length };
  const sink = await store.receive(snapshot);
  expectEqual(sink.received, 0, 'sink.received, received at first');
  await sink.write(bytes.subarray(0, 100_000));
  await sink.write(bytes.subarray(100_000));
  expectEqual(sink.received, 150_000, 'sink.received, received');
  expectBytes(await collect(sink.read()), bytes, 'sink.read(), what the sink reads');
  await expectNothing(store, 'theirs');
  await sink.commit();
  for (const open of [async () => store, reopen]) {
    const each = await open();
    expectSnapshot(await each.latest(), snapshot, 'latest()');
    expectBytes(await collect(each.read('theirs')), bytes, 'read(), its bytes');
  }
}

async function goesOn({ store }: SnapshotStoreUnderTest): Promise<void> {
  const bytes = patternOf(90_000);
  const snapshot = { ...infoOf('theirs', 9), bytes: bytes.length };
  await (await store.receive(snapshot)).write(bytes.subarray(0, 50_000));
  await finish(await store.receive(snapshot), bytes, 50_000);
  expectBytes(await collect(store.read('theirs')), bytes, 'read(), its bytes');
}

async function goesOnAfterReopen({ store, reopen }: SnapshotStoreUnderTest): Promise<void> {
  const bytes = patternOf(90_000);
  const snapshot = { ...infoOf('theirs', 9), bytes: bytes.length };
  await (await store.receive(snapshot)).write(bytes.subarray(0, 50_000));
  const again = await reopen();
  await expectNothing(again, 'theirs');
  await finish(await again.receive(snapshot), bytes, 50_000);
  expectSnapshot(await again.latest(), snapshot, 'latest()');
  expectBytes(await collect(again.read('theirs')), bytes, 'read(), its bytes');
}

async function forgetsOther({ store, reopen }: SnapshotStoreUnderTest): Promise<void> {
  const first = { ...infoOf('first', 9), bytes: 100 };
  const second = { ...infoOf('second', 10), bytes: 50 };
  const stale = await store.receive(first);
  await stale.write(patternOf(60));
  const sink = await store.receive(second);
  expectEqual(sink.received, 0, 'sink.received, nothing of the first');
  await expectCode(stale.write(patternOf(40)), 'ERR_STORE_FAILED', 'sink.write()');
  await expectCode(stale.commit(), 'ERR_STORE_FAILED', 'sink.commit()');
  await stale.discard();
  await sink.write(patternOf(50));
  await sink.commit();
  expectBytes(await collect(store.read('second')), patternOf(50), 'read(), the second');
  const again = await reopen();
  expectEqual((await again.receive(first)).received, 0, 'sink.received, the first is forgotten');
}

async function forgetsOtherOfSameIndex({ store }: SnapshotStoreUnderTest): Promise<void> {
  await (await store.receive({ ...infoOf('first', 9), bytes: 100 })).write(patternOf(60));
  const other = await store.receive({ ...infoOf('other', 9), bytes: 100 });
  expectEqual(other.received, 0, 'sink.received, received');
}

async function refusesIncomplete({ store }: SnapshotStoreUnderTest): Promise<void> {
  const snapshot = { ...infoOf('theirs', 9), bytes: 100 };
  const sink = await store.receive(snapshot);
  await expectCode(sink.commit(), 'ERR_STORE_FAILED', 'sink.commit()');
  await sink.write(patternOf(99));
  await expectCode(sink.commit(), 'ERR_STORE_FAILED', 'sink.commit()');
  await expectNothing(store, 'theirs');
  const long = await store.receive({ ...infoOf('longer', 9), bytes: 100 });
  const writing = long.write(patternOf(101)).then(() => long.commit());
  await expectCode(
    writing,
    'ERR_STORE_FAILED',
    'sink.write() or sink.commit() with too many bytes',
  );
  await expectNothing(store, 'longer');
}

async function discards({ store, reopen }: SnapshotStoreUnderTest): Promise<void> {
  const snapshot = { ...infoOf('theirs', 9), bytes: 100 };
  const sink = await store.receive(snapshot);
  await sink.write(patternOf(60));
  await sink.discard();
  await sink.discard();
  await expectCode(sink.write(patternOf(40)), 'ERR_STORE_FAILED', 'sink.write()');
  const next = await store.receive(snapshot);
  expectEqual(next.received, 0, 'sink.received, nothing is left');
  await next.write(patternOf(100));
  await next.commit();
  await next.discard();
  const again = await reopen();
  expectBytes(
    await collect(again.read('theirs')),
    patternOf(100),
    'read(), what was committed stays',
  );
}

async function prunesNothingBegun({ store }: SnapshotStoreUnderTest): Promise<void> {
  await save(store, infoOf('ours', 8), [patternOf(3)]);
  const sink = await store.receive({ ...infoOf('theirs', 9), bytes: 100 });
  await sink.write(patternOf(100));
  await store.prune([]);
  expectEqual(await store.latest(), undefined, 'latest(), nothing whole is left');
  await sink.commit();
  expectEqual((await store.latest())?.id, 'theirs', 'latest(), what was received');
}

async function closesAfterWrites({ store }: SnapshotStoreUnderTest): Promise<void> {
  const sink = await store.receive({ ...infoOf('theirs', 9), bytes: 500_000 });
  let isWritten = false;
  const writing = sink.write(patternOf(400_000)).then(() => {
    isWritten = true;
  });
  const closing = store.close().then(async () => {
    await nextTurn();
    expectTrue(isWritten, 'close() has resolved before sink.write()');
  });
  await Promise.all([writing, closing]);
}

/** Writes the missing bytes, and commits. `most` is how many bytes the store can have kept. */
async function finish(sink: SnapshotSink, bytes: Uint8Array, most: number): Promise<void> {
  const { received } = sink;
  expectTrue(received >= 0 && received <= most, `sink.received is ${received} after ${most} bytes`);
  expectBytes(
    await collect(sink.read()),
    bytes.subarray(0, received),
    'sink.read(), what was kept',
  );
  await sink.write(bytes.subarray(received));
  expectBytes(await collect(sink.read()), bytes, 'sink.read(), what is there before the commit');
  await sink.commit();
}

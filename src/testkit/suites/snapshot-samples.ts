// What the cases of the snapshot store suite share.
import type { SnapshotInfo, SnapshotStore, StoredSnapshot } from '../../contracts/index.ts';
import { joinBytes } from '../../lib/bytes.ts';
import { expectCode, expectEqual, expectTrue } from './suite.ts';

/** The fixture for `snapshotStoreSuite`. */
export interface SnapshotStoreUnderTest {
  readonly store: SnapshotStore;
  /** Opens the same store again after a clean close, as a restarted process would. */
  reopen(): Promise<SnapshotStore>;
  /** Removes what the case has left behind. */
  dispose(): Promise<void>;
}

export type SnapshotCase = readonly [
  name: string,
  run: (under: SnapshotStoreUnderTest) => Promise<void>,
];

export async function expectNothing(store: SnapshotStore, id: string): Promise<void> {
  expectEqual(await store.latest(), undefined, 'latest()');
  await expectCode(collect(store.read(id)), 'ERR_COMPACTED', 'read()');
}

export function expectSnapshot(
  found: StoredSnapshot | undefined,
  expected: StoredSnapshot,
  message: string,
): void {
  const fields = (each: StoredSnapshot | undefined) => [
    each?.id,
    each?.index,
    each?.term,
    each?.bytes,
  ];
  expectEqual(fields(found), fields(expected), message);
  expectBytes(found?.header ?? new Uint8Array(0), expected.header, `${message}, the header`);
}

export function expectBytes(actual: Uint8Array, expected: Uint8Array, message: string): void {
  expectEqual(actual.length, expected.length, `${message}: the length`);
  expectTrue(Buffer.compare(actual, expected) === 0, `${message}: the bytes have changed`);
}

export function infoOf(id: string, index: number): SnapshotInfo {
  return { id, index, term: 3, header: Uint8Array.of(9, index, 255, 0).subarray(1) };
}

/** Like the chunks of a node, these bytes are a view of a longer buffer. */
export function patternOf(length: number): Uint8Array {
  const bytes = new Uint8Array(length + 2).subarray(1, -1);
  for (let at = 0; at < length; at++) bytes[at] = (at * 7 + (at >> 8)) % 251;
  return bytes;
}

export function save(
  store: SnapshotStore,
  info: SnapshotInfo,
  chunks: readonly Uint8Array[],
): Promise<StoredSnapshot> {
  return store.save(info, from(chunks), new AbortController().signal);
}

export async function* from(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* chunks;
}

export async function collect(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  for await (const chunk of chunks) parts.push(Uint8Array.from(chunk));
  return joinBytes(parts);
}

/** The reason with which a promise is rejected. */
export async function reasonOf(promise: Promise<unknown>): Promise<unknown> {
  try {
    await promise;
  } catch (reason) {
    return reason;
  }
  throw new Error('save() must reject, but has resolved');
}

export function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

// What a member has left in its store: an entry of every kind, and a snapshot.
import type { EntryKind, LogEntry, LogStore, LogWrite } from '../../../src/contracts/index.ts';
import { encodeMembers, firstMembers } from '../../../src/formats/entries/members-entry.ts';
import {
  encodeFence,
  encodeSessionClose,
  encodeSessionCommand,
  encodeSessionOpen,
} from '../../../src/formats/entries/session-entries.ts';
import { encodeVerify } from '../../../src/formats/entries/verify-entry.ts';
import { encodeVersion } from '../../../src/formats/entries/version-entry.ts';
import { msgpack } from '../../../src/formats/msgpack-codec.ts';
import { encodeSnapshotHeader } from '../../../src/formats/snapshots/snapshot-header.ts';
import type { MemoryStorage } from '../../../src/memory/index.ts';
import { storageWith } from '../cluster/nodes.ts';
import { contentOf, piecesOf } from '../node/snapshots.ts';
import { members, stored } from '../node/stores.ts';

export const TIME_MS: number = Date.UTC(2026, 0, 1);

const command = msgpack<unknown>().encode({ add: 1, to: 'b' });
const name = { session: 4, sequence: 1, floor: 0 };
const NOTHING = new Uint8Array(0);

/** Of a cluster that began with `members`; the first entry is theirs. */
const entries: readonly LogEntry[] = (
  [
    ['noop', NOTHING],
    ['command', command],
    ['session-open', encodeSessionOpen({ idleMs: 1000, max: 5 })],
    ['session-command', encodeSessionCommand(name, command)],
    ['fence', encodeFence({ ...name, sequence: 2 })],
    ['session-close', encodeSessionClose(4)],
    ['verify', encodeVerify(undefined)],
    ['version', encodeVersion({ features: 1, machineVersion: 1 })],
    ['tick', NOTHING],
    ['members', encodeMembers(firstMembers(members))],
  ] satisfies [EntryKind, Uint8Array][]
).map(([kind, body], at) => ({ index: at + 2, term: 2, timeMs: TIME_MS + at, kind, body }));

export const LAST: number = 1 + entries.length;

const hardState = { term: 3, votedFor: 'b', commit: LAST - 1 };

/** Stopped, of member a; `writes` come last. */
export function stoppedMember(...writes: readonly LogWrite[]): Promise<MemoryStorage> {
  return stored({ hardState, entries }, ...writes);
}

/** Adds a snapshot of entry 5, whose bytes `change` may spoil. */
export async function withSnapshot(
  storage: MemoryStorage,
  change: (content: Uint8Array) => Uint8Array = (content) => content,
): Promise<MemoryStorage> {
  const header = encodeSnapshotHeader({
    timeMs: TIME_MS + 3,
    machineVersion: 1,
    configIndex: 1,
    members: firstMembers(members),
  });
  const id = '5-2-0f-1';
  const content = change(await contentOf(id, 'what the machine was'));
  await storage.log.load();
  const info = { id, index: 5, term: 2, header };
  await storage.snapshots.save(info, piecesOf(content), new AbortController().signal);
  await storage.close();
  return storage;
}

/** As it is opened: with some calls of its log replaced. */
export function opening(storage: MemoryStorage, changes: Partial<LogStore> = {}) {
  return async () => storageWith(storage, changes);
}

// Sums up a stopped member's store: whose it is, and what it contains.
import type {
  EntryKind,
  HardState,
  LogPosition,
  LogStore,
  MemberId,
  Membership,
  StoredLog,
  StoredSnapshot,
} from '../contracts/index.ts';
import {
  BACKUP,
  decodeSnapshotHeader,
  incarnationText,
  type StoreIdentity,
} from '../formats/index.ts';
import { type MemberStore, sourceToShow } from './folder.ts';
import { lastTimeOf, openMember, readEntries, type StoredMember } from './stored-member.ts';

/** The result of `stat`. */
export interface StoreSummary {
  /** Undefined if no member has used the store so far. */
  readonly owner: StoreOwner | undefined;
  readonly hardState: HardState;
  /** The position before the first entry. */
  readonly base: LogPosition;
  /** The position of the last entry. */
  readonly last: LogPosition;
  /**
   * When the last entry was written, by the leader's wall clock, in ms since 1970. 0 if there is
   * none.
   */
  readonly lastTimeMs: number;
  /** The number and length of entries, for each kind that occurs. */
  readonly entries: { readonly [kind in EntryKind]?: KindSummary };
  readonly members: Membership;
  readonly snapshot: SnapshotSummary | undefined;
}

/** The member and cluster to which a store belongs. */
export interface StoreOwner {
  readonly clusterId: string;
  readonly id: MemberId;
  /** Identifies this store, in 14 hexadecimal digits. Undefined in a backup. */
  readonly incarnation: string | undefined;
  /** How often a node was opened on the store: a count. */
  readonly boots: number;
  /** True if its state machine differs from a majority's, and is not repaired yet. */
  readonly isDiverged: boolean;
}

/** The number and size of the log entries of one kind. */
export interface KindSummary {
  readonly count: number;
  /** The length of all bodies. */
  readonly bytes: number;
}

/** Describes a stored snapshot. */
export interface SnapshotSummary extends Omit<StoredSnapshot, 'header'> {
  /** When its last entry was written, in ms since 1970. */
  readonly timeMs: number;
  readonly machineVersion: number;
  /** Exists if it is incremental: the number of parts. `bytes` is the length of all of them. */
  readonly parts?: number;
  /** Exists if it is shallow: the last entry that the state machine's own data must have. */
  readonly synced?: LogPosition;
}

/**
 * Sums up the store of a stopped member, and changes nothing. Rejects with ERR_STORE_… if it cannot
 * be read. `verify` then says more.
 */
export async function stat(from: MemberStore): Promise<StoreSummary> {
  const [member, storage] = await openMember(await sourceToShow(from));
  try {
    const { identity, snapshot } = member;
    const { base, hardState, last } = member.log;
    return {
      owner: identity && ownerOf(identity),
      hardState,
      base,
      last,
      lastTimeMs: lastTimeOf(member),
      entries: await countEntries(storage.log, member.log),
      members: membershipOf(member),
      snapshot: snapshot && snapshotOf(snapshot),
    };
  } finally {
    await storage.close();
  }
}

function ownerOf({ boot, clusterId, id, incarnation, repairFrom }: StoreIdentity): StoreOwner {
  return {
    clusterId,
    id,
    boots: boot,
    isDiverged: repairFrom > 0,
    incarnation: incarnation === BACKUP ? undefined : incarnationText(incarnation),
  };
}

async function countEntries(
  log: LogStore,
  { base, last }: StoredLog,
): Promise<StoreSummary['entries']> {
  const kinds: { [kind in EntryKind]?: KindSummary } = {};
  for await (const entries of readEntries(log, base.index + 1, last.index + 1)) {
    for (const { body, kind } of entries) {
      const { bytes, count } = kinds[kind] ?? { bytes: 0, count: 0 };
      kinds[kind] = { count: count + 1, bytes: bytes + body.length };
    }
  }
  return kinds;
}

function membershipOf({ log, members }: StoredMember): Membership {
  const none = { version: 0, voters: [], outgoing: [], learners: [], joining: [] };
  const { commit } = log.hardState;
  const committed = members.findLast(({ version }) => version <= commit) ?? none;
  const effective = members.at(-1) ?? none;
  return { committed, effective, version: effective.version };
}

function snapshotOf({ header, ...snapshot }: StoredSnapshot): SnapshotSummary {
  const { earlier, machineVersion, synced, timeMs } = decodeSnapshotHeader(header);
  const summary = { ...snapshot, timeMs, machineVersion, ...(synced && { synced }) };
  if (earlier === undefined) return summary;
  const bytes = earlier.reduce((sum, part) => sum + part.bytes, snapshot.bytes);
  return { ...summary, bytes, parts: earlier.length + 1 };
}

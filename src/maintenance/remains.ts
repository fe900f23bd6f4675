// Finds out what is sound in a data directory that may be damaged.
import type { LogStore, Storage, StoredLog, StoredSnapshot } from '../contracts/index.ts';
import { CoxswainError, isDamage } from '../errors.ts';
import type { SalvagedLog } from '../file/internal.ts';
import {
  chainOf,
  decodeIdentity,
  decodeSnapshotHeader,
  isSameCluster,
  loadState,
  readMembers,
  type StoreIdentity,
  verifySnapshot,
} from '../formats/index.ts';
import { isRecreated } from './recreated-clusters.ts';
import type { Remains } from './salvage-plan.ts';

/** A storage that can also read a damaged log. */
export interface SalvageableStorage extends Storage {
  readonly salvage?: () => Promise<SalvagedLog>;
}

export interface MemberRemains extends Remains {
  readonly storage: Storage;
  /** Undefined if its records are all damaged. */
  readonly identity: StoreIdentity | undefined;
  readonly snapshot: StoredSnapshot | undefined;
  readonly term: number;
  readonly problems: readonly string[];
}

const UNREADABLE: SalvagedLog = {
  pieces: [],
  meta: undefined,
  hardState: { term: 0, commit: 0 },
  lostEnd: 'unknown',
};

type UnlessDamaged = <T>(call: Promise<T> | undefined) => Promise<T | undefined>;

/** Rejects only with errors other than damage. */
export async function readRemains(storage: SalvageableStorage): Promise<MemberRemains> {
  const found = new Set<string>();
  const unlessDamaged: UnlessDamaged = async (call) =>
    call?.catch((error: CoxswainError) => {
      // A stopped member compacts nothing, so a part of a snapshot that is not there is lost.
      if (error?.code !== 'ERR_COMPACTED' && !isDamage(error)) throw error;
      found.add(error.message.split('. ')[0] as string);
      return undefined;
    });
  const stored = await unlessDamaged(storage.log.load());
  const log = stored ? wholeLog(stored, storage.log) : await unlessDamaged(storage.salvage?.());
  const { hardState, lostEnd: endOfLog, meta, pieces } = log ?? UNREADABLE;
  const identity = meta && decodeIdentity(meta);
  const latest = await unlessDamaged(storage.snapshots.latest());
  // A member that joins stores its first snapshot before its log says so.
  const isLogLost = meta === undefined && pieces.every(({ last }) => last.index === 0);
  if (isLogLost && stored && latest) found.add('a snapshot has no log');
  const lostEnd = endOfLog ?? (isLogLost && found.size > 0 ? 'unknown' : undefined);
  if (typeof lostEnd === 'object') {
    const doubt = 'after a crash, it may have had one more second of entries';
    found.add(`the vote file says that the log ended at entry ${lostEnd.index}, but ${doubt}`);
  }
  const config = stored && meta && (await unlessDamaged(lastConfigOf(stored, storage)));
  if (latest !== undefined && isShallow(latest)) found.add('a shallow snapshot has no state');
  const snapshot = latest && (await lastSoundPart(latest, storage, unlessDamaged));
  const isDiverged = (identity?.repairFrom ?? 0) > 0;
  const member = { storage, identity, config, isDiverged, problems: [...found] };
  return { ...member, pieces, snapshot, lostEnd, ...hardState };
}

/** True for the store of a member that waits to join. It may not know its cluster yet. */
export function isUnused({ lostEnd, pieces, snapshot }: MemberRemains): boolean {
  const ends = [...pieces.map(({ last }) => last), snapshot, lostEnd];
  return ends.every((end) => end !== 'unknown' && (end?.index ?? 0) === 0);
}

/** Throws ERR_WRONG_CLUSTER unless all are from one cluster. */
export function checkOneCluster(sources: readonly MemberRemains[]): void {
  const identities = sources.flatMap(({ identity }) => identity ?? []);
  const ids = identities.map(({ clusterId }) => clusterId);
  const isOne = ids.every((one) => ids.every((other) => isSameCluster(one, other)));
  if (isOne && !isRecreated(identities)) return;
  const owners = identities.map(({ clusterId, id }) => `${id} of cluster ${clusterId}`).join(', ');
  const why = isOne ? ', one of which was created again with the same name' : '';
  const message = `the data directories are from different clusters${why}: ${owners}`;
  throw new CoxswainError('ERR_WRONG_CLUSTER', message);
}

/** The log may stand in for the last parts of an incremental snapshot. */
async function lastSoundPart(
  latest: StoredSnapshot,
  { snapshots }: Storage,
  unlessDamaged: UnlessDamaged,
): Promise<StoredSnapshot | undefined> {
  for (const part of isShallow(latest) ? [] : chainOf(latest).toReversed()) {
    if (await unlessDamaged(verifySnapshot(snapshots, part))) return part;
  }
  return undefined;
}

async function lastConfigOf(stored: StoredLog, storage: Storage): Promise<Remains['config']> {
  const state = await loadState(stored, storage.snapshots);
  return (await readMembers(state, storage.log)).at(-1)?.config;
}

function wholeLog({ base, hardState, last, meta, runs }: StoredLog, log: LogStore): SalvagedLog {
  const termAt = (index: number) => runs.findLast(({ from }) => from <= index)?.term ?? base.term;
  const read: LogStore['read'] = (from, until, maxBytes) => log.read(from, until, maxBytes);
  const piece = { base, last, commit: hardState.commit, termAt, read };
  return { pieces: [piece], meta, hardState, lostEnd: undefined };
}

function isShallow({ header }: StoredSnapshot): boolean {
  return decodeSnapshotHeader(header).synced !== undefined;
}

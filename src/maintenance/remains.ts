// Finds out what is sound in a data directory that may be damaged.
import type { LogStore, Storage, StoredLog, StoredSnapshot } from '../contracts/index.ts';
import { CoxswainError, isDamage } from '../errors.ts';
import type { SalvagedLog } from '../file-storage/internal.ts';
import {
  chainOf,
  decodeIdentity,
  decodeSnapshotHeader,
  type StoreIdentity,
  verifySnapshot,
} from '../formats/index.ts';
import type { Remains } from './salvage-plan.ts';
import { areTwins } from './twins.ts';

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

const NOTHING: SalvagedLog = {
  pieces: [],
  meta: undefined,
  hardState: { term: 0, commit: 0 },
  lostEnd: undefined,
};

/** Rejects only with errors other than damage. */
export async function readRemains(storage: SalvageableStorage): Promise<MemberRemains> {
  const problems: string[] = [];
  const unlessDamaged = <T>(call: Promise<T> | undefined) =>
    call?.catch((error: unknown) => {
      if (!isDamage(error)) throw error;
      problems.push(error.message.split('. ')[0] as string);
      return undefined;
    });
  const stored = await unlessDamaged(storage.log.load());
  const log = stored ? wholeLog(stored, storage.log) : await unlessDamaged(storage.salvage?.());
  const { hardState, meta, pieces } = log ?? NOTHING;
  const identity = meta && decodeIdentity(meta);
  const latest = await unlessDamaged(storage.snapshots.latest());
  const isLogLost = latest !== undefined && pieces.every(({ last }) => last.index === 0);
  if (isLogLost && stored !== undefined) problems.push('a snapshot has no log');
  // Nothing says what a lost log had after the snapshot, so that counts as one entry.
  const afterSnapshot = isLogLost ? { index: latest.index + 1, term: latest.term } : undefined;
  const lostEnd = log?.lostEnd ?? afterSnapshot;
  let snapshot: StoredSnapshot | undefined;
  // The log may stand in for the last parts of an incremental snapshot.
  for (const part of latest === undefined || isShallow(latest)
    ? []
    : chainOf(latest).toReversed()) {
    if (await unlessDamaged(verifySnapshot(storage.snapshots, part))) snapshot = part;
    if (snapshot !== undefined) break;
  }
  if (latest !== undefined && isShallow(latest)) problems.push('a shallow snapshot has no state');
  const isDiverged = (identity?.repairFrom ?? 0) > 0;
  return { storage, identity, pieces, snapshot, isDiverged, lostEnd, problems, ...hardState };
}

/** Throws ERR_WRONG_CLUSTER unless all are from one cluster. */
export function checkOneCluster(sources: readonly MemberRemains[]): void {
  const identities = sources.flatMap(({ identity }) => identity ?? []);
  const clusters = new Set(identities.map(({ clusterId }) => clusterId));
  if (clusters.size <= 1 && !areTwins(identities)) return;
  const owners = identities.map(({ clusterId, id }) => `${id} of cluster ${clusterId}`).join(', ');
  const why = clusters.size > 1 ? '' : ', one of which was created again with the same name';
  const message = `the data directories are from different clusters${why}: ${owners}`;
  throw new CoxswainError('ERR_WRONG_CLUSTER', message);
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

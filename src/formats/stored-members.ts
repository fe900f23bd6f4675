// Reads the members of a cluster from a store: the configurations in its log and in its snapshot,
// with the address of each member.
import type {
  LogEntry,
  LogStore,
  Member,
  MemberId,
  Members,
  StoredSnapshot,
} from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { readLog, storeCall } from '../host/index.ts';
import type { ConfigurationAt } from '../raft/index.ts';
import { decodeMembers } from './entries/members-entry.ts';
import { decodeSnapshotHeader } from './snapshots/snapshot-header.ts';
import type { StoredState } from './stored-state.ts';

/** A configuration, with the address of each member. */
export interface StoredMembers extends ConfigurationAt {
  readonly members: readonly Member[];
}

/** The last committed configuration, which may be in the snapshot, and all later ones. */
export async function readMembers(
  { log: stored, snapshot }: Pick<StoredState, 'log' | 'snapshot'>,
  log: LogStore,
): Promise<readonly StoredMembers[]> {
  const { configIndexes, hardState, last } = stored;
  const uncommitted = configIndexes.findIndex((index) => index > hardState.commit);
  const first = Math.max(0, (uncommitted === -1 ? configIndexes.length : uncommitted) - 1);
  const members: StoredMembers[] = [];
  if (snapshot !== undefined) members.push(readSnapshot(snapshot));
  let found = 0;
  for (const index of configIndexes.slice(first)) {
    const [entry] = await storeCall('read', () => readLog(log, index, index + 1, 1));
    if (entry?.kind !== 'members') break;
    // A configuration that is in the log as well is the same one.
    if (index > (members.at(-1)?.index ?? 0)) members.push(readEntry(index, entry));
    found++;
  }
  if (found === configIndexes.length - first && (members.length > 0 || last.index === 0)) {
    return members;
  }
  throw new CoxswainError('ERR_STORE_CORRUPT', 'the store has a log but no members entry');
}

function readSnapshot(snapshot: StoredSnapshot): StoredMembers {
  try {
    const { configIndex: index, members } = decodeSnapshotHeader(snapshot.header);
    return { index, ...members };
  } catch (cause) {
    if (cause instanceof CoxswainError && cause.code === 'ERR_STORE_FORMAT') throw cause;
    const message = `the description of snapshot ${snapshot.id} is damaged`;
    throw new CoxswainError('ERR_STORE_CORRUPT', message, { cause });
  }
}

function readEntry(index: number, { body }: LogEntry): StoredMembers {
  try {
    return { index, ...decodeMembers(body) };
  } catch (cause) {
    const message = `the members entry at index ${index} of the store is damaged`;
    throw new CoxswainError('ERR_STORE_CORRUPT', message, { cause });
  }
}

/** A configuration as hosts see it. The addresses come from `known`. */
export function nameMembers({ config, index }: ConfigurationAt, known: readonly Member[]): Members {
  const byId = new Map(known.map((member) => [member.id, member]));
  const named = (ids: readonly MemberId[]): Member[] => ids.flatMap((id) => byId.get(id) ?? []);
  return {
    version: index,
    voters: named(config.voters),
    outgoing: named(config.outgoing),
    learners: named(config.learners),
    joining: config.joining,
  };
}

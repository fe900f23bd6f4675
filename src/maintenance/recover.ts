// Begins a new cluster with the data of one member, after a majority was lost for good. The new
// cluster has another id, so it ignores old members that come back.
import type { LogEntry, LogPosition, MemberId } from '../contracts/index.ts';
import { writeFolderLabel } from '../disk/index.ts';
import {
  clusterIdOf,
  decodeSnapshotHeader,
  encodeMembers,
  encodeSnapshotHeader,
  encodeVerify,
  firstMembers,
  isSameCluster,
  joinerClusterId,
  type MembersEntry,
  newIncarnation,
} from '../formats/index.ts';
import { checkMember, checkObject, checkText, invalidOption } from '../host/index.ts';
import { checkArgument, checkKnown, FUNCTION } from '../lib/check-arguments.ts';
import {
  type CopyChanges,
  copyMember,
  type Original,
  type RecoverProgress,
} from './copy-member.ts';
import { type MemberStore, sourceOf, targetOf } from './folder.ts';
import { lastTimeOf } from './stored-member.ts';

/** The options with which the first member of the new cluster will be opened. */
export interface RecoverOptions {
  /** The name of the new cluster. It must differ from that of the old one. */
  readonly cluster: string;
  readonly id: MemberId;
  readonly address: string;
  /** Is called at each step, and while the copy grows. */
  readonly onProgress?: ((progress: RecoverProgress) => void) | undefined;
}

/** What was recovered. */
export interface Recovery {
  /** The member that the data comes from. */
  readonly from: MemberId;
  /** Its last entry. Everything after that is lost. */
  readonly last: LogPosition;
  /** When the last entry was written, by the leader's wall clock, in ms since 1970. */
  readonly lastTimeMs: number;
  /** The last entry that it knew to be committed. Later entries are kept as well. */
  readonly committed: number;
  /**
   * True if its state machine differed from a majority's. Recover from another member if you can.
   */
  readonly isDiverged: boolean;
}

/**
 * Fills an empty store with the data of a stopped member, or of a backup, for the first member of a
 * new cluster. The original stays as it is. A new folder is for the storage that has written the
 * old one.
 *
 * Open a node on it with that `cluster` and `bootstrap: [{ id, address }]`. It leads, with all data
 * and every session. Other members join with `join: true`.
 */
export async function recover(
  from: MemberStore,
  to: MemberStore,
  options: RecoverOptions,
): Promise<Recovery> {
  checkObject('options', options);
  checkKnown('', options, ['cluster', 'id', 'address', 'onProgress']);
  const { onProgress } = options;
  if (onProgress !== undefined) checkArgument('onProgress', onProgress, FUNCTION);
  checkText('cluster', options.cluster, 255);
  checkMember('options', { id: options.id, address: options.address });
  const source = await sourceOf(from);
  const target = await targetOf(to);
  const original = await copyMember(source, target, (found) => begin(found, options), onProgress);
  const { identity, log } = original;
  const label = { name: options.cluster, restoredFrom: identity.clusterId };
  if (typeof to === 'string') await writeFolderLabel(to, label);
  return {
    from: identity.id,
    last: log.last,
    lastTimeMs: lastTimeOf(original),
    committed: log.hardState.commit,
    isDiverged: identity.repairFrom > 0,
  };
}

/** Changes the data as if there had never been another member. */
function begin({ identity, log }: Original, { address, cluster, id }: RecoverOptions): CopyChanges {
  if (isSameCluster(joinerClusterId(cluster), identity.clusterId)) {
    const accepted = 'another name than that of the old cluster, whose members may come back';
    throw invalidOption('cluster', cluster, accepted);
  }
  const bootstrap = [{ id, address }];
  const members = firstMembers(bootstrap);
  const { last } = log;
  return {
    identity: {
      clusterId: clusterIdOf(cluster, bootstrap),
      id,
      incarnation: newIncarnation(true),
      boot: 0,
      patienceMs: 0,
      repairFrom: 0,
      admitted: true,
      pins: new Map(),
    },
    // The only voter has all entries on disk, so all of them are committed.
    hardState: { term: log.hardState.term, votedFor: undefined, commit: last.index },
    header: (header) => encodeSnapshotHeader({ ...decodeSnapshotHeader(header), members }),
    entry: (entry) => withoutOthers(entry, members),
  };
}

function withoutOthers(entry: LogEntry, members: MembersEntry): LogEntry {
  const { index, kind, term, timeMs } = entry;
  if (kind === 'members') return { index, term, timeMs, kind, body: encodeMembers(members) };
  // The digests in it cover the old members as well, so they no longer apply.
  if (kind === 'verify') return { index, term, timeMs, kind, body: encodeVerify(undefined) };
  return entry;
}

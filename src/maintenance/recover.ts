// Begins a new cluster with the data of one member, after a majority was lost for good. The new
// cluster has another id, so it ignores old members that come back.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { BackupStore } from '../backups/index.ts';
import type { LogEntry, LogPosition, MemberId, Storage } from '../contracts/index.ts';
import { diskError, replaceFile, treeSystem } from '../disk/index.ts';
import { isDamage } from '../errors.ts';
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
import { checkBoolean, checkMember, checkObject, checkText, invalidOption } from '../host/index.ts';
import { checkArgument, checkKnown, FUNCTION } from '../lib/check-arguments.ts';
import type { RestoreTarget } from './archive/archive.ts';
import {
  openTarget,
  previewOf,
  type RestorePreview,
  TARGET_OPTIONS,
} from './archive/preview-restore.ts';
import {
  type CopyChanges,
  copyMember,
  type Original,
  type RecoverProgress,
} from './copy-member.ts';
import { customTarget } from './custom-target.ts';
import { type MemberStore, sourceOf } from './folder.ts';
import { openSalvaged, type Salvage } from './salvage.ts';
import { stagedTarget } from './staged-target.ts';
import { lastTimeOf, type OpenStorage, type OpenTarget } from './stored-member.ts';

const MACHINES = 'machines.json';

/** The options with which the first member of the new cluster will be opened. */
export interface RecoverOptions extends RestoreTarget {
  /** The name of the new cluster. It must differ from that of the old one. */
  readonly cluster: string;
  readonly id: MemberId;
  readonly address: string;
  /**
   * True: if damaged entries are in none of the sources, keeps what comes before them, and drops
   * the rest. Default false, which rejects with ERR_STORE_CORRUPT then.
   */
  readonly untilDamage?: boolean | undefined;
  /**
   * The option `openStorage` of the new member. The data then goes into that storage, which must be
   * empty, and `to` is the member's data directory. The storage is opened and closed several times.
   */
  readonly openStorage?: ((directory: string) => Promise<Storage>) | undefined;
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
  /** Present if there were several sources, or if damage was worked around. */
  readonly salvage?: Salvage;
  /** Present if the source was a directory of scheduled backups. */
  readonly restored?: RestorePreview;
}

/**
 * Fills an empty store with the data of a stopped member, or of a backup, for the first member of a
 * new cluster. The original stays as it is. A new directory is for the storage that has written the
 * old one.
 *
 * Given several members of one cluster, it takes the newest log, and whatever is damaged there from
 * the others.
 *
 * Given a directory of scheduled backups, it takes the newest backup before the target, and the
 * archived entries up to that target. Rejects with ERR_COMPACTED if the archive has a gap there.
 * That directory may also be `s3://BUCKET/PREFIX`, or a store with `openObject`.
 *
 * Open a node on it with that `cluster` and `bootstrap: [{ id, address }]`. It leads, with all data
 * and every session. Other members join with `join: true`.
 */
export async function recover(
  from: MemberStore | BackupStore | readonly MemberStore[],
  to: MemberStore,
  options: RecoverOptions,
): Promise<Recovery> {
  checkObject('options', options);
  checkKnown('', options, [
    'cluster',
    'id',
    'address',
    'untilDamage',
    'onProgress',
    'openStorage',
    ...TARGET_OPTIONS,
  ]);
  const { onProgress, openStorage, untilDamage = false } = options;
  checkBoolean('untilDamage', untilDamage);
  if (onProgress !== undefined) checkArgument('onProgress', onProgress, FUNCTION);
  checkText('cluster', options.cluster, 255);
  checkMember('options', { id: options.id, address: options.address });
  const stores: readonly MemberStore[] = Array.isArray(from) ? from : [from];
  if (stores.length === 0) throw invalidOption('from', from, 'at least one source');
  const sources: OpenStorage[] = [];
  const target = await (openStorage === undefined
    ? stagedTarget(to)
    : customTarget(to, openStorage));
  const onFetched = (fetchedBytes: number) =>
    onProgress?.({ step: 'check', bytes: 0, fetchedBytes });
  const archive = await openTarget(stores.length === 1 ? stores[0] : undefined, options, onFetched);
  const cut = await archive?.cutAt(options).catch(archive.abandon);
  const restored = archive &&
    cut && { restored: await previewOf(archive, cut).catch(archive.abandon) };
  if (archive && cut) sources.push(async () => archive.storageOf(cut));
  else for (const store of stores) sources.push(await sourceOf(store));
  const { original, ...salvaged } = await copyOrSalvage(sources, target.open, options);
  const { identity, log } = original;
  const point =
    (options.until ?? options.untilMs) !== undefined && ({ isPointInTime: true } as const);
  await target.finish({ name: options.cluster, restoredFrom: identity.clusterId, ...point });
  // The record of the code is about the whole log of a member.
  if (!archive && salvaged.salvage?.dropped === undefined) await copyMachineRecord(stores, to);
  return {
    from: identity.id,
    last: log.last,
    lastTimeMs: lastTimeOf(original),
    committed: log.hardState.commit,
    isDiverged: identity.repairFrom > 0,
    ...salvaged,
    ...restored,
  };
}

async function copyOrSalvage(
  sources: readonly OpenStorage[],
  target: OpenTarget,
  options: RecoverOptions,
): Promise<{ readonly original: Original; readonly salvage?: Salvage }> {
  let hasWritten = false;
  const fill: OpenTarget = (source) => {
    hasWritten = true;
    return target(source);
  };
  const copy = (source: OpenStorage) =>
    copyMember(source, fill, (found) => begin(found, options), options.onProgress);
  try {
    if (sources.length === 1) return { original: await copy(sources[0] as OpenStorage) };
  } catch (error) {
    if (hasWritten || !isDamage(error)) throw error;
  }
  const { salvage, storage } = await openSalvaged(sources, options.untilDamage === true);
  return { original: await copy(async () => storage), salvage };
}

/** Without it, the new member could not tell whether its build has edited a logged command. */
async function copyMachineRecord(from: readonly MemberStore[], to: MemberStore): Promise<void> {
  const paths = from.flatMap((each) => (typeof each === 'string' ? join(each, MACHINES) : []));
  const path = paths.find((each) => treeSystem.tree.exists(each));
  if (path === undefined || typeof to !== 'string') return;
  try {
    await replaceFile(join(to, MACHINES), await readFile(path, 'utf8'));
  } catch (cause) {
    throw diskError(`copy ${path}`, cause);
  }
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

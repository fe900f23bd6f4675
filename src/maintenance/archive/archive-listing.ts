// Lists the backups and log files in a folder of scheduled backups, and picks those of one cluster.
import {
  type NamedBackup,
  type NamedLog,
  parseBackupName,
  parseLogName,
  seriesStore,
} from '../../backups/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { LatestPurge } from '../../formats/index.ts';
import { inSlices, systemClock } from '../../host/index.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { isRecreated } from '../recreated-clusters.ts';
import { type ArchivedBackup, openBackup, readLogFile } from './archive-files.ts';
import type { ArchiveSource } from './archive-source.ts';
import { checkOneHistory } from './one-history.ts';

/** A backup whose head cannot be read, so that nothing says which entries it has. */
export interface UnreadableBackup extends NamedBackup {
  readonly error: CoxswainError;
}

export interface ArchiveListing {
  readonly source: ArchiveSource;
  /** The arguments of `listArchive`. */
  readonly names: readonly string[];
  readonly cluster: string | undefined;
  /** The newest first. */
  readonly backups: readonly ArchivedBackup[];
  readonly logs: readonly NamedLog[];
  readonly unreadable: readonly UnreadableBackup[];
  /** What the last log file of each member says. */
  readonly purges: readonly LatestPurge[];
}

/** The files with one prefix, which come from one store of one member. */
interface MemberFiles {
  readonly prefix: string;
  readonly backups: ArchivedBackup[];
  readonly logs: NamedLog[];
  readonly unreadable: UnreadableBackup[];
  clusterId?: string | undefined;
  birth?: string | undefined;
  purge?: LatestPurge | undefined;
}

/** Without the permission to read, trying every file of a member would take hours. */
const FAILED_READS = 3;

export function isArchive(names: readonly string[]): boolean {
  return names.some((name) => (parseBackupName(name) ?? parseLogName(name)) !== undefined);
}

/** `cluster` is a prefix, a cluster id or an instance ID. Rejects with ERR_WRONG_CLUSTER. */
export async function listArchive(
  source: ArchiveSource,
  names: readonly string[],
  cluster: string | undefined,
): Promise<ArchiveListing> {
  const members = await membersOf(source, names);
  for (const own of members) await identify(source, own);
  const chosen = choose(source.title, clustersOf(members), cluster);
  const backups = chosen.flatMap((own) => own.backups);
  backups.sort((one, other) => other.snapshot.index - one.snapshot.index || other.atMs - one.atMs);
  const logs = chosen.map((own) => own.logs);
  await checkOneHistory(source, backups, logs);
  // A member without a readable file may belong to any cluster.
  const possible = members.filter((own) => chosen.includes(own) || own.clusterId === undefined);
  return {
    source,
    names,
    cluster,
    backups,
    logs: ([] as NamedLog[]).concat(...logs),
    unreadable: possible.flatMap((own) => own.unreadable),
    purges: chosen.flatMap((own) => own.purge ?? []),
  };
}

async function membersOf(source: ArchiveSource, names: readonly string[]): Promise<MemberFiles[]> {
  const members = new Map<string, MemberFiles>();
  for await (const slice of inSlices(names.toSorted(), systemClock)) {
    for (const name of slice) {
      const log = parseLogName(name);
      const named = log ?? parseBackupName(name);
      if (named === undefined) continue;
      const { prefix } = named;
      const own = members.get(prefix) ?? { prefix, backups: [], logs: [], unreadable: [] };
      members.set(prefix, own);
      const backup = log === undefined ? await openBackup(source, named) : undefined;
      if (log !== undefined) own.logs.push(log);
      else if (backup instanceof CoxswainError) own.unreadable.push({ ...named, error: backup });
      else if (backup !== undefined) own.backups.push(backup);
    }
  }
  return [...members.values()];
}

async function identify(source: ArchiveSource, own: MemberFiles): Promise<void> {
  own.clusterId = own.backups.at(-1)?.identity.clusterId;
  own.logs.sort((one, other) => one.last - other.last);
  let failures = 0;
  for (const log of own.logs.toReversed()) {
    const file = await readLogFile(source, log);
    if (!(file instanceof CoxswainError)) {
      const { birth, clusterId, purge } = file;
      return void Object.assign(own, { clusterId, birth: birth || undefined, purge });
    }
    if (file.code === 'ERR_STORE_FAILED' && ++failures === FAILED_READS) return;
  }
}

function clustersOf(members: readonly MemberFiles[]): readonly MemberFiles[][] {
  const clusters: MemberFiles[][] = [];
  for (const own of members) {
    const cluster = clusters.find((others) => areOneCluster([...others, own]));
    if (cluster === undefined) clusters.push([own]);
    else cluster.push(own);
  }
  return clusters;
}

/** A backup does not name its store, but the prefix from `openCluster` does. Others give 0. */
export function storeOf(prefix: string): number {
  return Number.parseInt(/_([\da-f]{14})$/.exec(prefix)?.[1] ?? '0', 16);
}

function areOneCluster(members: readonly MemberFiles[]): boolean {
  const differ = (field: 'birth' | 'clusterId') =>
    new Set(members.flatMap((own) => own[field] ?? [])).size > 1;
  const identities = members.flatMap(({ backups, prefix }) => {
    const incarnation = storeOf(prefix);
    const series = seriesStore(prefix);
    return backups.flatMap(({ identity }) => [
      { ...identity, incarnation },
      ...(series ? [{ ...identity, ...series, pins: new Map() }] : []),
    ]);
  });
  return !differ('clusterId') && !differ('birth') && !isRecreated(identities);
}

function choose(
  folder: string,
  clusters: readonly MemberFiles[][],
  source: string | undefined,
): readonly MemberFiles[] {
  const isMeant = ({ birth, clusterId, prefix }: MemberFiles) =>
    source === undefined || [birth, clusterId, prefix].includes(source);
  const [chosen, ...others] = clusters.filter((members) => members.some(isMeant));
  if (chosen !== undefined && others.length === 0) return chosen;
  const sources = clusters.map(describe).join('; ');
  if (chosen === undefined) throw invalidArgument(`${folder} has no source ${source}: ${sources}`);
  const message = `${folder} has files of several clusters. Choose one with --source: ${sources}`;
  throw new CoxswainError('ERR_WRONG_CLUSTER', message);
}

function describe(members: readonly MemberFiles[]): string {
  const names = members.flatMap(({ backups, logs }) => [...backups, ...logs]);
  const lastMs = names.reduce((latest, { atMs }) => Math.max(latest, atMs), 0);
  return `${members[0]?.prefix}, last written at ${new Date(lastMs).toISOString()}`;
}

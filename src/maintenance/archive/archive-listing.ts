// Lists the backups and log files in a folder of scheduled backups, and picks those of one cluster.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type NamedLog, parseBackupName, parseLogName } from '../../backups/index.ts';
import type { Storage, StoredSnapshot } from '../../contracts/index.ts';
import { diskError } from '../../disk/index.ts';
import { CoxswainError, isDamage } from '../../errors.ts';
import {
  type ArchiveFile,
  decodeArchiveFile,
  decodeIdentity,
  type StoreIdentity,
} from '../../formats/index.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { backupFile } from '../backup-file.ts';
import { areTwins } from '../twins.ts';

export interface ArchivedBackup {
  readonly path: string;
  readonly storage: Storage;
  readonly snapshot: StoredSnapshot;
  readonly identity: StoreIdentity;
}

export interface ArchivedLogFile extends NamedLog {
  readonly path: string;
}

export interface ArchiveListing {
  readonly folder: string;
  /** The newest first. */
  readonly backups: readonly ArchivedBackup[];
  readonly logs: readonly ArchivedLogFile[];
  /** The backups whose heads cannot be read. */
  readonly problems: readonly CoxswainError[];
}

/** The files with one prefix, which come from one store of one member. */
interface MemberFiles {
  readonly prefix: string;
  readonly backups: ArchivedBackup[];
  readonly logs: ArchivedLogFile[];
  clusterId?: string | undefined;
  birth?: string | undefined;
}

export function isArchive(names: readonly string[]): boolean {
  return names.some((name) => (parseBackupName(name) ?? parseLogName(name)) !== undefined);
}

/** `source` is a prefix, a cluster id or an instance ID. Rejects with ERR_WRONG_CLUSTER. */
export async function listArchive(
  folder: string,
  names: readonly string[],
  source: string | undefined,
): Promise<ArchiveListing> {
  const members = new Map<string, MemberFiles>();
  const problems: CoxswainError[] = [];
  for (const name of names.toSorted()) {
    const log = parseLogName(name);
    const prefix = (log ?? parseBackupName(name))?.prefix;
    if (prefix === undefined) continue;
    const own = members.get(prefix) ?? { prefix, backups: [], logs: [] };
    const path = join(folder, name);
    members.set(prefix, own);
    if (log !== undefined) own.logs.push({ ...log, path });
    else own.backups.push(...(await openBackup(path, problems)));
  }
  for (const own of members.values()) await identify(own);
  const chosen = choose(folder, clustersOf([...members.values()]), source);
  for (const own of chosen) checkOneHistory(own);
  const backups = chosen.flatMap((own) => own.backups);
  backups.sort((one, other) => other.snapshot.index - one.snapshot.index);
  return { folder, backups, logs: chosen.flatMap((own) => own.logs), problems };
}

/** Rejects with ERR_STORE_CORRUPT unless the file has the entries that its name says. */
export async function readLogFile({ first, last, path }: ArchivedLogFile): Promise<ArchiveFile> {
  const bytes = await readFile(path).catch((cause: unknown) => {
    throw diskError(`read ${path}`, cause);
  });
  const file = await decodeArchiveFile(bytes, path);
  if (file.entries[0]?.index === first && file.entries.at(-1)?.index === last) return file;
  throw new CoxswainError('ERR_STORE_CORRUPT', `${path} has other entries than its name says`);
}

async function openBackup(path: string, problems: CoxswainError[]): Promise<ArchivedBackup[]> {
  try {
    const storage = await (await backupFile(path))?.();
    const [log, snapshot] = [await storage?.log.load(), await storage?.snapshots.latest()];
    // Its member may have removed it meanwhile.
    if (storage === undefined || snapshot === undefined || log?.meta === undefined) return [];
    return [{ path, storage, snapshot, identity: decodeIdentity(log.meta) }];
  } catch (cause) {
    if (!isDamage(cause) && (cause as CoxswainError).code !== 'ERR_INVALID_OPTION') throw cause;
    problems.push(new CoxswainError('ERR_STORE_CORRUPT', `${path} is damaged`, { cause }));
    return [];
  }
}

async function identify(own: MemberFiles): Promise<void> {
  own.clusterId = own.backups.at(-1)?.identity.clusterId;
  for (const log of own.logs.toReversed()) {
    const file = await readLogFile(log).catch((error: unknown) => {
      if (!isDamage(error)) throw error;
    });
    if (file === undefined) continue;
    Object.assign(own, { clusterId: file.clusterId, birth: file.birth || undefined });
    return;
  }
}

/** A member that starts its archive again at an earlier index has other entries from there on. */
function checkOneHistory({ logs, prefix }: MemberFiles): void {
  let reach = 0;
  for (const { first, isStart, last, name } of logs) {
    if (isStart && first < reach) {
      const message =
        `the files of ${prefix} have two histories, because its data directory was replaced by ` +
        `an older copy. The second one begins with ${name}. Move that member's earlier files, ` +
        'or its files from that one on, to another directory';
      throw new CoxswainError('ERR_WRONG_CLUSTER', message);
    }
    reach = Math.max(reach, last);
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

function areOneCluster(members: readonly MemberFiles[]): boolean {
  const differ = (field: 'birth' | 'clusterId') =>
    new Set(members.flatMap((own) => own[field] ?? [])).size > 1;
  const identities = members.flatMap(({ backups, prefix }) => {
    // A backup does not name its store, but the prefix from `openCluster` does.
    const incarnation = Number.parseInt(/_([\da-f]{14})$/.exec(prefix)?.[1] ?? '0', 16);
    return backups.map(({ identity }) => ({ ...identity, incarnation }));
  });
  return !differ('clusterId') && !differ('birth') && !areTwins(identities);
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
  const names = members.flatMap(({ backups, logs }) => [
    ...backups.flatMap(({ path }) => parseBackupName(path) ?? []),
    ...logs,
  ]);
  const lastMs = names.reduce((latest, { atMs }) => Math.max(latest, atMs), 0);
  return `${members[0]?.prefix}, last written at ${new Date(lastMs).toISOString()}`;
}

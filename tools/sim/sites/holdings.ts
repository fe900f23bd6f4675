// The writes that one member has really stored, by key. It reads the member's versions as they are
// applied, and trusts no checkpoint, no vector of a site, and no status.
import { isGranted } from '../../../src/lib/grants.ts';
import { readMetadata } from '../../../src/sync/common/metadata-keys.ts';
import { conflictRecords } from '../../../src/sync/conflict-records/stored-conflict.ts';
import type { StoredGrants } from '../../../src/sync/peers/device-session.ts';
import { SyncMetadata } from '../../../src/sync/protocol/index.ts';
import type { Dot, SiteLog, Vector, Version } from '../../../src/versions/index.ts';
import { addVector, covers } from '../../../src/versions/internal.ts';
import { inRuns, vectorInRuns } from './in-runs.ts';

/** A user's write. Its dot and its context name runs, so no restore renames them. */
export interface UserChange {
  readonly namespace: string;
  readonly key: string;
  readonly site: string;
  /** The entry in the log of that site. A restore may have removed it. */
  readonly entry: object;
  readonly dot: Dot;
  /** What an epoch has renamed the dot to. */
  laterDot?: Dot;
  readonly ctx: Vector;
  readonly isDeletion: boolean;
}

/** A write that has lost a conflict, as a whole or in some fields. */
export interface DecidedLoser {
  readonly namespace: string;
  readonly id: string;
}

export class Holdings {
  readonly #log: SiteLog;
  readonly #metadata: SyncMetadata;
  /** For each key, the writes in all versions that it has ever had here. */
  readonly #seen = new Map<string, Record<string, number>>();
  /** The losers in all records that this member has ever had. */
  readonly #losers = new Set<string>();
  /** Those that this site has decided itself. */
  readonly decided: DecidedLoser[] = [];
  #revision = 0;

  constructor(log: SiteLog) {
    this.#log = log;
    this.#metadata = new SyncMetadata(log, []);
  }

  /**
   * Call it after each entry, before the log is pruned. Returns the new versions of users' keys.
   */
  follow(): readonly Version[] {
    const log = this.#log;
    const versions: Version[] = [];
    const start = Math.max(log.floor, this.#revision);
    for (let next = log.after(start); next; next = log.after(next.revision)) {
      for (const stored of next.versions) this.#noteLosers(stored);
      for (const stored of next.versions.filter(({ namespace }) => !namespace.includes('.'))) {
        const version = inRuns(stored, log);
        const seen = this.#seen.get(nameOf(version)) ?? {};
        addVector(seen, version.stamp.ctx);
        this.#seen.set(nameOf(version), seen);
        versions.push(version);
      }
    }
    this.#revision = log.revision;
    return versions;
  }

  /** True if this member has applied the change, or a version that has replaced it. */
  hasApplied(change: UserChange): boolean {
    return includes(this.#seen.get(nameOf(change)) ?? {}, change);
  }

  hasLoser({ id }: DecidedLoser): boolean {
    return this.#losers.has(id);
  }

  #noteLosers({ content, namespace }: Version): void {
    if (content === undefined || !namespace.endsWith('.conflicts')) return;
    const { conflict, decidedAt, isLossless, outcome } = conflictRecords().decode(content);
    const { source, target } = conflict;
    const idOf = (side: Version) => `${nameOf(side)} at ${side.stamp.hlc} (${side.checksum})`;
    for (const side of [source, target]) this.#losers.add(idOf(side));
    if (isLossless || decidedAt !== undefined) return;
    // Of a merge that is too long for a message, only the local side travels.
    const loser = { source: target, target: source, merged: target }[outcome as string];
    if (loser) this.decided.push({ namespace: conflict.namespace, id: idOf(loser) });
  }

  holdsDeadLetterOf(change: UserChange): boolean {
    const isOf = ({ ctx }: { readonly ctx: Vector }) =>
      includes(vectorInRuns(ctx, this.#log), change);
    return this.#metadata.deadLetters.about(change).some(isOf);
  }

  /** True if the key's value here is one that the change has replaced. */
  showsValueBefore(change: UserChange): boolean {
    const latest = this.#log.latest(change.namespace, change.key);
    return latest?.deleted === false && covers(change.ctx, inRuns(latest, this.#log).stamp.dot);
  }
}

/** True if the vector has the change, under either of its dots. */
export function includes(vector: Vector, { dot, laterDot = dot }: UserChange): boolean {
  return covers(vector, dot) || covers(vector, laterDot);
}

export function nameOf({ key, namespace }: Pick<Version, 'key' | 'namespace'>): string {
  return `${namespace}/${key}`;
}

/** Those of the namespaces that a hub with this log lets a device read, or write. */
export function grantedBy(
  log: SiteLog,
  device: string,
  namespaces: readonly string[],
  right: 'read' | 'write' = 'read',
): readonly string[] {
  const grants = readMetadata<StoredGrants>(log, `device ${device}`).value?.grants;
  return namespaces.filter((namespace) => isGranted(grants ?? [], right, namespace));
}

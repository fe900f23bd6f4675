// Marks a member's files as those of its cluster, and removes the expired files of that cluster's
// retired stores, as `plan-retired.ts` decides. Files without this cluster's marker are never
// touched. No backup depends on this work, so a failure is only logged, and the next period repeats
// the work.
import type { Clock, Logger } from '../contracts/index.ts';
import { type NamedBackup, PARTIAL, parseBackupName, parseLogName } from './backup-name.ts';
import { periodOf } from './file-order.ts';
import { OwnFiles } from './own-files.ts';
import { markerName, markersBeginning, type OwnerMarker, parseMarkerName } from './owner-marker.ts';
import type { PlanSettings } from './plan-backups.ts';
import {
  expiredFiles,
  type KeptPoints,
  keptPoints,
  type MemberStores,
  retiredPrefixes,
  sharersOf,
} from './plan-retired.ts';
import { removeFiles } from './remove-files.ts';
import type { TimedStore } from './timed-store.ts';

/** The cluster to which the files of a schedule belong. */
export interface BackupOwner {
  /** The result of `ownerOf`. */
  readonly owner: string;
  readonly stores: () => MemberStores;
  /** Is told after each backup which other members have a marker in the store. It never rejects. */
  readonly noteSharers?: (others: readonly string[], signal: AbortSignal) => Promise<void>;
}

export interface RetiredStoresParts extends BackupOwner, PlanSettings {
  readonly prefix: string;
  readonly store: Pick<TimedStore, 'names' | 'putLog' | 'remove'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

const CONTENT = 'The name of this file says to which cluster the backups of a member belong.\n';

export class RetiredStores {
  readonly #parts: RetiredStoresParts;
  readonly #own: OwnerMarker;

  constructor(parts: RetiredStoresParts) {
    const { everyMs, keep, owner, prefix } = parts;
    this.#parts = parts;
    this.#own = { owner, prefix, keepMs: Math.min(keep * everyMs, Number.MAX_SAFE_INTEGER) };
  }

  /** Stores this member's marker if that is missing. Returns the other markers, if it can list. */
  async mark(signal: AbortSignal): Promise<readonly OwnerMarker[] | undefined> {
    const { logger, owner, prefix, store } = this.#parts;
    try {
      const names = await store.names(markersBeginning(owner), signal);
      const own = markerName(this.#own);
      if (!names.includes(own)) await store.putLog(own, Buffer.from(CONTENT), signal);
      const others = names.flatMap((name) => (name === own ? [] : (parseMarkerName(name) ?? [])));
      const outdated = others.filter((marker) => marker.prefix === prefix);
      await removeFiles(outdated.map(markerName), this.#parts, signal);
      return others;
    } catch (err) {
      signal.throwIfAborted();
      logger.warn({ err }, "this member's backups could not be marked as those of its cluster");
      return undefined;
    }
  }

  /** Call it after an upload has succeeded. `kept` has this member's backups, the newest first. */
  async expire(own: OwnFiles, kept: readonly NamedBackup[], signal: AbortSignal): Promise<void> {
    const { clock, logger, noteSharers, stores } = this.#parts;
    const markers = await this.mark(signal);
    if (markers === undefined) return;
    await noteSharers?.(sharersOf(markers, this.#own, stores()), signal);
    const points = await keptPoints(own, kept, this.#parts, clock.wallMs());
    if (points === undefined) return;
    for (const prefix of retiredPrefixes(markers, this.#own, stores())) {
      const ofPrefix = markers.filter((marker) => marker.prefix === prefix);
      await this.#expire(prefix, ofPrefix, points, signal).catch((err: unknown) => {
        signal.throwIfAborted();
        logger.error({ err, prefix }, 'the old backups of a former data directory stay for now');
      });
    }
  }

  async #expire(
    prefix: string,
    markers: readonly OwnerMarker[],
    points: KeptPoints,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock, store } = this.#parts;
    const names = await store.names(`${prefix}_`, signal);
    const expired = await expiredFiles(await OwnFiles.of(names, prefix, clock), points);
    const partial = names.filter((name) => isOldPartial(name, prefix, points));
    // A removal may fail, so the marker stays until a listing has no file.
    const unused = names.length === 0 ? markers.map(markerName) : [];
    await removeFiles(expired.concat(partial, unused), this.#parts, signal);
  }
}

/** A host that dies during an upload leaves such a file in a directory. */
function isOldPartial(name: string, prefix: string, { everyMs, firstPeriod }: KeptPoints): boolean {
  if (!name.endsWith(PARTIAL)) return false;
  const whole = name.slice(0, -PARTIAL.length);
  const file = parseLogName(whole) ?? parseBackupName(whole);
  return file?.prefix === prefix && periodOf(file.atMs, everyMs) < firstPeriod;
}

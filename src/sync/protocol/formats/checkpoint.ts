// A checkpoint records how much of a peer's log a site has applied. The receiver stores its own
// checkpoint in the same command as the data, so the two can never disagree.
import { type SiteId, siteNameOf } from '../../../versions/index.ts';

/** A position in a site's log. Everything up to `revision` has been applied. */
export interface LogCursor {
  readonly site: SiteId;
  readonly revision: number;
  /**
   * The hash of that log up to `revision`. It differs after the site is restored and written to.
   */
  readonly historyHash: number;
}

/** The progress of a full copy. A site without a usable cursor scans the peer's current keys. */
export interface Scan {
  readonly namespace: string;
  /** The last key that was applied. */
  readonly afterKey: string;
}

/** The progress through the conflict records that were written after the revision `since`. */
export interface LoserScan extends Scan {
  readonly since: number;
  /** The namespaces of keys whose earlier records are needed too, sorted. */
  readonly whole?: readonly string[] | undefined;
}

export interface Checkpoint {
  readonly cursor: LogCursor;
  /**
   * The namespaces that both sites replicated, sorted. A namespace that is added later has not been
   * copied, however far the cursor has advanced.
   */
  readonly namespaces: readonly string[];
  /**
   * Set during a scan. Later keys have not been copied, except for changes that the cursor passed.
   */
  readonly scan?: Scan | undefined;
  /** Set while the receiver copies conflict records: before a scan, and after an upgrade. */
  readonly losers?: LoserScan | undefined;
  /** The scan follows a complete copy, and the cursor has skipped no transaction since. */
  readonly isRescan?: true | undefined;
  /** During a scan, unless release 0.6 has stored it. */
  readonly progress?: KeyCopyProgress | undefined;
}

/** How many of a peer's keys have been copied. Writes during the copy may change `total`. */
export interface KeyCopyProgress {
  readonly done: number;
  readonly total: number;
}

/** True if every transaction up to the cursor has been applied. */
export function isWholeCopy(checkpoint: Checkpoint | undefined): boolean {
  return (
    checkpoint !== undefined && (checkpoint.scan === undefined || checkpoint.isRescan === true)
  );
}

/** The same cursor, with a scan that begins at the first key. */
export function withRescan(checkpoint: Checkpoint): Checkpoint {
  const { cursor, namespaces } = checkpoint;
  const [namespace] = namespaces;
  if (namespace === undefined) return checkpoint;
  const scan = { namespace, afterKey: '' };
  return { cursor, scan, namespaces, ...(isWholeCopy(checkpoint) && { isRescan: true }) };
}

export function isSameCheckpoint(a: Checkpoint | undefined, b: Checkpoint | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  const isSame = isSameCursor(a.cursor, b.cursor) && isSameScan(a.scan, b.scan);
  const hasSameLosers =
    isSameScan(a.losers, b.losers) && isSameSet(a.losers?.whole ?? [], b.losers?.whole ?? []);
  return isSame && hasSameLosers && isSameSet(a.namespaces, b.namespaces);
}

export function isSameCursor(a: LogCursor, b: LogCursor): boolean {
  return a.revision === b.revision && a.historyHash === b.historyHash && a.site === b.site;
}

export function isSameName(a: SiteId, b: SiteId): boolean {
  return siteNameOf(a) === siteNameOf(b);
}

/** Both lists must be sorted. */
export function isSameSet(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((namespace, at) => namespace === b[at]);
}

function isSameScan(a: Scan | undefined, b: Scan | undefined): boolean {
  return a?.namespace === b?.namespace && a?.afterKey === b?.afterKey;
}

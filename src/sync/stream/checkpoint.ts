// Where one site stands in the log of another. The receiver keeps its own place, in the same
// command as the data, so the two cannot contradict each other.
import { type SiteId, siteNameOf } from '../../versions/index.ts';

/** Everything up to `revision` has been taken from that log. */
export interface Cursor {
  readonly site: SiteId;
  readonly revision: number;
  /** The mark of that log at `revision`. It tells one history of a site from another. */
  readonly mark: number;
}

/** While a site has no usable cursor, it walks through the keys as they are now. */
export interface Scan {
  readonly namespace: string;
  /** The last key that was taken. */
  readonly behind: string;
}

export interface Checkpoint {
  readonly cursor: Cursor;
  /**
   * The namespaces that both sites replicated, sorted. When there are more, the keys of the others
   * are missing, however far the cursor is.
   */
  readonly namespaces: readonly string[];
  /** Keys behind this one have not been taken, apart from changes after the cursor. */
  readonly scan?: Scan | undefined;
}

export function isSameCheckpoint(a: Checkpoint | undefined, b: Checkpoint | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  const isSame = isSameCursor(a.cursor, b.cursor) && isSameScan(a.scan, b.scan);
  return isSame && isSameSet(a.namespaces, b.namespaces);
}

export function isSameCursor(a: Cursor, b: Cursor): boolean {
  return a.revision === b.revision && a.mark === b.mark && a.site === b.site;
}

export function isSameName(a: SiteId, b: SiteId): boolean {
  return siteNameOf(a) === siteNameOf(b);
}

/** Both have to be sorted. */
export function isSameSet(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((namespace, at) => namespace === b[at]);
}

function isSameScan(a: Scan | undefined, b: Scan | undefined): boolean {
  return a?.namespace === b?.namespace && a?.behind === b?.behind;
}

// Detects a restore by history hashes: a peer's header, or one of its versions, refers to a history
// that this site no longer has.
import { type SiteLog, siteNameOf, type Vector, type Version } from '../../../versions/index.ts';
import { branchPointsIn, isHashOf, isRoot, type Run, runAt } from '../../../versions/internal.ts';
import { isSameName, type LogCursor } from '../formats/checkpoint.ts';
import type { SiteHeader } from '../formats/messages.ts';
import { placeOf } from '../lineage/own-lines.ts';

export type RestoreCheck =
  | { readonly type: 'recognised' }
  /** The peer's cursor history is needed to decide. */
  | { readonly type: 'unclear' }
  /** The histories diverge after `since`: later revisions exist only at this site. */
  | { readonly type: 'restored'; readonly since: number };

const RECOGNISED: RestoreCheck = { type: 'recognised' };

/**
 * Checks a peer's header against the local log. A member that lags behind its own cluster also
 * looks restored, so the caller must catch up and check again before it acts on any result other
 * than `recognised`.
 */
export function detectRestore(log: SiteLog, header: SiteHeader): RestoreCheck {
  const { checkpoint, cursorHistory } = header;
  if (knowsLostWrites(log, header)) return findDivergence(log, header);
  if (checkpoint === undefined || isInLocalHistory(log, checkpoint.cursor)) return RECOGNISED;
  const { cursor } = checkpoint;
  // The address may have belonged to another site before. The peer then gets a full scan.
  if (!isSameName(cursor.site, log.site)) return RECOGNISED;
  if (cursorHistory === undefined) return { type: 'unclear' };
  // An epoch that the peer has seen end is the current one here, or part of it is missing.
  const isMine = [cursor, ...cursorHistory].some(({ site }) => site === log.site);
  return isMine ? findDivergence(log, header) : RECOGNISED;
}

/**
 * Finds the last revision that the lost and the current history share, according to the peer's
 * cursor history.
 *
 * The peer may have replicated since the restore. It then has cursors from the new history, which
 * this site also recognises. So a cursor counts only if it is older than a lost one.
 */
export function findDivergence(log: SiteLog, header: SiteHeader): RestoreCheck {
  if (header.cursorHistory === undefined) return { type: 'unclear' };
  const before = cursorsBeforeLoss(log, header);
  const found = before.filter((cursor) => log.markAt(cursor.revision) === cursor.historyHash);
  return { type: 'restored', since: Math.max(0, ...found.map(({ revision }) => revision)) };
}

function cursorsBeforeLoss(log: SiteLog, header: SiteHeader): readonly LogCursor[] {
  const { checkpoint, cursorHistory = [] } = header;
  const cursors = checkpoint === undefined ? cursorHistory : [checkpoint.cursor, ...cursorHistory];
  const lost = cursors.findIndex(
    (cursor) => isSameName(cursor.site, log.site) && !isInLocalHistory(log, cursor),
  );
  return lost < 0 ? [] : cursors.slice(lost + 1);
}

/** The run of this site that has branched off from what a peer knows, at or after `since`. */
export function lostRunOf(log: SiteLog, header: SiteHeader, since: number): Run | undefined {
  const { checkpoint, historyHashes, versionVector } = header;
  const { runs = [] } = log.lineage?.lines[log.site] ?? {};
  const { site } = log;
  const [revision = 0, historyHash = 0] = [versionVector[site], historyHashes?.[site]];
  const lost = [checkpoint?.cursor, { site, revision, historyHash }].find((each) => {
    return each?.site === site && each.historyHash !== 0 && !isInLocalHistory(log, each);
  });
  const place = lost && placeOf(log, lost);
  // The two histories part inside a run.
  if (lost !== undefined && place?.site === site && lost.revision <= place.end) return undefined;
  // A cursor from before a lost one still names its run once its hash is pruned.
  const isShared = (each: LogCursor) =>
    each.revision <= log.revision && hasMark(log, each.revision, each.historyHash);
  const shared = cursorsBeforeLoss(log, header).filter(isShared);
  const last = Math.max(since, ...shared.map(({ revision }) => revision));
  return runs.find(([from], at) => at > 0 && from >= (place?.site === site ? place.end : last));
}

/** True if a version's causal context includes a write that this site has no record of making. */
export function isFromLostHistory(log: SiteLog, { key, namespace, stamp }: Version): boolean {
  const versionVector = ownRevision(log, stamp?.ctx);
  if (versionVector === 0 || versionVector <= log.floor) return false;
  if (versionVector > log.revision) return true;
  const then = log.latest(namespace, key, versionVector);
  if (then === undefined || then.revision === versionVector) return false;
  return !(log.site in branchPointsIn(stamp.ctx, siteNameOf(log.site)));
}

/**
 * A peer that has never pulled from this site may still have received lost writes through others.
 */
function knowsLostWrites(log: SiteLog, header: SiteHeader): boolean {
  const revision = ownRevision(log, header.versionVector);
  if (Math.max(revision, header.lines[log.site]?.head ?? 0) > log.revision) return true;
  const reported = header.historyHashes?.[log.site];
  return revision > 0 && reported !== undefined && hasMark(log, revision, reported) === false;
}

export function isInLocalHistory(log: SiteLog, cursor: LogCursor): boolean {
  const { historyHash, revision, site } = cursor;
  if (log.closed.some((epoch) => epoch.site === site)) return true;
  // The lines already show the copy of this site that such a cursor is from. The peer gets a scan.
  if (site !== log.site && log.lineage?.lines[site] !== undefined) return true;
  if ((placeOf(log, cursor)?.site ?? log.site) !== log.site) return true;
  if (site !== log.site || revision > log.revision) return false;
  return hasMark(log, revision, historyHash) !== false;
}

/** Once the hash is pruned, its run still counts. Undefined if there is neither. */
function hasMark(log: SiteLog, revision: number, mark: number): boolean | undefined {
  const own = log.markAt(revision);
  if (own !== undefined) return own === mark;
  const run = runAt(log.lineage?.lines[log.site], revision);
  return isRoot(run) ? undefined : isHashOf(run, mark);
}

export function ownRevision({ site }: SiteLog, ctx: Vector | undefined): number {
  const revision: unknown = ctx?.[site];
  return typeof revision === 'number' ? revision : 0;
}

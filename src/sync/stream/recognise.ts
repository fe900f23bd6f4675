// Tells whether a peer remembers a history of this site that this site has lost. That happens when
// a site is put back to a backup, and nobody tells it. New writes would get numbers that lost ones
// had, and every peer would believe that it knows them.
import type { SiteLog, Vector, Version } from '../../versions/index.ts';
import { type Cursor, isSameName } from './checkpoint.ts';
import type { Knowledge } from './knowledge.ts';
import type { SiteHeader } from './messages.ts';

export type Recognition =
  | { readonly type: 'recognised' }
  /** Earlier places have to be seen before it can be decided. */
  | { readonly type: 'unclear' }
  /** Everything after `since` was written by a history that only this site has. */
  | { readonly type: 'restored'; readonly since: number };

const RECOGNISED: Recognition = { type: 'recognised' };

/**
 * A member that lags behind its own cluster seems restored as well. So the caller has to make sure
 * that its state is fresh, and ask again, before it acts on anything but `recognised`.
 */
export function recognise(log: SiteLog, standing: SiteHeader): Recognition {
  const { held, marks } = standing;
  if (hasHeardOfLost(log, standing)) return restoredAt(log, standing);
  if (held === undefined || isHere(log, held.cursor)) return RECOGNISED;
  const { cursor } = held;
  // The address may have belonged to another site before. Then everything is sent.
  if (!isSameName(cursor.site, log.site)) return RECOGNISED;
  if (marks === undefined) return { type: 'unclear' };
  // An epoch that the peer has seen end is in force here, or a part of it is missing.
  const isMine = [cursor, ...marks].some(({ site }) => site === log.site);
  return isMine ? restoredAt(log, standing) : RECOGNISED;
}

/**
 * Returns the last revision that is in the lost history as well, as far as the peer can tell.
 *
 * The peer may have been here since the restore. Then it remembers writes that are only in the new
 * history, and this site recognises them, too. So a place counts only if the peer was at a lost
 * one later.
 */
export function restoredAt(log: SiteLog, { held, marks }: SiteHeader): Recognition {
  if (marks === undefined) return { type: 'unclear' };
  const places = held === undefined ? marks : [held.cursor, ...marks];
  const lost = places.findIndex((place) => isSameName(place.site, log.site) && !isHere(log, place));
  const before = lost < 0 ? [] : places.slice(lost + 1);
  const found = before.filter((place) => log.markAt(place.revision) === place.mark);
  return { type: 'restored', since: Math.max(0, ...found.map(({ revision }) => revision)) };
}

/** Does a received version know a write of this site that this site never made? */
export function isFromLostHistory(log: SiteLog, { key, namespace, stamp }: Version): boolean {
  const known = ownRevision(log, stamp?.ctx);
  if (known === 0 || known <= log.floor) return false;
  if (known > log.revision) return true;
  const then = log.latest(namespace, key, known);
  return then !== undefined && then.revision !== known;
}

/**
 * The peer may never have asked this site, and still know of lost writes, because others told it.
 */
function hasHeardOfLost(log: SiteLog, { known, tips }: Knowledge): boolean {
  const revision = ownRevision(log, known);
  if (revision > log.revision) return true;
  const [own, heard] = [log.markAt(revision), tips?.[log.site]];
  return revision > 0 && own !== undefined && heard !== undefined && own !== heard;
}

function isHere(log: SiteLog, { mark, revision, site }: Cursor): boolean {
  if (log.closed.some((epoch) => epoch.site === site)) return true;
  if (site !== log.site || revision > log.revision) return false;
  const own = log.markAt(revision);
  return own === undefined || own === mark;
}

function ownRevision({ site }: SiteLog, ctx: Vector | undefined): number {
  const revision: unknown = ctx?.[site];
  return typeof revision === 'number' ? revision : 0;
}

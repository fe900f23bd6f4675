// Decides how one log is put together from the sound parts of several damaged ones.
//
// Two logs that have an entry with the same index and term are equal up to that entry (Raft's Log
// Matching). So the plan begins at the newest entry, and works backwards: it looks for a piece with
// that entry, then for one with the entry before that piece, until it reaches a sound snapshot.
//
// A damaged log may have had entries that no other source has. Those were never confirmed if the
// whole logs are a majority of the voters. Otherwise they count as lost, even if nothing shows
// whether there were any.
import type { LogPosition } from '../contracts/index.ts';
import type { SalvagedLog, SoundPiece } from '../file/internal.ts';
import { BACKUP, type StoreIdentity } from '../formats/index.ts';
import type { Configuration } from '../raft/index.ts';
import { voteResult } from '../raft/index.ts';

/** What is sound in one data directory. */
export interface Remains {
  /** The oldest first. */
  readonly pieces: readonly SoundPiece[];
  readonly snapshot: LogPosition | undefined;
  readonly isDiverged: boolean;
  readonly commit: number;
  readonly lostEnd: SalvagedLog['lostEnd'];
  readonly identity?: Pick<StoreIdentity, 'id' | 'incarnation'> | undefined;
  /** The last configuration, if the log is whole. */
  readonly config?: Configuration | undefined;
}

/** Entries [from, until) of a piece. */
export interface SalvageStep<R> {
  readonly source: R;
  readonly piece: SoundPiece;
  readonly from: number;
  readonly until: number;
}

export interface SalvagePlan<R> {
  readonly last: LogPosition;
  /** Whose snapshot comes first. Undefined if the steps begin at entry 1. */
  readonly snapshotOf: R | undefined;
  readonly steps: readonly SalvageStep<R>[];
}

export interface SalvageChoice<R> {
  /** The newest entry that any of the logs had. An unknown end counts as one more entry. */
  readonly newest: LogPosition;
  /** The newest entry on the way to it that no log has. Undefined if nothing is lost. */
  readonly missing: number | undefined;
  /** The longest log that can be put together. Undefined if even its beginning is lost. */
  readonly plan: SalvagePlan<R> | undefined;
}

export function planSalvage<R extends Remains>(sources: readonly R[]): SalvageChoice<R> {
  const choice = planAll(sources);
  const newest = choice.missing === undefined ? undefined : endOfMajority(sources);
  if (newest === undefined) return choice;
  const plan = linkBack(newest, sources);
  return 'steps' in plan ? { newest, missing: undefined, plan } : choice;
}

/** The end of a log whose member the whole logs could elect. It has every committed entry. */
function endOfMajority(sources: readonly Remains[]): LogPosition | undefined {
  const stores = sources.flatMap((source) => {
    const { config, identity } = source;
    const [end] = endsOf(source).sort(newestFirst);
    // A backup says nothing about what its member has acknowledged since.
    const isVoting = config && end && identity && identity.incarnation !== BACKUP;
    return isVoting ? { ...identity, config, end } : [];
  });
  const [best] = stores.sort((one, other) => newestFirst(one.end, other.end));
  // An old copy of a data directory may lack entries that a damaged source knows to be committed.
  if (best === undefined || isOverruled(best.end, sources)) return undefined;
  const hasStore = (voter: string) => {
    const known = best.config.incarnations.get(voter);
    // A configuration need not name the first stores of a cluster, whose numbers are even.
    const isOwn = (store: number) => (known === undefined ? store % 2 === 0 : store === known);
    return stores.some(({ id, incarnation }) => id === voter && isOwn(incarnation));
  };
  return voteResult(best.config, hasStore) === 'won' ? best.end : undefined;
}

function endsOf({ lostEnd, pieces, snapshot }: Remains): LogPosition[] {
  return [pieces.at(-1)?.last, snapshot, lostEnd].filter((end) => typeof end === 'object');
}

function planAll<R extends Remains>(sources: readonly R[]): SalvageChoice<R> {
  const ends = sources.flatMap(endsOf);
  const current = ends.filter((end) => !isOverruled(end, sources));
  const [known = { index: 0, term: 0 }] = (current.length > 0 ? current : ends).sort(newestFirst);
  const isOpen = sources.some(({ lostEnd }) => lostEnd === 'unknown');
  const newest = isOpen ? { index: known.index + 1, term: known.term } : known;
  const whole = linkBack(newest, sources);
  if ('steps' in whole) return { newest, missing: undefined, plan: whole };
  for (const end of earlierEnds(whole, sources).sort(newestFirst)) {
    const plan = end.index > 0 && end.index < newest.index ? linkBack(end, sources) : end;
    if ('steps' in plan) return { newest, missing: whole.index, plan };
  }
  return { newest, missing: whole.index, plan: undefined };
}

/** Returns the plan that ends at `last`, or an entry that it would lack. */
function linkBack<R extends Remains>(
  last: LogPosition,
  sources: readonly R[],
): SalvagePlan<R> | LogPosition {
  const pieces = sources.flatMap((source) => source.pieces.map((piece) => ({ source, piece })));
  const donors = sources.toSorted(
    (one, other) =>
      Number(one.isDiverged) - Number(other.isDiverged) ||
      (other.snapshot?.index ?? 0) - (one.snapshot?.index ?? 0),
  );
  const steps: SalvageStep<R>[] = [];
  for (let needed = last; needed.index > 0;) {
    const { index, term } = needed;
    const found = pieces.find(({ piece }) => index > piece.base.index && has(piece, needed));
    const snapshotOf = donors.find(({ snapshot }) => {
      if (snapshot === undefined || snapshot.index > index) return false;
      return found
        ? has(found.piece, snapshot)
        : snapshot.index === index && snapshot.term === term;
    });
    const before = snapshotOf?.snapshot ?? found?.piece.base;
    if (before === undefined) return needed;
    if (found !== undefined && before.index < index) {
      steps.unshift({ ...found, from: before.index + 1, until: index + 1 });
    }
    if (snapshotOf !== undefined) return { last, snapshotOf, steps };
    needed = before;
  }
  return { last, snapshotOf: undefined, steps };
}

/**
 * Where a shorter log can end. A lost record may have replaced the last entries of a piece, and
 * keeping those would hide the loss of the entries that took their places. But nobody replaces a
 * committed entry, and a leader never replaces its own.
 */
function earlierEnds(missing: LogPosition, sources: readonly Remains[]): LogPosition[] {
  const pieces = sources.flatMap((source) => source.pieces);
  const snapshots = sources.flatMap(({ snapshot }) => snapshot ?? []);
  const bases = pieces.flatMap(({ base, commit }) => (commit >= base.index ? base : []));
  const certain = [missing, ...snapshots, ...bases];
  const ends = pieces.flatMap((piece) => {
    const { base, commit, last } = piece;
    const isCertain = certain.some(({ index, term }) => term === last.term && index >= last.index);
    const index = isCertain ? last.index : Math.min(last.index, commit);
    return index < base.index ? [] : { index, term: piece.termAt(index) };
  });
  return [...snapshots, ...ends];
}

/** A deposed leader's log can end in a high term, and still lack an entry that was committed. */
function isOverruled(end: LogPosition, sources: readonly Remains[]): boolean {
  const holder = sources.flatMap(({ pieces }) => pieces).find((piece) => has(piece, end));
  return sources.some(({ commit: index, pieces }) => {
    const own = pieces.at(-1);
    if (index > end.index) return true;
    if (own === undefined || holder === undefined || index > own.last.index) return false;
    if (index < Math.max(own.base.index, holder.base.index)) return false;
    return own.termAt(index) !== holder.termAt(index);
  });
}

function has(piece: SoundPiece, { index, term }: LogPosition): boolean {
  return index >= piece.base.index && index <= piece.last.index && piece.termAt(index) === term;
}

function newestFirst(one: LogPosition, other: LogPosition): number {
  return other.term - one.term || other.index - one.index;
}

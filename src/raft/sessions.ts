// Sessions (thesis §6.3): which commands of a client were applied, and with what result, so that a
// command that is sent twice is applied once.
//
// All of this depends on the log alone: whoever applies entries calls these functions, in order,
// and no clock is read. So every member decides the same. A fence is an entry like any other: what
// it asks about was applied before it, or never will be. A command counts as applied as soon as
// `judgeCommand` says `apply`, before the state machine has answered, so its result can be lost,
// but never the fact that it was applied.
import { DELETIONS_PER_COPY } from '../lib/short-lived.ts';

/** The number of sequences above its floor that a session can have in the table. */
export const SESSION_WINDOW = 1024;

/**
 * A session whose numbers begin above this one wants its commands applied in their order. The table
 * treats it like any other, so earlier releases can apply its entries.
 */
export const ORDERED_FLOOR: number = 2 ** 48;

export interface Sessions {
  /** By the index of the entry that opened the session. */
  readonly open: Map<number, SessionRecord>;
  /** No session expires before this log time. */
  calmUntilMs: number;
}

export interface SessionRecord {
  readonly idleMs: number;
  /** The log time of the last entry that named the session. */
  lastTimeMs: number;
  /**
   * The client has the results up to here. None of them is kept, and no command up to here is
   * applied any more.
   */
  floor: number;
  /** By the `keyOfSequence` of each sequence above the floor. */
  kept: Map<number, Kept>;
}

/** A sequence that is decided: applied, or ruled out. */
export interface Kept {
  /** The index at which the command was applied; 0 when a fence has ruled it out. */
  readonly index: number;
  readonly term: number;
  readonly checksum: number;
  /**
   * The encoded result; undefined while the command is being applied, and when the result cannot be
   * encoded.
   */
  result: Uint8Array | undefined;
}

/** The position of an entry, and its time stamp. */
export interface LoggedAt {
  readonly index: number;
  readonly term: number;
  readonly timeMs: number;
}

/** Names one sequence of one session. The client has all results up to `floor`. */
export interface SequenceName {
  readonly session: number;
  readonly sequence: number;
  readonly floor: number;
}

export interface Opening {
  readonly index: number;
  readonly timeMs: number;
  readonly idleMs: number;
  readonly max: number;
}

/**
 * What a fence finds:
 *
 * - `repeat`: the command was applied, with this result.
 * - `closed`: it was not applied, and never will be.
 * - `stale`: its sequence is at or below the floor.
 * - `ahead`: its sequence is beyond the window.
 * - `expired`: the session has expired or was closed.
 */
export type FenceVerdict =
  | { readonly type: 'closed' | 'stale' | 'ahead' | 'expired' }
  | { readonly type: 'repeat'; readonly kept: Kept };

/**
 * What to do with a command. `apply`: apply it; it counts as applied from now on. `reused`: another
 * command had the same sequence.
 */
export type Verdict = FenceVerdict | { readonly type: 'apply' | 'reused' };

interface Refused {
  readonly type: 'stale' | 'ahead' | 'expired';
}

const APPLY: Verdict = Object.freeze({ type: 'apply' });
const CLOSED: FenceVerdict = Object.freeze({ type: 'closed' });
const REUSED: Verdict = Object.freeze({ type: 'reused' });
const EXPIRED: Refused = Object.freeze({ type: 'expired' });
const STALE: Refused = Object.freeze({ type: 'stale' });
const AHEAD: Refused = Object.freeze({ type: 'ahead' });

/**
 * The low 32 bits, which tell the sequences of one window apart. The sequences of an ordered
 * session are floats, and a `Map` takes several times as long to find those.
 */
export function keyOfSequence(sequence: number): number {
  return sequence | 0;
}

export function sequenceOfKey(key: number, floor: number): number {
  return floor + ((key - floor) | 0);
}

export function keptIn(record: SessionRecord | undefined, sequence: number): Kept | undefined {
  if (record === undefined || sequence <= record.floor) return undefined;
  return sequence > record.floor + SESSION_WINDOW
    ? undefined
    : record.kept.get(keyOfSequence(sequence));
}

export function createSessions(): Sessions {
  return { open: new Map(), calmUntilMs: Number.POSITIVE_INFINITY };
}

/**
 * Opens a session. Returns false when there are `max` sessions already. Only an entry that closes
 * one makes room.
 */
export function openSession(sessions: Sessions, { idleMs, index, max, timeMs }: Opening): boolean {
  if (timeMs > sessions.calmUntilMs) sweep(sessions, timeMs);
  if (sessions.open.size >= max) return false;
  sessions.open.set(index, { idleMs, lastTimeMs: timeMs, floor: 0, kept: new Map() });
  sessions.calmUntilMs = Math.min(sessions.calmUntilMs, timeMs + idleMs);
  return true;
}

/**
 * Decides what to do with a command, just before it would be applied. `checksum` is the
 * `fingerprint` of its bytes.
 */
export function judgeCommand(
  sessions: Sessions,
  name: SequenceName,
  checksum: number,
  { index, term, timeMs }: LoggedAt,
): Verdict {
  const found = find(sessions, name, timeMs);
  if ('type' in found) return found;
  const key = keyOfSequence(name.sequence);
  const kept = found.kept.get(key);
  if (kept === undefined) {
    found.kept.set(key, { index, term, checksum, result: undefined });
    return APPLY;
  }
  if (kept.index === 0) return CLOSED;
  return kept.checksum === checksum ? { type: 'repeat', kept } : REUSED;
}

/** Stores the result of a command that was applied. The table keeps these very bytes. */
export function recordResult(
  sessions: Sessions,
  { sequence, session }: Pick<SequenceName, 'session' | 'sequence'>,
  result: Uint8Array,
): void {
  const kept = keptIn(sessions.open.get(session), sequence);
  if (kept !== undefined) kept.result = result;
}

/** The result of a command that was applied, if the table still has it. It changes nothing. */
export function keptResult(
  sessions: Sessions,
  { sequence, session }: Pick<SequenceName, 'session' | 'sequence'>,
): { readonly index: number; readonly term: number; readonly result: Uint8Array } | undefined {
  const kept = keptIn(sessions.open.get(session), sequence);
  return kept?.result && { index: kept.index, term: kept.term, result: kept.result };
}

/** Decides a sequence: if its command has not been applied by now, it never will be. */
export function fenceSequence(
  sessions: Sessions,
  name: SequenceName,
  timeMs: number,
): FenceVerdict {
  const found = find(sessions, name, timeMs);
  if ('type' in found) return found;
  const key = keyOfSequence(name.sequence);
  const kept = found.kept.get(key);
  if (kept !== undefined && kept.index > 0) return { type: 'repeat', kept };
  found.kept.set(key, { index: 0, term: 0, checksum: 0, result: undefined });
  return CLOSED;
}

/** Does nothing when the session is gone already. */
export function closeSession(sessions: Sessions, session: number): void {
  sessions.open.delete(session);
}

/** Finds the session, and checks that the sequence is within its window. */
function find(sessions: Sessions, name: SequenceName, timeMs: number): SessionRecord | Refused {
  const { floor, sequence, session } = name;
  const record = sessions.open.get(session);
  if (record === undefined) return EXPIRED;
  if (isExpired(record, timeMs)) {
    sessions.open.delete(session);
    return EXPIRED;
  }
  record.lastTimeMs = Math.max(record.lastTimeMs, timeMs);
  raiseFloor(record, floor);
  if (sequence <= record.floor) return STALE;
  return sequence > record.floor + SESSION_WINDOW ? AHEAD : record;
}

function raiseFloor(record: SessionRecord, floor: number): void {
  const last = Math.min(floor, record.floor + SESSION_WINDOW);
  for (let sequence = record.floor + 1; sequence <= last; sequence++) {
    const key = keyOfSequence(sequence);
    record.kept.delete(key);
    if (key % DELETIONS_PER_COPY === 0) record.kept = new Map(record.kept);
  }
  record.floor = Math.max(record.floor, floor);
}

function isExpired({ idleMs, lastTimeMs }: SessionRecord, timeMs: number): boolean {
  return timeMs - lastTimeMs > idleMs;
}

function sweep(sessions: Sessions, timeMs: number): void {
  let calmUntilMs = Number.POSITIVE_INFINITY;
  for (const [id, record] of sessions.open) {
    if (isExpired(record, timeMs)) sessions.open.delete(id);
    else calmUntilMs = Math.min(calmUntilMs, record.lastTimeMs + record.idleMs);
  }
  sessions.calmUntilMs = calmUntilMs;
}

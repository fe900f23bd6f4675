// Decides what a node has to restore at its start, from its snapshot, its log, and a state machine
// that may have kept its state.
import type { LogPosition, StateMachine, StoredLog } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { messageOf } from '../../lib/error-helpers.ts';

export interface FoundAtStartup {
  /** Position of the latest snapshot, if there is one. */
  readonly snapshot: LogPosition | undefined;
  /** The last entry of that snapshot with an effect on the state machine, if it is known. */
  readonly lastEffect?: number | undefined;
  /** Exists if that snapshot is shallow: what the state machine had synced by then. */
  readonly synced?: LogPosition | undefined;
  readonly log: Pick<StoredLog, 'base' | 'last' | 'runs'>;
  /** What `lastApplied` of the state machine returns; undefined if it keeps no state. */
  readonly lastApplied: LogPosition | undefined;
}

export interface RestorePlan {
  /**
   * The parts of the snapshot to restore. `library`: only the sessions, not the state machine.
   * `from-leader`: the same, but the state machine lacks what only another member can give it.
   */
  readonly restore: 'nothing' | 'library' | 'all' | 'from-leader';
  /** The state machine has the effects of entries up to here, so it does not get them again. */
  readonly keptUpTo: number;
}

const REMEDY =
  "The machine's own data, which lastApplied() reports, belongs to another data directory. If " +
  'this data directory is new or recovered, move that data away and start with an empty machine, ' +
  'which is then filled from the cluster or the snapshot. Otherwise open the data directory that ' +
  'belongs to it';

/** Throws ERR_STORE_CORRUPT when snapshot, log and state machine contradict each other. */
export function planRestore(found: FoundAtStartup): RestorePlan {
  const { lastApplied, lastEffect, log, snapshot, synced } = found;
  const { base } = log;
  const from = snapshot?.index ?? 0;
  if (base.index > from) {
    const holds = snapshot === undefined ? 'there is no snapshot' : `the snapshot ends at ${from}`;
    throw corrupt(`the log begins after entry ${base.index}, but ${holds}`);
  }
  if (lastApplied !== undefined) checkKept(lastApplied, log, snapshot);
  const kept = lastApplied?.index ?? 0;
  if (snapshot === undefined) return { restore: 'nothing', keptUpTo: kept };
  if (synced !== undefined) return planShallow(lastApplied, synced, from);
  // An empty machine is always restored: a snapshot without commands may hold its first state.
  if (kept === 0 || kept < (lastEffect ?? from)) return { restore: 'all', keptUpTo: 0 };
  return { restore: 'library', keptUpTo: Math.max(kept, from) };
}

/**
 * Throws ERR_STORE_CORRUPT if the machine has data that an empty store cannot explain. The store is
 * not set up before this check, or the next start would ignore `bootstrap` and `join`.
 */
export function checkFitsEmptyStore(kept: LogPosition | undefined): void {
  // `bootstrap` writes entry 1, and `planRestore` compares that one.
  if (kept === undefined || kept.index <= 1) return;
  const says = `the state machine has applied entry ${kept.index} of term ${kept.term}`;
  throw corrupt(`${says}; the store is empty. ${REMEDY}`);
}

function planShallow(
  kept: LogPosition | undefined,
  synced: LogPosition,
  from: number,
): RestorePlan {
  // No entry may reach such a machine: its position would advance, and hide the gap at a restart.
  if (kept === undefined || kept.index < synced.index) {
    return { restore: 'from-leader', keptUpTo: Number.POSITIVE_INFINITY };
  }
  if (kept.index === synced.index && kept.term !== synced.term) {
    const says = `the state machine has applied entry ${kept.index} of term ${kept.term}`;
    throw corrupt(`${says}; the snapshot expects one of term ${synced.term} there. ${REMEDY}`);
  }
  return { restore: 'library', keptUpTo: Math.max(kept.index, from) };
}

/** Says what the state machine lacks, for the plan `from-leader`. */
export function describeGap({ lastApplied, synced }: FoundAtStartup): string {
  const index = lastApplied?.index ?? 0;
  const found = index === 0 ? 'is missing or empty' : `ends at entry ${index}`;
  const needed = `this member's snapshot relies on it up to entry ${synced?.index}`;
  return `the state machine's own data ${found}, but ${needed}`;
}

/** Asks the state machine what it has applied. Throws ERR_STATE_MACHINE. */
export async function readLastApplied(
  machine: Pick<StateMachine<never, unknown>, 'lastApplied'>,
): Promise<LogPosition | undefined> {
  try {
    if (machine.lastApplied === undefined) return undefined;
    return checkPosition(await machine.lastApplied());
  } catch (cause) {
    const message = `the state machine does not say what it has applied: ${messageOf(cause)}`;
    throw new CoxswainError('ERR_STATE_MACHINE', message, { cause, outcome: 'unknown' });
  }
}

/** Checks what `lastApplied()` has returned. */
export function checkPosition(given: unknown): LogPosition {
  const { index, term } = (given ?? {}) as Partial<LogPosition>;
  if (isCount(index) && isCount(term)) return { index, term };
  throw new TypeError(`lastApplied() gave ${String(index)}@${String(term)}, not { index, term }`);
}

function checkKept(
  kept: LogPosition,
  log: FoundAtStartup['log'],
  snapshot: LogPosition | undefined,
): void {
  const known = kept.index === snapshot?.index ? snapshot.term : termAt(log, kept.index);
  if (known === kept.term) return;
  const says = `the state machine has applied entry ${kept.index} of term ${kept.term}`;
  if (known !== undefined)
    throw corrupt(`${says}; the log has one of term ${known} there. ${REMEDY}`);
  // The log no longer reaches back so far, and the snapshot is newer: it will be restored.
  if (kept.index < Math.max(log.base.index, snapshot?.index ?? 0)) return;
  const end = Math.max(log.last.index, snapshot?.index ?? 0);
  throw corrupt(`${says}; the store ends at entry ${end}. ${REMEDY}`);
}

function termAt({ base, last, runs }: FoundAtStartup['log'], index: number): number | undefined {
  if (index < base.index || index > last.index) return undefined;
  return runs.findLast((run) => run.from <= index)?.term ?? base.term;
}

function corrupt(message: string): CoxswainError {
  return new CoxswainError('ERR_STORE_CORRUPT', message);
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

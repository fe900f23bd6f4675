// Puts the journals of a soak test together: every call with its outcome, every transaction on the
// keys, every event and every payment. It uses nothing from src.
import { type Ended, endedCalls } from '../processes/calls.ts';
import {
  type CallDetails,
  type JournalLine,
  type KeyVersion,
  linesOf,
  type MachineEvent,
  type Payment,
} from './journal.ts';

export interface EndedCall extends Ended<CallDetails> {
  /** The revisions, or the numbers of the events or payments, at which it was applied. */
  readonly appliedAt: readonly number[];
}

export interface History {
  readonly journal: readonly JournalLine[];
  readonly calls: readonly EndedCall[];
  /** The versions that each transaction has written, in the order of the revisions. */
  readonly writes: readonly (readonly KeyVersion[])[];
  /** In the order of their numbers. */
  readonly events: readonly MachineEvent[];
  readonly payments: readonly Payment[];
  /** The ids that were applied, and are in no journal. */
  readonly strayIds: readonly string[];
}

export function revisionOf(versions: readonly KeyVersion[]): number {
  return versions[0]?.revision ?? 0;
}

/** Where processes disagree, one of them counts. The judge then reports the others. */
export function readHistory(journal: readonly JournalLine[]): History {
  const watched = linesOf(journal, 'watched').map(({ versions }) => versions);
  const writes = distinct(watched, revisionOf);
  const read = linesOf(journal, 'events').flatMap(({ events }) => events);
  const events = distinct(read, ({ number }) => number);
  const ofKeys = writes.flatMap((versions) => {
    const ids = new Set(versions.map(({ value }) => value.id));
    return [...ids].map((id) => ({ id, at: revisionOf(versions) }));
  });
  const ofMachine = events.flatMap(({ id, kind, number }) =>
    kind === 'fire' || kind === 'delivered' ? [] : { id, at: number },
  );
  const statements = [...linesOf(journal, 'statement'), ...linesOf(journal, 'state')];
  const paid = statements.flatMap(({ ledger }) => ledger.payments);
  const payments = distinct(paid, ({ number }) => number);
  const ofLedger = payments.map(({ id, number }) => ({ id, at: number }));
  const applied = Map.groupBy([...ofKeys, ...ofMachine, ...ofLedger], ({ id }) => id);
  const calls = endedCalls<CallDetails>(journal).map((call) => {
    const appliedAt = applied.get(call.id)?.map(({ at }) => at) ?? [];
    applied.delete(call.id);
    return { ...call, appliedAt };
  });
  return { journal, calls, writes, events, payments, strayIds: [...applied.keys()] };
}

/** The keys after the transaction at `revision`. */
export function keysAt({ writes }: History, revision: number): ReadonlyMap<string, KeyVersion> {
  const earlier = writes.flat().filter((version) => version.revision <= revision);
  return byKey(earlier);
}

export function byKey(versions: readonly KeyVersion[]): ReadonlyMap<string, KeyVersion> {
  return new Map(versions.map((version) => [version.key, version]));
}

function distinct<T>(items: readonly T[], positionOf: (item: T) => number): readonly T[] {
  const byPosition = new Map(items.map((item) => [positionOf(item), item]));
  return [...byPosition.values()].sort((a, b) => positionOf(a) - positionOf(b));
}

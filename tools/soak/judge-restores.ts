// Compares each restored cluster of a soak test with the history. It uses nothing from src.
import { isDeepStrictEqual } from 'node:util';
import { byKey, type EndedCall, type History, keysAt } from './history.ts';
import { type CallKind, type LineOf, linesOf } from './journal.ts';

/** The time of day in the log may be off by 100 ms. */
const TIME_TOLERANCE_MS = 500;

export function* judgeRestores(history: History): Generator<string> {
  for (const restored of linesOf(history.journal, 'restored')) {
    for (const finding of judgeRestore(history, restored)) yield `${restored.process}: ${finding}`;
  }
}

function* judgeRestore(history: History, restored: LineOf<'restored'>): Generator<string> {
  const { events, keys, ledger, point } = restored;
  const revision = Math.max(0, ...keys.map((version) => version.revision));
  if (!isDeepStrictEqual(byKey(keys), keysAt(history, revision))) {
    yield `the restored keys are not those of revision ${revision}`;
  }
  // The timers that were pending go on to fire in the new cluster.
  const number = events.findLast(({ kind }) => kind !== 'fire')?.number ?? 0;
  const own = events.filter((event) => event.number <= number);
  const original = history.events.filter((event) => event.number <= number);
  if (!isDeepStrictEqual(own, original.slice(-own.length))) {
    yield `the restored machine is not that of event ${number}`;
  }
  const { backupMs, lastEvent = 0, until, untilMs } = point;
  if (until !== undefined) {
    const last = history.events.findLast(
      (event) => event.kind !== 'fire' && (event.index < until || event.number <= lastEvent),
    );
    const wanted = last?.number ?? 0;
    if (number !== wanted) yield `the restore ends at event ${number}, and not at ${wanted}`;
  }
  const lastOf = (kind: CallKind) => {
    if (kind === 'payment' || kind === 'burst') return ledger.count;
    return /^(command|send|.*-timer)$/.test(kind) ? number : revision;
  };
  const isKept = ({ appliedAt, kind }: EndedCall) => appliedAt.some((at) => at <= lastOf(kind));
  const kept = history.calls.filter(isKept);
  // Keys and machines return to one moment, which is after the start of every call that is kept.
  const newestMs = kept.reduce((newest, { atMs }) => Math.max(newest, atMs), 0);
  const targetMs = backupMs ?? (untilMs ?? 0) - TIME_TOLERANCE_MS;
  for (const call of history.calls) {
    if (call.outcome !== 'confirmed' || isKept(call)) continue;
    if (call.endedMs < targetMs) yield `the restore lacks ${call.id}, confirmed before its target`;
    else if (call.endedMs < newestMs) yield `the restore lacks ${call.id}, but has a later call`;
  }
  for (const { atMs, id } of untilMs === undefined ? [] : kept) {
    if (atMs > (untilMs as number) + TIME_TOLERANCE_MS) {
      yield `the restore has ${id}, called after its target`;
    }
  }
}

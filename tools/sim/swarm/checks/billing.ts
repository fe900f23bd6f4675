// The promises about idempotency keys, timers for dates, and chosen or cancelled message IDs.
import { RECORD_TTL_MS } from '../application/billing.ts';
import type { Bill } from '../application/bills.ts';
import type { History } from '../history.ts';
import { type Finding, seconds } from './check.ts';
import { isRolledBack, mayBeLost } from './excuses.ts';

const LATE_MS = 5000;

export function* keyRunsOnce({ billing }: History): Iterable<Finding> {
  const latest = new Map<string, Bill>();
  for (const bill of billing.final?.bills ?? []) {
    const gapMs = bill.timeMs - (latest.get(bill.key)?.timeMs ?? Number.NEGATIVE_INFINITY);
    latest.set(bill.key, bill);
    if (gapMs < RECORD_TTL_MS) yield ['twice', `${bill.key} has run again after ${seconds(gapMs)}`];
  }
}

export function* repeatGetsResult(history: History): Iterable<Finding> {
  const { answers, final } = history.billing;
  for (const { answer, cents, endMs, key, startMs } of final === undefined ? [] : answers) {
    const text = `${key} gets ${answer} at ${seconds(endMs)}`;
    const runs = final?.bills.filter((bill) => bill.key === key) ?? [];
    // The call that has made the record may be the one that is lost.
    const firstMs = answers.find((each) => each.key === key)?.startMs ?? startMs;
    if (mayBeLost(history, { startMs: firstMs, endMs })) continue;
    if (answer === 'ERR_INVALID_INPUT') {
      if (runs.every((bill) => bill.cents === cents)) yield ['refused', text];
    } else if (answer === 'ERR_RESULT_LOST') {
      if (!history.hasEvent('purge')) yield ['lost without a purge', text];
    } else {
      const bill = runs.find(({ id }) => id === answer);
      if (bill?.cents !== cents) yield ['of another call', text];
      const isPurged = history.purges.some(
        (purge) => bill && bill.trueMs < purge.startMs && purge.endMs < startMs,
      );
      const since = { startMs: bill?.trueMs ?? startMs, endMs };
      if (isPurged && !isRolledBack(history, since)) yield ['after a purge', text];
    }
  }
}

export function* datesAreKept({ billing: { final } }: History): Iterable<Finding> {
  for (const { closedMs, dateMs, id } of final?.bills ?? []) {
    const [firedMs, againMs] = closedMs;
    if (againMs !== undefined) yield ['twice', `the timer of ${id} has fired twice`];
    if (firedMs !== undefined && firedMs < dateMs) {
      yield ['early', `the timer of ${id} has fired ${dateMs - firedMs} ms before its date`];
    }
    if (firedMs === undefined && dateMs + LATE_MS < (final?.wallMs ?? 0)) {
      yield ['never', `the timer of ${id} has not fired`];
    }
  }
}

export function* messagesFollowCommands({ billing }: History): Iterable<Finding> {
  for (const id of billing.wrongIds) yield ['another ID', `a handler has got the ID ${id}`];
  for (const { doneCount, id, isCancelled } of billing.final?.bills ?? []) {
    if (doneCount === (isCancelled ? 0 : 1)) continue;
    yield [isCancelled ? 'cancelled' : 'not once', `done has run ${doneCount} times for ${id}`];
  }
}

// Prints what a soak test has done, and how its resources have developed.
import { printCalls } from '../processes/calls.ts';
import { formatAmount, type Growth, LEAST_MINUTES, MAY_RISE } from './growth.ts';
import type { History } from './history.ts';
import { linesOf } from './journal.ts';
import { fencedAfterPause } from './judge.ts';

export function printCounts(history: History): void {
  const { calls, events, journal } = history;
  printCalls(calls, (own) => ({ applied: own.flatMap(({ appliedAt }) => appliedAt).length }));
  const faults = Map.groupBy(linesOf(journal, 'fault'), ({ action }) => action);
  const struck = [...faults].map(([action, { length }]) => `${length} ${action}`);
  const fired = events.filter(({ kind }) => kind === 'fire').length;
  const cancelled = events.filter((event) => event.cancelled !== undefined).length;
  const [grants, fenced] = [linesOf(journal, 'grant').length, fencedAfterPause(history).length];
  console.log(`Faults: ${struck.join(', ') || 'none'}.`);
  console.log(`Timers: ${fired} fired, ${cancelled} cancelled.`);
  console.log(`Lock: ${grants} grants, ${fenced} writes of paused holders fenced.`);
  const thrown = calls.filter(({ outcome, throws }) => throws && outcome === 'not-applied').length;
  console.log(`Ledger: ${history.payments.length} payments, ${thrown} refused.`);
  const points = linesOf(journal, 'restored').map(({ point }) => point);
  const [backups, indexes, times] = (['backupMs', 'until', 'untilMs'] as const).map(
    (field) => points.filter((point) => point[field] !== undefined).length,
  );
  console.log(`Restores: ${backups} of a backup, ${indexes} to an index, ${times} to a time.`);
}

export function printGrowth(growth: Growth | undefined): void {
  if (growth === undefined) {
    console.log(`The run is too short to judge growth, which takes ${LEAST_MINUTES} minutes.`);
    return;
  }
  const minutes = growth.bounds.map((bound) => bound.toFixed(0));
  const rows = growth.trends.map(({ floors, measure, of }) => {
    const cells = floors.map((floor, at) => [
      `minutes ${minutes[at]} to ${minutes[at + 1]}`,
      formatAmount(measure, floor),
    ]);
    const allowed = formatAmount(measure, MAY_RISE[measure]);
    return [`${of} ${measure}`, { ...Object.fromEntries(cells), 'may rise by': allowed }];
  });
  console.log('The floor (lower quartile) of each measure, after the warm-up:');
  console.table(Object.fromEntries(rows));
}

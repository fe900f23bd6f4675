// The promises about scrubbing, restores, the history of rows, and salvage.
import { isDeepStrictEqual } from 'node:util';
import type { Order } from '../application/shop.ts';
import type { Failure, History, Restore } from '../history.ts';
import { hasFeature } from '../plans/plan.ts';
import { type Finding, gistOf, seconds } from './check.ts';
import { idsIn, lostCalls } from './data.ts';

/** limits.md: damage to the last second before a crash looks like an unfinished write. */
const LAST_WRITES_MS = 2000;

export function* scrubRepairs({ scrubs }: History): Iterable<Finding> {
  for (const { damage, problems } of scrubs) {
    if (problems[0] !== undefined) yield [gistOf(problems[0]), `after ${damage}: ${problems[0]}`];
  }
}

export function* restoreIsExact(history: History): Iterable<Finding> {
  const { finalState, restores } = history;
  if (finalState === undefined) return;
  for (const { orderCount, result, source } of restores) {
    if ('code' in result) {
      if (!mayRefuse(history, source, result)) yield [`${source}, ${result.code}`, result.message];
      continue;
    }
    const expected = finalState.shop.orders.slice(0, orderCount);
    const isExact =
      orderCount === undefined
        ? isDeepStrictEqual(result, finalState)
        : isDeepStrictEqual(result.shop.orders.map(asPlaced), expected.map(asPlaced));
    if (isExact) continue;
    const known = idsIn(finalState);
    const foreign = [...idsIn(result)].filter((id) => !known.has(id));
    const keys = `${result.keys.length} of ${finalState.keys.length} keys`;
    const orders = `${result.shop.orders.length} of ${expected.length} orders`;
    if (foreign.length > 0) yield [`${source}, another history`, `only the restore has ${foreign}`];
    else yield [`${source}, another state`, `the restore has ${keys}, and ${orders}`];
  }
}

/** The errors with which a restore may be refused. */
function mayRefuse({ rollbacks }: History, source: Restore['source'], { code }: Failure): boolean {
  if (code === 'ERR_STORE_CORRUPT') return source === 'damaged backups' || rollbacks.length > 0;
  // A damaged backup may have been the one that closed a gap.
  if (code === 'ERR_COMPACTED') return source === 'damaged backups';
  return code === 'ERR_WRONG_CLUSTER' && rollbacks.length > 0;
}

/** state-machines.md: `context.index` increases, and can serve as an ID. */
export function* indexIsUnique({ finalState, restores }: History): Iterable<Finding> {
  let highest = 0;
  for (const { id, index } of finalState?.shop.orders ?? []) {
    if (index <= highest) yield ['in one cluster', `${id} has the index ${index} after ${highest}`];
    highest = index;
  }
  for (const { nextIndex } of restores) {
    if (nextIndex === undefined || nextIndex > highest) continue;
    yield ['after a restore', `a new order has the index ${nextIndex} after ${highest}`];
  }
}

export function* historyIsExact(history: History): Iterable<Finding> {
  const { archivedOrders: listed, archivedPoint: point, finalState, plan, samples } = history;
  if (listed === undefined || finalState === undefined) return;
  if ('code' in listed) {
    const isExcused =
      listed.code === 'ERR_COMPACTED' ? mayHaveGap(history) : mayRefuse(history, 'index', listed);
    if (!isExcused) yield [listed.code, listed.message];
    return;
  }
  const { orders } = finalState.shop;
  const omitted = orders.length - listed.length;
  const wrong = listed.find(({ counts, id }, at) => {
    const before = omitted + at;
    return id !== orders[before]?.id || !isDeepStrictEqual(counts, [before, before + 1]);
  });
  if (wrong !== undefined) yield ['a wrong record', JSON.stringify(wrong)];
  if (point !== undefined) {
    const laterOrders = listed.filter(({ index }) => index >= point.index);
    const expected = { index: point.index, laterOrders, firstLeftOut: point.index };
    if (!isDeepStrictEqual(point, expected)) yield ['a wrong cut', JSON.stringify(point)];
  }
  // The history begins at the oldest backup, which is from before the storm unless it has expired.
  const isLate = (orders[omitted - 1]?.atMs ?? 0) > (samples[0]?.atMs ?? 0);
  if (isLate && hasFeature(plan, 'long-retention') && !mayHaveGap(history)) {
    yield ['incomplete', `the history lacks the first ${omitted} orders`];
  }
}

/** The files of the members replace each other, so each member needs a gap. */
function mayHaveGap(history: History): boolean {
  const { samples, warnings } = history;
  if (history.hasEvent('store-emptied', 'toggle-archive', 'roll-back-disks')) return true;
  if (history.hasEvent('remove-member', 'replace-member')) return true;
  const hasLost = (id: string) =>
    samples.some(({ members }) => members.some((each) => each.id === id && each.hasLostData));
  // A member that was always well has received no snapshot, and keeps its log for the archive.
  const hasGap = (id: string) =>
    (samples.some(({ well }) => !well.includes(id)) || history.hasEvent('flip-running', 'purge')) &&
    warnings.some(({ host, message }) => host === id && message.includes('the archive lacks'));
  const ids = samples[0]?.members.map(({ id }) => id) ?? [];
  // The files of a lost data directory can outlast the log files that follow them.
  if (!hasFeature(history.plan, 'long-retention') && ids.some(hasLost)) return true;
  return ids.every((id) => hasLost(id) || hasGap(id));
}

/** With all data directories, `recover` has everything, or refuses because of damage. */
export function* salvageIsComplete(history: History): Iterable<Finding> {
  for (const { atMs, hasSoundMajority, result } of history.salvages) {
    const when = `the disks from ${seconds(atMs)}`;
    if (!('code' in result)) {
      const lost = lostCalls(history, result, atMs - LAST_WRITES_MS);
      if (lost.length > 0) yield ['lost', `${when} give no ${lost.map(({ id }) => id)}`];
    } else if (result.code !== 'ERR_STORE_CORRUPT') {
      yield [result.code, `${when}: ${result.message}`];
    } else if (hasSoundMajority) {
      yield ['a sound majority is refused', `${when}: ${result.message}`];
    }
  }
}

/** Timers and messages go on in a restored cluster. */
function asPlaced(order: Order): Order {
  return { ...order, firedAtMs: [], doneCount: 0 };
}

// Applies a batch of entries in order. Commands that follow each other for a part that takes
// batches go to it together, and all others go to `apply`.
import type { Committed } from '../../../contracts/index.ts';
import { andThen, type Eventually, isThenable } from '../../../host/index.ts';
import type { BatchingPart } from './cluster-part.ts';
import type { ClusterCommand, CustomCall } from './commands.ts';

type Entry = Committed<ClusterCommand>;

export interface BatchTarget {
  readonly batchingOf: (command: ClusterCommand) => BatchingPart | undefined;
  readonly apply: (entry: Entry) => unknown;
}

export function applyBatch(
  target: BatchTarget,
  entries: readonly Entry[],
  results: unknown[] = [],
): Eventually<readonly unknown[]> {
  const add = (some: readonly unknown[]) => {
    for (const result of some) results.push(result);
    return results;
  };
  while (results.length < entries.length) {
    const next = applyNext(target, entries, results.length);
    if (isThenable(next)) return next.then((some) => applyBatch(target, entries, add(some)));
    add(next);
  }
  return results;
}

function applyNext(
  { apply, batchingOf }: BatchTarget,
  entries: readonly Entry[],
  from: number,
): Eventually<readonly unknown[]> {
  const first = entries[from] as Entry;
  const batching = batchingOf(first.command);
  if (batching === undefined) return andThen(apply(first), (result) => [result]);
  let until = from + 1;
  while (until < entries.length && batchingOf((entries[until] as Entry).command) === batching)
    until++;
  return batching.apply(entries.slice(from, until) as Committed<CustomCall>[]);
}

// Finds the next transaction that changes one of some namespaces. Without this index, a hub would
// read the orders of every shop once for each of its devices.
import type { SiteLog } from '../../../versions/index.ts';

/** One call adds at most this many revisions, so that a long log does not block the member. */
const MAX_REVISIONS = 10_000;

export class ChangeIndex {
  readonly #log: SiteLog;
  /** For each namespace, the revision before each transaction that changes it, ascending. */
  readonly #starts = new Map<string, number[]>();
  /** The index covers the transactions between these two revisions. */
  #first = 0;
  #last = -1;

  constructor(log: SiteLog) {
    this.#log = log;
  }

  /** The revision up to which a reader can skip. `revision` must end a transaction. */
  skip(revision: number, namespaces: readonly string[]): number {
    if (revision >= this.#last) return revision;
    let next = this.#last;
    for (const namespace of namespaces) {
      const starts = this.#starts.get(namespace) ?? [];
      next = Math.min(next, starts[countBelow(starts, revision)] ?? next);
    }
    return next;
  }

  catchUp(): void {
    const log = this.#log;
    const { floor, revision } = log;
    if (this.#last < floor || this.#last > revision || this.#first > floor) {
      this.#starts.clear();
      [this.#first, this.#last] = [floor, floor];
    }
    if (floor - this.#first > MAX_REVISIONS) this.#dropBefore(floor);
    for (const end = Math.min(revision, this.#last + MAX_REVISIONS); this.#last < end;) {
      const next = log.after(this.#last);
      if (next === undefined) return;
      for (const { namespace } of next.versions) {
        const starts = this.#starts.get(namespace);
        if (starts === undefined) this.#starts.set(namespace, [this.#last]);
        else if (starts.at(-1) !== this.#last) starts.push(this.#last);
      }
      this.#last = next.revision;
    }
  }

  #dropBefore(floor: number): void {
    this.#first = floor;
    for (const [namespace, starts] of this.#starts) {
      starts.splice(0, countBelow(starts, floor));
      if (starts.length === 0) this.#starts.delete(namespace);
    }
  }
}

function countBelow(sorted: readonly number[], limit: number): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] as number) < limit) low = middle + 1;
    else high = middle;
  }
  return low;
}

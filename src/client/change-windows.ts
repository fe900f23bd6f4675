// The changes that the client has received for each watched name. A window has every change of its
// name within a range of revisions, and keeps only the last batch that arrived. Watchers that keep
// up share a window. One that falls behind gets its own, which is filled from the member's log.
import type { Ended, Transaction, Wake, WatchedNames } from '../kv/index.ts';

/** Watchers learn of their progress after this many revisions, as they do on a member. */
const PROGRESS_REVISIONS = 10_000;

export class ChangeWindow {
  readonly watched: WatchedNames;
  /** The watchers that wait, with their positions. No change in the window is after those. */
  readonly waiters: Map<Wake, number> = new Map();
  /** The window has the changes after `from`, up to `to`. */
  from: number;
  to: number;
  /** Is cleared by each sweep, which drops the windows that nobody has used since the last one. */
  isUsed = true;
  #changes: readonly Transaction[] = [];

  constructor(watched: WatchedNames, after: number) {
    this.watched = watched;
    this.from = after;
    this.to = after;
  }

  changeAfter(revision: number): Transaction | undefined {
    let low = 0;
    let high = this.#changes.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#changes[middle] as Transaction).revision > revision) high = middle;
      else low = middle + 1;
    }
    return this.#changes[low];
  }

  /** Adds all changes after `to`, up to `revision`. */
  extend(revision: number, changes: readonly Transaction[]): void {
    if (changes.length > 0) {
      this.from = this.#changes.at(-1)?.revision ?? this.from;
      this.#changes = changes;
    }
    this.to = revision;
    for (const [wake, position] of [...this.waiters]) {
      if (changes.length === 0 && revision - position < PROGRESS_REVISIONS) continue;
      this.waiters.delete(wake);
      wake(changes.length === 0 ? revision : position);
    }
  }

  end(ended: Ended): void {
    const wakes = [...this.waiters.keys()];
    this.waiters.clear();
    for (const wake of wakes) wake(0, ended);
  }
}

export class ChangeWindows {
  readonly #byName = new Map<string, ChangeWindow[]>();

  all(): readonly ChangeWindow[] {
    return [...this.#byName.values()].flat();
  }

  /** Of the windows that include this position, returns the one that reaches furthest. */
  find(watched: WatchedNames, position: number): ChangeWindow | undefined {
    let best: ChangeWindow | undefined;
    for (const window of this.#byName.get(idOf(watched)) ?? []) {
      if (window.from > position || position > window.to) continue;
      if (best === undefined || window.to > best.to) best = window;
    }
    if (best !== undefined) best.isUsed = true;
    return best;
  }

  add({ isPrefix, name }: WatchedNames, position: number): ChangeWindow {
    const window = new ChangeWindow({ name, isPrefix }, position);
    const id = idOf(window.watched);
    this.#byName.set(id, [...(this.#byName.get(id) ?? []), window]);
    return window;
  }

  remove(window: ChangeWindow): void {
    const id = idOf(window.watched);
    const others = this.#byName.get(id)?.filter((each) => each !== window) ?? [];
    if (others.length === 0) this.#byName.delete(id);
    else this.#byName.set(id, others);
  }

  sweep(): void {
    for (const window of this.all()) {
      if (!window.isUsed && window.waiters.size === 0) this.remove(window);
      window.isUsed = false;
    }
  }
}

export function idOf({ isPrefix, name }: WatchedNames): string {
  return (isPrefix ? '*' : '=') + name;
}

// Deletions that the change log no longer holds. They stay until no other site needs them: a site
// that has not heard of a deletion would bring the key back.
import { includes, type Vector, type Version } from '../../versions/index.ts';
import type { History } from './history.ts';

/** Deletions of so many revisions are searched together. */
const GROUP_REVISIONS = 1024;

/** The last `forget` command. */
export interface Forgotten {
  readonly revision: number;
  readonly known: Vector;
}

export class Tombstones {
  /** A deletion that is covered by this goes as soon as it leaves the change log. */
  forgotten: Forgotten = { revision: 0, known: {} };
  /** By their revision, so that later ones need not be searched. */
  readonly #groups = new Map<number, Set<History>>();

  hold(history: History): void {
    const number = groupOf(history);
    const group = this.#groups.get(number) ?? new Set();
    this.#groups.set(number, group.add(history));
  }

  /** Must be called before the key is written again, or removed. */
  release(history: History): void {
    const number = groupOf(history);
    const group = this.#groups.get(number);
    group?.delete(history);
    if (group?.size === 0) this.#groups.delete(number);
  }

  /** The revision of the newest one that is not among the newest `count`. 0 if all of them are. */
  lastBeyond(count: number): number {
    let left = count;
    for (const [, group] of [...this.#groups].sort(([a], [b]) => b - a)) {
      if (group.size > left) {
        return Array.from(group, ({ revision }) => revision).sort((a, b) => b - a)[left] ?? 0;
      }
      left -= group.size;
    }
    return 0;
  }

  isForgotten({ revision, stamp }: Version): boolean {
    const { known, revision: last } = this.forgotten;
    return revision <= last && includes(known, stamp.ctx);
  }

  /**
   * Those that the last `forget` command covers, in groups. The order of the groups is the same on
   * every member; that of the deletions in them is not.
   */
  *due(): Generator<readonly History[], void, undefined> {
    const last = Math.floor(this.forgotten.revision / GROUP_REVISIONS);
    const numbers = [...this.#groups.keys()].filter((number) => number <= last);
    for (const number of numbers.sort((a, b) => a - b)) {
      yield [...(this.#groups.get(number) ?? [])].filter(({ latest }) => {
        return latest !== undefined && this.isForgotten(latest);
      });
    }
  }
}

function groupOf({ latest }: History): number {
  return Math.floor((latest?.revision ?? 0) / GROUP_REVISIONS);
}

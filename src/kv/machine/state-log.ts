// Shows other sites the state of a KvMachine: its transactions, its keys, and its epochs.
import type { ClosedEpoch, SiteId, SiteLog, Version } from '../../versions/index.ts';
import type { Transaction } from '../state/change-log.ts';
import { type KvState, nameOf } from '../state/kv-state.ts';

export class StateLog implements SiteLog {
  /** A restored machine has another state, so it is asked for each time. */
  readonly #present: () => KvState;

  constructor(present: () => KvState) {
    this.#present = present;
  }

  get site(): SiteId {
    return this.#present().settings.site;
  }

  get cluster(): string | undefined {
    return this.#present().epochs.cluster;
  }

  get closed(): readonly ClosedEpoch[] {
    return this.#present().epochs.closed;
  }

  get revision(): number {
    return this.#present().revision;
  }

  get floor(): number {
    return this.#present().log.floor;
  }

  markAt(revision: number): number | undefined {
    return this.#present().log.marks?.at(revision);
  }

  after(revision: number): Transaction | undefined {
    return this.#present().log.after(revision);
  }

  latest(namespace: string, key: string, revision?: number): Version | undefined {
    const history = this.#present().histories.get(nameOf({ namespace, key }));
    return revision === undefined ? history?.latest : history?.at(revision);
  }

  *behind(namespace: string, key: string): Generator<Version, void, undefined> {
    const beginning = `${namespace}/`;
    for (const { first, keys, values } of this.#present().histories.runsFrom(
      `${beginning}${key}\0`,
    )) {
      // The keys are sorted, so mostly it is enough to look at the last one.
      const areInside = keys.at(-1)?.startsWith(beginning) === true;
      for (let place = first; place < keys.length; place++) {
        if (!areInside && keys[place]?.startsWith(beginning) !== true) return;
        const latest = values[place]?.latest;
        if (latest !== undefined) yield latest;
      }
    }
  }
}

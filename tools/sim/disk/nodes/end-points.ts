// Ends the process of a member at each of its disk calls in turn, while it writes to its folder.
// The next process continues, and also ends at some call. What was confirmed must survive.
import { SimulatedDisk } from '../../../../src/testkit/disk/index.ts';
import { ManualClock } from '../../../../src/testkit/manual-clock.ts';
import { Random } from '../../../../src/testkit/simulator/index.ts';
import { openStorage, type StorageName, storageOf } from './stored-on.ts';
import { Confirmed } from './watched-storage.ts';

const ROUNDS = 2;
const SNAPSHOT = new Uint8Array(2000).fill(7);

/** At which of its calls a process ends, and whether before or after the call. */
interface End {
  readonly call: number;
  readonly when: 'begin' | 'end';
  readonly cutsPower: boolean;
}

export interface EndPoints {
  /** The number of pairs of crashes that were tried. */
  readonly tried: number;
  /** What was wrong after the first pair that failed. */
  readonly fault: string | undefined;
}

/** `seed` decides where the second processes end, what power cuts leave, and the storage. */
export async function tryEndPoints(seed: number): Promise<EndPoints> {
  const storage = storageOf(seed);
  const calls = await new Folder(seed, storage).live();
  const draw = new Random(seed, 'second ends');
  let tried = 0;
  for (let call = 1; call <= calls; call++) {
    for (const when of ['begin', 'end'] as const) {
      for (const cutsPower of [false, true]) {
        const first = { call, when, cutsPower };
        const second = { ...first, call: draw.integer(1, calls), cutsPower: true };
        const folder = new Folder(seed * 1e6 + ++tried, storage);
        for (const end of [first, second, undefined]) await folder.live(end);
        if (folder.fault === undefined) continue;
        const ends = `${JSON.stringify(first)} and ${JSON.stringify(second)}`;
        return { tried, fault: `after ${ends}: ${folder.fault}` };
      }
    }
  }
  return { tried, fault: undefined };
}

class Folder {
  fault: string | undefined;
  readonly #confirmed = new Confirmed(
    (message) => this.#fail(message),
    () => false,
  );
  readonly #disk: SimulatedDisk;
  readonly #storage: StorageName;
  #end: End | undefined;
  #calls = 0;
  #ended: () => void = () => undefined;

  constructor(seed: number, storage: StorageName) {
    this.#storage = storage;
    const hook = (_call: unknown, when: End['when']) => this.#passed(when);
    this.#disk = new SimulatedDisk({ clock: new ManualClock(), seed, hook });
  }

  /** Runs one process up to `end`, or until it has finished. Returns the number of its calls. */
  async live(end?: End): Promise<number> {
    this.#end = end;
    this.#calls = 0;
    const ended = new Promise<void>((resolve) => {
      this.#ended = resolve;
    });
    const work = this.#work().catch((error: unknown) => this.#fail(String(error)));
    await Promise.race([work, ended]);
    return this.#calls;
  }

  #fail(message: string): void {
    this.fault ??= message;
  }

  #passed(when: End['when']): undefined {
    if (when === 'begin') this.#calls++;
    if (this.#calls !== this.#end?.call || when !== this.#end.when) return;
    if (this.#end.cutsPower) this.#disk.cutPower();
    else this.#disk.kill();
    this.#ended();
  }

  /**
   * Works as a node does: a first write that changes nothing, followed by votes, entries and
   * snapshots.
   */
  async #work(): Promise<void> {
    const opened = await openStorage(this.#storage, this.#disk);
    const { close, log, snapshots } = this.#confirmed.watch(opened);
    const { base, hardState, last } = await log.load();
    let { index, term } = last;
    const latest = await snapshots.latest();
    if (base.index > (latest?.index ?? 0)) this.#fail('the log begins after the latest snapshot');
    const entry = () => {
      const body = Uint8Array.of(++index, term);
      return { index, term, timeMs: 1000 * term, kind: 'command', body } as const;
    };
    await log.write({ meta: Uint8Array.of(index), hardState });
    term = hardState.term;
    for (let round = 0; round < ROUNDS; round++) {
      const vote = { term: ++term, votedFor: 'a', commit: hardState.commit };
      await log.write({ hardState: vote });
      await log.write({ hardState: vote, entries: [entry(), entry(), entry()] });
      const truncateFrom = index--;
      await log.write({ hardState: vote, truncateFrom, entries: [entry()] });
      const info = { id: `at-${index}-${term}`, index, term, header: Uint8Array.of(1) };
      await snapshots.save(info, inOne(SNAPSHOT), new AbortController().signal);
      await log.write({ hardState: vote, compactTo: index - 1 });
      await snapshots.prune([info.id]);
    }
    await close();
  }
}

async function* inOne(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}

// The sketches of the keys of this site. They exist from the first comparison on, whoever asks for
// it, and then follow the writes.
import type { Clock } from '../../../contracts/index.ts';
import { RatelessSketch } from '../../../reconcile/index.ts';
import type { SiteLog } from '../../../versions/index.ts';
import { commonPlan, idOfPlan, SketchedKeys, type SketchPlan } from '../../stream/index.ts';

/** How many versions are looked at in one go: this takes a few milliseconds. */
const SLICE = 2000;
/** The pause after that. So a first walk through all keys leaves time for everything else. */
const PAUSE_MS = 5;
/** Writes are followed once there are so many. */
const LAG = 1000;
/** Sketches that nobody has asked for in so long are given up. */
const UNUSED_MS = 3_600_000;
const SIZE = 4096;

/** A sketch, and the id of the plan that it was made by. The plan may change at any time. */
export interface TakenSketch {
  readonly sketch: RatelessSketch;
  readonly planId: number;
}

type Pause = (ms: number, signal: AbortSignal) => Promise<void>;

export class Sketches {
  readonly #log: SiteLog;
  readonly #clock: Clock;
  readonly #random: () => number;
  readonly #pause: Pause;
  readonly #keys = new Map<string, SketchedKeys>();
  #plan: SketchPlan | undefined;
  #planId = 0;
  #usedMs = 0;

  constructor(log: SiteLog, clock: Clock, random: () => number, pause: Pause) {
    this.#log = log;
    this.#clock = clock;
    this.#random = random;
    this.#pause = pause;
  }

  get plan(): SketchPlan {
    return this.#plan ?? this.#adopt({ seed: this.#seed(), size: SIZE });
  }

  /** See `idOfPlan`. */
  get planId(): number {
    return this.plan && this.#planId;
  }

  /** Takes over another plan if both sites would choose that one. Then all sketches begin again. */
  agreeOn(plan: SketchPlan): void {
    const common = commonPlan(this.plan, plan);
    if (common !== this.plan) this.#adopt(common);
  }

  /** Makes the sketches large enough for so many cells. */
  makeRoom(cells: number): void {
    const { seed, size } = this.plan;
    let next = size;
    while (next < cells) next *= 2;
    if (next > size) this.#adopt({ seed, size: next });
  }

  /**
   * The sketch of all keys in these namespaces, as they are when the promise resolves. Undefined if
   * that takes longer than `maxMs`, which only the first time does. Call it again then. Rejects
   * when `signal` is aborted.
   */
  take(
    namespaces: readonly string[],
    maxMs: number,
    signal: AbortSignal,
  ): Promise<TakenSketch | undefined> {
    return this.#whenCurrent(namespaces, maxMs, signal, (keys) => {
      const [first = new RatelessSketch(this.plan), ...others] = keys.map((each) => each.sketch);
      return { sketch: RatelessSketch.union(first, ...others), planId: this.planId };
    });
  }

  /** Like `take`, but copies no sketch. After it has returned true, `nameOf` knows all keys. */
  catchUp(
    namespaces: readonly string[],
    maxMs: number,
    signal: AbortSignal,
  ): Promise<true | undefined> {
    return this.#whenCurrent(namespaces, maxMs, signal, () => true);
  }

  async #whenCurrent<T>(
    namespaces: readonly string[],
    maxMs: number,
    signal: AbortSignal,
    read: (keys: readonly SketchedKeys[]) => T,
  ): Promise<T | undefined> {
    const untilMs = this.#clock.now() + maxMs;
    for (;;) {
      signal.throwIfAborted();
      this.#usedMs = this.#clock.now();
      // All of them have to be up to date at the same moment.
      const keys = namespaces.map((namespace) => this.#keysOf(namespace));
      const areDone = keys.map((each) => each.advance(SLICE));
      if (areDone.every((isDone) => isDone)) return read(keys);
      if (this.#clock.now() >= untilMs) return undefined;
      await this.#pause(PAUSE_MS, signal);
    }
  }

  nameOf(hash: bigint): { readonly namespace: string; readonly key: string } | undefined {
    for (const [namespace, keys] of this.#keys) {
      const key = keys.nameOf(hash);
      if (key !== undefined) return { namespace, key };
    }
    return undefined;
  }

  /** Is called after writes. */
  follow(): void {
    if (this.#keys.size === 0) return;
    if (this.#clock.now() - this.#usedMs > UNUSED_MS) this.#keys.clear();
    for (const keys of this.#keys.values()) if (keys.lag >= LAG) keys.advance(SLICE);
  }

  #keysOf(namespace: string): SketchedKeys {
    const kept = this.#keys.get(namespace);
    if (kept !== undefined) return kept;
    const keys = new SketchedKeys(this.#log, namespace, this.plan);
    this.#keys.set(namespace, keys);
    return keys;
  }

  #adopt(plan: SketchPlan): SketchPlan {
    this.#plan = plan;
    this.#planId = idOfPlan(plan);
    this.#keys.clear();
    return plan;
  }

  #seed(): bigint {
    const [high, low] = [this.#random(), this.#random()].map((part) => Math.floor(part * 2 ** 32));
    return (BigInt(high ?? 0) << 32n) | BigInt(low ?? 0);
  }
}

// The set reconciliation sketches of this site's keys, one for each namespace. They are built at
// the first consistency check, whichever site starts it, and then updated incrementally.
import type { Clock } from '../../contracts/index.ts';
import { RatelessSketch } from '../../reconcile/index.ts';
import type { SiteLog } from '../../versions/index.ts';
import { commonPlan, idOfPlan, SketchedKeys, type SketchPlan } from '../protocol/index.ts';

/** The number of versions to process in one slice, which takes a few milliseconds. */
const SLICE = 2000;
/** The pause between slices, so that the initial scan leaves time for other work. */
const PAUSE_MS = 5;
/** A sketch catches up once it lags by this many revisions. */
const LAG = 1000;
/** Sketches that have been unused for this long are discarded. */
const UNUSED_MS = 3_600_000;
const SIZE = 4096;

/** A copy of a sketch, and the id of its plan. The current plan may change at any time. */
export interface SketchSnapshot {
  readonly sketch: RatelessSketch;
  readonly planId: number;
}

type PauseFunction = (ms: number, signal: AbortSignal) => Promise<void>;

export class Sketches {
  readonly #log: SiteLog;
  readonly #clock: Clock;
  readonly #random: () => number;
  readonly #pause: PauseFunction;
  readonly #keys = new Map<string, SketchedKeys>();
  #plan: SketchPlan | undefined;
  #planId = 0;
  #usedMs = 0;

  constructor(log: SiteLog, clock: Clock, random: () => number, pause: PauseFunction) {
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

  /** Adopts a peer's plan if it wins over the local one. All sketches are then rebuilt. */
  agreeOn(plan: SketchPlan): void {
    const common = commonPlan(this.plan, plan);
    if (common !== this.plan) this.#adopt(common);
  }

  /** Grows the sketches to at least this many cells. */
  makeRoom(cells: number): void {
    const { seed, size } = this.plan;
    let next = size;
    while (next < cells) next *= 2;
    if (next > size) this.#adopt({ seed, size: next });
  }

  /**
   * Returns the sketch of all keys in these namespaces, as of the moment when the promise resolves.
   * Undefined if that takes longer than `maxMs`, which only happens the first time; call it again
   * to continue. Rejects when `signal` is aborted.
   */
  snapshot(
    namespaces: readonly string[],
    maxMs: number,
    signal: AbortSignal,
  ): Promise<SketchSnapshot | undefined> {
    return this.#whenCurrent(namespaces, maxMs, signal, (keys) => {
      const [first = new RatelessSketch(this.plan), ...others] = keys.map((each) => each.sketch);
      return { sketch: RatelessSketch.union(first, ...others), planId: this.planId };
    });
  }

  /** Like `snapshot`, but copies nothing. Once it has returned true, `nameOf` knows all keys. */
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

  /** Called after writes. */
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

// Finds the writes of one step or migration that cannot be stored.
//
// The rule: such a write fails the step.
import { lastReadOnlyRefusal } from '../../encoding/msgpackr/index.ts';
import type { PromiseWatch } from '../../host/index.ts';
import { messageOf } from '../../lib/error-helpers.ts';
import { type MapObservers, withObservers } from '../values/large-map/index-scope.ts';
import type { LargeMap } from '../values/large-map/large-map.ts';
import { GivenRows, type UpdateTracker } from './given-rows.ts';
import { RowError } from './refusals.ts';
import { RunAgain, type RunMode } from './reruns.ts';

/** A migration may write more rows than the heap can hold, so their objects are not all kept. */
const MIGRATION_WINDOW = 1000;

const CREATED_PROMISE =
  'the function has created a promise, as an async callback does, and a write after an await ' +
  'would be lost. Do asynchronous work before the call, or in the handler of a message. A ' +
  'tracer or logger creates promises too, when it exports, so let it export in batches';

/** The step may be correct: a logger or a tracer creates a promise only when its batch is full. */
export class CreatedPromise extends RowError {}

export class LostWrites implements MapObservers, UpdateTracker {
  readonly #promises: PromiseWatch;
  /** For the maps that are not drafts: those that a step creates, and all in a migration. */
  #observers: WeakMap<object, GivenRows> | undefined;
  /** The error of the first write that was refused. */
  #refusal: unknown;
  /** Undefined if the function cannot run again, as in a migration. */
  #mode: RunMode | undefined;
  #doubtfulKeys: Set<string> | undefined;

  constructor(promises: PromiseWatch) {
    this.#promises = promises;
  }

  /** Runs the user's function. If that function throws, its own error counts. */
  run<A, R>(step: (argument: A) => R, argument: A): R {
    const promises = this.#promises;
    const earlier = lastReadOnlyRefusal();
    const result = promises.run(() => withObservers(this, step, argument));
    if (promises.hasFound) throw new CreatedPromise(CREATED_PROMISE);
    if (lastReadOnlyRefusal() !== earlier) this.refused(lastReadOnlyRefusal());
    if (this.#refusal !== undefined) this.#reportCaught(this.#refusal);
    const trackedKeys = this.#doubtfulKeys;
    if (trackedKeys !== undefined) throw new RunAgain({ ...this.#mode, trackedKeys });
    return result;
  }

  /** The caller of `run` promises to handle `RunAgain`. */
  trackIn(mode: RunMode): void {
    this.#mode = mode;
  }

  isTracked(key: string): boolean {
    return this.#mode?.trackedKeys?.has(key) === true;
  }

  trackNextTime(key: string): boolean {
    if (this.#mode === undefined || this.#mode.trackedKeys !== undefined) return false;
    this.#doubtfulKeys = (this.#doubtfulKeys ?? new Set<string>()).add(key);
    return true;
  }

  refused(error: unknown): void {
    this.#refusal ??= error;
  }

  of(map: object): GivenRows {
    this.#observers ??= new WeakMap();
    let observer = this.#observers.get(map);
    if (observer === undefined) {
      const window = this.#mode === undefined ? MIGRATION_WINDOW : undefined;
      observer = new GivenRows(this, undefined, window);
      this.#observers.set(map, observer);
    }
    return observer;
  }

  /** Call it for each value that has become the state or one of its fields. */
  finish(field: string | null, value: unknown): void {
    const map = value as LargeMap<unknown>;
    this.#observers?.get(map)?.finish(field, map);
  }

  #reportCaught(error: unknown): void {
    const { code } = Object(error);
    const message = `a write was refused, and the step has caught that error: ${messageOf(error)}`;
    throw new RowError(message, code === 'ERR_COMMAND_TOO_LARGE' ? code : undefined);
  }
}

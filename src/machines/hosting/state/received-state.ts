// The state that a repair brings, chunk by chunk. Timers and each `LargeMap` are decoded as they
// arrive, so the commands after the last chunk wait only for the plain part of the state.
import type { Clock, SnapshotMeta } from '../../../contracts/index.ts';
import { nextTurn, withPauses } from '../../../host/index.ts';
import type { SnapshotLoader } from '../../index.ts';
import type { Instance } from './capture-state.ts';

export class ReceivedState {
  readonly #machine: Instance;
  readonly #clock: Pick<Clock, 'soon'>;
  readonly #loader: SnapshotLoader;
  readonly #decodesAll: boolean;
  /** The chunks that are not decoded yet. */
  #queued: Uint8Array[] = [];
  #failure: { readonly cause: unknown } | undefined;

  /** Gives these chunks to a machine that the cluster does not run, one in each turn. */
  static async load(
    machine: Instance,
    chunks: Iterable<Uint8Array>,
    meta: SnapshotMeta,
    clock: Pick<Clock, 'soon'>,
  ): Promise<void> {
    await machine.restore(
      withPauses(chunks, () => nextTurn(clock)),
      meta,
    );
  }

  /** With `decodesAll`, the plain part is decoded as it arrives too. */
  constructor(machine: Instance, clock: Pick<Clock, 'soon'>, decodesAll: boolean = false) {
    this.#decodesAll = decodesAll;
    this.#machine = machine;
    this.#clock = clock;
    this.#loader = machine.loader();
  }

  add(chunk: Uint8Array): void {
    if (this.#queued.push(chunk) === 1) this.#clock.soon(() => this.#decodeNext());
  }

  /** Replaces the machine's state. `pause` is awaited between chunks. */
  async restore(pause: () => Promise<void>): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure.cause;
    const chunks = withPauses(this.#queued, pause);
    this.#queued = [];
    await this.#machine.load(this.#loader, chunks);
  }

  /** One chunk in a turn, because a member that catches up applies many at once. */
  #decodeNext(): void {
    const mayDecode = this.#decodesAll || !this.#loader.isAtSlices;
    const chunk = mayDecode ? this.#queued.shift() : undefined;
    if (chunk === undefined) return;
    try {
      this.#loader.add(chunk);
    } catch (cause) {
      this.#failure ??= { cause };
    }
    if (this.#queued.length > 0) this.#clock.soon(() => this.#decodeNext());
  }
}

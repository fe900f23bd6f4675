// Encodes the state of one machine, and notes what each encoding shows: the digest and the size.
import { isThenable } from '../../../host/index.ts';
import type { CapturePurpose, TransactionalMachine } from '../../index.ts';
import {
  type CaptureDeps,
  type CapturedState,
  captureState,
  type Instance,
} from './capture-state.ts';
import { StateViews } from './state-views.ts';

export interface MemorySize {
  readonly heapBytes: number;
  /** With the memory outside the heap. */
  readonly totalBytes: number;
}

/** The latest encoding of the state. */
export interface Measurement extends Omit<CapturedState, 'chunks'> {
  /** The counters of the machine at that moment. */
  readonly commands: number;
  readonly queries: number;
  readonly writtenBytes: number;
  readonly tookMs: number;
  readonly endedMs: number;
}

interface MeasuredMachine {
  readonly machine: Instance;
  readonly isTransactional: boolean;
  readonly commands: number;
  readonly queries: number;
  measured: Measurement | undefined;
}

/** Rows rarely take more than this many times their logged length in memory. */
const MEMORY_PER_BYTE = 16;

export class StateMeter {
  readonly #views: StateViews;
  /** The size with which the state began, if a snapshot or the version before has told that. */
  firstSize: MemorySize | undefined;
  /** The logged length of all rows that were written since then. */
  rowBytes = 0;
  readonly #owner: MeasuredMachine;
  readonly #deps: CaptureDeps;
  readonly #measured: () => void;

  constructor(owner: MeasuredMachine, deps: CaptureDeps, measured: () => void) {
    this.#views = new StateViews(deps);
    this.#owner = owner;
    this.#deps = deps;
    this.#measured = measured;
  }

  /** Undefined while the log holds commands, which change rows in place. */
  get views(): StateViews | undefined {
    return this.#owner.isTransactional ? this.#views : undefined;
  }

  /** A generous estimate of the memory for all written rows, and for all effects. */
  get writtenBytes(): number {
    const contents = this.views && this.#owner.machine.contents;
    const effects = contents ? [contents.timers, contents.messages, contents.records] : [];
    return effects.reduce((sum, each) => sum + each.heapBytes, MEMORY_PER_BYTE * this.rowBytes);
  }

  /** By how much `writtenBytes` has grown since the latest measurement. */
  get unmeasuredBytes(): number {
    return Math.max(0, this.writtenBytes - (this.#owner.measured?.writtenBytes ?? 0));
  }

  /** The state has tables from an earlier version, which was last measured with this size. */
  inherit(earlier: StateMeter, size: MemorySize | undefined): void {
    this.firstSize = size ?? earlier.firstSize;
    this.rowBytes += earlier.unmeasuredBytes / MEMORY_PER_BYTE;
    this.views?.keepOpen(earlier.views?.closed);
  }

  /** Without `views`, the state must not change until the result is there. */
  encode(what: CapturePurpose): CapturedState | Promise<CapturedState> {
    const { commands, measured, queries } = this.#owner;
    const isCurrent = measured?.commands === commands && measured.queries === queries;
    if (what === 'digest' && isCurrent) return { ...measured, chunks: [] };
    const shared = what === 'digest' ? this.views?.digestAt(commands) : undefined;
    if (shared !== undefined) return shared;
    return this.#measure(what);
  }

  #measure(purpose: CapturePurpose): CapturedState | Promise<CapturedState> {
    const { clock } = this.#deps;
    const owner = this.#owner;
    const { commands, machine, queries } = owner;
    const counters = { commands, queries, writtenBytes: this.writtenBytes };
    const askedMs = clock.now();
    const record = (captured: CapturedState) => {
      const { chunks, ...summary } = captured;
      // The state has shrunk to one slice, whose walk has overtaken this one.
      if (commands < (owner.measured?.commands ?? 0)) return { ...summary, chunks };
      const startMs = Math.max(askedMs, owner.measured?.endedMs ?? askedMs);
      const endedMs = clock.now();
      owner.measured = { ...summary, ...counters, tookMs: endedMs - startMs, endedMs };
      this.#measured();
      return { ...summary, chunks };
    };
    if (this.views !== undefined) {
      const steps = (machine as TransactionalMachine).captureView(purpose);
      return this.views.walk(steps, commands, record);
    }
    const captured = captureState(machine, purpose, this.#deps);
    return isThenable(captured) ? captured.then(record) : record(captured);
  }
}

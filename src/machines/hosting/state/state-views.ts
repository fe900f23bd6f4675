// The open views of one transactional machine (`slices/state-view.ts`), and the walks over them.
import type { CaptureSteps } from '../../index.ts';
import { type CaptureDeps, type CapturedState, runCapture } from './capture-state.ts';

/** Each view keeps old rows in memory. A member with this many walks stops to finish one. */
const MAX_WALKS = 4;

interface ViewWalk {
  /** The number of changes that the machine had when the view was taken. */
  readonly commands: number;
  readonly captured: Promise<CapturedState>;
}

export class StateViews {
  readonly #deps: CaptureDeps;
  /** The unfinished walks that measure the state. They run one after another. */
  readonly #walks: ViewWalk[] = [];
  readonly #open = new Set<Promise<unknown>>();

  constructor(deps: CaptureDeps) {
    this.#deps = deps;
  }

  /** True while a measurement is under way. */
  get isWalking(): boolean {
    return this.#walks.length > 0;
  }

  /** Resolves when the views that are open now have been read. Undefined if none is open. */
  get closed(): Promise<unknown> | undefined {
    return this.#open.size === 0 ? undefined : Promise.all(this.#open).then(() => undefined);
  }

  /** Resolves when another walk may begin. Undefined if one may begin now. */
  get vacancy(): Promise<unknown> | undefined {
    return this.#walks.at(-MAX_WALKS)?.captured;
  }

  /** Counts a view as open until `reading` has settled. */
  keepOpen(reading: unknown): void {
    if (!(reading instanceof Promise)) return;
    const close = (): boolean => this.#open.delete(closed);
    const closed = reading.then(close, close);
    this.#open.add(closed);
  }

  /** The digest from an unfinished walk over the state after this many changes. */
  digestAt(commands: number): Promise<CapturedState> | undefined {
    const walk = this.#walks.find((each) => each.commands === commands);
    return walk?.captured.then((captured) => ({ ...captured, chunks: [] }));
  }

  /** Takes the view at once. `record` is called in the moment in which the walk ends. */
  walk(
    steps: CaptureSteps,
    commands: number,
    record: (captured: CapturedState) => CapturedState,
  ): CapturedState | Promise<CapturedState> {
    const begun = runCapture(steps, this.#deps, this.#walks.at(-1)?.captured);
    if (!(begun instanceof Promise)) return record(begun);
    const captured = begun.then((ended) => {
      this.#walks.shift();
      return record(ended);
    });
    this.#walks.push({ commands, captured });
    this.keepOpen(captured);
    return captured;
  }
}

// Encodes a state in slices, between which the event loop can run.
import { StateWalk } from './state-walk.ts';
import type { WalkOptions } from './walk-options.ts';

/** What a walk over a state has found. */
export interface StateSummary {
  /** Is equal for states with equal values, whichever objects they share. */
  readonly digest: string;
  /** The number of values and keys. A `LargeMap` counts as one. */
  readonly items: number;
  readonly heapBytes: number;
  /** The contents of buffers, typed arrays and each `LargeMap`. */
  readonly externalBytes: number;
  /** The share of both sizes that has a running digest, and so costs a walk nothing. */
  readonly skippedBytes?: number;
  /** Names the first part that cannot be encoded. With it, the slices must not be stored. */
  readonly fault: string | undefined;
  /** The path of the first object whose keys take long to list. */
  readonly hugeObject?: string | undefined;
  /** The objects whose keys must not be listed for an operator. */
  readonly wideObjects?: ReadonlySet<object> | undefined;
  /** True if the state holds a read-only value from a `LargeMap`. */
  readonly hasReadOnly?: boolean;
}

/** Calls go on during the walk over a view, and each waits for several of its steps. */
const VIEW_STEP_ITEMS = 2048;
const NO_SLICE = /* @__PURE__ */ new Uint8Array(0);

/**
 * Yields all slices but the last, which it returns. So a small state is done after one call of
 * `next`. The state must not change until then, unless the options have a view of it. The walk over
 * a view also stops within slices, and then yields no bytes.
 */
export function* encodeSlices(
  state: unknown,
  options: WalkOptions = {},
): Generator<Uint8Array, readonly [last: Uint8Array, summary: StateSummary], undefined> {
  const walk = new StateWalk(options);
  walk.add(state);
  for (let most: number | undefined; !walk.advance(undefined, most);) {
    yield walk.isWithinSlice ? NO_SLICE : walk.writer.take();
    if (options.views !== undefined) most = VIEW_STEP_ITEMS;
  }
  const { digest, externalBytes, hasReadOnly, heapBytes, hugeObject, items, skippedBytes } = walk;
  const sizes = { items, heapBytes, externalBytes, skippedBytes };
  const fault = walk.faultText(() => 'state');
  const found = { fault, hugeObject, wideObjects: walk.wideObjects, hasReadOnly };
  return [walk.writer.take(), { ...sizes, ...found, digest: `${digest}` }];
}

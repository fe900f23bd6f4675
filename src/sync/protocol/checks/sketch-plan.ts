// The parameters that two sites must share before they can compare their set reconciliation
// sketches. Sites converge on one plan, so each needs only one sketch for all of its peers.
import { ByteReader, ByteWriter, frameError } from '../../../lib/bytes.ts';
import { KeyedHash } from '../../../reconcile/index.ts';

export interface SketchPlan {
  /** The hash seed. Only the sites that compare know it. */
  readonly seed: bigint;
  /** The number of cells. */
  readonly size: number;
}

const PLAN_BYTES = 12;
/** At this size, the cells use 6 MiB for each namespace. */
const MAX_SKETCH_SIZE = 2 ** 18;

export function encodePlan({ seed, size }: SketchPlan): Uint8Array {
  const writer = new ByteWriter(new Uint8Array(PLAN_BYTES));
  writer.u64(seed);
  writer.u32(size);
  return writer.block();
}

/** Throws ERR_FRAME. */
export function decodePlan(bytes: Uint8Array): SketchPlan {
  const isWhole = bytes.length === PLAN_BYTES;
  const reader = new ByteReader(isWhole ? bytes : new Uint8Array(PLAN_BYTES));
  const plan = { seed: reader.u64(), size: reader.u32() };
  if (plan.size >= 1 && plan.size <= MAX_SKETCH_SIZE) return plan;
  throw frameError(`a sketch plan from another site is damaged: ${plan.size} cells`);
}

/** Identifies a plan without revealing its seed. */
export function idOfPlan({ seed, size }: SketchPlan): number {
  return new KeyedHash(seed).word(size).end().low >>> 0;
}

/** Picks one of two plans, so that all sites converge in any order. A tie returns `a`. */
export function commonPlan(a: SketchPlan, b: SketchPlan): SketchPlan {
  if (a.size !== b.size) return a.size > b.size ? a : b;
  return a.seed <= b.seed ? a : b;
}

// What two sites must have in common before they can compare their sketches. A site takes over what
// another one uses, so that it needs one sketch, however many sites compare with it.
import { ByteReader, ByteWriter, frameError } from '../../lib/bytes.ts';
import { KeyedHash } from '../../reconcile/index.ts';

export interface SketchPlan {
  /** Known to the sites that compare, and to nobody else. */
  readonly seed: bigint;
  /** The number of cells. */
  readonly size: number;
}

const PLAN_BYTES = 12;
/** The cells take 6 MiB then, for each namespace. */
const MAX_SKETCH_SIZE = 2 ** 18;

export function encodePlan({ seed, size }: SketchPlan): Uint8Array {
  const writer = new ByteWriter(new Uint8Array(PLAN_BYTES));
  writer.u64(seed);
  writer.u32(size);
  return writer.block();
}

/** Throws ERR_FRAME. */
export function decodePlan(bytes: Uint8Array): SketchPlan {
  const isWhole = bytes instanceof Uint8Array && bytes.length === PLAN_BYTES;
  const reader = new ByteReader(isWhole ? bytes : new Uint8Array(PLAN_BYTES));
  const plan = { seed: reader.u64(), size: reader.u32() };
  if (plan.size >= 1 && plan.size <= MAX_SKETCH_SIZE) return plan;
  throw frameError(`the plan of a sketch from another site is damaged: ${plan.size} cells`);
}

/** Tells plans apart, and does not tell the seed. */
export function idOfPlan({ seed, size }: SketchPlan): number {
  return new KeyedHash(seed).word(size).end().low >>> 0;
}

/** Whichever sites meet in whichever order, all end with the same plan. A tie returns `a`. */
export function commonPlan(a: SketchPlan, b: SketchPlan): SketchPlan {
  if (a.size !== b.size) return a.size > b.size ? a : b;
  return a.seed <= b.seed ? a : b;
}

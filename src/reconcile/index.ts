export { CELL_BYTES } from './cells.ts';
export { KeyedHash } from './keyed-hash.ts';
export {
  RatelessSketch,
  type RatelessSketchOptions,
  type SketchDifference,
} from './rateless-sketch.ts';
export { SUMMARY_BYTES } from './summary.ts';

/**
 * Conflict detection and resolution between sites. {@link ConflictDetector} finds concurrent
 * writes, and a {@link ConflictResolver} decides between them. Pass one to the `VersionReceiver`
 * from `coxswain/sync`.
 *
 * ```ts
 * import { resolvers } from 'coxswain/conflicts';
 *
 * // Merge the changed fields. If that is impossible, the later write wins.
 * export const resolver = resolvers.chain(resolvers.threeWayJson(), resolvers.lastWriterWins());
 * ```
 *
 * @module coxswain/conflicts
 */

export { checkResolver } from './check-resolver.ts';
export type { Conflict, ConflictType } from './conflict.ts';
export { ConflictDetector, type ConflictDetectorOptions, idOf } from './conflict-detector.ts';
export { type Decision, decide } from './decide.ts';
export { isEqual } from './json.ts';
export { deriveMarks, follows, type MarksHistory, mayHaveFields } from './marks/derive-marks.ts';
export { droppedFields, mayDropFields } from './marks/dropped-fields.ts';
export type { MarkedObject } from './marks/field-marks.ts';
export {
  isMarked,
  type Labels,
  labelsOfMarks,
  MAX_MARKS_BYTES,
  withMarks,
} from './marks/marks-label.ts';
export { type Ancestor, mergeByMarks } from './marks/merge-by-marks.ts';
export type {
  ConflictResolver,
  DeterministicResolver,
  NondeterministicResolver,
  Resolution,
} from './resolver.ts';
export { acceptSource } from './resolvers/accept-source.ts';
export { acceptTarget } from './resolvers/accept-target.ts';
export { chain } from './resolvers/chain.ts';
export { custom } from './resolvers/custom.ts';
export { keepBoth } from './resolvers/keep-both.ts';
export { type LastWriterWinsOptions, lastWriterWins } from './resolvers/last-writer-wins.ts';
export { manual } from './resolvers/manual.ts';
export { type MergeNonNullOptions, mergeNonNull } from './resolvers/merge-non-null.ts';
export { perFieldLww } from './resolvers/per-field-lww.ts';
export { resolvers } from './resolvers/resolvers.ts';
export { type Route, route } from './resolvers/route.ts';
export { siteWins } from './resolvers/site-wins.ts';
export { type ThreeWayJsonOptions, threeWayJson } from './resolvers/three-way-json.ts';
export { sideOfEqual } from './side-of-equal.ts';
export { sideOfKnown } from './side-of-known.ts';
export { newerSide, otherSide, type Side } from './sides.ts';
export { oppositeSignature, signatureOf } from './signature.ts';
export type { ArrayMerge } from './three-way-merge.ts';

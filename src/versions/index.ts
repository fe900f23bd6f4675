/**
 * Versions and their causal order: dots, version vectors, hybrid logical clocks and checksums.
 * These are pure functions. `coxswain/kv` and `coxswain/sync` are built on them, and you need them
 * only for a store of your own.
 *
 * ```ts
 * import { compareStamps, createStamp, FIRST_HYBRID_TIME, nextHybridTime } from
 * 'coxswain/versions';
 *
 * const now = nextHybridTime(FIRST_HYBRID_TIME, Date.now());
 * const eu = createStamp({ site: 'eu@1', revision: 1 }, now, []);
 * const us = createStamp({ site: 'us@1', revision: 1 }, now, []);
 * console.log(compareStamps(eu, us)); // concurrent
 * ```
 *
 * @module coxswain/versions
 */

export type { Checksum } from '../lib/checksum.ts';
export { type Base, findBase, findShared, type Shared } from './base.ts';
export type { ChargeMemory } from './block-reader.ts';
export { canonicalBytes, canonicalJson, type JsonValue, jsonChecksum } from './canonical-json.ts';
export { checkVersion, isUsualVersion } from './check-version.ts';
export { compareVersions, hasSameContent, type VersionDiff } from './compare-versions.ts';
export {
  FIRST_HYBRID_TIME,
  HybridClock,
  type HybridTime,
  hybridTimeMs,
  nextHybridTime,
  receiveHybridTime,
} from './hybrid-clock.ts';
export { knows } from './knows.ts';
export {
  isLastIn,
  type Labelled,
  labelsOfMerge,
  withOtherWrites,
  writesIn,
} from './merged-writes.ts';
export { countRetained, type RetainedVersion, type RetentionPolicy } from './retention.ts';
export type { ClosedEpoch, SiteLog } from './site-log.ts';
export {
  absorbStamp,
  compareAges,
  compareStamps,
  createStamp,
  type Order,
  type Stamp,
} from './stamp.ts';
export {
  addVector,
  covers,
  createSiteId,
  type Dot,
  dotText,
  includes,
  isSameDot,
  isSiteId,
  joinVectors,
  type SiteId,
  siteNameOf,
  type Vector,
} from './vector.ts';
export type { ChecksumAlgorithm, Version, VersionKind } from './version.ts';
export {
  decodeVersions,
  encodeVersions,
  readVersions,
  VersionEncoder,
} from './version-block.ts';
export { versionFromJson, versionToJson } from './version-json.ts';
export { faultOfLimits } from './version-limits.ts';

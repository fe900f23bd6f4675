// Compares two versions: equal, one newer than the other, concurrent, or damaged.
import { compareStamps, type Order } from './stamp.ts';
import { isSameDot } from './vector.ts';
import type { Version } from './version.ts';

/** The result of `compareVersions`. */
export type VersionDiff =
  /** The contents are equal, whatever the version numbers are. */
  | { readonly type: 'identical' }
  | {
      readonly type: 'versionMismatch';
      readonly version1: number;
      readonly version2: number;
      /** How the first version relates to the second. */
      readonly order: Order;
    }
  /** One write has two contents: one of them is damaged, or two copies of a site are running. */
  | { readonly type: 'contentMismatch'; readonly checksum1: string; readonly checksum2: string }
  /** The versions belong to different keys. */
  | { readonly type: 'unrelated' };

/** Compares two versions of a key, and says how they differ. */
export function compareVersions(a: Version<unknown>, b: Version<unknown>): VersionDiff {
  if (a.key !== b.key || a.namespace !== b.namespace) return { type: 'unrelated' };
  if (hasSameContent(a, b)) return { type: 'identical' };
  if (isSameDot(a.stamp.dot, b.stamp.dot)) {
    return { type: 'contentMismatch', checksum1: a.checksum, checksum2: b.checksum };
  }
  return {
    type: 'versionMismatch',
    version1: a.version,
    version2: b.version,
    order: compareStamps(a.stamp, b.stamp),
  };
}

/**
 * Checksums from different algorithms cannot be compared. The bytes are compared instead.
 *
 * @internal
 */
export function hasSameContent(a: Version<unknown>, b: Version<unknown>): boolean {
  if (a.deleted || b.deleted) return a.deleted === b.deleted;
  if (a.checksumAlgorithm === b.checksumAlgorithm) return a.checksum === b.checksum;
  return isSameDot(a.stamp.dot, b.stamp.dot) || isSameBytes(a.content, b.content);
}

function isSameBytes(a: unknown, b: unknown): boolean {
  if (!(a instanceof Uint8Array && b instanceof Uint8Array)) return false;
  return a.length === b.length && a.every((byte, at) => byte === b[at]);
}

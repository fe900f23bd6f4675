// One version of a key, as it is stored and as it is sent to other sites.
import type { Stamp } from './stamp.ts';
import type { Dot } from './vector.ts';

/** The hash function for the checksums of values. */
export type ChecksumAlgorithm = 'xxh64' | 'sha256';

/** The operation that created a version. */
export type VersionKind = 'write' | 'delete' | 'rollback' | 'merge' | 'import';

/** `V` is bytes in stores and in transit, and the decoded value for clients and resolvers. */
export interface Version<V = Uint8Array> {
  readonly key: string;
  readonly namespace: string;
  /** Counts the versions of this key at this site, from 1, without gaps. */
  readonly version: number;
  /**
   * The number of this write among all writes of the site that stores it, from 1, without a gap. A
   * version from another site has the revision at which this site took it in.
   */
  readonly revision: number;
  /** Undefined if this version deleted the key. */
  readonly content: V | undefined;
  readonly deleted: boolean;
  /** Hex digits in lower case. For a JSON value, the checksum of its canonical bytes. */
  readonly checksum: string;
  readonly checksumAlgorithm: ChecksumAlgorithm;
  readonly contentType?: string | undefined;
  readonly kind: VersionKind;
  /** The versions that this one was made from: none for the first one, two for a merge. */
  readonly parents: readonly Dot[];
  /** The number of the version whose content a rollback wrote again. */
  readonly rolledBackTo?: number;
  /** The time of day in ms since 1970. It never decides which of two versions is newer. */
  readonly createdAt: number;
  readonly createdBy: string;
  readonly reason?: string;
  readonly labels?: Readonly<Record<string, string>>;
  /** When the TTL of this version ends or has ended, in ms since 1970. Undefined without a TTL. */
  readonly expiresAt?: number;
  /** `expiresAt` in log time, if that is another number. Only the machine has it. @internal */
  readonly logDeadline?: number;
  /** The lease with which this version ends. Other sites do not see it. */
  readonly lease?: number;
  readonly stamp: Stamp;
  /**
   * True if a decision about a conflict chose this version, and nothing was written since. Its
   * context then has grown without a new dot, so a site that knows the dot may not know that.
   */
  readonly settled?: true;
}

/** Shared by all versions without parents, which saves an object for each. */
export const NO_PARENTS: readonly Dot[] = [];

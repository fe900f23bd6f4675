// The records that a KvState holds besides versions: leases, lock claims, pins and epochs.
import type { ClosedEpoch, Version } from '../../versions/index.ts';

/** Ends at `expiresMs`, by the clock of the log, unless it is renewed before. */
export interface Lease {
  readonly id: number;
  readonly ttlMs: number;
  readonly expiresMs: number;
  /** Its holder was evicted from a lock, so it cannot be renewed. */
  readonly isEvicted?: true;
  /** It has ended, and some of its keys are not deleted yet. From machine version 8 on. */
  readonly isEnding?: true;
}

/** A client's claim to a lock. It either holds a permit or waits for one. */
export interface Claim {
  readonly lock: string;
  /** The id that its owner chose, which makes `acquire` idempotent. */
  readonly claim: string;
  readonly lease: number;
  /** Describes the holder or its purpose. */
  readonly about: string;
  /** The fencing token, larger than that of every earlier holder. 0 while the claim waits. */
  readonly token: number;
}

/** Keeps a version that would otherwise be removed. */
export interface Pin {
  readonly tag: string;
  readonly version: Version;
}

/** The epochs of this site. */
export interface Epochs {
  /** The former site ids, in the order in which their epochs ended. */
  readonly closed: readonly ClosedEpoch[];
  /** The cluster in which the present epoch began. Undefined before the first one. */
  readonly cluster: string | undefined;
}

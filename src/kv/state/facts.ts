// Leases, claims to locks, pins and epochs, which a state holds besides versions.
import type { ClosedEpoch, Version } from '../../versions/index.ts';

/** Ends at `expiresMs`, by the clock of the log, unless it is renewed before. */
export interface Lease {
  readonly id: number;
  readonly ttlMs: number;
  readonly expiresMs: number;
  /** Its holder was evicted from a lock, so it cannot be renewed. */
  readonly isEvicted?: true;
}

/** Somebody's claim to a place in a lock. */
export interface Claim {
  readonly lock: string;
  /** The name that its owner gave it, so that the same request can come twice. */
  readonly claim: string;
  readonly lease: number;
  /** Who it is, or what for. */
  readonly about: string;
  /** Larger than that of every earlier holder. 0: it waits. */
  readonly token: number;
}

/** Keeps a version that would otherwise be removed. */
export interface Pin {
  readonly tag: string;
  readonly version: Version;
}

/** The epochs of this site. */
export interface Epochs {
  /** Its former names, in the order in which they ended. */
  readonly closed: readonly ClosedEpoch[];
  /** The cluster in which the present epoch began. Undefined before the first one. */
  readonly cluster: string | undefined;
}

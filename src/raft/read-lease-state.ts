// What holders, voters and the leader remember about read leases. The rules are in read-leases.ts.

/** How long a read lease may be, and what a late holder pays. */
export interface ReadLeaseLimits {
  /**
   * This many of the longest leases fit into `electionMinMs`. A store remembers that timeout, so a
   * restarted member knows for how long it may have promised.
   */
  readonly perTimeout: number;
  /** A late holder gets no lease for this many times as long as it has delayed a commit. */
  readonly penalty: number;
}

export const READ_LEASE_LIMITS: ReadLeaseLimits = { perTimeout: 10, penalty: 10 };

/**
 * Why a read lease was refused, if asking again will not help.
 *
 * - `too-long`: the lease is too long for the leader's election timeout.
 * - `not-promised`: the voters that have confirmed the leader's term have not all promised.
 * - `unsupported`: the leader's release has no read leases.
 */
export type ReadLeaseRefusal = 'too-long' | 'not-promised' | 'unsupported';

/** A lease, by its holder's clock. The holder needs the entries up to `index` to use it. */
export interface ReadLease {
  readonly term: number;
  readonly index: number;
  readonly atMs: number;
  readonly untilMs: number;
}

/** The state of a member that has asked for a read lease. */
export interface LeaseHolding {
  /** The length of the lease that the next read request asks for. */
  wantedMs: number | undefined;
  lease: ReadLease | undefined;
  /** A lease that was asked for until then is void. */
  voidedMs: number;
  /** The latest refusal, and the number of refusals since the last grant. */
  refusal: { readonly cause: ReadLeaseRefusal; readonly count: number } | undefined;
  /** Since when this follower has been writing entries, and how long its last write took. */
  writingSinceMs: number | undefined;
  lastWriteMs: number;
}

/** In the terms after `term`, this member acknowledges nothing new before `untilMs`. */
export interface LeasePromise {
  readonly term: number;
  readonly untilMs: number;
  /** True if an acknowledgement is due when the promise ends. */
  readonly owesAck?: true;
}

/** What a leader knows about a member to which it has granted a read lease. */
export interface ReadLeaseHolder {
  readonly incarnation: number;
  readonly boot: number;
  leaseMs: number;
  untilMs: number;
  /** This run of the member has the entries up to here, durable or not. */
  received: number;
  /** The commit that waits for this holder. */
  awaited: { readonly index: number; readonly sinceMs: number } | undefined;
  /** The member was late, and gets no lease before then. */
  barredUntilMs: number;
}

/** Drops the lease, and those that were asked for until `now`. */
export function voidLease(holding: LeaseHolding | undefined, now: number): void {
  if (holding === undefined) return;
  holding.lease = undefined;
  holding.voidedMs = now;
}

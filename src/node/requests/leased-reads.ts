// The driver's part of read leases (raft/read-leases.ts): it asks for leases while reads come, and
// follows the fourth rule.
//
// 4. A read is answered at once if no unapplied entry in the holder's log touches what it reads.
//    Otherwise it asks the leader. It never waits for a commit, which may wait for a dead holder.
//
// The holder does not know which of those entries are committed. But a query that reads nothing of
// what they change takes the same path with and without them, so its answer is current either way.
import type { Clock, Logger, Transport } from '../../contracts/index.ts';
import type { FrameCodec } from '../../formats/index.ts';
import type { ReadLeaseRefusal } from '../../raft/index.ts';
import { leasedIndex, leaseToRenew, releaseOf } from '../../raft/index.ts';
import type { Applier } from '../machine/applier.ts';
import type { LeaseOptions } from '../options/lease-options.ts';
import { UnappliedWrites, type UnappliedWritesParts } from './unapplied-writes.ts';

export interface LeasedReadsParts<Q, A> extends UnappliedWritesParts {
  readonly options: UnappliedWritesParts['options'] & { readonly lease: LeaseOptions };
  readonly applier: Pick<Applier<never, never, Q, A>, 'applied' | 'mayQuery' | 'query'>;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly codec: Pick<FrameCodec, 'encodeMessage'>;
  readonly transport: Pick<Transport, 'send'>;
}

/** A single refusal may be due to a lost message. */
const REFUSALS_TO_WARN = 3;
const WARN_EVERY_MS = 600_000;
const CAUSES: Readonly<Record<ReadLeaseRefusal, string>> = {
  'too-long':
    "the lease is longer than a tenth of the leader's shortest election timeout. Shorten the " +
    'lease, or give all members the same timeouts',
  'not-promised':
    "the lease is longer than a tenth of some voters' shortest election timeout. Shorten the " +
    'lease, or give all members the same timeouts',
  unsupported: 'the leader grants no read lease. Give all members the same release',
};

export class LeasedReads<Q, A> {
  readonly #parts: LeasedReadsParts<Q, A>;
  readonly #unapplied: UnappliedWrites;
  readonly #quietUntilMs = new Map<ReadLeaseRefusal, number>();
  #isWanted = false;
  /** The lease whose successor has been asked for. */
  #renewed: object | undefined;

  constructor(parts: LeasedReadsParts<Q, A>) {
    this.#parts = parts;
    this.#unapplied = new UnappliedWrites(parts);
  }

  get isOn(): boolean {
    return this.#parts.options.lease.readMs !== undefined;
  }

  /** True if a read request should go out, even if no read waits for it. */
  get isWanted(): boolean {
    return this.#isWanted;
  }

  /**
   * Says whether the applied state is current for this query, or the leader must be asked. Returns
   * the answer instead if the query had to run for that.
   */
  begin(query: Q): 'current' | 'ask' | readonly [answer: A] {
    const { applier, clock, state } = this.#parts;
    const nowMs = clock.now();
    const index = leasedIndex(state, nowMs, clock.wallMs());
    if (index === undefined) {
      this.#isWanted = true;
      this.#warnOfRefusal(nowMs);
      return 'ask';
    }
    const lease = leaseToRenew(state, nowMs);
    if (lease !== undefined && lease !== this.#renewed) {
      this.#renewed = lease;
      this.#isWanted = true;
    }
    return applier.applied >= index ? 'current' : this.#beginBehind(query, index);
  }

  /** The length of the lease that the next read request asks for, if any. */
  takeWantedMs(): number | undefined {
    if (!this.#isWanted) return undefined;
    this.#isWanted = false;
    return this.#parts.options.lease.readMs;
  }

  /** The member has ended, and releases its lease. */
  failAll(): void {
    const { codec, state, transport } = this.#parts;
    const release = releaseOf(state);
    if (release === undefined || state.leader === undefined) return;
    transport.send(state.leader, [codec.encodeMessage(release)], 'control');
  }

  #beginBehind(query: Q, index: number): 'current' | 'ask' | readonly [answer: A] {
    const { applier, options } = this.#parts;
    const { guard } = options.stateMachine;
    const footprints = this.#unapplied.between(applier.applied, index);
    if (footprints === undefined) return 'ask';
    // Without a guard, only the entries that change nothing have a footprint.
    if (guard === undefined) return 'current';
    const written = guard.writtenFor(query, footprints);
    if (written === undefined) return 'ask';
    if (written.length === 0) return 'current';
    if (!applier.mayQuery() || guard.untilAnswerable?.(query) !== undefined) return 'ask';
    let answered: readonly [A] | undefined;
    const keep = (answer: A) => {
      answered = [answer];
    };
    // A query that fails is run again after the leader's reply, and its error is reported then.
    const isUntouched = guard.readsNone(written, () => applier.query(query, keep, () => undefined));
    return (isUntouched && answered) || 'ask';
  }

  #warnOfRefusal(nowMs: number): void {
    const { logger, options, state } = this.#parts;
    const refusal = state.reading.holding?.refusal;
    if (refusal === undefined || refusal.count < REFUSALS_TO_WARN) return;
    const { cause } = refusal;
    if (nowMs < (this.#quietUntilMs.get(cause) ?? nowMs)) return;
    this.#quietUntilMs.set(cause, nowMs + WARN_EVERY_MS);
    const fields = { cause, leader: state.leader, readMs: options.lease.readMs };
    logger.warn(
      fields,
      `this member gets no read lease, so its reads are slower: ${CAUSES[cause]}`,
    );
  }
}

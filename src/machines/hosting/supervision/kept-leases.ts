// Keeps the leases of consumers whose requests the leader holds or refuses.
//
// The problem: a consumer renews its lease with a call of the machine. While the machine is paused,
// or the leader lacks the code for a result, the lease would end and the handlers would run again.
//
// The rule: such a consumer logs `keep-lease`, which no machine holds up. The leader remembers that
// entry, and adds it to the next requests that the outbox serves. This memory need not be stored,
// because the first request of a new term renews all leases anyway.
import type { LeaseExtension } from '../../index.ts';
import type { KeepLease } from '../core/commands.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';

interface LeaseRenewal {
  readonly machine: string;
  readonly untilMs: number;
}

const MAX_ID_LENGTH = 64;
const MAX_LEASE_MS = 3_600_000;

export class KeptLeases {
  /** By consumer, the oldest first. */
  readonly #renewals = new Map<string, LeaseRenewal>();

  get isEmpty(): boolean {
    return this.#renewals.size === 0;
  }

  /** Returns false for a malformed command. */
  keep({ consumer, leaseMs, machine }: KeepLease, timeMs: number): boolean {
    if (typeof consumer !== 'string' || consumer.length > MAX_ID_LENGTH) return false;
    if (!Number.isSafeInteger(leaseMs) || leaseMs > MAX_LEASE_MS) return false;
    this.forgetEnded(timeMs);
    this.#renewals.delete(consumer);
    this.#renewals.set(consumer, { machine, untilMs: timeMs + leaseMs });
    return true;
  }

  forgetEnded(timeMs: number): void {
    for (const [consumer, { untilMs }] of this.#renewals) {
      if (untilMs > timeMs) return;
      this.#renewals.delete(consumer);
    }
  }

  /** The renewals that the outbox of this machine does not have yet. */
  missingIn(supervised: SupervisedMachine): readonly LeaseExtension[] {
    if (this.isEmpty) return [];
    const leases = supervised.machine.contents.messages.leases;
    const missing: LeaseExtension[] = [];
    for (const [consumer, { machine, untilMs }] of this.#renewals) {
      // A wrapped machine does not show its leases.
      const storedMs = leases === undefined ? 0 : (leases.get(consumer)?.dueMs ?? untilMs);
      if (machine === supervised.name && storedMs < untilMs) missing.push([consumer, untilMs]);
    }
    return missing;
  }
}

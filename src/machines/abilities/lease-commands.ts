// Lets a node recognise the commands of leases, and so of locks. A leader with a low disk still
// logs those that renew or end a lease, and a member that is stuck takes and renews none.

/** What a command does to a lease. */
export type LeaseAction = 'take' | 'renew' | 'end';

/** A state machine with leases. */
export interface LeasingMachine {
  /** Undefined for any other command. The command has not been validated. */
  readonly leaseActionOf: (command: unknown) => LeaseAction | undefined;
}

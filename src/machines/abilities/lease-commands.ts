// Lets a node recognise the commands of leases, and so of locks. Low disks stop neither those nor
// deletions, and a member that is stuck takes and renews no lease.

/** What a command does to a lease. */
export type LeaseAction = 'take' | 'renew' | 'end';

/** A state machine with leases. */
export interface LeasingMachine {
  /** Undefined for any other command. The command has not been validated. */
  readonly leaseActionOf: (command: unknown) => LeaseAction | undefined;
  /** True if the command adds no data. It has not been validated, so this may throw. */
  readonly isAllowedOnLowDisk: (command: unknown) => boolean;
}

// Lets one of the library's own state machines have a short form for its most frequent command.
//
// Only the node shortens a command, just before it encodes it. So proposers, access checks and
// other code that looks into commands never meet the short form. Nor does a host's machine that
// wraps such a machine: it is another object, for which nothing is shortened.

export interface Shorten {
  /**
   * Returns a list with the same effect as `command`, or undefined. The bytes in such a list reach
   * `apply` as views of the log, so the machine must copy those that it keeps.
   */
  (command: unknown): readonly unknown[] | undefined;
  /** True if proposers may merge writes into the command `batch`, which no wrapper would know. */
  readonly takesBatches?: () => boolean;
}

export interface ShortCommands {
  /** The machine whose `apply` knows the short form. A `Proxy` around it may not. */
  readonly machine: object;
  readonly shorten: Shorten;
}

/** A state machine with short commands. */
export interface ShorteningMachine {
  readonly shortCommands: ShortCommands;
}

/** Undefined if the machine has no short commands. */
export function shortenerOf(machine: object): Shorten | undefined {
  const { shortCommands }: Partial<ShorteningMachine> = machine;
  return shortCommands?.machine === machine ? shortCommands.shorten : undefined;
}

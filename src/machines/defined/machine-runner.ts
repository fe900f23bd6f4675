// How a defined machine reports its steps to the code that runs the machine.

export type FiredKind = 'timer' | 'message';

export interface StepFailure {
  readonly error: unknown;
}

/** What `openCluster` gives a machine that it runs. */
export interface MachineRunner {
  readonly name: string;
  /** A timer has run, or a function such as `charge.done` at the end of a message. */
  fired(kind: FiredKind, name: string, index: number, failure: StepFailure | undefined): void;
  threw(kind: 'command' | 'query', name: string, error: unknown): void;
}

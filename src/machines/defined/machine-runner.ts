// How a defined machine reports its steps to the code that runs the machine.
import { inEmptyContext } from '../../host/index.ts';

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
  /** Logs a mistake once for each `kind`. Members of 0.5.0 and earlier lack this method. */
  warn?(kind: string, message: string): void;
}

/**
 * Runs the user's code in an empty asynchronous context. Without a runner, a `RaftNode` has emptied
 * the context already, and keeps its guard against self-calls there.
 */
export function callIn<A extends unknown[], R>(
  runner: MachineRunner | undefined,
  run: (...args: A) => R,
  ...args: A
): R {
  return runner === undefined ? run(...args) : inEmptyContext(run, ...args);
}

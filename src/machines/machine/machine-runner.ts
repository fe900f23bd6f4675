// How a defined machine reports its steps to the code that runs the machine.
import { inEmptyContext } from '../../host/index.ts';

export type FiredKind = 'timer' | 'message';

export interface StepFailure {
  readonly error: unknown;
}

/** Times one function after another. */
export interface CallStopwatch {
  start(): void;
  stop(kind: 'command' | 'query' | FiredKind, name: string): void;
}

/** What `openCluster` gives a machine that it runs. */
export interface MachineRunner {
  readonly name: string;
  /** The testkit has no stopwatch, and no `warn`. */
  readonly stopwatch?: CallStopwatch;
  /** A timer has run, or a function such as `charge.done` at the end of a message. */
  fired(kind: FiredKind, name: string, index: number, failure: StepFailure | undefined): void;
  threw(kind: 'command' | 'query', name: string, error: unknown): void;
  /** Logs a mistake once for each `kind`. */
  warn?(kind: string, message: string): void;
}

/**
 * Runs and times the user's code in an empty asynchronous context. Without a runner, a `RaftNode`
 * has emptied the context already, and keeps its guard against self-calls there.
 */
export function callIn<A extends unknown[], R>(
  runner: MachineRunner | undefined,
  kind: 'command' | 'query' | FiredKind,
  name: string,
  run: (...args: A) => R,
  ...args: A
): R {
  if (runner === undefined) return run(...args);
  runner.stopwatch?.start();
  try {
    return inEmptyContext(run, ...args);
  } finally {
    runner.stopwatch?.stop(kind, name);
  }
}

// Connects a `LargeMap` with the step of a machine that uses it.
//
// The problem: a map does not know its machine, and a command is synchronous. But the runner of the
// machine has to refuse an index that another member cannot read, and to build a large one after
// the command, in slices. And an old entry has to be replayed by the rules under which it ran.
//
// The rule: the runner opens a scope around each step. Without a scope, the newest rules apply, and
// an index is built at once. An index that is needed before the end of its step is built at that
// moment, so no result depends on the slices.
//
// The runner and the machine may come from two copies of this library, so all copies share the
// scope. That makes `IndexScope` and `RunningStep` contracts between releases: only add to them.

/** Each call builds for a few ms, and returns true at the end. It throws at a duplicate. */
export type IndexBuild = () => boolean;

/** A rule that changes what a logged step does. `KV_SINCE` describes each, and has its version. */
export type StepRule =
  | 'abridgedCursors'
  | 'boundTypes'
  | 'datesAndIds'
  | 'declaredShape'
  | 'definedBounds'
  | 'idempotencyKeys'
  | 'indexLists'
  | 'keptLeases'
  | 'migratedIndexes'
  | 'nestedWrites'
  | 'nullFields'
  | 'objectTables'
  | 'ownIndexes'
  | 'partialExchanges'
  | 'plainCounts'
  | 'privateDuplicates'
  | 'recordedErrors'
  | 'revisedOutbox'
  | 'skippedTimers'
  | 'typedBounds'
  | 'wholeIndexNames';

export interface IndexScope {
  /**
   * True if every member follows the rule at this entry, and false for an unknown rule. Ask only
   * when it makes a difference.
   */
  supports(rule: StepRule): boolean;
  /** True if the step may use an argument that members without this rule refuse. */
  accepts(rule: StepRule): boolean;
  /** Logs a mistake in the host's code, once for each `kind`. */
  warn(kind: string, message: string): void;
  /** Throws if some member could not read an index or a message. `what` names it. */
  admit(what: string): void;
  /** The build must be finished before the next step. */
  defer(build: IndexBuild): void;
}

/** What an observer sees of an `OpenUpdate`. */
export interface ObservedUpdate {
  readonly key: string;
  readonly draft: object;
  readonly written: object | undefined;
}

/** A transaction looks for writes that a map would lose. */
export interface WriteObserver {
  wasSet(key: string, value: unknown): void;
  /** Calls the callback of `update`, and returns its result. */
  runUpdate?(update: ObservedUpdate, change: (row: object) => unknown): unknown;
  wasUpdated?(key: string, row: object): void;
  /** Precedes a `set` or an `update` of a key inside that key's own `update`. It may throw. */
  checkNestedWrite?(key: string): void;
  /**
   * Gets the result of the callback of `update`, which is never stored. It may throw. If the row is
   * a list, `items` is what that list had before the callback.
   */
  checkResult(key: string, row: object, result: unknown): void;
}

/** The observers of the maps that are not drafts. */
export interface MapObservers {
  of(map: object): WriteObserver;
  refused?(error: unknown): void;
}

interface RunningStep {
  /** Is set only while a synchronous step runs. */
  scope: IndexScope | undefined;
  /** Counts the changes to all `LargeMap`s. The growth during a step belongs to that step. */
  writes: number;
  /** Is set while a function of a transactional machine runs. */
  observers?: MapObservers | undefined;
}

const STEP = Symbol.for('coxswain.step');
const shared = globalThis as { [STEP]?: RunningStep };
shared[STEP] ??= { scope: undefined, writes: 0 };
const running = shared[STEP];

export function withIndexScope<A, R>(
  scope: IndexScope | undefined,
  step: (argument: A) => R,
  argument: A,
): R {
  const outer = running.scope;
  running.scope = scope;
  try {
    return step(argument);
  } finally {
    running.scope = outer;
  }
}

/** The caller must take the scope back before it returns. */
export function setIndexScope(scope: IndexScope | undefined): void {
  running.scope = scope;
}

export function indexScope(): IndexScope | undefined {
  return running.scope;
}

export function withObservers<A, R>(
  observers: MapObservers,
  step: (argument: A) => R,
  argument: A,
): R {
  const outer = running.observers;
  running.observers = observers;
  try {
    return step(argument);
  } finally {
    running.observers = outer;
  }
}

export function isInTransaction(): boolean {
  return running.observers !== undefined;
}

/** A transaction is never replayed, so it need not wait for the other members to follow a rule. */
export function follows(rule: StepRule): boolean {
  return isInTransaction() || running.scope?.supports(rule) !== false;
}

export function observerOf(map: object): WriteObserver | undefined {
  return running.observers?.of(map);
}

/** Returns the error of a write, and tells the running step, whose function may catch it. */
export function refusedWrite<E>(error: E): E {
  running.observers?.refused?.(error);
  return error;
}

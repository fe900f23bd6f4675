// The state machines of the members. Each member runs the user's real machine, and applies what is
// committed there. All machines must give the same answers.
import { isDeepStrictEqual } from 'node:util';
import type { Codec } from '../../../contracts/index.ts';
import { msgpack } from '../../../formats/index.ts';
import { isThenable, silentLogger } from '../../../host/index.ts';
import { messageOf } from '../../../lib/error-helpers.ts';
import { isFunctionMachine, MIGRATE } from '../../../machines/index.ts';
import { EntryContext, type LogSays } from '../../../node/index.ts';
import { type SimulatedMachine, type Subject, SubjectError } from '../plan/subject.ts';
import { show } from '../show.ts';
import { Sandbox } from './sandbox.ts';

/** The number of entries between two comparisons of digests. */
const DIGEST_EVERY = 16;

/** The machine did something that no state machine may do. */
class MachineViolation extends Error {}

interface AppliedEntry {
  readonly index: number;
  readonly term: number;
  readonly timeMs: number;
  readonly body: Uint8Array;
}

/** A machine whose queries are commands. No other machine is ever queried. */
interface Querying<C, R> {
  readonly query?: (command: C) => R | PromiseLike<R>;
}

interface ReportedResult {
  readonly at: number;
  readonly value: unknown;
}

/** In some terms, the leader's wall clock is an hour before or behind log time. */
const log: LogSays = {
  machineVersion: 1,
  wallMsOf: ({ term, timeMs }) => timeMs + ((term % 3) - 1) * 3_600_000,
};

export class Replicas<C, R, M> {
  readonly #subject: Subject<C, R, M>;
  readonly #codec: Codec<C>;
  readonly #names: readonly string[];
  readonly #sandboxes: readonly Sandbox[];
  readonly #machines: (M & SimulatedMachine<C, R>)[];
  /** The members whose machines have diverged. Their answers are not compared. */
  readonly #distrusted = new Set<number>();
  /** By index: the answer of the first member, and its digest after that. */
  readonly #answers = new Map<number, ReportedResult>();
  readonly #digests = new Map<number, ReportedResult>();
  readonly #results: Codec<R> = msgpack<R>();

  /** `wallMs` is the time of day on each member when it starts. */
  constructor(
    subject: Subject<C, R, M>,
    codec: Codec<C>,
    names: readonly string[],
    wallMs: readonly number[],
    seed: number,
  ) {
    this.#subject = subject;
    this.#codec = codec;
    this.#names = names;
    this.#sandboxes = names.map((name) => new Sandbox(seed, name));
    this.#machines = wallMs.map((nowMs, at) => this.#create(at, nowMs));
  }

  /** A restart loses everything in memory. */
  restart(at: number, wallMs: number): void {
    this.#machines[at] = this.#create(at, wallMs);
    this.#distrusted.delete(at);
  }

  distrust(at: number, isBad: boolean): void {
    if (isBad) this.#distrusted.add(at);
    else this.#distrusted.delete(at);
  }

  /** Applies an entry, and returns a copy of the answer. Throws MachineViolation. */
  apply(at: number, entry: AppliedEntry, wallMs: number): R {
    const machine = this.#machineAt(at);
    const where = `at index ${entry.index} on ${this.#names[at]}`;
    const command = ask('the codec', () => this.#codec.decode(entry.body.slice()));
    this.#fireTimers(at, entry, command, wallMs);
    const answer = this.#run(at, wallMs, `apply ${where}`, () =>
      machine.apply(command, new EntryContext(entry, logOf(machine))),
    );
    const result = this.#copyOf(refuseThenable('apply', answer));
    this.#compare(this.#answers, at, entry.index, 'result', result);
    this.#checkInvariant(at, wallMs, where);
    if (entry.index % DIGEST_EVERY === 0) this.compareDigest(at, entry.index, wallMs);
    return result;
  }

  /** Returns a copy of the machine's answer to a command that changes nothing. */
  query(at: number, command: C, wallMs: number): R {
    const machine = this.#machineAt(at) as SimulatedMachine<C, R> & Querying<C, R>;
    if (typeof machine.query !== 'function') {
      throw new SubjectError('simulate: the machine has no query, and workload.isRead needs one');
    }
    const what = `query on ${this.#names[at]}`;
    const answer = this.#run(at, wallMs, what, () => machine.query?.(command) as R);
    return this.#copyOf(refuseThenable('query', answer));
  }

  /** Compares the state after entry `index` with that of the other members. */
  compareDigest(at: number, index: number, wallMs: number): void {
    const machine = this.#machineAt(at);
    if (machine.digest === undefined) return;
    const where = `digest at index ${index} on ${this.#names[at]}`;
    const digest = this.#run(at, wallMs, where, () => machine.digest?.() ?? '');
    this.#compare(this.#digests, at, index, 'digest', refuseThenable('digest', digest));
  }

  /** The simulated log has no ticks, so one is assumed before each command of a defined machine. */
  #fireTimers(at: number, entry: AppliedEntry, command: C, wallMs: number): void {
    const machine: unknown = this.#machineAt(at);
    if (!isFunctionMachine(machine) || this.#subject.workload.isRead?.(command)) return;
    if ((machine.nextDeadlineMs() ?? Number.POSITIVE_INFINITY) > entry.timeMs) return;
    const where = `after the timers before index ${entry.index} on ${this.#names[at]}`;
    this.#run(at, wallMs, 'a timer', () => machine.tick(new EntryContext(entry, logOf(machine))));
    this.#checkInvariant(at, wallMs, where);
  }

  #checkInvariant(at: number, wallMs: number, where: string): void {
    const { invariant } = this.#subject;
    if (invariant === undefined) return;
    const what = `the invariant ${where}`;
    const held = this.#run(at, wallMs, what, () => invariant(this.#machineAt(at)));
    if (refuseThenable('invariant', held) === false) {
      throw new MachineViolation(`${what} returns false`);
    }
  }

  #machineAt(at: number): M & SimulatedMachine<C, R> {
    return this.#machines[at] as M & SimulatedMachine<C, R>;
  }

  #create(at: number, wallMs: number): M & SimulatedMachine<C, R> {
    const sandbox = this.#sandboxes[at] as Sandbox;
    return ask('machine()', () => sandbox.run(wallMs, () => migrated(this.#subject.machine())));
  }

  #run<T>(at: number, wallMs: number, what: string, run: () => T): T {
    try {
      return (this.#sandboxes[at] as Sandbox).run(wallMs, run);
    } catch (cause) {
      throw new MachineViolation(`${what} throws: ${messageOf(cause)}`, { cause });
    }
  }

  #compare(
    known: Map<number, ReportedResult>,
    at: number,
    index: number,
    what: string,
    value: unknown,
  ) {
    if (this.#distrusted.has(at)) return;
    const first = known.get(index);
    if (first === undefined) known.set(index, { at, value });
    else if (!isDeepStrictEqual(first.value, value)) {
      const one = this.#names[first.at];
      const other = this.#names[at];
      throw new MachineViolation(
        `the machines differ in the ${what} at index ${index}: ` +
          `${show(first.value)} on ${one}, ${show(value)} on ${other}`,
      );
    }
  }

  /**
   * A copy, as a remote client would get it, so that later changes by the machine do not matter.
   */
  #copyOf(result: R): R {
    switch (typeof result) {
      case 'string':
      case 'number':
      case 'boolean':
      case 'bigint':
      case 'undefined':
        return result;
      default:
    }
    if (result === null) return result;
    return ask('a result of the machine', () => this.#results.decode(this.#results.encode(result)));
  }
}

/** A defined machine runs its newest version. Otherwise its later commands would all be refused. */
function logOf(machine: unknown): LogSays {
  if (!isFunctionMachine(machine)) return log;
  return { machineVersion: machine.version, wallMsOf: log.wallMsOf };
}

/** Does what a node does by `ownCommand`, so that a first query sees the newest state. */
export function migrated<M>(machine: M, version?: number): M {
  if (isFunctionMachine(machine)) {
    // A timer may throw, as a command may, and every replay would log it again.
    machine.memberStarted({ logger: { ...silentLogger } });
    const says = { ...logOf(machine), machineVersion: version ?? machine.version };
    machine.apply(MIGRATE, new EntryContext({ index: 0, term: 0, timeMs: 0 }, says));
  }
  return machine;
}

function refuseThenable<T>(what: string, value: T | PromiseLike<T>): T {
  if (!isThenable(value)) return value;
  // Nobody will look at the result.
  value.then(undefined, () => undefined);
  throw new SubjectError(`simulate: ${what} returned a promise; it runs without promises`);
}

/** An error here is a mistake of the code that asked for the simulation. */
function ask<T>(what: string, run: () => T): T {
  try {
    return run();
  } catch (cause) {
    throw new SubjectError(`simulate: ${what}: ${messageOf(cause)}`, { cause });
  }
}

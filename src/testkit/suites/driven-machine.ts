// Drives a state machine as a member does: commands come from a log, one after another. The machine
// sees a clock and random numbers of its own, which differ from member to member.
import type { Codec, Committed, SnapshotSource, StateMachine } from '../../contracts/index.ts';
import { msgpack } from '../../formats/index.ts';
import { HostMistakes, silentLogger } from '../../host/index.ts';
import { joinBytes } from '../../lib/bytes.ts';
import { messageOf } from '../../lib/error-helpers.ts';
import {
  isTransactionalMachine,
  type MachineBase,
  type MachineCall,
  MIGRATE,
} from '../../machines/index.ts';
import { EntryContext } from '../../node/index.ts';
import { migrated, Sandbox } from '../simulator/index.ts';
import type { SharedChanges } from './shared-changes.ts';

/** What the suite tries on a state machine. */
export interface MachineSamples<C, Q = never> {
  /**
   * A few dozen commands of every type, which build on each other. The first one has index 1. Every
   * machine gets them in this order.
   */
  readonly commands: readonly C[];
  /**
   * Queries that together show the whole state: machines are compared by their answers. Without
   * queries, they are compared by the bytes of their snapshots, and then equal states must have
   * equal bytes.
   */
  readonly queries?: readonly Q[] | undefined;
  /** Invalid commands. Each must get an answer and change nothing. */
  readonly refused?: readonly C[] | undefined;
  /** Each machine gets a decoded copy of each command. Default: `msgpack()`. */
  readonly codec?: Codec<C> | undefined;
}

/** How far a machine has come. */
export interface AppliedPosition {
  /** The last entry that it has applied. */
  readonly index: number;
  readonly timeMs: number;
}

export interface ObservedState {
  readonly digest: string | undefined;
  /** What `nextDeadlineMs` returns. */
  readonly dueMs: number | undefined;
  readonly seen: unknown;
}

const START_MS = 1_700_000_000_000;
const ENTRY_MS = 100;
/** By how much the time of day is behind log time. It goes back and forth. */
const behindMs = (index: number) => (1 + (index % 3)) * 3_600_000;
const MAX_BEHIND_MS = 3 * 3_600_000;
/** More than a day, so that the hours of two members differ, too. */
const APART_MS = 90_000_000;
/** The steps of one entry take the indexes after its own, and must not shift those of the next. */
const STEPS_PER_ENTRY = 1024;

export type Machine = StateMachine<unknown, unknown, unknown, unknown>;
export type Samples = MachineSamples<unknown, unknown>;

export interface DriveOptions {
  /** The active version. Default: the newest. */
  readonly version?: number;
  /** The log that a transactional machine shares with the other machines of its case. */
  readonly changes?: SharedChanges;
  /** True: all machines see the same clock and random numbers at each entry. */
  readonly isAligned?: boolean;
}

export class DrivenMachine implements AppliedPosition {
  readonly machine: Machine;
  index = 0;
  timeMs: number = START_MS;
  /** The active version. */
  version: number;
  /** The commands that it was given, and may have changed. */
  readonly given: unknown[] = [];
  readonly #samples: Samples;
  readonly #codec: Codec<unknown>;
  readonly #sandbox: Sandbox;
  readonly #options: DriveOptions;
  #wallMs: number;

  /** `number` is different for each machine of a case. */
  constructor(machine: Machine, samples: Samples, number: number, options: DriveOptions = {}) {
    this.machine = machine;
    this.#options = options;
    this.version = options.version ?? machine.version ?? 1;
    this.#samples = samples;
    this.#codec = samples.codec ?? msgpack<unknown>();
    this.#sandbox = new Sandbox(number, 'machine');
    this.#wallMs = START_MS + number * APART_MS;
    this.#inSandbox(() => {
      if (!isTransactionalMachine(machine)) return migrated(machine, this.version);
      // With a runner, a timer that throws is not logged by each machine of each case.
      machine.runner = { name: 'it', fired() {}, threw() {} };
      return machine.apply(MIGRATE, this.#context());
    });
  }

  /** Applies the samples up to `index`, and returns their results. */
  async applyTo(index: number): Promise<readonly unknown[]> {
    const results: unknown[] = [];
    while (this.index < index) results.push(await this.apply(this.#next()));
    return results;
  }

  /** The same in batches of `size` commands. */
  async applyBatchesTo(index: number, size: number): Promise<readonly unknown[]> {
    const results: unknown[] = [];
    while (this.index < index) {
      const count = Math.min(size, index - this.index);
      const batch = Array.from({ length: count }, () => this.#entry(this.#next()));
      const some = await this.#run('applyBatch', () => this.machine.applyBatch?.(batch));
      results.push(...structuredClone(some ?? []));
    }
    return results;
  }

  async apply(command: unknown): Promise<unknown> {
    const { command: given, context } = this.#entry(command);
    const { machine } = this;
    const { changes } = this.#options;
    const apply = () =>
      changes !== undefined && isTransactionalMachine(machine)
        ? changes.apply(machine, given as MachineCall, context)
        : machine.apply(given, context);
    return structuredClone(await this.#run('apply', apply));
  }

  async tick(timeMs: number): Promise<void> {
    this.timeMs = timeMs;
    this.index++;
    const { machine } = this;
    const { changes } = this.#options;
    await this.#run('tick', () =>
      changes !== undefined && isTransactionalMachine(machine)
        ? changes.tick(machine, this.#context())
        : machine.tick?.(this.#context()),
    );
  }

  ask(query: unknown): unknown {
    const ask = () => this.machine.query?.(query);
    return this.#options.isAligned ? this.#inSandbox(ask) : ask();
  }

  /** Brings a defined machine to its newest version, as a trial does. A blocked addition throws. */
  async migrate(): Promise<void> {
    const { machine } = this as {
      machine: Machine & Partial<Pick<MachineBase, 'tryMigration'>>;
    };
    this.version = machine.version ?? 1;
    const context = this.#context();
    const transactional = isTransactionalMachine(machine) ? machine : undefined;
    await this.#run('migrate', () => {
      transactional?.addDeclared(context);
      const blocked = transactional?.additions?.rewrites.find(({ obstacle }) => obstacle);
      if (blocked !== undefined) return;
      machine.tryMigration?.(context);
      if (transactional?.additions?.obstacles().length) return;
      if (transactional !== undefined) Array.from(transactional.startVersion(context.index));
    });
    for (const { message } of transactional?.additions?.conflicts() ?? []) {
      new HostMistakes(silentLogger).warn('conflict', message);
    }
    const [obstacle] = transactional?.additions?.obstacles() ?? [];
    if (obstacle !== undefined) throw new Error(`at index ${this.index}, ${obstacle.message}`);
  }

  /** The snapshot, whose bytes have not been read yet. */
  snapshot(): Promise<SnapshotSource> {
    return this.#run('snapshot', () => this.machine.snapshot());
  }

  /** Like `snapshot`, for the changes since the last one. Undefined if the machine declines. */
  changesSince(index: number): Promise<SnapshotSource | undefined> {
    return this.#run('changesSince', () => this.machine.changesSince?.(index));
  }

  async restore(
    pieces: readonly Uint8Array[],
    at: AppliedPosition,
    { hasMore = false, isChanges = false }: { hasMore?: boolean; isChanges?: boolean } = {},
  ): Promise<void> {
    this.index = at.index;
    this.timeMs = at.timeMs;
    const { index, machineVersion, term, timeMs } = this.#context();
    const meta = { index, machineVersion, term, timeMs, ...(hasMore && { hasMore }) };
    const method = isChanges ? 'restoreChanges' : 'restore';
    await this.#run(method, () => this.machine[method]?.(each(pieces), meta));
  }

  /** A log time at which the machine needs a tick, whatever the time of day is then. */
  deadlineMs(): number | undefined {
    const { machine } = this;
    if (isTransactionalMachine(machine)) return machine.nextDeadlineMs(-MAX_BEHIND_MS);
    return machine.nextDeadlineMs?.();
  }

  async state(): Promise<ObservedState> {
    const { machine } = this;
    return {
      digest: await this.#run('digest', () => machine.digest?.()),
      dueMs: await this.#run('nextDeadlineMs', () => this.deadlineMs()),
      seen: structuredClone(await this.#see()),
    };
  }

  async #see(): Promise<unknown> {
    const { queries } = this.#samples;
    // Its snapshot also names the last entry, even if that has changed nothing.
    if (queries === undefined && isTransactionalMachine(this.machine)) return undefined;
    if (queries === undefined) return readSource(await this.snapshot());
    const answers: unknown[] = [];
    for (const query of queries) {
      // An error goes to whoever has asked, so it counts as an answer.
      const answer = this.#run('query', () => this.machine.query?.(query)).catch(
        ({ cause }: Error) => String(cause),
      );
      answers.push(structuredClone(await answer));
    }
    return answers;
  }

  #next(): unknown {
    return this.#samples.commands[this.index];
  }

  #entry(sample: unknown): Committed<unknown> {
    this.index++;
    this.timeMs += ENTRY_MS;
    // The machine gets its own bytes, so that it cannot change the samples.
    const command = this.#codec.decode(Uint8Array.from(this.#codec.encode(sample)));
    this.given.push(command);
    return { command, context: this.#context() };
  }

  #context(): EntryContext {
    const { index, timeMs } = this;
    return new EntryContext(
      { index: this.#options.isAligned ? index * STEPS_PER_ENTRY : index, term: 1, timeMs },
      { machineVersion: this.version, wallMsOf: () => timeMs - behindMs(index) },
    );
  }

  #inSandbox<T>(run: () => T): T {
    if (this.#options.isAligned) return new Sandbox(this.index, 'machine').run(this.timeMs, run);
    return this.#sandbox.run(this.#wallMs, run);
  }

  /** This works only until the method returns: code after an `await` sees the real clock. */
  async #run<T>(name: string, run: () => T | PromiseLike<T>): Promise<T> {
    this.#wallMs++;
    try {
      return await this.#inSandbox(run);
    } catch (cause) {
      const message = messageOf(cause);
      throw new Error(`${name} threw at index ${this.index}: ${message}`, { cause });
    }
  }
}

export async function readSource(source: SnapshotSource): Promise<Uint8Array> {
  if (source instanceof Uint8Array) return Uint8Array.from(source);
  const parts: Uint8Array[] = [];
  for await (const part of source) parts.push(Uint8Array.from(part));
  return joinBytes(parts);
}

/**
 * Cuts bytes into chunks, none of them empty. They begin anywhere in their buffer, like those from
 * a disk or a socket.
 */
export function cut(bytes: Uint8Array, size: number): readonly Uint8Array[] {
  const buffer = joinBytes([Uint8Array.of(0), bytes]);
  const count = Math.ceil(bytes.length / size);
  return Array.from({ length: count }, (_, at) =>
    buffer.subarray(1 + at * size, Math.min(1 + (at + 1) * size, buffer.length)),
  );
}

async function* each(pieces: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* pieces;
}

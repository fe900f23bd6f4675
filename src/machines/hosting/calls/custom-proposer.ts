// The proposer behind the calls of one custom machine. A machine becomes active a moment after
// its cluster has begun, or after the last member was upgraded, so the first calls wait for that.
// A member answers no query of a machine that it is starting, so those calls need not poll.
// The calls themselves wait for later versions.

import type {
  Clock,
  Consistency,
  Proposed,
  Proposer,
  ReadOptions,
  WaitOptions,
} from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { closeSignalOf, pauseCall, whenAborted, withConsistency } from '../../../host/index.ts';
import { DESCRIBE, type MachineCall, type MachineReply } from '../../index.ts';
import type { QueryFeed, WatchableProposer } from '../../live-queries/index.ts';
import type { ClusterProposer, MachineVersions } from '../core/commands.ts';
import { otherKind } from '../core/require-machine.ts';
import { type CallSender, CallSharer } from './call-sharer.ts';

/** A call waits at most this long for its machine, or its repair. An upgrade may take hours. */
const MACHINE_WAIT_MS = 2000;
const FIRST_PAUSE_MS = 5;
const REPAIR_MS = 50;

export class CustomProposer
  implements Proposer<MachineCall, MachineReply, MachineCall, MachineReply>, WatchableProposer
{
  queryFeed: QueryFeed | undefined;
  /** The timeout of a call that has none of its own, if that is known. */
  requestTimeoutMs: number | undefined;
  /** The consistency of a read that has none of its own. */
  consistency: Consistency | undefined;
  readonly #machine: string;
  readonly #proposer: ClusterProposer & { readonly isWithinMachine?: boolean };
  readonly #clock: Clock;
  readonly #isHandWritten: boolean;
  /** A machine that is active stays active, unless it is removed for good. */
  #isActive = false;
  #sharer: CallSharer | undefined;

  constructor(machine: string, proposer: ClusterProposer, clock: Clock, isHandWritten = false) {
    this.#isHandWritten = isHandWritten;
    this.#machine = machine;
    this.#proposer = proposer;
    this.#clock = clock;
  }

  get machineName(): string {
    return this.#machine;
  }

  get clock(): Clock {
    return this.#clock;
  }

  get closeSignal(): AbortSignal | undefined {
    return closeSignalOf(this.#proposer);
  }

  get isActive(): boolean {
    return this.#isActive;
  }

  /** Only for a proposer that sends nothing but the commands of a transactional machine. */
  shareCalls(defaultMs: number | undefined, closing: AbortSignal): CallSharer {
    const sharer = new CallSharer(this.#send, this.#clock, defaultMs);
    whenAborted(closing, () => sharer.stopSharing());
    this.#sharer = sharer;
    this.requestTimeoutMs = defaultMs;
    return sharer;
  }

  propose(call: MachineCall, options?: WaitOptions): Promise<Proposed<MachineReply>> {
    if (!this.#isActive) return this.awaitMachine(options).then((left) => this.propose(call, left));
    // The guard against self-calls must meet a call in the context of its caller.
    if (this.#sharer === undefined || this.#proposer.isWithinMachine)
      return this.#send(call, options);
    return this.#sharer.propose(call, options);
  }

  /** Resolves with false while some member is too old for `keep-lease`. */
  async keepLease(consumer: string, leaseMs: number, options: WaitOptions): Promise<boolean> {
    const command = { type: 'keep-lease', machine: this.#machine, consumer, leaseMs } as const;
    return (await this.#proposer.propose(command, options)).result === true;
  }

  readonly #send: CallSender = (call, options) => {
    const command = { type: 'machine', machine: this.#machine, call } as const;
    return this.#proposer.propose(command, options) as Promise<Proposed<MachineReply>>;
  };

  read(call: MachineCall, given?: ReadOptions): Promise<MachineReply> {
    const options = withConsistency(given, this.consistency);
    if (!this.#isActive) return this.awaitMachine(options).then((left) => this.read(call, left));
    const query = { type: 'machine', machine: this.#machine, call } as const;
    const startMs = this.#clock.now();
    const attempt = (): Promise<unknown> => this.#proposer.read(query, options).catch(awaitRepair);
    const awaitRepair = async (error: unknown) => {
      const dueMs = startMs + Math.min(options?.timeoutMs ?? MACHINE_WAIT_MS, MACHINE_WAIT_MS);
      const isDiverged = error instanceof CoxswainError && error.code === 'ERR_DIVERGED';
      if (!isDiverged || !error.retryable || this.#clock.now() + REPAIR_MS > dueMs) throw error;
      await pauseCall(this, this.#clock, REPAIR_MS, options?.signal);
      return attempt();
    };
    return attempt() as Promise<MachineReply>;
  }

  /** Resolves with the options for the call itself, less the time that has passed. */
  async awaitMachine(options: ReadOptions | undefined): Promise<ReadOptions | undefined> {
    const clock = this.#clock;
    const { signal, timeoutMs = Number.POSITIVE_INFINITY } = options ?? {};
    const dueMs = clock.now() + timeoutMs;
    const left = () =>
      options?.timeoutMs === undefined
        ? options
        : { ...options, timeoutMs: Math.max(1, Math.ceil(dueMs - clock.now())) };
    // A local read must work without a leader. But only a leader can say that a machine is missing.
    if (await this.#look({ ...options, consistency: 'local' })) return left();
    let untilMs: number | undefined;
    for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs *= 2) {
      if (await this.#look({ ...left(), consistency: 'linearizable' })) return left();
      const refusal = await this.#refusal(left());
      if (refusal?.retryable === false) throw refusal;
      const local = { ...left(), consistency: 'local' } as const;
      if (this.#isActive || (refusal === undefined && (await this.#look(local)))) return left();
      untilMs ??= clock.now() + MACHINE_WAIT_MS;
      const waitMs = Math.min(pauseMs, Math.ceil(untilMs - clock.now()));
      // The last read needs some time of its own.
      if (waitMs <= 0 || clock.now() + 2 * waitMs > dueMs) throw this.#notActive(refusal);
      await pauseCall(this, clock, waitMs, signal);
    }
  }

  async #look(options: ReadOptions): Promise<boolean> {
    const versions = await this.#proposer.read({ type: 'machine-versions' }, options);
    const listed = (versions as MachineVersions).find(([name]) => name === this.#machine);
    if (listed === undefined) return this.#isActive;
    const isHandWritten = listed[2] !== undefined;
    if (isHandWritten !== this.#isHandWritten) throw otherKind(this.#machine, isHandWritten);
    this.#isActive = true;
    return true;
  }

  /** Waits while the machine is starting. The refusal names the members that lack the machine. */
  async #refusal(options: ReadOptions | undefined): Promise<CoxswainError | undefined> {
    const query = { type: 'machine', machine: this.#machine, call: DESCRIBE } as const;
    try {
      await this.#proposer.read(query, { ...options, consistency: 'local' });
    } catch (error) {
      const { code } = error as CoxswainError;
      if (code === 'ERR_TIMEOUT' || code === 'ERR_ABORTED') throw error;
      if (code === 'ERR_VERSION_UNSUPPORTED') return error as CoxswainError;
    }
    return undefined;
  }

  #notActive(refusal: CoxswainError | undefined): CoxswainError {
    const start = refusal?.message ?? `the machine '${this.#machine}' is not active yet`;
    const message = `${start}. Every member must be running, with that name in its option machines`;
    const details = { outcome: 'not-applied', retryable: true } as const;
    return new CoxswainError('ERR_VERSION_UNSUPPORTED', message, details);
  }
}

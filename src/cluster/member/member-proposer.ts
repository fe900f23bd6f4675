// The proposer of a member, from the first moment on. There may be no node yet, and a node must not
// take writes before the member has been prepared. Until then calls wait, each for its own time.
// It also repeats a write that was surely not applied because its leader stepped down. The calls
// of custom machines, and the commits of transactions, go through a session.
import type { Clock, Proposed, ReadOptions, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { pause, Waits } from '../../host/index.ts';
import { WriteBatcher } from '../../kv/index.ts';
import { ANYTHING, checkOptions, WAIT } from '../../lib/check-arguments.ts';
import type { NodeStatus, RaftNode } from '../../node/index.ts';
import type { ClusterCommand, ClusterProposer, ClusterQuery } from '../machines/commands.ts';
import { MemberSession } from './member-session.ts';

export type MemberNode = RaftNode<ClusterCommand, unknown, ClusterQuery, unknown>;

/** The default of a node's `requestTimeoutMs`. */
const DEFAULT_MS = 10_000;
/** A member may need a moment to hear of the new leader. */
const RESEND_MS = 5;
const READ = { ...WAIT, consistency: ANYTHING };

export class MemberProposer implements ClusterProposer {
  readonly #clock: Clock;
  readonly #waits: Waits;
  readonly #defaultMs: number;
  readonly #explain: () => string;
  /** The node, as soon as it takes reads, and as soon as it takes writes. */
  #reading: MemberNode | undefined;
  #writing: MemberNode | undefined;
  #session: MemberSession | undefined;
  readonly #batcher = new WriteBatcher({
    send: (command, options) =>
      this.#send(this.#writing as MemberNode, command as ClusterCommand, options),
    maxBytes: () => this.#writing?.relay.maxBatchBytes() ?? 0,
  });

  /** `explain` says what the member is waiting for. */
  constructor(clock: Clock, explain: () => string, defaultMs: number = DEFAULT_MS) {
    this.#defaultMs = defaultMs;
    this.#clock = clock;
    this.#waits = new Waits(clock);
    this.#explain = explain;
  }

  get isPrepared(): boolean {
    return this.#writing !== undefined;
  }

  opened(node: MemberNode): void {
    this.#reading = node;
    this.#session = new MemberSession(node, this.#clock, this.#defaultMs);
    this.#waits.look();
  }

  prepared(): void {
    this.#writing = this.#reading;
    this.#waits.look();
  }

  /** Rejects the calls that wait, and later ones that would have to. */
  close(error: CoxswainError): void {
    this.#batcher.flush();
    this.#waits.close(error);
  }

  propose(command: ClusterCommand, options?: WaitOptions): Promise<Proposed<unknown>> {
    if (this.#writing !== undefined) return this.#batcher.propose(command, options);
    const send = (node: MemberNode, left: WaitOptions) => this.#send(node, command, left);
    return this.#later('propose', () => this.#writing, options ?? {}, send);
  }

  /**
   * Returns a proposer that also repeats a command whose outcome is unknown, and applies it once.
   */
  inSession(): Pick<MemberProposer, 'propose' | 'read' | 'status'> {
    const send = (command: ClusterCommand, options: WaitOptions = {}) => {
      if (this.#writing !== undefined) return this.#sendInSession(command, options);
      const later = (_: MemberNode, left: WaitOptions) => this.#sendInSession(command, left);
      return this.#later('propose', () => this.#writing, options, later);
    };
    return { propose: send, read: this.read.bind(this), status: this.status.bind(this) };
  }

  read(query: ClusterQuery, options?: ReadOptions): Promise<unknown> {
    const open = this.#readerOf(query);
    if (open !== undefined) return open.read(query, options);
    const send = (node: MemberNode, left: ReadOptions) => node.read(query, left);
    return this.#later('read', () => this.#readerOf(query), options ?? {}, send);
  }

  /** Resolves once writes are taken. Without `timeoutMs` it waits for as long as that takes. */
  async ready(options: WaitOptions): Promise<void> {
    checkOptions('ready', options, WAIT);
    const { signal, timeoutMs = Number.POSITIVE_INFINITY } = options;
    await this.#waits.until(() => this.#writing, this.#why, { signal, timeoutMs });
  }

  /** Returns undefined if writes are taken. Otherwise it waits like one. */
  untilWritable(wait: WaitOptions): Promise<unknown> | undefined {
    if (this.#writing !== undefined) return undefined;
    return this.#waits.until(() => this.#writing, this.#why, wait).catch(asNoLeader);
  }

  /** `Locks` reads from it whether the version of the keys is about to rise. */
  status(): NodeStatus | undefined {
    return this.#reading?.status();
  }

  readonly #why = (): string => `this member did not become ready: ${this.#explain()}`;

  /** The query `room` waits like a write: a new cluster has no `maxBytes` before it is prepared. */
  #readerOf(query: ClusterQuery): MemberNode | undefined {
    return query?.type === 'room' ? this.#writing : this.#reading;
  }

  /** Ends the session, if there is one. It never rejects. */
  async closeSession(): Promise<void> {
    await this.#session?.close();
  }

  #send(
    node: MemberNode,
    command: ClusterCommand,
    options: WaitOptions | undefined,
  ): Promise<Proposed<unknown>> {
    if (command?.type !== 'machine') return this.#sendOnce(node, command, options);
    return this.#sendInSession(command, options);
  }

  #sendInSession(command: ClusterCommand, options?: WaitOptions): Promise<Proposed<unknown>> {
    try {
      return (this.#session as MemberSession).propose(command, options);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async #sendOnce(
    node: MemberNode,
    command: ClusterCommand,
    options: WaitOptions | undefined,
  ): Promise<Proposed<unknown>> {
    const sentMs = this.#clock.now();
    for (let left = options; ; ) {
      try {
        return await node.propose(command, left);
      } catch (error) {
        const dueMs = sentMs + (options?.timeoutMs ?? this.#defaultMs);
        if (!isRefusedByOldLeader(error) || this.#clock.now() + RESEND_MS >= dueMs) throw error;
        await pause(this.#clock, RESEND_MS, options?.signal);
        left = { ...options, timeoutMs: Math.max(1, Math.ceil(dueMs - this.#clock.now())) };
      }
    }
  }

  async #later<T>(
    call: 'propose' | 'read',
    find: () => MemberNode | undefined,
    options: ReadOptions,
    send: (node: MemberNode, left: ReadOptions) => Promise<T>,
  ): Promise<T> {
    checkOptions(call, options, call === 'read' ? READ : WAIT);
    const { signal, timeoutMs = this.#defaultMs } = options;
    const dueMs = this.#clock.now() + timeoutMs;
    const node = await this.#waits.until(find, this.#why, { signal, timeoutMs }).catch(asNoLeader);
    return send(node, { ...options, timeoutMs: Math.max(1, Math.ceil(dueMs - this.#clock.now())) });
  }
}

function isRefusedByOldLeader(error: unknown): boolean {
  if (!(error instanceof CoxswainError) || error.outcome !== 'not-applied') return false;
  return error.code === 'ERR_NOT_LEADER' || error.code === 'ERR_LEADERSHIP_LOST';
}

/** A node reports the same situation with this code. */
function asNoLeader(error: CoxswainError): never {
  if (error.code !== 'ERR_TIMEOUT') throw error;
  throw new CoxswainError('ERR_NO_LEADER', error.message, {
    outcome: 'not-applied',
    retryable: true,
  });
}

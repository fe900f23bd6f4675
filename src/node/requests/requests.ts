// Calls that wait: proposals, conditions, and the deadlines of all kinds of calls.
import type { Proposed } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { Body } from '../../formats/index.ts';
import {
  CopyRoom,
  encodeCommand,
  type ForwardedKind,
  MsgpackCodec,
  placeSessionCommand,
} from '../../formats/index.ts';
import { messageOf } from '../../lib/error-helpers.ts';
import type { RaftState, SequenceName } from '../../raft/index.ts';
import type { EventQueue } from '../event-queue.ts';
import type { RequestMeter } from '../metrics/request-meter.ts';
import type { Reach } from '../observe/reach.ts';
import type { CheckedOptions } from '../options/options.ts';
import type { Stalls } from '../upkeep/stalls.ts';
import type { CallInit, PendingCall } from './call.ts';
import { Deadlines, type Expiring } from './deadlines.ts';
import type { Forwarding } from './forwarding.ts';
import type { Proposals } from './proposals.ts';
import { leaseActionIn } from './queued-commands.ts';
import { Settling } from './settling.ts';
import { commandTooLarge, LocalTicket, type Ticket, type TicketOwner } from './ticket.ts';
import { Waiter, Waiters } from './waiters.ts';

export interface Wait {
  readonly signal: AbortSignal | undefined;
  readonly timeoutMs: number;
}

export interface RequestsParts<C, R> {
  readonly state: RaftState;
  readonly options: Pick<
    CheckedOptions<C, R, never, unknown>,
    'clock' | 'codec' | 'limits' | 'stateMachine'
  >;
  readonly proposals: Proposals;
  readonly forwarding: Forwarding;
  readonly meter: RequestMeter;
  readonly reach: Pick<Reach, 'trouble'>;
  readonly queue: Pick<EventQueue, 'wake'>;
  readonly stalls: Pick<Stalls, 'stuckMs'>;
}

/** Its code makes a client turn to another member. A session on this member does not retry it. */
export class StuckRefusal extends CoxswainError {
  constructor(stuckMs: number) {
    const message =
      `this member has applied no entry for ${Math.round(stuckMs)} ms, ` +
      'so it takes and renews no lease';
    super('ERR_TIMEOUT', message, { outcome: 'not-applied', retryable: true });
  }
}

export class Requests<C, R> implements TicketOwner {
  readonly #parts: RequestsParts<C, R>;
  readonly #deadlines = new Deadlines();
  readonly #waiters = new Waiters();

  readonly #copies = new CopyRoom();
  readonly #newest = new Settling<Proposed<R>>();

  constructor(parts: RequestsParts<C, R>) {
    this.#parts = parts;
  }

  /** Throws what `encode` and `enqueue` throw. */
  propose(command: C, { signal, timeoutMs }: Wait): Promise<Proposed<R>> {
    const body = this.encode(command);
    const newest = this.#newest;
    const promise = new Promise(newest.take);
    newest.signal = signal;
    try {
      this.enqueue<R>({ kind: 'command', body }, newest, timeoutMs);
    } finally {
      newest.clear();
    }
    return promise;
  }

  waitFor<T>(look: () => T | undefined, wait: Wait): Promise<T> {
    return new Promise((resolve, reject) => {
      const { reach } = this.#parts;
      const waiter = new Waiter<T>({ resolve, reject, signal: wait.signal, look, reach });
      this.startDeadline(waiter, wait);
      this.#waiters.add(waiter);
    });
  }

  endTurn(): void {
    this.#waiters.check();
  }

  expire(nowMs: number): void {
    this.#deadlines.expire(nowMs);
  }

  /** Everything that has a deadline, and still waits. */
  unsettled(): readonly Expiring[] {
    return this.#deadlines.unsettled();
  }

  nextExpiry(): number {
    return this.#deadlines.next();
  }

  failAll(error: CoxswainError): void {
    this.#waiters.failAll(error);
  }

  knowsLeader(): boolean {
    return this.#parts.state.leader !== undefined;
  }

  get trouble(): string {
    return this.#parts.reach.trouble;
  }

  /**
   * A session repeats an attempt that has timed out, and ignores that attempt's answer. On a slow
   * link, the repeat would only wait behind the first copy. The call keeps its own deadline.
   */
  extendDeadline(ticket: Ticket & Expiring): boolean {
    const { forwarding, state } = this.#parts;
    const isInSession = ticket.kind !== 'command';
    if (!isInSession || !forwarding.isInTransit(ticket)) return false;
    this.later(ticket, state.options.heartbeatMs);
    return true;
  }

  ticketSettled(ticket: Ticket, begunMs: number | undefined, failure: unknown): void {
    this.#parts.meter.proposalSettled(begunMs, failure);
    this.#parts.proposals.settled(ticket);
    if (ticket.place === 'forwarded') this.#parts.forwarding.forget(ticket);
  }

  copyResult<T>(result: T): T {
    return this.#parts.options.stateMachine.copyResult(result);
  }

  /** Queues one entry for the log, here or on the leader. Throws ERR_QUEUE_FULL, `StuckRefusal`. */
  enqueue<T>(
    entry: { readonly kind: ForwardedKind; readonly body: Body },
    init: CallInit<Proposed<T>>,
    timeoutMs: number,
  ): LocalTicket<T> {
    const { meter, options, proposals, stalls } = this.#parts;
    try {
      const action = stalls.stuckMs > 0 && leaseActionIn(options, entry);
      if (action === 'take' || action === 'renew') throw new StuckRefusal(stalls.stuckMs);
      proposals.checkRoom(entry.body.length);
    } catch (error) {
      throw this.#refused(error);
    }
    const ticket = new LocalTicket<T>(init, entry, this);
    ticket.begunMs = meter.proposalBegun();
    this.later(ticket, timeoutMs);
    proposals.enqueue(ticket);
    return ticket;
  }

  /** Makes the call fail when its time runs out. */
  startDeadline<T>(call: PendingCall<T>, { timeoutMs }: Wait): void {
    this.later(call, timeoutMs);
  }

  now(): number {
    return this.#parts.options.clock.now();
  }

  /** `item` expires after `delayMs`, unless it is settled by then. */
  later(item: Expiring, delayMs: number): void {
    const { options, queue } = this.#parts;
    this.#deadlines.add(item, options.clock.now(), delayMs);
    queue.wake();
  }

  /** Throws ERR_COMMAND_ENCODING or ERR_COMMAND_TOO_LARGE. */
  encode(command: C): Body {
    const { codec, limits, stateMachine } = this.#parts.options;
    const { maxCommandBytes } = limits;
    let body: Body;
    try {
      body = encodeCommand(codec.command, command, this.#copies, stateMachine.shorten);
    } catch (cause) {
      const message = `the command does not encode: ${messageOf(cause)}`;
      const details = { cause, outcome: 'not-applied' } as const;
      throw this.#refused(new CoxswainError('ERR_COMMAND_ENCODING', message, details));
    }
    if (body.length <= maxCommandBytes) return body;
    throw this.#refused(commandTooLarge(body.length, maxCommandBytes));
  }

  get maxCommandBytes(): number {
    return this.#parts.options.limits.maxCommandBytes;
  }

  /** The limit for a batch of writes, or 0 if the machine or a host's codec would not know one. */
  maxBatchBytes(): number {
    const { codec, limits, stateMachine } = this.#parts.options;
    const isOn = MsgpackCodec.isUnchanged(codec.command) && stateMachine.shorten?.takesBatches?.();
    return isOn ? limits.maxCommandBytes : 0;
  }

  /** The body of a `session-command`. `command` is from `encode`. */
  inSession(name: SequenceName, command: Body): Body {
    return placeSessionCommand(name, command, this.#copies);
  }

  /** Counts a proposal that never entered the queue. */
  #refused(error: unknown): unknown {
    this.#parts.meter.proposalRefused(error);
    return error;
  }
}

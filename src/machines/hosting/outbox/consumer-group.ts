// The consumers of one kind of message in one process. They share a live query, which tells them
// when a message is due or was cancelled. Only one idle consumer at a time asks for new messages,
// so further consumers cause no further entries.
import type { Clock, Logger } from '../../../contracts/index.ts';
import { CoxswainError, type ErrorCode } from '../../../errors.ts';
import { pause } from '../../../host/index.ts';
import { reasonOf } from '../../../lib/error-helpers.ts';
import { retryDelayMs } from '../../../lib/retry-delay.ts';
import { MachineWatches, OUTLOOK, type Outlook } from '../../index.ts';
import type { CustomProposer } from '../calls/custom-proposer.ts';
import { Notices } from '../supervision/notices.ts';
import { DueTimes } from './due-times.ts';

export interface ConsumerGroupParts {
  readonly proposer: CustomProposer;
  readonly name: string;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface GroupMember {
  readonly isStopping: boolean;
  wake(): void;
  /** Aborts the handlers of these messages, if it runs any of them. */
  cancel(ids: ReadonlySet<string>): void;
}

const RETRY_DELAYS = { firstMs: 10, maxMs: 1000 };
const REFUSED_DELAYS = { firstMs: 100, maxMs: 5000 };
/** These last until somebody corrects the configuration, which may be that of a member. */
const REFUSALS: readonly ErrorCode[] = ['ERR_ACCESS_DENIED', 'ERR_WRONG_CLUSTER'];

export class ConsumerGroup {
  readonly due: DueTimes = new DueTimes();
  /** The IDs of the running messages that are cancelled. */
  cancelled: ReadonlySet<string> = new Set();
  readonly parts: ConsumerGroupParts;
  readonly #members = new Set<GroupMember>();
  /** The members that have room for a message. The first one asks. */
  readonly #idle = new Set<GroupMember>();
  readonly #notices: Notices;
  #following: { readonly stop: AbortController; readonly ended: Promise<void> } | undefined;

  constructor(parts: ConsumerGroupParts) {
    this.parts = parts;
    this.#notices = new Notices(parts.logger, parts.clock);
  }

  join(member: GroupMember): void {
    this.#members.add(member);
    if (this.#following !== undefined) return;
    const stop = new AbortController();
    this.#following = { stop, ended: this.#follow(stop.signal) };
  }

  /** The last member waits until the live query has ended. */
  async leave(member: GroupMember): Promise<void> {
    this.setIdle(member, false);
    this.#members.delete(member);
    const following = this.#following;
    if (this.#members.size > 0 || following === undefined) return;
    this.#following = undefined;
    following.stop.abort();
    await following.ended;
  }

  setIdle(member: GroupMember, isIdle: boolean): void {
    if (isIdle) this.#idle.add(member);
    else if (this.#idle.delete(member)) this.asker?.wake();
  }

  /** The member whose turn it is to ask for messages. */
  get asker(): GroupMember | undefined {
    return this.#idle.values().next().value;
  }

  /** Logs a call that has failed, and returns the delay before the next call. */
  failed(error: unknown, failures: number, isWorthALine: boolean, random: number): number {
    if (error instanceof CoxswainError && REFUSALS.includes(error.code)) {
      this.tell('error', 'refused', 'was refused, and tries again every few seconds', error);
      return retryDelayMs(failures, REFUSED_DELAYS, (1 + random) / 2);
    }
    if (isWorthALine) this.tell('warn', 'waits', 'gets no messages, and goes on', error);
    return retryDelayMs(failures, RETRY_DELAYS, random);
  }

  tell(level: 'warn' | 'error', subject: string, what: string, err?: unknown): void {
    const { name, proposer } = this.parts;
    const machine = proposer.machineName;
    const cause = err === undefined ? '' : `: ${reasonOf(err)}`;
    const message = `the consumer of '${name}' in the machine '${machine}' ${what}${cause}`;
    this.#notices.tell(level, subject, { err, machine, outbox: name }, message);
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { clock, name, proposer } = this.parts;
    const watches = new MachineWatches(proposer);
    const query = { name: OUTLOOK, since: 1 };
    for (let failures = 1; !signal.aborted; failures++) {
      let delayMs = retryDelayMs(failures, RETRY_DELAYS, 1);
      try {
        const outlooks: AsyncIterable<unknown> = watches.watch(query, name, { signal });
        for await (const outlook of outlooks) {
          // A member without an outbox describes its machine instead.
          this.#heard(Array.isArray(outlook) ? (outlook as never) : [undefined, 0, 0]);
          failures = 1;
        }
      } catch (error) {
        const isWanted = [...this.#members].some(({ isStopping }) => !isStopping);
        if (isWanted && !signal.aborted) delayMs = this.failed(error, failures, failures > 2, 1);
      }
      await pause(clock, delayMs, signal);
    }
  }

  #heard([dueMs, , , sinceMs, cancelled = []]: Outlook): void {
    this.due.heard(dueMs, sinceMs, this.parts.clock.now());
    this.asker?.wake();
    if (cancelled.length + this.cancelled.size === 0) return;
    this.cancelled = new Set(cancelled);
    for (const member of this.#members) member.cancel(this.cancelled);
  }
}

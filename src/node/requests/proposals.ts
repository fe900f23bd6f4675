// All proposals of this member and of those that forward to it: first they wait to enter the log,
// then for their entry to be applied.
import { CoxswainError } from '../../errors.ts';
import { Deque } from '../../lib/deque.ts';
import { type Ticket, ticketError } from './ticket.ts';

export interface ProposalLimits {
  readonly maxQueuedProposals: number;
  readonly maxQueuedBytes: number;
}

export class Proposals {
  readonly #limits: ProposalLimits;
  /** Proposals that are in no log yet, in order of arrival. Some may be settled already. */
  #queue: Ticket[] = [];
  /** Proposals whose entry is in this member's log, by ascending index. */
  readonly #logged = new Deque<Ticket>();
  /**
   * Proposals whose entry was removed from this member's log. Another member may still have it, so
   * they wait until some entry is applied at their index.
   */
  #displaced: Ticket[] = [];
  #waiting = 0;
  #waitingBytes = 0;

  constructor(limits: ProposalLimits) {
    this.#limits = limits;
  }

  /** Number of proposals that wait to enter the log, here or on the leader. */
  get waiting(): number {
    return this.#waiting;
  }

  /** Throws ERR_QUEUE_FULL when there is no room for a proposal of this length. */
  checkRoom(bytes: number): void {
    const { maxQueuedProposals, maxQueuedBytes } = this.#limits;
    if (this.#waiting >= maxQueuedProposals) {
      throw queueFull(`${this.#waiting} proposals wait, limits.maxQueuedProposals is reached`);
    }
    if (this.#waiting > 0 && this.#waitingBytes + bytes > maxQueuedBytes) {
      throw queueFull(`${this.#waitingBytes} bytes wait, limits.maxQueuedBytes is reached`);
    }
  }

  /** Adds a proposal. The caller has checked that there is room. */
  enqueue(ticket: Ticket): void {
    this.#queue.push(ticket);
    this.#waiting++;
    this.#waitingBytes += ticket.body.length;
  }

  /** Adds a proposal ahead of all others. */
  enqueueFirst(ticket: Ticket): void {
    this.enqueue(ticket);
    this.#queue.unshift(...this.#queue.splice(-1));
  }

  /** Must be called once for each ticket, when it is settled. */
  settled(ticket: Ticket): void {
    if (ticket.place === 'logged') return;
    this.#release(ticket);
    const dead = this.#queue.length - this.#waiting;
    if (dead > 1024 && dead > this.#waiting) this.#queue = this.#queue.filter((t) => !t.settled);
  }

  /** The proposals that wait, oldest first. The list is valid until the queue changes. */
  queued(): readonly Ticket[] {
    if (this.#queue.some((ticket) => ticket.settled)) {
      this.#queue = this.#queue.filter((ticket) => !ticket.settled);
    }
    return this.#queue;
  }

  /** Moves some proposals to the end of the queue. They keep their order among themselves. */
  postpone(isPostponed: (ticket: Ticket) => boolean): void {
    const postponed = this.#queue.filter(isPostponed);
    if (postponed.length === 0) return;
    this.#queue = this.#queue.filter((ticket) => !isPostponed(ticket)).concat(postponed);
  }

  /** The first proposals of the queue have entered the log at [from, until). */
  log(from: number, until: number, term: number): readonly Ticket[] {
    const taken = this.#queue.splice(0, until - from);
    let index = from;
    for (const ticket of taken) {
      this.#release(ticket);
      ticket.place = 'logged';
      ticket.index = index++;
      ticket.term = term;
      this.#logged.push(ticket);
    }
    return taken;
  }

  /** The proposals whose entry is in the log and not applied yet, including settled ones. */
  logged(): readonly Ticket[] {
    return this.#logged.slice(0, this.#logged.length);
  }

  /** Each key is a queued proposal, which from now on waits for the entry of its value. */
  join(originals: ReadonlyMap<Ticket, Ticket>): void {
    this.#queue = this.#queue.filter((ticket) => !originals.has(ticket));
    for (const [ticket, { index, term, timeMs }] of originals) {
      this.#release(ticket);
      // It may have been evaluated in a turn in which the core did not take it.
      ticket.evaluated = undefined;
      ticket.place = 'logged';
      ticket.index = index;
      ticket.term = term;
      ticket.timeMs = timeMs;
    }
    const all = [...this.#logged.clear(), ...originals.keys()];
    for (const ticket of all.sort((a, b) => a.index - b.index)) this.#logged.push(ticket);
  }

  /** The first `count` proposals of the queue were sent to the leader. */
  forward(count: number): void {
    for (const ticket of this.#queue.splice(0, count)) ticket.place = 'forwarded';
  }

  /** Entries from `from` on were removed from the log. Another member may still have them. */
  truncate(from: number): void {
    let place = this.#logged.length;
    while ((this.#logged.at(place - 1)?.index ?? 0) >= from) place--;
    for (const ticket of this.#logged.cut(place)) if (!ticket.settled) this.#displaced.push(ticket);
  }

  /**
   * A snapshot of entry `index` has replaced the log. Nobody can tell any more what became of the
   * proposals up to there.
   */
  skip(index: number): void {
    this.truncate(1);
    const skipped = this.#displaced.filter((ticket) => ticket.index <= index);
    this.#displaced = this.#displaced.filter((ticket) => ticket.index > index);
    const message = 'a snapshot took the place of its entry';
    for (const ticket of skipped) ticket.fail(ticketError(ticket, 'ERR_LEADERSHIP_LOST', message));
  }

  /** The entry at `index` was applied. Settles every proposal that was logged at that index. */
  apply(index: number, term: number, result: unknown): void {
    for (let head = this.#logged.at(0); head !== undefined; head = this.#logged.at(0)) {
      if (head.index > index) break;
      this.#logged.drop(1);
      if (head.index === index && head.term === term) head.applied(result, index, term);
      else head.fail(supplanted(head));
    }
    if (this.#displaced.length > 0) this.#applyDisplaced(index, term, result);
  }

  failTickets(errorOf: (ticket: Ticket) => CoxswainError): void {
    const all = [...this.#queue, ...this.#logged.clear(), ...this.#displaced];
    this.#queue = [];
    this.#displaced = [];
    for (const ticket of all) ticket.fail(errorOf(ticket));
  }

  #applyDisplaced(index: number, term: number, result: unknown): void {
    const due = this.#displaced.filter((ticket) => ticket.index <= index);
    this.#displaced = this.#displaced.filter((ticket) => ticket.index > index && !ticket.settled);
    for (const ticket of due) {
      if (ticket.index === index && ticket.term === term) ticket.applied(result, index, term);
      else ticket.fail(supplanted(ticket));
    }
  }

  #release(ticket: Ticket): void {
    this.#waiting--;
    this.#waitingBytes -= ticket.body.length;
  }
}

function queueFull(message: string): CoxswainError {
  return new CoxswainError('ERR_QUEUE_FULL', message, { outcome: 'not-applied', retryable: true });
}

/** Another entry is committed at the index, so this one never will be (Raft §5.3). */
function supplanted(ticket: Ticket): CoxswainError {
  return new CoxswainError(
    'ERR_LEADERSHIP_LOST',
    `a later leader committed another entry at index ${ticket.index}`,
    { outcome: 'not-applied', retryable: true, index: ticket.index },
  );
}

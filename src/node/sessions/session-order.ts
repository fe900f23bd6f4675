// Keeps the leader from logging a command of an ordered session ahead of its predecessor.
//
// The problem: a client has several commands under way. They travel on several connections, pass
// through a follower, and are repeated one by one when the leader changes. Any of them can overtake
// another, and a caller that has set a key twice ends with the first value.
//
// The obvious answer is to send one command at a time, which costs a round trip for each.
//
// The rule: a command is logged only if the client has settled its predecessor, or if that is in
// this leader's log. Wherever the command is committed, the predecessor then comes before it. Any
// other command is refused, and its client sends it again after the earlier ones (go-back-N).
//
// A command that its caller has given up may never arrive. Its client sends a fence in its place,
// which takes its turn like a command. Otherwise each such gap would cost one more round.
import { CoxswainError } from '../../errors.ts';
import type { RaftState } from '../../raft/index.ts';
import { keptIn, ORDERED_FLOOR, type SequenceName, type Sessions } from '../../raft/index.ts';
import { nameOfTicket, type Ticket } from '../requests/ticket.ts';

export interface SessionOrderParts {
  readonly state: Pick<RaftState, 'term'>;
  readonly sessions: { readonly table: Sessions };
}

/** The last sequences of this many closed sessions may be remembered. */
const SPARE_SESSIONS = 1024;

export class SessionOrder {
  readonly #parts: SessionOrderParts;
  /** By session: the last sequence that this leader has logged, or offers to its core now. */
  readonly #last = new Map<number, number>();
  /** The core may take only the first of these. */
  readonly #offered: Ticket[] = [];
  #term = 0;

  constructor(parts: SessionOrderParts) {
    this.#parts = parts;
  }

  /** Refuses the early commands among those that are about to be logged, and returns the rest. */
  admit(tickets: readonly Ticket[]): readonly Ticket[] {
    this.#forgetUnlogged();
    let hasRefused = false;
    for (const ticket of tickets) {
      if (ticket.kind !== 'session-command' && ticket.kind !== 'fence') continue;
      const name = nameOfTicket(ticket);
      const { floor, sequence, session } = name;
      const last = this.#last.get(session) ?? 0;
      if (floor < ORDERED_FLOOR || sequence <= last) continue;
      if (sequence === last + 1 || this.#followsSettled(name)) {
        this.#last.set(session, sequence);
        this.#offered.push(ticket);
      } else {
        ticket.fail(outOfOrder());
        hasRefused = true;
      }
    }
    return hasRefused ? tickets.filter(({ settled }) => !settled) : tickets;
  }

  #followsSettled({ floor, sequence, session }: SequenceName): boolean {
    const record = this.#parts.sessions.table.open.get(session);
    const previous = sequence - 1;
    return (
      previous <= Math.max(floor, record?.floor ?? 0) || keptIn(record, previous) !== undefined
    );
  }

  #forgetUnlogged(): void {
    const { sessions, state } = this.#parts;
    if (state.term !== this.#term) this.#last.clear();
    this.#term = state.term;
    for (let ticket = this.#offered.pop(); ticket?.place === 'queued';) {
      const { sequence, session } = nameOfTicket(ticket);
      if (this.#last.has(session)) this.#last.set(session, sequence - 1);
      ticket = this.#offered.pop();
    }
    this.#offered.length = 0;
    const { open } = sessions.table;
    if (this.#last.size <= 2 * open.size + SPARE_SESSIONS) return;
    for (const session of this.#last.keys()) if (!open.has(session)) this.#last.delete(session);
  }
}

function outOfOrder(): CoxswainError {
  const message = 'an earlier command of its session has not reached the leader';
  const details = { outcome: 'not-applied', retryable: true } as const;
  return new CoxswainError('ERR_SEQUENCE_REFUSED', message, details);
}

// Predicts which of the entries that a leader is about to append will reach the state machine. It
// plays them through a copy of the sessions, by the rules of the real table.
import { decodeSessionClose } from '../../formats/index.ts';
import {
  closeSession,
  createSessions,
  fenceSequence,
  judgeCommand,
  type Sessions,
} from '../../raft/index.ts';
import { nameOfTicket, type Ticket } from '../requests/ticket.ts';

export class SessionForecast {
  readonly #table: Sessions;
  readonly #now: { readonly term: number; readonly timeMs: number };
  readonly #copy = createSessions();
  readonly #copied = new Set<number>();

  /** `logged` are the tickets whose entries are in the log, and not applied yet. */
  constructor(
    table: Sessions,
    logged: readonly Ticket[],
    now: { readonly term: number; readonly timeMs: number },
  ) {
    this.#table = table;
    this.#now = now;
    // A logged entry has kept its session open, although that might have expired by now.
    for (const ticket of logged) this.accepts(ticket, ticket.index, ticket.timeMs);
  }

  /** True if the entry of this ticket will reach the state machine. Call it in the log's order. */
  accepts(ticket: Ticket, index: number, timeMs: number = this.#now.timeMs): boolean {
    const { body, kind } = ticket;
    const { term } = this.#now;
    if (kind === 'session-close') {
      const session = decodeSessionClose(body.bytes);
      closeSession(this.#with(session), session);
    }
    if (kind !== 'session-command' && kind !== 'fence') return kind === 'command';
    const name = nameOfTicket(ticket);
    const copy = this.#with(name.session);
    if (kind === 'session-command') {
      return judgeCommand(copy, name, 0, { index, term, timeMs }).type === 'apply';
    }
    fenceSequence(copy, name, timeMs);
    return false;
  }

  /** Copies a session when it is first named. */
  #with(session: number): Sessions {
    const record = this.#copied.has(session) ? undefined : this.#table.open.get(session);
    this.#copied.add(session);
    if (record) this.#copy.open.set(session, { ...record, kept: new Map(record.kept) });
    return this.#copy;
  }
}

// Makes room for new sessions by evicting the least recently used ones.
//
// A process that exits without `close` leaves its session behind. If such sessions filled the
// table, no client could write until they expire.
//
// Evicting inside `apply` would make members of different releases disagree about the table. So the
// leader logs an ordinary `session-close` ahead of the `session-open`. A later command from the
// evicted session is refused as expired, so it is never applied twice.
import type { Clock } from '../../contracts/index.ts';
import { decodeSessionCommand, encodeSessionClose } from '../../formats/index.ts';
import type { RaftState } from '../../raft/index.ts';
import { logTimeAt } from '../../raft/index.ts';
import type { AppliedPoint } from '../machine/applied-point.ts';
import type { SessionApplier } from '../machine/session-applier.ts';
import type { SessionLimits } from '../options/options.ts';
import { OwnTicket } from '../requests/own-ticket.ts';
import type { Proposals } from '../requests/proposals.ts';
import type { Ticket } from '../requests/ticket.ts';

export interface SessionEvictorParts {
  readonly state: RaftState;
  readonly options: { readonly clock: Pick<Clock, 'now'>; readonly sessions: SessionLimits };
  readonly proposals: Proposals;
  readonly applied: Pick<AppliedPoint, 'index'>;
  readonly sessions: Pick<SessionApplier<never, unknown>, 'table'>;
}

/** A client that has lost an answer asks for it again within this time. */
const MIN_IDLE_MS = 3000;
/** Limits the work after `sessions.max` was lowered. */
const MAX_EVICTIONS = 2048;

interface Candidate {
  readonly id: number;
  readonly lastTimeMs: number;
}

export class SessionEvictor {
  readonly #parts: SessionEvictorParts;
  /** The entries that will open a session, until they are applied. */
  readonly #opening = new Set<Ticket>();
  /** The entries that will evict a session, by its id. */
  readonly #evicting = new Map<number, OwnTicket>();
  /** The least recently used session is last. One sort serves many evictions. */
  #candidates: Candidate[] = [];

  constructor(parts: SessionEvictorParts) {
    this.#parts = parts;
  }

  /** Called just before the leader appends the proposals that wait. */
  makeRoom(): void {
    const { applied, options, proposals, sessions } = this.#parts;
    let isWanted = false;
    for (const ticket of proposals.queued()) {
      if (ticket.kind !== 'session-open') continue;
      this.#opening.add(ticket);
      isWanted = true;
    }
    if (!isWanted) return;
    for (const ticket of this.#opening) {
      const isOver = ticket.place === 'logged' ? ticket.index <= applied.index : ticket.settled;
      if (isOver) this.#opening.delete(ticket);
    }
    const count = sessions.table.open.size + this.#opening.size - this.#evicting.size;
    const excess = Math.min(count - options.sessions.max, MAX_EVICTIONS);
    if (excess > 0) for (const id of this.#takeIdle(excess)) this.#evict(id);
  }

  /** An eviction that is not in the log yet must not be forwarded to the next leader. */
  stepDown(): void {
    for (const ticket of this.#evicting.values()) if (ticket.place === 'queued') ticket.fail();
    this.#evicting.clear();
    this.#opening.clear();
    this.#candidates = [];
  }

  /** Returns up to `count` idle sessions, the least recently used first. */
  #takeIdle(count: number): ReadonlySet<number> {
    const { options, proposals, sessions, state } = this.#parts;
    const { open } = sessions.table;
    const idleSinceMs = logTimeAt(state, options.clock.now()) - MIN_IDLE_MS;
    const waiting = new Set(proposals.queued().map(sessionOf));
    const idle = new Set<number>();
    for (let isSorted = false; idle.size < count;) {
      if (this.#candidates.length === 0 && !isSorted) {
        this.#candidates = Array.from(open, ([id, { lastTimeMs }]) => ({ id, lastTimeMs }));
        this.#candidates.sort((a, b) => b.lastTimeMs - a.lastTimeMs || b.id - a.id);
        isSorted = true;
      }
      const oldest = this.#candidates.at(-1);
      if (oldest === undefined || oldest.lastTimeMs > idleSinceMs) break;
      this.#candidates.pop();
      const { id, lastTimeMs } = oldest;
      const isUnused = open.get(id)?.lastTimeMs === lastTimeMs && !waiting.has(id);
      if (isUnused && !this.#evicting.has(id)) idle.add(id);
    }
    return idle;
  }

  #evict(id: number): void {
    const { proposals } = this.#parts;
    const ticket = new OwnTicket('session-close', encodeSessionClose(id), (settled) => {
      proposals.settled(settled);
      if (this.#evicting.get(id) === settled) this.#evicting.delete(id);
    });
    this.#evicting.set(id, ticket);
    proposals.enqueueFirst(ticket);
  }
}

/** A fence begins like a command. */
function sessionOf({ body, kind }: Ticket): number | undefined {
  const isInSession = kind === 'session-command' || kind === 'fence';
  return isInSession ? decodeSessionCommand(body.bytes).session : undefined;
}

// Keeps the frames of a twin cluster away from a node.
//
// The problem: all members start without their volumes, and create their cluster again. It has the
// same name and members, and so the same id. When the old folders come back one by one, two
// clusters with look-alike logs share the addresses. The core refuses a twin's first members, but
// cannot tell one that has joined later from a member of its own.
//
// The rule: a member that knows its birth id passes on the frames of a store only after that store
// has announced itself, and drops them if it names another birth id. A bare `RaftNode` announces
// nothing, so a store that goes on sending, and never answers, is let through in the end.
import type { Clock, MemberId } from '../../contracts/index.ts';
import { incarnationInFrame } from '../../formats/index.ts';
import type { Announcement } from '../rules/index.ts';
import { ANNOUNCEMENT_POLLS } from './member-list.ts';

export interface BirthGateParts {
  readonly clock: Pick<Clock, 'now'>;
  readonly pollMs: number;
  /** This member's birth id, once it is sure of it. */
  readonly birth: () => string | undefined;
  readonly ask: (id: MemberId) => void;
  readonly pass: (from: MemberId, frame: Uint8Array) => void;
}

/** The store that has sent the latest frame under an id. */
interface PeerStore {
  readonly incarnation: number;
  readonly metMs: number;
  birth: string | undefined;
  /** Undefined once it has announced itself, or has shown that it never will. */
  held: Uint8Array[] | undefined;
  asks: number;
  askedMs: number;
}

const MIN_ASKS = 3;
const MAX_HELD = 16;
const MAX_PEERS = 256;

export class BirthGate {
  readonly #parts: BirthGateParts;
  readonly #stores = new Map<MemberId, PeerStore>();

  constructor(parts: BirthGateParts) {
    this.#parts = parts;
  }

  /** True if both this member and the other have a birth id, and they differ. */
  isTwin(birth: string | undefined): boolean {
    return birth !== undefined && birth !== (this.#parts.birth() ?? birth);
  }

  receive(from: MemberId, frame: Uint8Array): void {
    const { birth, pass } = this.#parts;
    const localBirth = birth();
    if (localBirth === undefined) return pass(from, frame);
    const store = this.#storeOf(from, incarnationInFrame(frame));
    if (store.birth === localBirth) return pass(from, frame);
    if (store.held !== undefined) {
      // The transport may use the bytes again.
      if (store.held.length < MAX_HELD) store.held.push(Uint8Array.from(frame));
    } else if (store.birth === undefined) pass(from, frame);
    this.#askIfDue(from, store);
  }

  heard(from: MemberId, { birth, store: incarnation }: Announcement): void {
    if (incarnation === undefined) return;
    const store = this.#storeOf(from, Number.parseInt(incarnation, 16));
    store.birth = birth;
    this.#release(from, store);
  }

  /** A store without a birth id is asked again now and then, since it may get one. */
  #askIfDue(from: MemberId, store: PeerStore): void {
    const { ask, clock, pollMs } = this.#parts;
    const nowMs = clock.now();
    const patienceMs = ANNOUNCEMENT_POLLS * pollMs;
    if (nowMs < store.askedMs + (store.held === undefined ? patienceMs / 2 : pollMs)) return;
    if (store.asks >= MIN_ASKS && nowMs >= store.metMs + patienceMs) this.#release(from, store);
    store.asks++;
    store.askedMs = nowMs;
    ask(from);
  }

  #release(from: MemberId, store: PeerStore): void {
    const { birth, held = [] } = store;
    store.held = undefined;
    if (!this.isTwin(birth)) for (const frame of held) this.#parts.pass(from, frame);
  }

  #storeOf(id: MemberId, incarnation: number): PeerStore {
    const known = this.#stores.get(id);
    if (known?.incarnation === incarnation) return known;
    if (this.#stores.size >= MAX_PEERS) this.#stores.clear();
    const metMs = this.#parts.clock.now();
    const askedMs = Number.NEGATIVE_INFINITY;
    const store = { incarnation, metMs, birth: undefined, held: [], asks: 0, askedMs };
    this.#stores.set(id, store);
    return store;
  }
}

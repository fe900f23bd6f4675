// Keeps the frames of a recreated cluster away from a node.
//
// The problem: all members start without their volumes, and create their cluster again. It has the
// same name and members, and so the same id. When the old folders come back one by one, two
// clusters with look-alike logs share the addresses. The core refuses a recreated cluster's first
// members, but cannot tell one that has joined later from a member of its own.
//
// The rule: a member that knows its instance ID passes on the frames of a store only after that
// store has announced itself, and drops them if it names another instance ID. A bare `RaftNode`
// announces nothing, so a store that goes on sending, and never answers, is let through in the end.
//
// A member that has started empty has no instance ID yet. Until then, `join-gate.ts` decides.
import type { Clock, MemberId } from '../../contracts/index.ts';
import { incarnationInFrame } from '../../formats/index.ts';
import type { Announcement } from '../rules/index.ts';
import { ANNOUNCEMENT_POLLS } from './member-list.ts';

export interface InstanceGateParts {
  readonly clock: Pick<Clock, 'now'>;
  readonly pollMs: number;
  /** This member's instance ID, once it is sure of it. */
  readonly birth: () => string | undefined;
  /** True while this member has started empty, and has no instance ID yet. */
  readonly isJoining: () => boolean;
  readonly ask: (id: MemberId) => void;
  readonly pass: (from: MemberId, frame: Uint8Array) => void;
}

/** The store that has sent the latest frame under an id. */
interface PeerStore {
  readonly incarnation: number;
  readonly metMs: number;
  birth: string | undefined;
  /** What a joining member has made of its announcements. An admission lasts. */
  isAdmitted: boolean | undefined;
  /** Undefined once it has announced itself, or has shown that it never will. */
  held: Uint8Array[] | undefined;
  asks: number;
  askedMs: number;
}

const MIN_ASKS = 3;
const MAX_HELD = 16;
const MAX_PEERS = 256;

export class InstanceGate {
  readonly #parts: InstanceGateParts;
  readonly #stores = new Map<MemberId, PeerStore>();

  constructor(parts: InstanceGateParts) {
    this.#parts = parts;
  }

  /** True if both this member and the other have an instance ID, and they differ. */
  isOtherInstance(birth: string | undefined): boolean {
    return birth !== undefined && birth !== (this.#parts.birth() ?? birth);
  }

  receive(from: MemberId, frame: Uint8Array): void {
    const { birth, isJoining, pass } = this.#parts;
    const localId = birth();
    if (localId === undefined && !isJoining()) return pass(from, frame);
    const store = this.#storeOf(from, incarnationInFrame(frame));
    const isOurs = localId === undefined ? store.isAdmitted : store.birth === localId;
    if (isOurs === true) return pass(from, frame);
    if (store.held !== undefined) {
      // The transport may use the bytes again.
      if (store.held.length < MAX_HELD) store.held.push(Uint8Array.from(frame));
    } else if (store.birth === undefined && store.isAdmitted !== false) pass(from, frame);
    this.#askIfDue(from, store);
  }

  /** `isAdmitted` is false if a joining member refuses the sender. */
  heard(from: MemberId, { birth, store: incarnation }: Announcement, isAdmitted: boolean): void {
    if (incarnation === undefined) return;
    const store = this.#storeOf(from, Number.parseInt(incarnation, 16));
    store.birth = birth;
    store.isAdmitted ||= isAdmitted;
    this.#release(from, store);
  }

  /** Drops the frames that wait. The next store under this id has to announce itself again. */
  forget(id: MemberId): void {
    this.#stores.delete(id);
  }

  /** A store without an instance ID is asked again now and then, since it may get one. */
  #askIfDue(from: MemberId, store: PeerStore): void {
    const { ask, clock, pollMs } = this.#parts;
    const nowMs = clock.now();
    const patienceMs = ANNOUNCEMENT_POLLS * pollMs;
    const isSettled = store.held === undefined && store.isAdmitted !== false;
    if (nowMs < store.askedMs + (isSettled ? patienceMs / 2 : pollMs)) return;
    if (store.asks >= MIN_ASKS && nowMs >= store.metMs + patienceMs) this.#release(from, store);
    store.asks++;
    store.askedMs = nowMs;
    ask(from);
  }

  #release(from: MemberId, store: PeerStore): void {
    const { birth, held = [] } = store;
    store.held = undefined;
    if (this.isOtherInstance(birth) || store.isAdmitted === false) return;
    for (const frame of held) this.#parts.pass(from, frame);
  }

  #storeOf(id: MemberId, incarnation: number): PeerStore {
    const known = this.#stores.get(id);
    if (known?.incarnation === incarnation) return known;
    if (this.#stores.size >= MAX_PEERS) this.#stores.clear();
    const metMs = this.#parts.clock.now();
    const askedMs = Number.NEGATIVE_INFINITY;
    const unknown = { birth: undefined, isAdmitted: undefined };
    const store = { incarnation, metMs, ...unknown, held: [], asks: 0, askedMs };
    this.#stores.set(id, store);
    return store;
  }
}

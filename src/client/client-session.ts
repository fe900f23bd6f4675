// The client's side of a session in the log (thesis §6.3). A command keeps its sequence number
// through all attempts, whichever members they reach, so the cluster applies it once. The
// leader logs the commands in the order of their numbers: see `node/sessions/session-order.ts`.
import type { OpenedSession } from '../http/protocol/index.ts';
import { ORDERED_FLOOR, SESSION_WINDOW } from '../raft/index.ts';

/** A longer gap is left open, and costs a round. */
const MAX_FENCES = 64;

/** @internal */
export class ClientSession {
  readonly id: number;
  readonly proof: string;
  readonly #settled = new Set<number>();
  #floor: number = ORDERED_FLOOR;
  #last: number = ORDERED_FLOOR;

  constructor([id, proof]: OpenedSession) {
    this.id = id;
    this.proof = proof;
  }

  /** Every command up to here is settled. Once the log has that floor, none of them is applied. */
  get floor(): number {
    return this.#floor;
  }

  /** False while the cluster would refuse the next number as too far above the floor. */
  get hasRoom(): boolean {
    return this.#last - this.#floor < SESSION_WINDOW;
  }

  /** True if every command is settled. */
  get isIdle(): boolean {
    return this.#floor === this.#last;
  }

  next(): number {
    return ++this.#last;
  }

  /**
   * Returns the settled numbers just before this one. The leader may lack their commands, so a
   * repeat is sent behind a fence for each.
   */
  gapBefore(sequence: number): readonly number[] {
    let first = sequence;
    while (this.#settled.has(first - 1)) first--;
    const length = sequence - first > MAX_FENCES ? 0 : sequence - first;
    return Array.from({ length }, (_, at) => first + at);
  }

  settle(sequence: number): void {
    if (sequence === this.#floor + 1) this.#floor++;
    else this.#settled.add(sequence);
    while (this.#settled.size > 0 && this.#settled.delete(this.#floor + 1)) this.#floor++;
  }
}

/** @internal */
export interface NumberedCall {
  /** Its place among the calls of its client. */
  readonly ordinal: number;
  /** True once an attempt has ended without a promise that it was not applied. */
  readonly mayBeApplied: boolean;
  session: ClientSession | undefined;
  readonly sequence: number;
}

/**
 * Sorts the calls that have to be sent again, while none is under way. A command that has failed
 * for good leaves a gap, at which the leader would refuse the rest once more. So the calls at the
 * end that were surely not applied give up their numbers, and get new ones without gaps.
 *
 * @internal
 */
export function rewind<T extends NumberedCall>(calls: readonly T[]): readonly T[] {
  const sorted = [...calls].sort((one, other) => one.ordinal - other.ordinal);
  for (const call of sorted.slice(sorted.findLastIndex(({ mayBeApplied }) => mayBeApplied) + 1)) {
    call.session?.settle(call.sequence);
    call.session = undefined;
  }
  return sorted;
}

/**
 * Names the session for a command. Each custom machine has its own, so that one which refuses its
 * commands for a while holds up neither the keys nor another machine.
 *
 * @internal
 */
export function laneOf(command: unknown): string | undefined {
  const { machine, type } = (command ?? {}) as { type?: unknown; machine?: unknown };
  return type === 'machine' && typeof machine === 'string' ? machine : undefined;
}

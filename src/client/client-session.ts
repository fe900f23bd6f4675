// The client's side of a session in the log (thesis §6.3). A command keeps its sequence number
// through all attempts, whichever members they reach, so the cluster applies it once.
import type { OpenedSession } from '../http/protocol/index.ts';
import { SESSION_WINDOW } from '../raft/index.ts';

/** @internal */
export class ClientSession {
  readonly id: number;
  readonly proof: string;
  readonly #settled = new Set<number>();
  #floor = 0;
  #last = 0;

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

  settle(sequence: number): void {
    if (sequence === this.#floor + 1) this.#floor++;
    else this.#settled.add(sequence);
    while (this.#settled.size > 0 && this.#settled.delete(this.#floor + 1)) this.#floor++;
  }
}

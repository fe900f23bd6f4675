// The sequence numbers of a session's commands: which are under way, which may or may not have been
// applied, and up to where all of them are settled.
import { CoxswainError } from '../../errors.ts';
import { invalidOption } from '../../host/index.ts';
import { SESSION_WINDOW } from '../../raft/index.ts';

/** `open`: a call waits for it. `unknown`: it may have been applied, or may still be applied. */
type Fate = 'open' | 'unknown' | 'settled';

export class Sequences {
  /** The sequences above the floor. */
  readonly #fates = new Map<number, Fate>();
  #floor = 0;
  #last = 0;
  #openCount = 0;

  /** Every sequence up to here is settled. */
  get floor(): number {
    return this.#floor;
  }

  get hasOpen(): boolean {
    return this.#openCount > 0;
  }

  /** Returns the next sequence. Throws ERR_QUEUE_FULL. */
  take(): number {
    const sequence = this.#last + 1;
    while (sequence - this.#floor > SESSION_WINDOW) this.#giveUp();
    this.#last = sequence;
    this.#fates.set(sequence, 'open');
    this.#openCount++;
    return sequence;
  }

  /** A caller asks what became of the command. Throws ERR_INVALID_OPTION. */
  ask(sequence: number): void {
    const name = 'outcome: sequence';
    if (!Number.isInteger(sequence) || sequence < 1 || sequence > this.#last) {
      const accepted = `one that was given out, 1 to ${this.#last}`;
      throw invalidOption(name, sequence, this.#last === 0 ? 'none: none was given out' : accepted);
    }
    const fate = this.#fates.get(sequence);
    if (fate === 'open') throw invalidOption(name, sequence, 'one that is not under way');
    if (fate === undefined) {
      throw invalidOption(name, sequence, `one above ${this.#floor}: it was settled or given up`);
    }
    this.#fates.set(sequence, 'open');
    this.#openCount++;
  }

  /** The call for `sequence` has ended. */
  end(sequence: number, fate: 'unknown' | 'settled'): void {
    this.#fates.set(sequence, fate);
    this.#openCount--;
    while (this.#fates.get(this.#floor + 1) === 'settled') this.#fates.delete(++this.#floor);
  }

  /** Gives up the oldest sequence. After that nobody can tell whether its command was applied. */
  #giveUp(): void {
    const oldest = this.#floor + 1;
    if (this.#fates.get(oldest) === 'unknown') {
      this.#openCount++;
      this.end(oldest, 'settled');
      return;
    }
    const message = `${SESSION_WINDOW} commands of the session are under way or wait for another`;
    const details = { outcome: 'not-applied', retryable: true } as const;
    throw new CoxswainError('ERR_QUEUE_FULL', message, details);
  }
}

// The time that a process may spend on its callers' work in one turn of the event loop, so that
// heartbeats go on. Commands, queries, applied entries, arriving calls and files all draw on it.
//
// A user's function cannot be interrupted, so the budget only says what may begin. Each kind of
// work keeps a small share in every turn, so that none starves another.
import type { Clock } from '../contracts/index.ts';
import { backgroundClock, systemClock } from './system-clock.ts';

type TurnClock = Pick<Clock, 'soon'>;

interface SpentTime {
  number: number;
  spentMs: number;
}

const TURN_MS = 25;
const MIN_SHARE_MS = 5;
/** Less is carried into the next turn, which spares a quiet process the callback that ends one. */
const NOTICED_MS = 1;

/** An entry is collected with its clock. Simulated processes have a clock each. */
const TURNS = new WeakMap<TurnClock, SpentTime>();

/** The budget as one kind of work sees it. */
export class TurnBudget {
  readonly #clock: TurnClock;
  readonly #turn: SpentTime;
  readonly #own: SpentTime = { number: 0, spentMs: 0 };

  constructor(clock: TurnClock) {
    this.#clock = clock === backgroundClock ? systemClock : clock;
    this.#turn = TURNS.get(this.#clock) ?? { number: 0, spentMs: 0 };
    TURNS.set(this.#clock, this.#turn);
  }

  /** For work that runs once in a turn: how long it may take. */
  get sliceMs(): number {
    return Math.max(MIN_SHARE_MS, TURN_MS - this.#turn.spentMs);
  }

  /** For work that comes at any time: true if it has to wait for the next turn. */
  get isSpent(): boolean {
    const { number, spentMs } = this.#own;
    return this.#turn.spentMs >= TURN_MS && number === this.#turn.number && spentMs >= MIN_SHARE_MS;
  }

  spend(ms: number): void {
    const [own, turn] = [this.#own, this.#turn];
    own.spentMs = ms + (own.number === turn.number ? own.spentMs : 0);
    own.number = turn.number;
    const wasNoticed = turn.spentMs >= NOTICED_MS;
    turn.spentMs += ms;
    if (!wasNoticed && turn.spentMs >= NOTICED_MS) this.#clock.soon(this.#endTurn);
  }

  readonly #endTurn = (): void => {
    this.#turn.number++;
    this.#turn.spentMs = 0;
  };
}

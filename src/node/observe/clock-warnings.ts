// Logs each peer whose wall clock is off by more than `maxClockOffsetMs`, once until it is right
// again. Without this line nobody could tell why a member is never elected, or steps down again and
// again.
import type { Logger, MemberId } from '../../contracts/index.ts';
import type { Message, RaftState } from '../../raft/index.ts';
import { isPlausibleClock } from '../../raft/index.ts';

/** Peers that can be marked as logged: a count. */
const MAX_NAMED = 64;

export class ClockWarnings {
  readonly #state: RaftState;
  readonly #logger: Logger;
  readonly #named = new Set<MemberId>();

  constructor(state: RaftState, logger: Logger) {
    this.#state = state;
    this.#logger = logger;
  }

  look(from: MemberId, message: Message): void {
    if (!('wallMs' in message)) return;
    if (isPlausibleClock(this.#state, message.wallMs)) {
      this.#named.delete(from);
    } else if (!this.#named.has(from) && this.#named.size < MAX_NAMED) {
      this.#named.add(from);
      const { maxClockOffsetMs } = this.#state.options;
      this.#logger.warn(
        { from, wallMs: message.wallMs, maxClockOffsetMs },
        "this peer's wall clock is off by more than maxClockOffsetMs; a member whose clock " +
          "differs from a majority's cannot lead",
      );
    }
  }
}

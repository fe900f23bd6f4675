// Logs each follower that has lost entries which it had acknowledged. The core sends them again.
import type { Logger } from '../../contracts/index.ts';
import type { Progress, RaftEvent, RaftState } from '../../raft/index.ts';

export interface LostEntriesParts {
  readonly state: Pick<RaftState, 'leading'>;
  readonly logger: Pick<Logger, 'error'>;
}

export class LostEntries {
  readonly #parts: LostEntriesParts;
  readonly #logged = new WeakSet<Progress>();

  constructor(parts: LostEntriesParts) {
    this.#parts = parts;
  }

  stepped(event: RaftEvent): void {
    if (event.type !== 'receive' || event.message.type !== 'append-reject') return;
    const { logger, state } = this.#parts;
    const { from: member, message } = event;
    const progress = state.leading?.progress.get(member);
    if (progress?.lostUpTo === undefined || this.#logged.has(progress)) return;
    this.#logged.add(progress);
    logger.error(
      { member, acknowledged: progress.lostUpTo, kept: message.hintIndex },
      `${member} has lost entries that it had acknowledged, and is sent them again. Check its ` +
        'disk, and that its data directory was not replaced with an older copy',
    );
  }
}

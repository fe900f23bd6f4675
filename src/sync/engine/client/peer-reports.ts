// Reports what changes about a peer, by events and in the log: its state, that it is lost, and that
// it is back.
import type { Logger } from '../../../contracts/index.ts';
import type { PeerLink, SyncPeerStatus } from './peer-link.ts';

type Emit = (event: 'peer' | 'lost' | 'back', status: SyncPeerStatus) => void;

interface Reported extends Pick<SyncPeerStatus, 'isLost' | 'state'> {
  /** The last reason for a rest that was logged. A peer that stays away rests again and again. */
  readonly logged: string | undefined;
}

export class PeerReports {
  readonly #logger: Logger;
  readonly #emit: Emit;
  readonly #reported = new WeakMap<PeerLink, Reported>();

  constructor(logger: Logger, emit: Emit) {
    this.#logger = logger;
    this.#emit = emit;
  }

  report(link: PeerLink): void {
    const status = link.status();
    const { isLost, reason, site: peer, state } = status;
    const before = this.#reported.get(link);
    const isStopped = (state === 'resting' || state === 'refused') && !isLost;
    const logged = reason === undefined ? undefined : isStopped ? reason : before?.logged;
    // Listeners may call the engine, which then reports again.
    this.#reported.set(link, { isLost, state, logged });
    if (isStopped && logged !== before?.logged && state !== before?.state) {
      this.#logger.warn({ peer, reason, state }, 'replication with a peer rests for a minute');
    }
    if (isLost !== (before?.isLost ?? false)) {
      if (isLost) this.#logger.warn({ peer, reason }, 'a peer is lost');
      else this.#logger.info({ peer }, 'a peer is back');
      this.#emit(isLost ? 'lost' : 'back', status);
    }
    // A listener of those events may have changed the state, and that was reported then.
    const isLatest = this.#reported.get(link)?.state === state;
    if (state !== before?.state && isLatest) this.#emit('peer', status);
  }
}

// Emits events and logs when a peer changes its state, is lost, or is back.
import type { Logger } from '../../../contracts/index.ts';
import type { PeerLink } from './peer-link.ts';
import type { SyncPeerStatus } from './peer-status.ts';

type EmitPeerEvent = (event: 'peer' | 'lost' | 'back', status: SyncPeerStatus) => void;

interface Reported extends Pick<SyncPeerStatus, 'isLost' | 'state'> {
  /** The last failure that was logged. An unreachable peer enters `resting` repeatedly. */
  readonly logged: string | undefined;
}

export class PeerReports {
  readonly #logger: Logger;
  readonly #emit: EmitPeerEvent;
  readonly #reported = new WeakMap<PeerLink, Reported>();

  constructor(logger: Logger, emit: EmitPeerEvent) {
    this.#logger = logger;
    this.#emit = emit;
  }

  report(link: PeerLink): void {
    const status = link.status();
    const { isLost, reason, site: peer, state } = status;
    const before = this.#reported.get(link);
    const isStopped = (state === 'resting' || state === 'refused') && !isLost;
    const logged = reason === undefined ? undefined : isStopped ? reason : before?.logged;
    // Listeners may call the engine, which re-enters this method.
    this.#reported.set(link, { isLost, state, logged });
    if (isStopped && logged !== before?.logged && state !== before?.state) {
      this.#logger.warn(
        { peer, reason, state },
        'replication with a peer failed; retrying in a minute',
      );
    }
    if (isLost !== (before?.isLost ?? false)) {
      if (isLost) this.#logger.warn({ peer, reason }, 'a peer is lost');
      else this.#logger.info({ peer, recovered: true }, 'a peer is back');
      this.#emit(isLost ? 'lost' : 'back', status);
    }
    // A listener may have changed the state, and the nested call has already reported that.
    const isLatest = this.#reported.get(link)?.state === state;
    if (state !== before?.state && isLatest) this.#emit('peer', status);
  }
}

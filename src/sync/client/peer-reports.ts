// Emits events and logs when a peer changes its state, is lost, or is back.
import type { Logger } from '../../contracts/index.ts';
import type { SyncPeerStatus } from '../status/peer-status.ts';
import type { PeerLink } from './peer-link.ts';

type PeerEvent = 'peer' | 'lost' | 'back' | 'status';

interface PeerEmitter {
  emit(event: PeerEvent, status: SyncPeerStatus): unknown;
  listenerCount(event: PeerEvent): number;
}

interface Reported extends Pick<SyncPeerStatus, 'isLost' | 'state'> {
  /** The last failure that was logged. An unreachable peer enters `resting` repeatedly. */
  readonly logged: string | undefined;
}

export class PeerReports {
  readonly #logger: Logger;
  readonly #events: PeerEmitter;
  readonly #shown = new WeakMap<PeerLink, string>();
  readonly #reported = new WeakMap<PeerLink, Reported>();

  constructor(logger: Logger, events: PeerEmitter) {
    this.#logger = logger;
    this.#events = events;
  }

  report(link: PeerLink): void {
    const { isDevice, isLost, reason, site: peer, state } = link.quickStatus();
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
      // Devices are switched off every night.
      if (isDevice) this.#logger.debug({ peer }, isLost ? 'a device is away' : 'a device is back');
      else if (isLost) this.#logger.warn({ peer, reason }, 'a peer is lost');
      else this.#logger.info({ peer, recovered: true }, 'a peer is back');
      this.#emit(isLost ? 'lost' : 'back', link);
    }
    // A listener may have changed the state, and the nested call has already reported that.
    const isLatest = this.#reported.get(link)?.state === state;
    if (state !== before?.state && isLatest) this.#emit('peer', link);
    this.reportStatus(link);
  }

  /** A whole status counts the backlog, which a start without listeners need not wait for. */
  #emit(event: PeerEvent, link: PeerLink): void {
    if (this.#events.listenerCount(event) > 0) this.#events.emit(event, link.status());
  }

  reportStatus(link: PeerLink): void {
    if (this.#events.listenerCount('status') === 0) return;
    const status = link.status();
    const { copy, deadLetters, held, isComplete, isLost, lastSyncedAt, reason, state, unsent } =
      status;
    const text = JSON.stringify([
      state,
      reason,
      isLost,
      isComplete,
      copy,
      unsent,
      held,
      deadLetters,
      lastSyncedAt,
    ]);
    if (this.#shown.get(link) === text) return;
    this.#shown.set(link, text);
    this.#events.emit('status', status);
  }
}

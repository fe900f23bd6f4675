// Tracks how long each peer of a sync engine has been silent or paused. Neither shows as lag: a
// site that receives nothing cannot know what it lacks. It also keeps each peer's backlog.
//
// A peer without addresses may connect to any member. So followers export the silence too, and
// Prometheus takes the minimum. An `AlertManager` sees only one member, so there the leader
// decides: a follower cannot distinguish a silent peer from one that talks to another member.

import type { ClockPair } from '../clock-pair.ts';
import type { MetricLabels } from '../member-labels.ts';
import type { MonitorPart } from './monitor-table.ts';

/** The last contact with a site, which a `SyncMonitor` records apart from its runs. */
export interface PeerContact {
  readonly isPaused: boolean;
  /** When the peer was last heard from, in ms since 1970. 0 if never. */
  readonly heardAt: number;
  /** True on a member that does not replicate. It exports the silence, but has no readings. */
  readonly isFollower?: boolean;
  /** The number of changes at this site that the peer has not confirmed. */
  readonly unsent?: number | undefined;
}

interface Presence {
  readonly isPaused: boolean;
  readonly isFollower: boolean;
  /** Paused: since when. Otherwise: the last sign of life, or when this member began to listen. */
  readonly sinceMs: number;
  readonly unsent: number | undefined;
}

export class PeerPresence {
  /** A peer that is no longer followed stays as undefined, so that its alerts can resolve. */
  readonly #peers = new Map<string, Presence | undefined>();

  record(peer: string, contact: PeerContact | undefined, { nowMs, wallMs }: ClockPair): void {
    const before = this.#peers.get(peer);
    if (contact === undefined) {
      if (before !== undefined) this.#peers.set(peer, undefined);
      return;
    }
    const { heardAt, isFollower = false, isPaused, unsent } = contact;
    // A new leader, like a resumed engine, has had no chance to hear from the peer before.
    const isSame = before?.isPaused === isPaused && before.isFollower === isFollower;
    const beganMs = isSame ? before.sinceMs : nowMs;
    const heardMs = isPaused || heardAt === 0 ? beganMs : nowMs - Math.max(0, wallMs - heardAt);
    this.#peers.set(peer, { isFollower, isPaused, sinceMs: Math.max(beganMs, heardMs), unsent });
  }

  parts(
    labels: MetricLabels,
    { nowMs }: ClockPair,
    use: 'metrics' | 'readings',
  ): readonly MonitorPart[] {
    return [...this.#peers].map(([peer, known]) => {
      const presence = use === 'readings' && known?.isFollower === true ? undefined : known;
      const ms = presence && nowMs - presence.sinceMs;
      const times = presence?.isPaused
        ? { sync_silent_ms: undefined, sync_paused_ms: ms }
        : { sync_silent_ms: ms, sync_paused_ms: presence && 0 };
      const values = { ...times, sync_unsent: presence?.unsent };
      return { of: peer, labels: { ...labels, peer }, values, isOver: true };
    });
  }
}

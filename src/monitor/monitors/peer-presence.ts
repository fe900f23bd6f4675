// For how long each peer of a sync engine has been silent or paused. Neither shows as lag: a site
// that hears nothing cannot know what it lacks.
//
// A peer without addresses may talk to any member. So followers export what they hear, too, and
// Prometheus takes the shortest silence. An `AlertManager` sees one member only: there the leader
// decides, because a follower cannot tell a silent peer from one that talks to another member.
import type { Labels } from '../member-labels.ts';
import type { Moment } from '../moment.ts';
import type { MonitorPart } from './monitor-table.ts';

/** What a `SyncMonitor` is told about a site besides the progress of its runs. */
export interface PeerContact {
  readonly isPaused: boolean;
  /** When the peer was last heard, in ms since 1970. 0 if it never was. */
  readonly heardAt: number;
  /** True on a member that does not replicate. It exports the silence, but has no readings. */
  readonly isFollower?: boolean;
}

interface Presence {
  readonly isPaused: boolean;
  readonly isFollower: boolean;
  /** Paused: since when. Otherwise: the last sign of life, or when this member began to listen. */
  readonly sinceMs: number;
}

export class PeerPresence {
  /** A peer that is no longer followed stays as undefined, so that alerts about it can end. */
  readonly #peers = new Map<string, Presence | undefined>();

  record(peer: string, contact: PeerContact | undefined, { nowMs, wallMs }: Moment): void {
    const before = this.#peers.get(peer);
    if (contact === undefined) {
      if (before !== undefined) this.#peers.set(peer, undefined);
      return;
    }
    const { heardAt, isFollower = false, isPaused } = contact;
    // A new leader, like a resumed engine, has had no occasion to hear the peer before.
    const isSame = before?.isPaused === isPaused && before.isFollower === isFollower;
    const beganMs = isSame ? before.sinceMs : nowMs;
    const heardMs = isPaused || heardAt === 0 ? beganMs : nowMs - Math.max(0, wallMs - heardAt);
    this.#peers.set(peer, { isFollower, isPaused, sinceMs: Math.max(beganMs, heardMs) });
  }

  parts(labels: Labels, { nowMs }: Moment, use: 'metrics' | 'readings'): readonly MonitorPart[] {
    return [...this.#peers].map(([peer, known]) => {
      const presence = use === 'readings' && known?.isFollower === true ? undefined : known;
      const ms = presence && nowMs - presence.sinceMs;
      const values = presence?.isPaused
        ? { sync_silent_ms: undefined, sync_paused_ms: ms }
        : { sync_silent_ms: ms, sync_paused_ms: presence && 0 };
      return { of: peer, labels: { ...labels, peer }, values, isOver: true };
    });
  }
}

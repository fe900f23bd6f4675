// Connects a `SyncEngine` with a `SyncMonitor`. It records the inbound direction, whichever site
// opens the connection. Of the other direction it records only the backlog.
import type { Cancel } from '../../contracts/index.ts';
import { checkArgument, withMethods } from '../../lib/check-arguments.ts';
import type { MonitoredNode } from '../member-labels.ts';
import type { FollowedTask } from './engine-tasks.ts';
import type { SyncMonitor } from './sync-monitor.ts';

/** The part of a `SyncPeerStatus` that a monitor reads. */
export interface FollowedPeer {
  readonly site: string;
  readonly state:
    | 'syncing'
    | 'current'
    | 'resting'
    | 'full'
    | 'waiting'
    | 'paused'
    | 'stopped'
    | 'refused';
  readonly reason?: string | undefined;
  readonly taken: number;
  readonly isComplete: boolean;
  readonly deadLetters: number;
  readonly lag: { readonly revisions: number };
  readonly heardAt: number;
  readonly isDevice?: boolean;
}

/** The part of a `SyncEngine` that a monitor reads. */
export interface FollowedEngine {
  readonly tasks?: {
    /** Returns the engine's tasks. */
    list(): readonly FollowedTask[];
  };
  /** Returns the status of each peer. */
  peers(): readonly FollowedPeer[];
  /** Set while a restored site waits for its operator. */
  readonly pendingRestore?: string | undefined;
  /** @internal */
  readonly isHub?: boolean;
  /** Spares a hub the status of each device. @internal */
  peersWithoutDevices?(): readonly FollowedPeer[];
  /** Returns the number of open conflicts with each site. */
  openConflicts?(): ReadonlyMap<string, number>;
  /** Returns the number of evicted losers of conflicts with each site. */
  evictedConflicts?(): ReadonlyMap<string, number>;
  /** Returns the number of changes that each site has not confirmed. */
  unsentChanges?(): ReadonlyMap<string, number>;
  /** Subscribes to changes of a peer's status. */
  on(event: 'peer', listener: () => void): unknown;
  /** Removes a listener. */
  off(event: 'peer', listener: () => void): unknown;
}

/** The peer under which a hub counts its devices' conflicts. No site has a space in its name. */
const DEVICES = 'all devices';

interface Seen {
  readonly taken: number;
  readonly deadLetters: number;
  readonly reason: string | undefined;
  /** When the peer began to fail, in ms since 1970. */
  readonly failingSince: number | undefined;
}

/**
 * Records the changes that the engine applies from each peer; revisions count as records. Only the
 * leader of a cluster replicates, so also pass the engine's `node`, if it has one. The engine's
 * tasks and open conflicts are reported on every member. Returns a function that unsubscribes.
 * A hub's devices get no series of their own. Throws ERR_INVALID_OPTION.
 */
export function followEngine(
  monitor: SyncMonitor,
  engine: FollowedEngine,
  node?: MonitoredNode,
): Cancel {
  checkArgument('followEngine: monitor', monitor, withMethods('recordStart', 'follow'));
  checkArgument('followEngine: engine', engine, withMethods('peers', 'on', 'off'));
  if (node !== undefined) checkArgument('followEngine: node', node, withMethods('metrics'));
  const leads = () => node === undefined || node.metrics().role === 'leader';
  return followWhileLeading(monitor, engine, leads);
}

/** Like `followEngine`. It calls `leads` twice for each write, so that function should be cheap. */
export function followWhileLeading(
  monitor: SyncMonitor,
  engine: FollowedEngine,
  leads: () => boolean,
): Cancel {
  const seen = new Map<string, Seen>();
  const named = new Set(sitesOf(engine).map(({ site }) => site));
  const contacts = new ContactReporter(monitor);
  const leave = (site: string) => {
    seen.delete(site);
    monitor.recordStart(taskOf(site), { peer: site, direction: 'pull' });
    monitor.recordEnd(taskOf(site), 'cancelled');
  };
  const update = () => {
    const isLeader = leads();
    const all = sitesOf(engine);
    const present = new Set(all.map(({ site }) => site));
    for (const site of present) named.add(site);
    // No later check would replace the result for a peer that was removed.
    for (const site of named) if (!present.has(site)) monitor.forgetCheck(site);
    contacts.record(all, isLeader, engine.unsentChanges?.());
    monitor.recordRestoreWait(isLeader ? engine.pendingRestore !== undefined : undefined);
    const peers = all.filter(({ state }) => {
      return isLeader && state !== 'paused' && state !== 'waiting' && state !== 'stopped';
    });
    const sites = new Set(peers.map(({ site }) => site));
    for (const site of [...seen.keys()]) if (!sites.has(site)) leave(site);
    for (const peer of peers) seen.set(peer.site, record(monitor, peer, seen.get(peer.site)));
  };
  const cancel = monitor.follow(update);
  const cancelConflicts = followConflicts(monitor, engine);
  const cancelTasks = monitor.followTasks(() => engine.tasks?.list() ?? []);
  const changed = (peer?: FollowedPeer) => {
    if (peer?.isDevice !== true) update();
  };
  engine.on('peer', changed);
  // Silence counts from now, even if the monitor is not read for a long time.
  contacts.record(sitesOf(engine), leads());
  return () => {
    cancel();
    cancelTasks();
    cancelConflicts();
    contacts.record([], false);
    monitor.recordRestoreWait(undefined);
    engine.off('peer', changed);
    for (const site of [...seen.keys()]) leave(site);
  };
}

function sitesOf(engine: FollowedEngine): readonly FollowedPeer[] {
  return engine.peersWithoutDevices?.() ?? engine.peers().filter(({ isDevice }) => !isDevice);
}

/** The conflicts of a revoked device remain, so a hub adds up all sites but its ordinary peers. */
function withDevicesAsOne(
  engine: FollowedEngine,
  counts: ReadonlyMap<string, number> = new Map(),
): ReadonlyMap<string, number> {
  if (counts.size === 0 || engine.isHub !== true) return counts;
  const sites = new Set(sitesOf(engine).map(({ site }) => site));
  const sums = new Map<string, number>();
  for (const [site, count] of counts) {
    const name = sites.has(site) ? site : DEVICES;
    sums.set(name, (sums.get(name) ?? 0) + count);
  }
  return sums;
}

/** Reports to the monitor when each peer was last heard from. */
class ContactReporter {
  readonly #monitor: SyncMonitor;
  #before: ReadonlyMap<string, FollowedPeer> = new Map();

  constructor(monitor: SyncMonitor) {
    this.#monitor = monitor;
  }

  record(
    peers: readonly FollowedPeer[],
    isLeader: boolean,
    unsent?: ReadonlyMap<string, number>,
  ): void {
    const running = peers.filter(({ state }) => state !== 'stopped' && state !== 'waiting');
    const now = new Map(running.map((peer) => [peer.site, peer]));
    for (const site of this.#before.keys()) if (!now.has(site)) this.#monitor.recordContact(site);
    for (const { heardAt, site, state, taken } of running) {
      // A follower that has never heard from the peer has nothing to add.
      const isReported = isLeader || heardAt > 0;
      // Changes from the peer that another member has applied are a sign of life too.
      const before = this.#before.get(site);
      const isMoved = before !== undefined && before.taken !== taken && before.heardAt === heardAt;
      const contact = {
        heardAt: isMoved ? this.#monitor.wallMs() : heardAt,
        isPaused: isLeader && state === 'paused',
        isFollower: !isLeader,
        unsent: unsent?.get(site),
      };
      this.#monitor.recordContact(site, isReported ? contact : undefined);
    }
    this.#before = now;
  }
}

/** Counts conflicts when the monitor is read, and not on each event of the engine. */
function followConflicts(monitor: SyncMonitor, engine: FollowedEngine): Cancel {
  let counted: ReadonlyMap<string, number> = new Map();
  const set = (counts: ReadonlyMap<string, number>) => {
    for (const site of new Set([...counted.keys(), ...counts.keys()])) {
      monitor.recordOpenConflicts(site, counts.get(site) ?? 0);
    }
    counted = counts;
  };
  const cancel = monitor.follow(() => {
    set(withDevicesAsOne(engine, engine.openConflicts?.()));
    for (const [site, count] of withDevicesAsOne(engine, engine.evictedConflicts?.())) {
      monitor.recordEvictedConflicts(site, count);
    }
  });
  return () => {
    cancel();
    set(new Map());
  };
}

function record(monitor: SyncMonitor, peer: FollowedPeer, before: Seen | undefined): Seen {
  const { deadLetters, heardAt, isComplete, lag, reason, site, state, taken } = peer;
  const task = taskOf(site);
  monitor.recordStart(task, { peer: site, direction: 'pull' });
  const isFailing = reason !== undefined;
  // The last revisions of a peer may hold nothing for this site.
  const missing = state === 'current' ? 0 : lag.revisions;
  const failingSince = isFailing ? (before?.failingSince ?? monitor.wallMs()) : undefined;
  // Any change since the peer was last heard from may be missing.
  const oldestAtMs = isFailing ? heardAt || failingSince : undefined;
  // An initial copy goes through all keys before its checkpoint advances.
  const isBusy = !isComplete && !isFailing;
  monitor.recordProgress(task, {
    cursor: taken,
    target: taken + missing,
    oldestAtMs,
    isBusy,
    reason,
    refused: deadLetters,
  });
  if (before !== undefined && taken > before.taken) {
    monitor.recordSuccess(task, taken - before.taken);
  }
  for (let letter = before?.deadLetters ?? deadLetters; letter < deadLetters; letter++) {
    const message = 'a version could not be applied; it was stored as a dead letter';
    monitor.recordError(task, 'dead letter', { code: 'ERR_VERSION_RECORD', message });
  }
  if (isFailing && reason !== before?.reason) {
    const code =
      state === 'full'
        ? 'ERR_QUOTA_EXCEEDED'
        : state === 'refused'
          ? 'ERR_PEER_REFUSED'
          : 'ERR_TRANSPORT';
    monitor.recordError(task, '', { code, message: reason });
    monitor.recordRetry(task);
  }
  if (!isFailing && isComplete && missing === 0) monitor.recordEnd(task, 'completed');
  return { taken, deadLetters, reason, failingSince };
}

function taskOf(site: string): string {
  return `site ${site}`;
}

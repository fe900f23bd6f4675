// When a new snapshot is taken, how much of the log is then removed, and when this member asks for
// a snapshot from the leader (§7; thesis §5.1).
//
// An incremental snapshot never leaves its member. A follower or a backup gets a whole one, which
// is taken for it. So members need not agree on `maxParts`, older releases can join at any time,
// and nothing is sent that a later part replaces.
//
// The same holds for a shallow snapshot, which only says that the state machine has made its own
// state durable (as in dragonboat). There a whole snapshot is a second copy of a large state, so
// it is replaced by a shallow one as soon as it has served.
import { membersOf, NO_CONFIGURATION, otherMembers } from './configuration.ts';
import type { SnapshotTaken, TakeSnapshot, TrimLog } from './events.ts';
import { bytesOf, compactLog, fitBytesBefore, termAt } from './log.ts';
import { send } from './outbox.ts';
import { AWAY_TIMEOUTS, baseOf, isWholeSnapshot, type SnapshotHead } from './snapshots.ts';
import type { RaftState } from './state.ts';

/** Shorter snapshots are not staggered, because they delay nobody. */
const STAGGERED_BYTES = 1024 * 1024;
/** The log of the last member grows by less than this share more than that of the first. */
const MAX_STAGGER = 1 / 4;
/** A cluster of one has no follower, but a short log still serves the first member that joins. */
const KEPT_ALONE_BYTES = 1024 * 1024;

/** The host asks for a snapshot of what is applied by now. */
export function wantSnapshot(state: RaftState, event: TakeSnapshot): void {
  const { snapshots } = state;
  snapshots.wanted = Math.max(snapshots.wanted, event.index);
  snapshots.distrusted = event.distrusts ?? snapshots.distrusted;
  if (!event.isWhole || event.index <= (baseOf(snapshots.latest)?.index ?? 0)) return;
  snapshots.wantedWhole = Math.max(snapshots.wantedWhole, event.index);
}

/** At the end of a step: takes a snapshot if it is time for one. */
export function advanceSnapshots(state: RaftState): void {
  const { snapshots } = state;
  if (snapshots.taking || snapshots.installing !== undefined) return;
  if (snapshots.restoring !== undefined || !isDue(state)) return;
  snapshots.taking = true;
  if (mayBeShallow(state)) {
    state.effects.push({ type: 'take-snapshot', isShallow: true });
    return;
  }
  const { latest } = snapshots;
  const isIncremental = latest !== undefined && hasRoom(state, latest) && !needsWhole(state);
  state.effects.push({ type: 'take-snapshot', ...(isIncremental && { after: latest.id }) });
}

/** The snapshot is durable, or none was taken after all. */
export function snapshotTaken(state: RaftState, event: SnapshotTaken): void {
  const { snapshots } = state;
  snapshots.taking = false;
  snapshots.isDeferred = event.isDeferred === true;
  if (event.head === undefined) return pruneSnapshots(state);
  snapshots.machineDurable = event.machineDurable;
  snapshots.isDeclined = event.isDeclined === true;
  // A snapshot of a state machine that has diverged is deleted again.
  if (snapshots.repairFrom > 0) pruneSnapshots(state);
  else keepSnapshot(state, event.head);
}

/** A snapshot is durable here. One that is not newer than the latest changes nothing. */
export function keepSnapshot(state: RaftState, head: SnapshotHead): void {
  const { snapshots } = state;
  const { latest } = snapshots;
  const isNewer = latest === undefined || head.index > latest.index;
  const isBetter = latest?.id === snapshots.distrusted || latest?.chain !== undefined;
  const isInPlace =
    head.index === latest?.index && (isBetter || head.isShallow !== latest.isShallow);
  if (isNewer || isInPlace) snapshots.latest = head;
  if (snapshots.wanted <= (snapshots.latest?.index ?? 0)) snapshots.wanted = 0;
  if (snapshots.wantedWhole <= (baseOf(snapshots.latest)?.index ?? 0)) snapshots.wantedWhole = 0;
  compact(state, catchUpBase);
  pruneSnapshots(state);
}

/** The disk is short of space, so no entries are kept for followers that are a little behind. */
export function trimLog(state: RaftState, { isLow, upTo }: TrimLog): void {
  const { latest } = state.snapshots;
  if (latest === undefined) return;
  // Commands are refused by now. A follower that is catching up can take the snapshot instead.
  if (isLow) removeUpTo(state, Math.min(latest.index, upTo ?? latest.index));
  else compact(state, () => latest.index);
}

/**
 * Deletes all other snapshots. The one that is being taken and the one that is being received are
 * kept: the store may already have them, although the core has not been told yet.
 */
export function pruneSnapshots(state: RaftState): void {
  const { incoming, latest, restoring, taking } = state.snapshots;
  if (taking) return;
  const keep = new Set(namesInUse(state));
  for (const head of [incoming?.head, latest, restoring]) {
    if (head !== undefined) keep.add(head.id);
  }
  state.effects.push({ type: 'prune-snapshots', keep: [...keep] });
}

/**
 * Asks the leader for a snapshot if this member's state machine has diverged. It asks again with
 * every heartbeat, even while a snapshot is arriving: its sender may have given up.
 */
export function requestSnapshot(state: RaftState): void {
  const { leader, snapshots, term } = state;
  const { incoming, installing, repairFrom: index } = snapshots;
  if (index === 0 || leader === undefined || leader === state.id) return;
  if (incoming?.isWhole === true || installing !== undefined) return;
  send(state, leader, { type: 'snapshot-request', term, index });
}

function isDue(state: RaftState): boolean {
  const { applied, log, options, snapshots } = state;
  const last = snapshots.latest?.index ?? 0;
  if (applied < Math.max(last, log.base.index) || snapshots.repairFrom > 0) return false;
  if (snapshots.latest !== undefined && snapshots.latest.id === snapshots.distrusted) return true;
  if (snapshots.latest?.chain !== undefined && needsWhole(state)) return true;
  if (snapshots.latest?.isShallow && !mayBeShallow(state)) return true;
  if (options.snapshot.isShallow && baseOf(snapshots.latest) !== undefined) {
    // A follower that waits for this whole snapshot is offered it with its next heartbeat.
    if (isWholeAwaited(state)) return false;
    if (namesInUse(state).length === 0) return true;
  }
  if (snapshots.wanted > last) return applied >= snapshots.wanted;
  if (applied === last) return false;
  const bytes = bytesOf(log, last + 1, applied + 1);
  const { everyBytes, everyEntries, expansionFactor, maxParts = 1 } = options.snapshot;
  if (applied - last < everyEntries && bytes < everyBytes) return false;
  // The log has to grow to `expansionFactor` times the last snapshot first (thesis §5.1.2). So a
  // large state costs no more than a part of what the log costs. When only entries were counted, 16
  // MiB for every 100,000 commands took almost a third of a member's throughput.
  const lastBytes = nextBytes(state);
  // The parts of a chain share that growth, so a full chain lasts as long as a whole snapshot.
  // A machine that has declined to give its changes may do so again, and must not be written whole
  // at the pace of parts.
  const dueBytes = (expansionFactor * lastBytes) / (snapshots.isDeclined ? 1 : maxParts);
  if (bytes < dueBytes) return false;
  return lastBytes < STAGGERED_BYTES || bytes >= dueBytes * staggerOf(state);
}

/** The expected length of the next snapshot, or of the next chain's first part. */
function nextBytes({ options, snapshots: { latest } }: RaftState): number {
  if (!options.snapshot.isShallow) return baseOf(latest)?.bytes ?? 0;
  return latest?.isShallow ? latest.bytes : 0;
}

function mayBeShallow(state: RaftState): boolean {
  const { options, snapshots } = state;
  return (
    options.snapshot.isShallow === true && snapshots.wantedWhole === 0 && !isWholeAwaited(state)
  );
}

/** A chain ends when its changes are as long as its base, which limits disk space and restarts. */
function hasRoom({ options }: RaftState, { chain }: SnapshotHead): boolean {
  if (chain === undefined) return true;
  return chain.parts < (options.snapshot.maxParts ?? 1) && chain.changedBytes < chain.base.bytes;
}

/** True while an incremental snapshot is not enough. */
function needsWhole(state: RaftState): boolean {
  const { options, snapshots } = state;
  const base = baseOf(snapshots.latest);
  if (base === undefined || (options.snapshot.maxParts ?? 1) === 1) return true;
  if (base.id === snapshots.distrusted || base.index < snapshots.wantedWhole) return true;
  return isWholeAwaited(state);
}

/** True while a follower waits until a whole snapshot has been taken. */
function isWholeAwaited({ leading, now, options }: RaftState): boolean {
  for (const { contactMs, sending } of leading?.progress.values() ?? []) {
    // A follower that is down needs a snapshot again after each compaction, but cannot take one.
    const isAway = now - contactMs > AWAY_TIMEOUTS * options.electionMaxMs;
    if (sending !== undefined && !isWholeSnapshot(sending.head) && !isAway) return true;
  }
  return false;
}

/**
 * All members apply the same log, so their snapshots would be due at the same entry, and no
 * majority would be at full speed. Each waits a little longer than the one before it in the
 * configuration.
 */
function staggerOf({ configs, id }: RaftState): number {
  const members = membersOf((configs.at(-1) ?? NO_CONFIGURATION).config);
  const rank = members.indexOf(id);
  return rank < 0 ? 1 : 1 + (MAX_STAGGER * rank) / members.length;
}

/**
 * How much of the log before the latest snapshot is cheaper to send than the snapshot. A follower
 * that has missed no more than that gets the entries, and one that has missed more the snapshot.
 */
function catchUpBytes({ config, id, options, snapshots }: RaftState): number {
  if (otherMembers(config, id).length === 0) return 0;
  // Only the state machine knows how long a whole snapshot would be.
  if (options.snapshot.isShallow) return options.snapshot.keepBytes ?? 0;
  return Math.min(options.snapshot.keepBytes ?? 0, baseOf(snapshots.latest)?.bytes ?? 0);
}

/** Where the entries begin that are kept for followers which are a little behind. */
function catchUpBase(state: RaftState, { index }: SnapshotHead): number {
  const { config, id, log, options } = state;
  const { keepEntries, maxKeptBytes } = options.snapshot;
  let base = index - keepEntries;
  if (maxKeptBytes !== undefined) {
    const isAlone = otherMembers(config, id).length === 0;
    const bytes = isAlone ? Math.min(maxKeptBytes, KEPT_ALONE_BYTES) : maxKeptBytes;
    // The log may still end before a snapshot that was received.
    if (index <= log.last) base = Math.max(base, fitBytesBefore(log, index, bytes));
  }
  return Math.min(base, fitBytesBefore(log, index, catchUpBytes(state)));
}

/**
 * Removes the part of the log that the latest snapshot covers, except what is still needed: by
 * followers that are a little behind, by those that have just been sent an older snapshot, and by a
 * state machine that has not applied or stored as much itself.
 *
 * Without the second exception, a follower under load would need the next snapshot as soon as it
 * has this one, for ever. `maxHeldBytes` limits it.
 */
function compact(state: RaftState, baseFor: typeof catchUpBase): void {
  const { log, options, snapshots } = state;
  const { latest } = snapshots;
  if (latest === undefined) return;
  const to = baseFor(state, latest);
  const held = heldFrom(state);
  const isHeld =
    held < to && bytesOf(log, held + 1, latest.index + 1) <= options.snapshot.maxHeldBytes;
  removeUpTo(state, isHeld ? held : to);
}

function removeUpTo(state: RaftState, index: number): void {
  const { applied, log, snapshots } = state;
  const to = Math.min(index, snapshots.machineDurable, log.durable, applied);
  const term = termAt(log, to);
  if (to <= log.base.index || term === undefined) return;
  compactLog(log, { index: to, term });
  state.unwritten.compactTo = to;
}

/**
 * Where the entries begin that are kept for the host's archive, and for followers which were sent a
 * snapshot and are catching up.
 */
function heldFrom({ leading, log, snapshots: { archivedUpTo = -1 } }: RaftState): number {
  let from = archivedUpTo >= log.base.index ? archivedUpTo : Number.POSITIVE_INFINITY;
  for (const progress of leading?.progress.values() ?? []) {
    const next = Math.max(progress.heldFrom, progress.match);
    // The entry that it needs next is gone, so the rest is of no use to it.
    if (next >= log.base.index) from = Math.min(from, next);
  }
  return from;
}

/** The names of the snapshots that are being sent. */
function namesInUse({ leading }: RaftState): readonly string[] {
  const all = [...(leading?.progress.values() ?? [])];
  return all.flatMap(({ sending }) => (sending === undefined ? [] : [sending.head.id]));
}

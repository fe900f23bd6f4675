// The follower's side of a snapshot (§7, fig. 13): it stores the bytes in order, and then puts the
// snapshot in place of its log and its state machine.
//
// The problem: b has entries up to 40, and a sends it a snapshot of entry 100. b has to replace
// three things: the stored snapshot, the log and the state machine. If b crashes after the first of
// them, its log and its machine no longer fit together.
//
// The obvious answer is to replace all three in one transaction. But they are three stores, and the
// state machine may be the host's own database.
//
// The rule is an order. First the snapshot becomes durable. Then one write resets the log, so that
// it begins after entry 100. Then the machine is restored, and only then are later entries applied.
// A restart that finds a snapshot that is newer than the log or the machine goes on from there, so
// no two steps have to be atomic.
//
// While the bytes arrive, b may get the same entries from the log, or the leader may change. So a
// snapshot never replaces anything newer; it has a name, by which b knows that c offers the same
// one as a did, and b says how much of it is there already.

import { commitConfigurations, installConfiguration } from './active-configuration.ts';
import { noteFrameEnd } from './congestion.ts';
import type {
  Repair,
  Restored,
  SnapshotProgress,
  SnapshotReceived,
  SnapshotRefused,
} from './events.ts';
import { acknowledgeLeader, acknowledgeUpTo, followLeader } from './following.ts';
import { resetLog, termAt } from './log.ts';
import type { MemberId } from './member-id.ts';
import type { SnapshotAck, SnapshotChunk } from './messages.ts';
import { send } from './outbox.ts';
import { keepSnapshot, pruneSnapshots, requestSnapshot } from './snapshot-keeping.ts';
import type { Incoming, SnapshotHead } from './snapshots.ts';
import type { RaftState } from './state.ts';
import { transferIfDiverged } from './transfer.ts';

export function receiveSnapshotChunk(state: RaftState, from: MemberId, chunk: SnapshotChunk): void {
  if (!followLeader(state, from, chunk.term)) return;
  noteFrameEnd(state);
  const { snapshots } = state;
  if (isHeld(state, chunk.head)) return acknowledgeUpTo(state, chunk.stream, chunk.head.index);
  if (snapshots.installing !== undefined) return;
  const { incoming } = snapshots;
  // A late chunk from a stream that is over: what has arrived since stays.
  if (incoming?.term === chunk.term && incoming.stream > chunk.stream) return;
  if (incoming?.head.id !== chunk.head.id) return begin(state, chunk);
  if (incoming.term !== chunk.term || incoming.stream !== chunk.stream) incoming.ask = 0;
  incoming.term = chunk.term;
  incoming.stream = chunk.stream;
  incoming.ask = Math.max(incoming.ask, chunk.ask);
  // The driver has not opened the place for it yet, or the snapshot is complete. In both cases the
  // next event makes this member answer without being asked.
  if (incoming.taken === undefined || incoming.isWhole) return;
  const isNext = chunk.from === incoming.taken && chunk.until > chunk.from;
  const { maxInflightBytes = 0, maxInflightChunks } = state.options.snapshot;
  const hasRoom =
    incoming.storing < maxInflightChunks || chunk.until - incoming.stored <= maxInflightBytes;
  if (!isNext || !hasRoom) return acknowledgeChunks(state, incoming, chunk.ask);
  incoming.taken = chunk.until;
  incoming.storing++;
  const { from: start, until } = chunk;
  state.effects.push({ type: 'store-chunk', id: chunk.head.id, from: start, until });
}

/** The driver is ready to receive a snapshot, or has stored another chunk. */
export function snapshotProgress(state: RaftState, { id, stored }: SnapshotProgress): void {
  const { incoming } = state.snapshots;
  if (incoming?.head.id !== id) return;
  const isOpened = incoming.taken === undefined;
  if (isOpened) incoming.taken = stored;
  else incoming.storing--;
  incoming.stored = stored;
  if (stored < incoming.head.bytes) {
    return acknowledgeChunks(state, incoming, isOpened ? incoming.ask : 0);
  }
  incoming.isWhole = true;
  state.effects.push({ type: 'keep-snapshot', id });
}

/** The snapshot was damaged, and the driver has deleted it. */
export function snapshotRefused(state: RaftState, { id }: SnapshotRefused): void {
  const { incoming } = state.snapshots;
  if (incoming?.head.id !== id) return;
  state.snapshots.incoming = undefined;
  answer(state, incoming, { stored: 0, next: 0, answers: 0, refused: true });
}

/** The snapshot is durable. */
export function snapshotReceived(state: RaftState, { id }: SnapshotReceived): void {
  const { incoming } = state.snapshots;
  if (incoming?.head.id !== id) return;
  state.snapshots.incoming = undefined;
  const { head, stream, term } = incoming;
  const isOurs = isHeld(state, head);
  if (isOurs && head.index > state.commit) {
    // This member leads now. A leader commits only by counting, and has no use for the snapshot
    // before that.
    if (state.role === 'leader') return pruneSnapshots(state);
    commitUpTo(state, head.index);
  }
  keepSnapshot(state, head);
  if (!isOurs) return install(state, incoming);
  const isFollowing = state.role === 'follower' && term === state.term;
  if (isFollowing) acknowledgeUpTo(state, stream, head.index);
}

/**
 * At the end of a step: restores the state machine, once the log on disk begins after the snapshot.
 */
export function restoreInstalled(state: RaftState): void {
  const { snapshots, writes } = state;
  const { installing } = snapshots;
  if (installing === undefined || writes.completed < installing.write) return;
  snapshots.installing = undefined;
  restore(state, installing.head);
}

/** The state machine has been restored. */
export function machineRestored(state: RaftState, { index }: Restored): void {
  if (state.snapshots.restoring?.index !== index) return;
  state.snapshots.restoring = undefined;
  state.applied = index;
}

/**
 * This member's state machine has diverged, and so have its snapshots. It asks for a snapshot that
 * is newer than all of its own. If it leads, it leads only until another member has taken over.
 */
export function repairMachine(state: RaftState, { index }: Repair): void {
  const { log, snapshots } = state;
  // A restart may also find the snapshot that is being taken now.
  const own = Math.max(snapshots.latest?.index ?? 0, snapshots.taking ? state.applying : 0);
  snapshots.repairFrom = Math.max(snapshots.repairFrom, index, own + 1, log.base.index);
  // The next write makes it durable, before any message leaves.
  state.unwritten.hard = true;
  transferIfDiverged(state);
  requestSnapshot(state);
}

/** Is everything that the snapshot covers in this member's log, and committed or about to be? */
function isHeld({ commit, log, snapshots }: RaftState, { index, term }: SnapshotHead): boolean {
  const { repairFrom } = snapshots;
  if (repairFrom > 0 && index >= repairFrom) return false;
  return index <= commit || termAt(log, index) === term;
}

function begin(state: RaftState, { ask, head, stream, term }: SnapshotChunk): void {
  const { incoming } = state.snapshots;
  // A complete snapshot that is being made durable is as good as the new one.
  if (incoming?.isWhole === true) return;
  const nothing = { taken: undefined, stored: 0, storing: 0, isWhole: false };
  state.snapshots.incoming = { head, stream, term, ask, ...nothing };
  state.effects.push({ type: 'receive-snapshot', head });
}

function acknowledgeChunks(state: RaftState, incoming: Incoming, answers: number): void {
  const { stored, taken: next = stored } = incoming;
  const { maxInflightBytes: roomBytes = 0 } = state.options.snapshot;
  const room = answers === 0 && roomBytes > 0 && { roomBytes };
  answer(state, incoming, { stored, next, answers, refused: false, ...room });
}

function answer(
  state: RaftState,
  { stream, term }: Incoming,
  what: Pick<SnapshotAck, 'stored' | 'next' | 'answers' | 'refused' | 'roomBytes'>,
): void {
  const { leader } = state;
  if (state.role !== 'follower' || leader === undefined || term !== state.term) return;
  send(state, leader, { type: 'snapshot-ack', term, stream, ...what });
}

/**
 * Resets the log: the snapshot covers its first entries, and the others follow something else (fig.
 * 13, rule 7). If the log has the snapshot's last entry, it stays, and only the state machine is
 * restored (rule 6).
 */
function install(state: RaftState, incoming: Incoming): void {
  const { head } = incoming;
  if (termAt(state.log, head.index) === head.term) {
    commitUpTo(state, head.index);
    restore(state, head);
    if (incoming.term === state.term) acknowledgeUpTo(state, incoming.stream, head.index);
    return;
  }
  resetLog(state.log, head, head.timeMs);
  // This comes before the commit index moves: the snapshot does not commit configurations that were
  // in the log.
  installConfiguration(state, head.config);
  commitUpTo(state, head.index);
  const { following, unwritten, writes } = state;
  unwritten.reset = { index: head.index, term: head.term };
  unwritten.truncateFrom = 0;
  unwritten.from = 0;
  unwritten.compactTo = 0;
  state.snapshots.installing = { head, write: writes.issued + 1 };
  if (incoming.term === state.term) following.stream = Math.max(following.stream, incoming.stream);
  acknowledgeLeader(state);
}

/** What a snapshot covers is committed: every later leader has it (§5.4.3). */
function commitUpTo(state: RaftState, index: number): void {
  const { following } = state;
  following.verified = Math.max(following.verified, index);
  if (index <= state.commit) return;
  state.commit = index;
  commitConfigurations(state);
}

function restore(state: RaftState, head: SnapshotHead): void {
  const { snapshots } = state;
  // A shallow snapshot has no state with which a machine could be repaired.
  const isRepair = snapshots.repairFrom > 0 && !head.isShallow;
  if (isRepair && snapshots.repairFrom <= head.index) snapshots.repairFrom = 0;
  snapshots.restoring = head;
  state.effects.push({ type: 'restore', head, isRepair });
  state.applied = Math.min(state.applied, head.index);
  state.applying = head.index;
}

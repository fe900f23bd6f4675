// Helpers for the tests of snapshots: options, chunks, and what the latest step says.
import type { SnapshotChunk, SnapshotHead, SnapshotOptions } from '../../../src/raft/index.ts';
import { NO_SNAPSHOTS } from '../../../src/raft/index.ts';
import { type MemberInit, settledLeader, TestMember, testOptions } from './member.ts';

/** Options with chunks of 100 bytes, 4 at a time. */
export function snapshotOptions(
  parts: Partial<SnapshotOptions>,
): NonNullable<MemberInit['options']> {
  return { ...testOptions, snapshot: { ...NO_SNAPSHOTS, chunkBytes: 100, ...parts } };
}

/** The terms of that many entries of term 1. */
export function ones(count: number): readonly number[] {
  return Array.from({ length: count }, () => 1);
}

/** Does the latest step take a snapshot? */
export function asks({ effects }: TestMember, type: 'take-snapshot' | 'keep-snapshot'): boolean {
  return effects.some((effect) => effect.type === type);
}

/** The snapshots that the latest step keeps. */
export function kept({ effects }: TestMember): readonly string[] | undefined {
  for (const effect of effects) if (effect.type === 'prune-snapshots') return effect.keep;
  return undefined;
}

export function restored({ effects }: TestMember): number | undefined {
  for (const effect of effects) if (effect.type === 'restore') return effect.head.index;
  return undefined;
}

/** The bytes [from, until) of a snapshot. Without bytes, it asks how much is there. */
export function chunkOf(
  head: SnapshotHead,
  parts: { readonly term: number; readonly stream?: number; readonly at?: readonly number[] },
): SnapshotChunk {
  const [from = 0, until = 0] = parts.at ?? [];
  const { stream = 1, term } = parts;
  return { type: 'snapshot-chunk', term, stream, head, ask: from === until ? 1 : 0, from, until };
}

/** Receives a whole snapshot and makes it durable. Only the core has not been told yet. */
export function takeIn(member: TestMember, head: SnapshotHead, term: number, stream = 1): void {
  member.receive('b', chunkOf(head, { term, stream }));
  member.step({ type: 'snapshot-progress', id: head.id, stored: head.bytes });
}

/** Receives and installs a whole snapshot. */
export function installed(init: MemberInit, head: SnapshotHead, term: number): TestMember {
  const member = new TestMember(init);
  takeIn(member, head, term);
  member.step({ type: 'snapshot-received', id: head.id });
  return member;
}

/**
 * A leader whose log begins after a snapshot at `index`. b needs that snapshot, and was asked about
 * it.
 */
export function sendingLeader(
  parts: Partial<SnapshotOptions> = {},
  init: MemberInit = {},
): TestMember {
  const base = { index: 10, term: 1 };
  const some = { base, terms: ones(2), commit: 12, applied: 12, options: snapshotOptions(parts) };
  const leader = settledLeader({ ...some, ...init });
  refuse(leader, 'b');
  return leader;
}

/** A follower has no entries of the log. */
export function refuse(leader: TestMember, from: string): void {
  const { stream = 0 } = leader.state.leading?.progress.get(from) ?? {};
  const { term } = leader.state;
  const progress = leader.state.leading?.progress.get(from);
  if (progress !== undefined) Object.assign(progress, { match: 0, next: 12 });
  const type = 'append-reject';
  leader.receive(from, { type, term, stream, prevIndex: 11, hintIndex: 0, hintTerm: 0 });
}

/** The follower has stored that much of the snapshot, and nothing else is on its way. */
export function stored(leader: TestMember, from: string, bytes: number, refused = false): void {
  const { sending, stream = 0 } = leader.state.leading?.progress.get(from) ?? {};
  const { term } = leader.state;
  const what = { stored: bytes, next: bytes, answers: sending?.asked ?? 0, refused };
  leader.receive(from, { type: 'snapshot-ack', term, stream, ...what });
}

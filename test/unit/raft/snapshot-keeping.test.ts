import { describe, expect, it } from 'vitest';
import {
  ack,
  headAt,
  heartbeatAck,
  keepAlive,
  progress,
  settledLeader,
  TestMember,
} from '../../support/raft/member.ts';
import {
  asks,
  chunkOf,
  kept,
  ones,
  sendingLeader,
  snapshotOptions,
  stored,
} from '../../support/raft/snapshots.ts';

const every = (everyEntries: number, keepEntries = 0) =>
  snapshotOptions({ everyEntries, keepEntries });

function applyUpTo(member: TestMember, index: number): void {
  member.step({ type: 'applied', index });
}

function taken(member: TestMember, index: number, machineDurable = Infinity): void {
  const term = 1;
  member.step({ type: 'snapshot-taken', head: headAt({ index, term }), machineDurable });
}

describe('a snapshot is due', () => {
  it('when enough entries were applied, not only committed, since the last one', () => {
    const member = new TestMember({ terms: ones(9), commit: 9, options: every(8) });
    expect(asks(member, 'take-snapshot')).toBe(false);
    applyUpTo(member, 7);
    expect(asks(member, 'take-snapshot')).toBe(false);
    applyUpTo(member, 8);
    expect(asks(member, 'take-snapshot')).toBe(true);
  });

  it('when enough bytes of entries were applied since the last one', () => {
    const options = snapshotOptions({ everyBytes: 3 * 132 });
    const member = new TestMember({ terms: ones(9), size: 100, commit: 9, options });
    applyUpTo(member, 2);
    expect(asks(member, 'take-snapshot')).toBe(false);
    applyUpTo(member, 3);
    expect(asks(member, 'take-snapshot')).toBe(true);
  });

  it('only once the log has grown to a multiple of the last one (thesis §5.1.2)', () => {
    const options = snapshotOptions({ everyEntries: 2, expansionFactor: 2 });
    const member = new TestMember({ terms: ones(9), size: 100, commit: 9, options });
    applyUpTo(member, 2);
    expect(asks(member, 'take-snapshot')).toBe(true);
    const head = { ...headAt({ index: 2, term: 1 }), bytes: 2 * 132 };
    member.step({ type: 'snapshot-taken', head, machineDurable: Infinity });
    applyUpTo(member, 5);
    expect(asks(member, 'take-snapshot')).toBe(false);
    applyUpTo(member, 6);
    expect(asks(member, 'take-snapshot')).toBe(true);
  });

  it('at another entry on each member, if the last one was long', () => {
    const options = snapshotOptions({ everyEntries: 2, expansionFactor: 2 });
    const dueAt = ['a', 'b', 'c'].map((id) => {
      const member = new TestMember({ id, terms: ones(40), size: 100_000, commit: 40, options });
      applyUpTo(member, 2);
      const head = { ...headAt({ index: 2, term: 1 }), bytes: 1_200_000 };
      member.step({ type: 'snapshot-taken', head, machineDurable: Infinity });
      for (let index = 3; index <= 40; index++) {
        applyUpTo(member, index);
        if (asks(member, 'take-snapshot')) return index;
      }
      return undefined;
    });
    expect(dueAt).toEqual([26, 28, 30]);
  });

  it('when the host asks for one, as soon as that entry is applied', () => {
    const member = new TestMember({ terms: ones(9), commit: 9 });
    applyUpTo(member, 3);
    member.step({ type: 'take-snapshot', index: 4 });
    expect(asks(member, 'take-snapshot')).toBe(false);
    applyUpTo(member, 4);
    expect(asks(member, 'take-snapshot')).toBe(true);
    taken(member, 4);
    expect(asks(member, 'take-snapshot')).toBe(false);
    expect(member.state.snapshots.wanted).toBe(0);
  });

  it('only when no other one is being taken', () => {
    const member = new TestMember({ terms: ones(9), commit: 9, options: every(2) });
    applyUpTo(member, 2);
    applyUpTo(member, 8);
    expect(asks(member, 'take-snapshot')).toBe(false);
    member.step({ type: 'snapshot-taken', head: undefined, machineDurable: Infinity });
    expect(asks(member, 'take-snapshot')).toBe(true);
    taken(member, 8);
    expect(asks(member, 'take-snapshot')).toBe(false);
  });
});

describe('the log before a snapshot', () => {
  it('is removed, except what is kept for followers that are a little behind', () => {
    const member = new TestMember({ terms: ones(9), commit: 9, options: every(8, 3) });
    applyUpTo(member, 8);
    taken(member, 8);
    expect(member.state.log.base).toEqual({ index: 5, term: 1 });
    expect(member.waiting.at(-1)).toMatchObject({ compactTo: 5, from: 10, until: 10 });
  });

  it('is kept as far as a state machine has not stored it itself', () => {
    const member = new TestMember({ terms: ones(9), commit: 9, options: every(8) });
    applyUpTo(member, 8);
    taken(member, 8, 2);
    expect(member.state.log.base.index).toBe(2);
  });

  it('is kept as far as it is not durable', () => {
    const member = new TestMember({ terms: ones(2), commit: 2, applied: 2 });
    member.state.log.durable = 1;
    taken(member, 2);
    expect(member.state.log.base.index).toBe(1);
  });

  it('does not change with a snapshot that is no newer', () => {
    const member = new TestMember({ terms: ones(9), commit: 9, options: every(4) });
    applyUpTo(member, 8);
    taken(member, 8);
    member.step({ type: 'take-snapshot', index: 0 });
    taken(member, 4);
    expect(member.state.snapshots.latest?.index).toBe(8);
    expect(member.state.log.base.index).toBe(8);
    expect(kept(member)).toEqual(['s8']);
  });
});

describe('the log after a snapshot that was sent', () => {
  const grown = (maxHeldBytes: number) => {
    const leader = sendingLeader({ maxHeldBytes });
    leader.propose(...Array.from({ length: 10 }, () => 100));
    leader.writeAll();
    ack(leader, 'c', leader.state.log.last);
    applyUpTo(leader, leader.state.log.last);
    return leader;
  };

  it('is kept for followers that are catching up, and removed when they have', () => {
    const leader = grown(1 << 20);
    taken(leader, 20);
    expect(leader.state.log.base.index).toBe(10);
    ack(leader, 'b', 10);
    ack(leader, 'b', 20);
    expect(progress(leader, 'b').heldFrom).toBe(Infinity);
    taken(leader, 21);
    expect(leader.state.log.base.index).toBe(21);
  });

  it('is kept from where these followers are by now', () => {
    const leader = grown(1 << 20);
    taken(leader, 20);
    ack(leader, 'b', 10);
    ack(leader, 'b', 14);
    taken(leader, 21);
    expect(leader.state.log.base.index).toBe(14);
  });

  it('is removed when it exceeds the limit, and is then not kept in vain', () => {
    const leader = grown(200);
    taken(leader, 20);
    expect(leader.state.log.base.index).toBe(20);
    taken(leader, 21);
    expect(leader.state.log.base.index).toBe(21);
  });

  it('is removed, with the snapshot, when these followers are not heard for long', () => {
    const leader = grown(1 << 20);
    taken(leader, 20);
    expect(kept(leader)).toEqual(expect.arrayContaining(['s10', 's20']));
    keepAlive(leader, 2500, 'c');
    expect(progress(leader, 'b')).toMatchObject({ heldFrom: Infinity, sending: undefined });
    taken(leader, 21);
    expect(leader.state.log.base.index).toBe(21);
    expect(kept(leader)).toEqual(['s21']);
  });
});

describe('the store may delete', () => {
  it('a snapshot that is being sent only once it has arrived', () => {
    const leader = sendingLeader();
    leader.step({ type: 'applied', index: 13 });
    taken(leader, 12);
    expect(kept(leader)).toEqual(['s10', 's12']);
    ack(leader, 'b', 10);
    expect(kept(leader)).toEqual(['s12']);
  });

  it('nothing while a snapshot is being taken, since it may be stored already', () => {
    const leader = sendingLeader();
    leader.step({ type: 'applied', index: 13 });
    leader.step({ type: 'take-snapshot', index: 13 });
    expect(asks(leader, 'take-snapshot')).toBe(true);
    ack(leader, 'b', 10);
    expect(kept(leader)).toBeUndefined();
    leader.step({ type: 'snapshot-taken', head: undefined, machineDurable: Infinity });
    expect(kept(leader)).toEqual(['s10']);
  });

  it('no snapshot that is being received, since it may be complete already', () => {
    const member = new TestMember({ terms: ones(4), commit: 4, options: every(4) });
    applyUpTo(member, 4);
    const head = headAt({ index: 9, term: 1 });
    member.receive('b', chunkOf(head, { term: 1 }));
    member.step({ type: 'snapshot-progress', id: head.id, stored: head.bytes });
    taken(member, 4);
    expect(kept(member)).toEqual(['s9', 's4']);
  });
});

describe('a snapshot that has arrived damaged on another member', () => {
  it('is taken again at once, and replaced with the new one', () => {
    const leader = sendingLeader();
    leader.step({ type: 'applied', index: 12 });
    stored(leader, 'b', 0, true);
    expect(leader.state.snapshots.distrusted).toBe('s10');
    expect(asks(leader, 'take-snapshot')).toBe(true);
    leader.receive('b', heartbeatAck(leader, 'b'));
    expect(leader.sent('snapshot-chunk')).toEqual([]);
    taken(leader, 12);
    leader.receive('b', heartbeatAck(leader, 'b'));
    expect(leader.only('snapshot-chunk').message.head.id).toBe('s12');
  });

  it('is replaced even with one that is no newer', () => {
    const base = { index: 10, term: 1 };
    const leader = settledLeader({ base, terms: [1], commit: 10, applied: 10 });
    leader.state.snapshots.distrusted = 's10';
    const head = { ...headAt(base), id: 'again' };
    leader.step({ type: 'snapshot-taken', head, machineDurable: Infinity });
    expect(leader.state.snapshots.latest?.id).toBe('again');
  });
});

describe('an incremental snapshot', () => {
  it('is replaced by a whole one when a follower has found its base damaged', () => {
    const leader = sendingLeader({ maxParts: 4 });
    const base = leader.state.snapshots.latest;
    leader.step({ type: 'take-snapshot', index: 12 });
    expect(leader.effects).toContainEqual({ type: 'take-snapshot', after: base.id });
    const chain = { base, parts: 2, changedBytes: 1 };
    const head = { ...headAt({ index: 12, term: 1 }), chain };
    leader.step({ type: 'snapshot-taken', head, machineDurable: Infinity });
    expect(asks(leader, 'take-snapshot')).toBe(false);
    stored(leader, 'b', 0, true);
    expect(leader.effects).toContainEqual({ type: 'take-snapshot' });
  });
});

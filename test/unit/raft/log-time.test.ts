// Log time: it begins with a leader's wall clock, and flows from there.
import { describe, expect, it } from 'vitest';
import { cloneState, hashState, logTimeAt, planChange } from '../../../src/raft/index.ts';
import { commitBy, leaderOf } from '../../support/raft/changing.ts';
import {
  appendOf,
  heartbeatAck,
  makeLeader,
  TestMember,
  testOptions,
} from '../../support/raft/member.ts';

const WALL_MS = Date.UTC(2026, 0, 1);
const HOUR_MS = 3_600_000;

/** Tells a member its wall clock, which is `aheadMs` ahead of where it was at time 0. */
function tell(member: TestMember, aheadMs: number): void {
  member.step({ type: 'clocks', wallMs: WALL_MS + member.now + aheadMs });
}

/** The time stamp of a command that the leader is given now, in ms since `WALL_MS`. */
function stamp(member: TestMember, aheadMs: number): number {
  const wallMs = WALL_MS + member.now + aheadMs;
  member.step({ type: 'propose', bodies: [{ length: 1 }], wallMs });
  const [first] = member.effects;
  return first?.type === 'append' ? first.timeMs - WALL_MS : Number.NaN;
}

/** A leader of its own cluster that began `aheadMs` ahead; its log ended at `lastMs` before. */
function leaderFrom(aheadMs: number, lastMs = 0): TestMember {
  const options = { maxUncommittedBytes: 2 ** 30, maxApplyLagBytes: 2 ** 30 };
  const member = new TestMember({ voters: ['a'], options });
  member.state.log.lastTimeMs = WALL_MS + lastMs;
  tell(member, aheadMs);
  makeLeader(member);
  return member;
}

/** Lets `ms` pass, in turns of `turnMs`. */
function pass(member: TestMember, ms: number, aheadMs: number, turnMs = 50): void {
  for (let passed = 0; passed < ms; passed += turnMs) {
    member.pass(turnMs);
    tell(member, aheadMs);
  }
}

describe('log time', () => {
  it('begins with the wall clock of the leader, and counts what passes', () => {
    const member = leaderFrom(0);
    const first = stamp(member, 0);
    expect(first).toBe(member.now);
    pass(member, 1000, 0);
    expect(stamp(member, 0)).toBe(first + 1000);
  });

  it.each([30_000, -30_000])(
    'runs on when the wall clock is set by %i ms, and follows it by at most 1%%',
    (aheadMs) => {
      const member = leaderFrom(0);
      const first = stamp(member, 0);
      expect(stamp(member, aheadMs)).toBe(first);
      pass(member, 100_000, aheadMs);
      expect(stamp(member, aheadMs) - first).toBeCloseTo(100_000 + Math.sign(aheadMs) * 1000, -1);
      pass(member, 3_000_000, aheadMs, 100);
      expect(stamp(member, aheadMs)).toBe(member.now + aheadMs);
    },
  );

  it('is corrected by as much in a thousand short turns as in one long one', () => {
    const [busy, idle] = [leaderFrom(0), leaderFrom(0)];
    for (const member of [busy, idle]) tell(member, 30_000);
    pass(busy, 1000, 30_000, 0.0625);
    pass(idle, 1000, 30_000, 1000);
    const [one, other] = [busy, idle].map(({ now, state }) => logTimeAt(state, now));
    expect(one).toBeCloseTo(other ?? 0, 1);
  });

  it('goes on from the last entry when that is an hour ahead of the wall clock', () => {
    const member = leaderFrom(0, HOUR_MS);
    const first = stamp(member, 0);
    expect(first).toBe(HOUR_MS);
    pass(member, 200, 0);
    expect(stamp(member, 0) - first).toBe(198);
  });

  it('never goes back along the log, whatever is done to the wall clock', () => {
    const member = leaderFrom(0);
    let last = stamp(member, 0);
    for (let turn = 0; turn < 1000; turn++) {
      member.pass((turn % 7) / 16);
      const next = stamp(member, turn % 2 === 0 ? 20_000 : -20_000);
      expect(next).toBeGreaterThanOrEqual(last);
      expect(Number.isInteger(next)).toBe(true);
      last = next;
    }
  });

  it.each([[[1]], [[-1]], [[1, 0]], [[-7, -4]], [[3, 1]]])(
    'counts only the time that has passed after the clock was set by %j hours',
    (steps) => {
      const member = leaderFrom(0);
      for (const hours of steps) {
        tell(member, hours * HOUR_MS);
        expect(member.state.role).toBe('follower');
        pass(member, 500, hours * HOUR_MS);
        member.writeAll();
        makeLeader(member);
        expect(stamp(member, hours * HOUR_MS)).toBeCloseTo(member.now, -1);
        member.step({ type: 'clocks', wallMs: 0, loggedAheadMs: hours * HOUR_MS });
      }
    },
  );

  it.each([
    ['was 3 h ahead of log time, and 8 h have passed', 3, 11, 8],
    ['was a week behind log time, and 8 h have passed', -168, -160, 8],
    ['was a week behind log time, and has been corrected', -168, 0, 0],
    ['was 3 h ahead of log time, and has been corrected', 3, 1, 0],
  ])('begins in a new process when the clock %s', (_, loggedHours, wallHours, expectedHours) => {
    const member = new TestMember({ voters: ['a'] });
    member.state.log.lastTimeMs = WALL_MS;
    member.step({ type: 'clocks', wallMs: 0, loggedAheadMs: loggedHours * HOUR_MS });
    tell(member, wallHours * HOUR_MS);
    makeLeader(member);
    expect(stamp(member, wallHours * HOUR_MS) / HOUR_MS).toBeCloseTo(expectedHours, 2);
  });

  it.each([45_000, -45_000, 1001, -1001])(
    'goes on from what a new leader has heard, although its wall clock is off by %i ms',
    (aheadMs) => {
      const member = new TestMember({ terms: [1] });
      tell(member, aheadMs);
      const beat = { type: 'heartbeat', term: 1, stream: 1, round: 1, commit: 0, sent: 0 } as const;
      member.receive('b', { ...beat, timeMs: WALL_MS + member.now });
      makeLeader(member);
      expect(stamp(member, aheadMs)).toBeCloseTo(member.now, -1);
    },
  );

  it('reaches the target of a transfer once, before that target is told to campaign', () => {
    const member = leaderOf();
    tell(member, 0);
    member.step({ type: 'transfer', to: 'b' });
    const [beat, offer] = member.effects.flatMap((effect) => effect.message ?? []);
    expect(beat).toMatchObject({ timeMs: WALL_MS + member.now, round: offer.round });
    expect(offer.type).toBe('timeout-now');
    member.step({ type: 'transfer', to: 'b' });
    expect(member.sent('heartbeat')).toEqual([]);
  });

  it('does not go on from the messages that have waited for a frozen follower', () => {
    const member = new TestMember({ terms: [1] });
    tell(member, 0);
    const timeMs = WALL_MS + member.now;
    const beat = { type: 'heartbeat', term: 1, stream: 1, round: 1, commit: 0, sent: 0 } as const;
    member.receive('b', { ...beat, timeMs });
    member.pass(30_000);
    const [append] = appendOf({ term: 1, prev: [1, 1] }, [1]);
    member.receive('b', append, [{ term: 1, size: 0, timeMs: timeMs + 100 }]);
    member.receive('b', { ...beat, timeMs: timeMs + 200 });
    makeLeader(member);
    expect(stamp(member, 0)).toBeCloseTo(member.now, -1);
  });

  it.each([0, 30_000, -30_000])('ignores a growing delay, with a clock off by %i ms', (aheadMs) => {
    const member = new TestMember({ terms: [1] });
    tell(member, aheadMs);
    const beat = { type: 'heartbeat', term: 1, stream: 1, round: 1, commit: 0, sent: 0 } as const;
    for (let at = 0; at < 100; at++) {
      const timeMs = WALL_MS + member.now - 60 * at;
      member.receive('b', { ...beat, timeMs });
      const [append] = appendOf({ term: 1, prev: [at + 1, 1] }, [1]);
      member.receive('b', append, [{ term: 1, size: 0, timeMs }]);
      member.pass(100);
    }
    makeLeader(member);
    const lateMs = member.now - stamp(member, aheadMs);
    expect(lateMs).toBeGreaterThanOrEqual(0);
    expect(lateMs).toBeLessThan(aheadMs === 0 ? 5 : 500);
  });

  it.each([0, 1, 3])(
    'reaches a busy follower in every fourth heartbeat, with %i reads between two of them',
    (reads) => {
      const member = leaderOf();
      const timed: boolean[] = [];
      for (let count = 0; count < 8; count++) {
        stamp(member, 0);
        for (let read = 1; read <= reads; read++) {
          member.step({ type: 'read', upTo: count * reads + read });
          member.receive('b', heartbeatAck(member, 'b'));
        }
        member.pass(testOptions.heartbeatMs);
        member.step({ type: 'timeout' });
        timed.push(member.sent('heartbeat')[0]?.message.timeMs !== undefined);
        member.receive('b', heartbeatAck(member, 'b'));
      }
      expect(timed).toEqual([false, false, false, true, false, false, false, true]);
    },
  );

  it('stands still until the leader knows the time of day', () => {
    const member = leaderOf();
    member.pass(1000);
    member.propose(1);
    expect(member.state.log.lastTimeMs).toBe(0);
    expect(stamp(member, 5)).toBe(member.now + 5);
  });

  it('is the same for changes of members as for commands', () => {
    const member = leaderOf();
    const first = stamp(member, 0);
    commitBy(member, 'b');
    member.pass(10);
    const config = planChange(member.state, { learners: ['d'] });
    member.change(config, WALL_MS + member.now + 30_000);
    const timeMs = WALL_MS + first + 10;
    expect(member.effects[0]).toMatchObject({ type: 'append', kind: 'members', timeMs });
  });

  it('is part of a copied state, and of the hash of a state', () => {
    const member = leaderFrom(0);
    const copy = cloneState(member.state);
    expect(hashState(copy)).toBe(hashState(member.state));
    tell(member, testOptions.maxClockOffsetMs);
    member.pass(1000);
    expect(logTimeAt(copy, member.now)).toBe(WALL_MS + member.now);
    tell(member, testOptions.maxClockOffsetMs);
    expect(hashState(copy)).not.toBe(hashState(member.state));
  });
});

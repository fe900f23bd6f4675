// What the core does on a member whose disk is low or slow.
import { describe, expect, it } from 'vitest';
import type { Impairment } from '../../../src/raft/index.ts';
import { hearBeats, leaderOf } from '../../support/raft/changing.ts';
import { progress, TestMember, testOptions } from '../../support/raft/member.ts';

const { electionMaxMs, electionMinMs, heartbeatMs, maxClockOffsetMs } = testOptions;

function impair(member: TestMember, impairment: Impairment | undefined) {
  member.step({ type: 'stall', stalled: false, impairment });
}

/** A follower of b. */
function follower(impairment: Impairment | undefined) {
  const member = new TestMember({ terms: [1], term: 1 });
  impair(member, impairment);
  const beat = { term: 1, stream: 1, round: 1, commit: 0, sent: 0, waivesLease: true } as const;
  member.receive('b', { type: 'heartbeat', ...beat });
  return member;
}

/** Repeats an offer for this share of the shortest election timeout. True if it is accepted. */
function accepts(member: TestMember, share: number) {
  for (let step = 0; step <= share * 20; step++) {
    member.receive('b', { type: 'timeout-now', term: 1, round: 1 });
    member.pass(electionMinMs / 20);
  }
  return member.state.role === 'candidate';
}

describe('an impaired follower', () => {
  it.each([
    [undefined, 0, true],
    ['slow-disk', 0.2, false],
    ['slow-disk', 0.5, true],
    ['low-disk', 0.5, false],
    ['low-disk', 1, true],
  ] as const)(
    'with %s, asked for %s election timeouts, takes over: %s',
    (what, share, expected) => {
      expect(accepts(follower(what), share)).toBe(expected);
    },
  );

  it('does not add up separate offers', () => {
    const member = follower('low-disk');
    accepts(member, 0.5);
    member.pass(electionMinMs);
    expect(accepts(member, 0.5)).toBe(false);
  });

  it('takes over at once when its disk has recovered', () => {
    const member = follower('low-disk');
    impair(member, undefined);
    expect(accepts(member, 0)).toBe(true);
  });

  it('leaves a quick election to the others, and campaigns one timeout later', () => {
    const member = follower('low-disk');
    member.pass(electionMaxMs);
    member.step({ type: 'peer-gone', id: 'b' });
    member.timeout();
    expect(member.state.role).toBe('follower');
    member.timeout();
    expect(member.state.role).toBe('pre-candidate');
  });
});

describe('an impaired leader', () => {
  /** Lists the targets of its offers, with a gap for each time at which it takes proposals. */
  function offersOf(member: TestMember, forMs: number) {
    const targets = [member.state.leading?.handover?.to];
    for (const untilMs = member.now + forMs; member.now < untilMs;) {
      hearBeats(member, 'b', 'c');
      member.timeout();
      const to = member.state.leading?.handover?.to;
      if (to !== targets.at(-1)) targets.push(to);
    }
    return targets.map((id) => (id === undefined ? '-' : 'x')).join('');
  }

  it('asks each voter once in ten election timeouts, and takes proposals between two', () => {
    const member = leaderOf();
    impair(member, 'low-disk');
    expect(offersOf(member, 10 * electionMaxMs - 2 * heartbeatMs)).toBe('x-x-');
    expect(offersOf(member, 5 * electionMaxMs)).toBe('-x-x-');
    expect(member.state.role).toBe('leader');
  });

  it.each([
    ['is silent', { contactMs: Number.NEGATIVE_INFINITY }],
    ['has a wrong clock', { wallOffsetMs: maxClockOffsetMs + 1 }],
  ])('passes over a voter that %s', (_, trouble) => {
    for (const [troubled, other] of ['bc', 'cb']) {
      const member = leaderOf();
      hearBeats(member, 'b', 'c');
      Object.assign(progress(member, troubled as string), trouble);
      impair(member, 'low-disk');
      expect(member.state.leading?.handover?.to).toBe(other);
    }
  });
});

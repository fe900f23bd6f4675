import { describe, expect, it } from 'vitest';
import type { PeerReach } from '../../../../src/contracts/index.ts';
import { Reach } from '../../../../src/node/observe/reach.ts';
import { settledLeader, TestMember } from '../../../support/raft/member.ts';

const lost = { connected: false, address: 'b:1', fault: 'connect ECONNREFUSED 10.0.0.2:1' };
const peers: readonly PeerReach[] = [
  { id: 'b', ...lost },
  { id: 'c', connected: true, address: 'c:1', fault: undefined },
];

function reachOf(member: TestMember, known: readonly PeerReach[] = peers) {
  const lines: string[] = [];
  const log = (fields: object, message: string) =>
    void lines.push(`${message} ${JSON.stringify(fields)}`);
  const logger = { debug: log, info: log, warn: log, error: log };
  const { state } = member;
  return { lines, reach: new Reach({ state, logger, transport: { reachability: () => known } }) };
}

describe('the reason why a call gets no answer', () => {
  it('names who cannot be reached while no leader is known, where, and why', () => {
    const { reach } = reachOf(new TestMember());
    const text = ': b cannot be reached at b:1 (connect ECONNREFUSED 10.0.0.2:1)';
    expect(reach.trouble).toBe(text);
  });

  it('is empty where a leader is known', () => {
    expect(reachOf(settledLeader()).reach.trouble).toBe('');
  });

  it('says of a new store that it waits to be added', () => {
    const { reach } = reachOf(new TestMember({ configs: [] }));
    expect(reach.trouble).toContain(
      'With a bare RaftNode: on the leader, call changeMembers({ add: [{',
    );
  });

  it('names a few members of many', () => {
    const many = [...'bcdefghi'].map((id) => ({ id, ...lost }));
    const { reach } = reachOf(new TestMember(), many);
    expect(reach.trouble).toContain('3 more are not connected');
  });
});

describe('the log of a member without a leader', () => {
  it('has a line after a while, and further ones at growing intervals', () => {
    const member = new TestMember();
    const { lines, reach } = reachOf(member);
    reach.expire(0);
    const atMs: number[] = [];
    for (let dueMs = reach.nextExpiry(); dueMs < 86_400_000; dueMs = reach.nextExpiry()) {
      reach.expire(dueMs);
      atMs.push(dueMs);
    }
    expect(lines[0]).toContain('b cannot be reached at b:1');
    const first = 3 * member.state.options.electionMaxMs;
    const minutes = atMs.slice(0, 5).map((ms) => (ms - first) / 60_000);
    expect(minutes).toEqual([0, 1, 3, 7, 15]);
    expect(lines.length).toBeLessThan(32);
  });

  it('has none while a leader is known', () => {
    const { lines, reach } = reachOf(settledLeader());
    for (let nowMs = 0; nowMs < 1e6; nowMs += 1000) reach.expire(nowMs);
    expect([lines, reach.nextExpiry()]).toEqual([[], Number.POSITIVE_INFINITY]);
  });
});

describe('a member is gone', () => {
  it('when the transport has no connection', () => {
    const { reach } = reachOf(settledLeader());
    expect(['b', 'c'].map((id) => reach.isGone(id))).toEqual([true, false]);
  });

  it('when a transport cannot tell, and the leader has not heard it for long', () => {
    const leader = settledLeader();
    const { reach } = reachOf(leader, []);
    expect(reach.isGone('b')).toBe(false);
    leader.pass(leader.state.options.electionMinMs);
    leader.step({ type: 'clocks', wallMs: 0 });
    expect(reach.isGone('b')).toBe(true);
  });
});

import { describe, expect, it } from 'vitest';
import type { DigestComparison } from '../../../../src/formats/entries/verify-entry.ts';
import type { StoreIdentity } from '../../../../src/formats/identity.ts';
import { silentLogger } from '../../../../src/host/silent-logger.ts';
import { BEGINNING } from '../../../../src/node/machine/applied-point.ts';
import { stateDigest } from '../../../../src/node/machine/state-digest.ts';
import { Divergence } from '../../../../src/node/upkeep/divergence.ts';
import { createSessions } from '../../../../src/raft/index.ts';
import { TestMember } from '../../../support/raft/member.ts';

const known: StoreIdentity = {
  clusterId: '00ff102000000000',
  id: 'a',
  incarnation: 9,
  boot: 1,
  patienceMs: 150,
  repairFrom: 0,
  admitted: true,
  pins: new Map(),
};

/** The digest before entry 10 of members whose machine says that it is well. */
const EQUAL = stateDigest('well', { ...BEGINNING, index: 9 }, createSessions());

class Bench {
  /** What the machine says of itself. */
  digest: string | Promise<string> = 'well';
  readonly log: string[] = [];
  readonly state = new TestMember().state;
  readonly divergence: Divergence;

  /** `historyUpTo`: these entries were in the log when the node was opened. */
  constructor({ historyUpTo = 0, repairFrom = 0 } = {}) {
    const identity = { ...known, repairFrom };
    this.state.log.last = historyUpTo;
    this.divergence = new Divergence({
      state: this.state,
      options: {
        clock: {
          now: () => 0,
          after: (_, callback) => {
            callback();
            return () => undefined;
          },
        },
        electionMinMs: 150,
        logger: silentLogger,
        stateMachine: { digest: () => this.digest },
      },
      sessions: { table: createSessions() },
      record: { identity, repair: (from) => void this.log.push(`record ${from}`) },
      verifier: {
        digested: () => undefined,
        digestsAt: () => ({}),
        hurry: () => void this.log.push('hurry'),
        receive: () => void this.log.push('report'),
      },
      reports: { send: () => undefined },
      queue: {
        push: (event) => {
          if (event.type === 'repair') this.log.push(`repair ${event.index}`);
        },
      },
      announcer: {
        divergence: (event) => void this.log.push(`tell ${event.members} ${textOf(event)}`),
        announce: () => void this.log.push('tell last'),
      },
    });
    this.divergence.connect({
      snapshotter: { giveUp: () => void this.log.push('give up snapshots') },
      reads: { failAll: ({ code }) => void this.log.push(code) },
    });
  }

  verify(index: number, compared?: DigestComparison): PromiseLike<void> | undefined {
    return this.divergence.apply(index, compared, { ...BEGINNING, index: index - 1 });
  }
}

function textOf(event: { isSelf: boolean; repaired: boolean }): string {
  const whose = event.isSelf ? 'self' : 'other';
  return event.repaired ? `${whose} repaired` : whose;
}

const majority = { index: 10, lastEqual: 5, digest: EQUAL, odd: [] };

describe('a member that learns what a majority has', () => {
  it('is silent when it has the same, or does not know what it had', () => {
    const bench = new Bench();
    void bench.verify(10);
    void bench.verify(20, majority);
    void bench.verify(30, { ...majority, index: 15 });
    expect(bench.log).toEqual(['report', 'report', 'report']);
  });

  it('tells of another one that differs', () => {
    const bench = new Bench();
    void bench.verify(10);
    void bench.verify(20, { ...majority, odd: ['b', 'c'] });
    expect(bench.log).toEqual(['report', 'tell b,c other', 'report']);
    expect(bench.divergence.refusal()).toBeUndefined();
  });

  it('distrusts its machine from the entry on that says so, though nobody has named it', () => {
    const bench = new Bench();
    bench.digest = 'other';
    void bench.verify(10);
    void bench.verify(20, majority);
    // Of a machine that is wrong no further digest is of use.
    void bench.verify(30, { ...majority, odd: ['a'] });
    const log = [
      'report',
      'record 20',
      'repair 20',
      'give up snapshots',
      'ERR_DIVERGED',
      'tell a self',
    ];
    expect(bench.log).toEqual(log);
    expect(bench.divergence.refusal()).toMatchObject({ code: 'ERR_DIVERGED', retryable: true });
    expect(bench.divergence.digests).toEqual([]);
  });

  it('distrusts it, too, when it told another digest before a crash, and has none now', () => {
    const bench = new Bench({ historyUpTo: 20 });
    void bench.verify(20, { ...majority, odd: ['a'] });
    expect(bench.log).toContain('repair 20');
  });

  it('does not when what it told before is made good by applying the log again', () => {
    const bench = new Bench({ historyUpTo: 20 });
    void bench.verify(10);
    void bench.verify(20, { ...majority, odd: ['a'] });
    expect(bench.log).toEqual(['report', 'report']);
  });

  it('trusts it again after a snapshot of that entry or later, if the core does', () => {
    const bench = new Bench({ repairFrom: 20 });
    const { divergence } = bench;
    divergence.restored(19);
    bench.state.snapshots.repairFrom = 25;
    divergence.restored(20);
    expect(divergence.isDiverged).toBe(true);
    bench.state.snapshots.repairFrom = 0;
    divergence.restored(20);
    expect(divergence.isDiverged).toBe(false);
    expect(bench.log).toEqual(['record 0', 'tell a self repaired']);
  });

  it('forgets what it had before a snapshot took the place of the state', () => {
    const bench = new Bench();
    void bench.verify(10);
    bench.divergence.restored(15);
    void bench.verify(20, { ...majority, digest: 'f'.repeat(32) });
    expect(bench.divergence.isDiverged).toBe(false);
  });

  it('keeps the last 16 digests', () => {
    const bench = new Bench();
    for (let index = 1; index <= 40; index++) void bench.verify(index);
    expect(bench.divergence.digests.map(({ index }) => index)).toEqual(
      Array.from({ length: 16 }, (_, at) => 25 + at),
    );
  });
});

describe('a member that learns that no majority is equal', () => {
  const none = { ...majority, digest: undefined };

  it('stops, and answers no read before', () => {
    const bench = new Bench();
    const error = expect.objectContaining({ code: 'ERR_DIVERGED', outcome: 'unknown', index: 10 });
    expect(() => bench.verify(20, none)).toThrow(error);
    expect(bench.log).toEqual(['give up snapshots', 'ERR_DIVERGED', 'tell last']);
    expect(bench.divergence.refusal()).toBeDefined();
  });

  it('lets the others know first when it leads', async () => {
    const bench = new Bench();
    bench.state.role = 'leader';
    const ending = bench.verify(20, none);
    await expect(ending).rejects.toMatchObject({ code: 'ERR_DIVERGED' });
  });

  it('goes on, and has all compared at once, when it was started again since', () => {
    const bench = new Bench({ historyUpTo: 20 });
    void bench.verify(20, none);
    expect(bench.log).toEqual(['hurry', 'report']);
  });
});

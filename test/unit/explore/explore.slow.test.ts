// The exhaustive explorer: what it covers is stable, and what is broken it shows by a shortest way.
import { describe, expect, it } from 'vitest';
import {
  type Configuration,
  type RaftEvent,
  type RaftState,
  step,
} from '../../../src/raft/index.ts';
import { NO_HISTORY, recordLocal } from '../../../tools/explore/history.ts';
import { DEFAULT_SCOPE, explore } from '../../../tools/explore/index.ts';
import { createLocal, type Local } from '../../../tools/explore/local.ts';
import {
  elections,
  promotion,
  reads,
  replacement,
  small,
} from '../../support/testkit/small-scopes.ts';

describe('an exploration', () => {
  it('of the real core is complete and finds nothing, with the same figures each time', () => {
    const figures = { states: 918, transitions: 2058, depth: 19, complete: true };
    expect(explore(small)).toEqual(figures);
    expect(explore(small)).toEqual(figures);
  });

  it('covers the same states when members count as alike', () => {
    const { states } = explore(small);
    const all = explore({ ...small, alike: false });
    expect(all.complete).toBe(true);
    expect(all.states).toBeLessThanOrEqual(2 * states);
    expect(all.states).toBeGreaterThan(states);
  });

  it('ends at maxStates, and reports that it is not complete', () => {
    const { complete, states } = explore({ ...small, maxStates: 50 });
    expect(complete).toBe(false);
    expect(states).toBeGreaterThanOrEqual(50);
    expect(states).toBeLessThan(70);
  });
});

describe('a scope', () => {
  it.each([
    [{ members: 0 }, 'scope.members is 0'],
    [{ members: 9 }, 'scope.members is 9'],
    [{ maxTerm: -1 }, 'scope.maxTerm is -1'],
    [{ proposals: -1 }, 'scope.proposals is -1'],
    [{ maxStates: Number.NaN }, 'scope.maxStates is NaN'],
    [{ preVotes: 'never' }, 'scope.preVotes is never'],
    [{ alike: 1 }, 'scope.alike is 1'],
    [{ learners: 3 }, 'scope.learners is 3'],
    [{ transfers: -1 }, 'scope.transfers is -1'],
    [{ changes: 'all' }, 'scope.changes.length is -1'],
    [{ changes: [{ remove: ['d'] }] }, 'scope.changes names "d"; accepted: a to c'],
    [{ bogus: 1 }, "there is no option 'scope.bogus'"],
  ])('with %j is refused', (scope, message) => {
    expect(() => explore(scope as object)).toThrow(message);
  });
});

describe('a core with a planted bug', () => {
  it('is caught if its messages do not wait for the disk', () => {
    const { complete, violation } = explore({ ...small, step: hasty });
    expect(complete).toBe(false);
    expect(violation?.message).toMatch(/messages wait for term and vote to be durable/);
    expect(violation?.path).toEqual(['a times out']);
  });

  it('is caught if it counts a vote that it was not given', () => {
    const { violation } = explore({ ...elections, step: vain });
    expect(violation?.message).toMatch(/the leader of term 2 has the durable votes of a quorum/);
    // Two timeouts, two writes, a request and an answer: it takes no less.
    expect(violation?.path).toHaveLength(6);
    expect(violation?.path[0]).toBe('a times out');
    expect(violation?.path[5]).toBe('b receives vote-reply a→b (term 2, granted false)');
  });

  it('is caught if it considers its log durable at once', () => {
    const { violation } = explore({ ...small, step: trusting });
    expect(violation?.message).toMatch(/entry \d is durable, as the core says/);
  });

  it('that throws is reported with the steps that lead there', () => {
    const { violation } = explore({ ...small, step: fragile });
    expect(violation?.message).toBe('no leader is wanted here');
    expect(violation?.path.at(-1)).toMatch(/receives vote-reply/);
  });
});

describe('an exploration of reads', () => {
  it('of two members finds nothing', () => {
    const figures = { states: 9856, transitions: 26_558, depth: 22, complete: true };
    expect(explore(reads)).toEqual(figures);
  });
});

describe('an exploration of changes', () => {
  it('makes a learner a voter, and finds nothing', () => {
    const figures = { states: 13_267, transitions: 30_950, depth: 36, complete: true };
    expect(explore(promotion)).toEqual(figures);
  });

  it('covers the same states when members that no change names count as alike', () => {
    const scope = { members: 3, maxTerm: 2, proposals: 0, crashes: 0, inFlight: 1 } as const;
    const figures = explore({ ...scope, changes: [{ remove: ['c'] }] });
    const all = explore({ ...scope, changes: [{ remove: ['c'] }], alike: false });
    expect(all.complete).toBe(true);
    expect(all.violation).toBeUndefined();
    expect(all.states).toBeLessThanOrEqual(2 * figures.states);
    expect(all.states).toBeGreaterThan(figures.states);
  });

  it('finds a core in which a configuration is in force only once it is committed', () => {
    const scope = { members: 3, maxTerm: 2, proposals: 0, crashes: 0, inFlight: 1 } as const;
    const { violation } = explore({ ...scope, changes: [{ remove: ['c'] }], step: tardy });
    expect(violation?.message).toMatch(/entry 3, .* is durable at a quorum/);
    expect(violation?.path).toContain('a is asked to remove c');
  });

  it('finds a core that counts what a learner holds', () => {
    const { violation } = explore({ ...replacement, step: lenient });
    expect(violation?.message).toMatch(/entry \d, .* is durable at a quorum/);
  });

  it('finds a core that is elected by members that had a vote before', () => {
    const { violation } = explore({ ...replacement, stepDowns: true, step: nostalgic });
    expect(violation?.message).toMatch(/the leader of term \d has the durable votes of a quorum/);
  });
});

describe('the history', () => {
  it('remembers the leader of each term', () => {
    const leaderOf = (at: number, term: number): Local => {
      const local = createLocal(at, DEFAULT_SCOPE);
      return { ...local, state: { ...local.state, role: 'leader', term } };
    };
    const history = recordLocal(NO_HISTORY, leaderOf(0, 2));
    expect(recordLocal(history, leaderOf(0, 2))).toEqual(history);
    expect(recordLocal(history, leaderOf(1, 3)).leaders).toEqual([undefined, undefined, 0, 1]);
    expect(() => recordLocal(history, leaderOf(1, 2))).toThrow(
      'Election Safety: one leader in term 2',
    );
  });
});

type Step = typeof step;

/** Sends at once what should wait. */
const hasty: Step = (state, event, now) =>
  step(state, event, now).map((effect) =>
    effect.type === 'send' ? { ...effect, after: 0 } : effect,
  );

/** Takes every answer to its request for a vote for a yes. */
const vain: Step = (state, event, now) => step(state, flattered(event), now);

function flattered(event: RaftEvent): RaftEvent {
  if (event.type !== 'receive' || event.message.type !== 'vote-reply') return event;
  return { ...event, message: { ...event.message, granted: true } };
}

/** Takes whatever it holds for durable. */
const trusting: Step = (state, event, now) => {
  state.log.durable = state.log.last;
  return step(state, event, now);
};

const fragile: Step = (state: RaftState, event, now) => {
  const effects = step(state, event, now);
  if (state.role === 'leader') throw new Error('no leader is wanted here');
  return effects;
};

/** Goes by the last configuration that it knows to be committed. */
const tardy: Step = (state, event, now) => stepWith(state.configs[0]?.config, state, event, now);

/** Makes no difference between voters and learners. */
const lenient: Step = (state, event, now) => {
  const { config } = state;
  const isCounting = event.type === 'receive' && state.role === 'leader';
  const voters = [...config.voters, ...config.learners];
  return stepWith(isCounting ? { ...config, voters } : config, state, event, now);
};

/** Asks, and counts, those who had a vote before. */
const nostalgic: Step = (state, event, now) =>
  state.role === 'leader' ? step(state, event, now) : tardy(state, event, now);

function stepWith(
  config: Configuration | undefined,
  state: RaftState,
  event: RaftEvent,
  now: number,
): ReturnType<Step> {
  state.config = config ?? state.config;
  const effects = step(state, event, now);
  state.config = state.configs.at(-1)?.config ?? state.config;
  return effects;
}

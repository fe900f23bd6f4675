// Explorations that take seconds each: what they cover is stable.
import { describe, expect, it } from 'vitest';
import { step } from '../../../src/raft/index.ts';
import { explore } from '../../../tools/explore/index.ts';
import {
  elections,
  handover,
  reads,
  removals,
  replacement,
  small,
} from '../../support/testkit/small-scopes.ts';

describe('an exploration', () => {
  it('of two members and two elections finds nothing', () => {
    const figures = { states: 38_839, transitions: 101_161, depth: 31, complete: true };
    expect(explore({ ...small, maxTerm: 3 })).toEqual(figures);
  });

  it('of three members, an election and a crash finds nothing', () => {
    const figures = { states: 20_101, transitions: 69_228, depth: 22, complete: true };
    expect(explore(elections)).toEqual(figures);
  });

  it('covers repeats, heartbeats and pre-votes that travel', () => {
    const more = { repeats: 1, heartbeats: 1, preVotes: 'free', crashes: 0 } as const;
    const figures = explore({ ...small, ...more });
    expect(figures.violation).toBeUndefined();
    expect(figures.complete).toBe(true);
    expect(figures.states).toBeGreaterThan(explore({ ...small, crashes: 0 }).states);
  });

  it.each([
    ['removes either of two', removals, { states: 41_217, transitions: 97_870, depth: 29 }],
    [
      'replaces one of two, jointly',
      replacement,
      { states: 20_904, transitions: 62_979, depth: 52 },
    ],
    ['hands over', handover, { states: 21_093, transitions: 58_115, depth: 30 }],
  ])('of changes %s, and finds nothing', (_, scope, figures) => {
    expect(explore(scope)).toEqual({ ...figures, complete: true });
  });

  it('of reads finds a core that answers before its own first entry is committed', () => {
    const broken: typeof step = (state, event, now) => {
      const effects = step(state, event, now);
      if (event.type !== 'read' || state.role !== 'leader' || effects.length > 0) return effects;
      return [{ type: 'read-index', upTo: event.upTo, index: state.commit }];
    };
    const { violation } = explore({ ...reads, crashes: 1, step: broken });
    expect(violation?.message).toMatch(/a read shows the 2 entries that were committed before it/);
  });

  it('of reads finds a core that takes an answer to a run before its restart', () => {
    const broken: typeof step = (state, event, now) => {
      if (event.type !== 'receive' || event.message.type !== 'read-reply') {
        return step(state, event, now);
      }
      const message = { ...event.message, boot: state.boot };
      return step(state, { ...event, message }, now);
    };
    const scope = { ...reads, maxTerm: 2, proposals: 1, crashes: 1, repeats: 1, step: broken };
    expect(explore(scope).violation?.message).toMatch(/no read is answered that nobody asked for/);
  });
});

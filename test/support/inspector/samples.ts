// Members as the page hears them, for tests of what it makes of that.
import type { MemberSample } from '../../../src/inspector/messages.ts';
import type { ViewSource } from '../../../src/inspector/page/cluster/view.ts';
import type { KnownMember } from '../../../src/inspector/page/data/model.ts';

export const NOW_MS = 1_000_000;

export const follower = (member: string, more: Partial<MemberSample> = {}): MemberSample => ({
  member,
  atMs: NOW_MS,
  cluster: 'orders',
  isRunning: true,
  role: 'follower',
  term: 3,
  leader: 'a',
  base: 0,
  last: 100,
  durable: 100,
  commit: 100,
  applied: 100,
  terms: [
    { from: 1, term: 1 },
    { from: 50, term: 3 },
  ],
  voters: ['a', 'b', 'c'],
  learners: [],
  electionTimeoutMs: 1000,
  uptimeMs: 5000,
  health: { reasons: [], hasLeader: true, canCommit: true },
  peers: [],
  ...more,
});

/** `silent` are the followers that the leader does not hear. */
export const leader = (silent = '', more: Partial<MemberSample> = {}): MemberSample => {
  const { voters } = { ...follower('a'), ...more };
  const heard = voters.length - silent.length;
  const spare = heard - Math.floor(voters.length / 2) - 1;
  return follower('a', {
    role: 'leader',
    peers: voters
      .filter((id) => id !== 'a')
      .map((id) => ({ id, match: 100, silentMs: silent.includes(id) ? 5000 : 40 })),
    health: {
      reasons: spare < 0 ? ['quorum-silent'] : [],
      hasLeader: true,
      canCommit: spare >= 0,
      votersHeard: heard,
      faultTolerance: Math.max(0, spare),
    },
    ...more,
  });
};

export interface Given {
  readonly live: readonly MemberSample[];
  /** Heard before, and silent for ten seconds. */
  readonly lost?: readonly MemberSample[];
  /** Members to whose process the page listens, beside those that it hears. */
  readonly expected?: string;
  /** When writes were last known to go on. */
  readonly commitMs?: number;
}

export function heard({ commitMs, expected = '', live, lost = [] }: Given): ViewSource {
  const last = lost.map((sample) => [sample, NOW_MS - 10_000] as const);
  const known = new Map<string, KnownMember>(
    [...live.map((sample) => [sample, NOW_MS - 200] as const), ...last].map(([sample, heardMs]) => {
      const { commit, role, term } = sample;
      const moment = { role, term, last: sample.last, commit, p50: undefined, p99: undefined };
      const moments = [{ ...moment, canCommit: true, atMs: commitMs ?? heardMs }];
      return [sample.member, { sample, heardMs, moments }];
    }),
  );
  const all = [...new Set([...known.keys(), ...expected])];
  return {
    members: [...known.keys()].sort(),
    known: (id) => known.get(id) ?? { sample: undefined, heardMs: -Infinity, moments: [] },
    expected: () => new Map(all.map((id) => [id, 0])),
  };
}

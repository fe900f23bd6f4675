import { expect, test } from 'vitest';
import { storiesOf } from '../../../../src/inspector/page/cluster/stories.ts';

const learnt = (atMs, leader, term, more = {}) =>
  ({ atMs, member: 'c', what: 'leader', leader, term, ...more }) as const;
const lines = (events) => storiesOf(events, 10).map(({ text, who }) => `${who} ${text}`);

test("a follower's feed names the leader of each term once", () => {
  expect(
    lines([
      learnt(0, 'a', 1),
      learnt(20_000, undefined, 1),
      learnt(40_000, 'a', 1),
      { atMs: 50_000, member: 'c', what: 'role', role: 'candidate', term: 2 },
      learnt(60_000, 'b', 2, { silentMs: 1500 }),
    ]),
  ).toEqual(['b leads in term 2, after 1.5 s without a leader', 'a leads in term 1']);
});

test("the leader's own event replaces what a follower has learnt", () => {
  const own = { atMs: 20_000, member: 'b', what: 'role', role: 'leader', term: 2 };
  expect(lines([learnt(0, 'b', 2, { silentMs: 1500 }), own])).toEqual(['b leads in term 2']);
});

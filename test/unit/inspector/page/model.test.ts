// What the page keeps of several streams, whose clocks and starts differ.
import { describe, expect, test } from 'vitest';
import {
  FORMAT,
  type InspectorHello,
  momentOf,
  packMoment,
} from '../../../../src/inspector/messages.ts';
import { storiesOf } from '../../../../src/inspector/page/cluster/stories.ts';
import { commitRate, piecesOf } from '../../../../src/inspector/page/cluster/timeline.ts';
import { viewOf } from '../../../../src/inspector/page/cluster/view.ts';
import { PageModel, SILENT_MS } from '../../../../src/inspector/page/data/model.ts';
import { follower, leader } from '../../../support/inspector/samples.ts';

const hello = (nowMs: number, more: Partial<InspectorHello> = {}): InspectorHello => ({
  format: FORMAT,
  nowMs,
  members: ['a'],
  pages: {},
  actions: [],
  history: {},
  happened: [],
  ...more,
});

describe('the model of the page', () => {
  test('does not show a member as silent because its clock is an hour behind', () => {
    const model = new PageModel();
    const theirs = (nowMs: number) => nowMs - 3_600_000;
    model.listen('x', [], 1000);
    model.hello('x', hello(theirs(1000)), 1000);
    model.sample('x', leader('', { atMs: theirs(1500), voters: ['a'] }), 1500);
    const view = viewOf(model, 1600);
    expect(view.members).toMatchObject([{ id: 'a', state: 'leader', isHeard: true }]);
    expect(model.known('a').moments.at(-1)?.atMs).toBe(1500);
  });

  test('shows a new leader at once, before its next sample', () => {
    const model = new PageModel();
    model.listen('x', [], 0);
    model.hello('x', hello(0), 0);
    model.sample('x', follower('a', { atMs: 10, voters: ['a'] }), 10);
    model.addEvent('x', { atMs: 20, member: 'a', what: 'role', role: 'leader', term: 4 });
    expect(viewOf(model, 30)).toMatchObject({ leader: 'a', term: 4 });
  });

  test('keeps what it knows when a process comes back without a memory', () => {
    const model = new PageModel();
    const before = { atMs: 5, member: 'a', what: 'fault', code: 'ERR_STORAGE' } as const;
    const moment = packMoment(momentOf(follower('a', { atMs: 5 })));
    model.listen('x', [], 10);
    model.hello('x', hello(10, { happened: [before], history: { a: [moment] } }), 10);
    model.hello('x', hello(9000, { history: { a: [] } }), 9000);
    expect(model.happened()).toMatchObject([before]);
    expect(model.known('a').moments).toHaveLength(1);
  });

  test('has each event once when a stream is opened again', () => {
    const model = new PageModel();
    const event = { atMs: 5, member: 'a', what: 'opened' } as const;
    model.listen('x', [], 10);
    model.hello('x', hello(10, { happened: [event] }), 10);
    // The answer was slower this time, so the same moment seems to be another one.
    model.hello('x', hello(9000, { happened: [event] }), 9030);
    expect(model.happened()).toHaveLength(1);
  });

  test('shows no member as missing before it has listened for a while', () => {
    const model = new PageModel();
    model.listen('x', [], 0);
    model.hello('x', hello(0, { members: ['a', 'b', 'c'] }), 0);
    model.sample('x', leader('', { atMs: 5 }), 5);
    expect(viewOf(model, 10).members.map(({ state }) => state)).not.toContain('unreachable');
    expect(viewOf(model, SILENT_MS + 100).members).toHaveLength(3);
  });
});

describe('the history', () => {
  const moments = [0, 1, 2, 3, 10, 11].map((second) => {
    return momentOf(follower('a', { atMs: second * 1000, commit: second * 50 }));
  });

  test('has a gap where the member sent no samples', () => {
    expect(piecesOf(moments).map(({ fromMs, untilMs }) => [fromMs, untilMs])).toEqual([
      [0, 3000],
      [10_000, 11_000],
    ]);
  });

  test('gives the writes a second across a change of the leader', () => {
    const [first, second] = [moments.slice(0, 4), moments.slice(2, 4)];
    expect(commitRate([first, second]).map(([, rate]) => rate)).toEqual([50, 50]);
  });
});

describe('what happened', () => {
  test('says how long there was no leader, and leaves out the campaign that was won', () => {
    const stories = storiesOf(
      [
        { atMs: 1, member: 'b', what: 'role', role: 'candidate', term: 4 },
        { atMs: 2, member: 'b', what: 'role', role: 'leader', term: 4 },
        { atMs: 2, member: 'b', what: 'leader', leader: 'b', term: 4, silentMs: 1600 },
      ],
      9,
    );
    expect(stories).toMatchObject([
      { who: 'b', text: 'leads in term 4, after 1.6 s without a leader' },
    ]);
  });

  test('is one line when every member reports it', () => {
    const voters = ['a', 'b'];
    const events = ['a', 'b'].map(
      (member) => ({ atMs: 1, member, what: 'members', voters }) as const,
    );
    expect(storiesOf(events, 9).map(({ text }) => text)).toEqual(['The voters are now a and b']);
  });
});

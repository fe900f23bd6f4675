// The page behind a load balancer, which hears one member at a time.
import { expect, test } from 'vitest';
import { judge } from '../../../../src/inspector/page/cluster/judge.ts';
import { viewOf } from '../../../../src/inspector/page/cluster/view.ts';
import { PageModel } from '../../../../src/inspector/page/data/model.ts';
import { follower, leader, NOW_MS } from '../../../support/inspector/samples.ts';

function page() {
  const model = new PageModel();
  let member: string | undefined;
  return (sample, nowMs = NOW_MS) => {
    const hello = { members: [sample.member], happened: [], history: {}, nowMs };
    if (member !== sample.member) model.hello('url', hello, nowMs);
    member = sample.member;
    model.sample('url', sample, nowMs);
    return judge(viewOf(model, nowMs));
  };
}

test.each(['', 'c'])("a follower gives the leader's verdict, with '%s' silent", (silent) => {
  expect(page()(follower('b', { relayed: leader(silent) }))).toEqual(page()(leader(silent)));
});

test('the earlier leader raises no alarm after a transfer', () => {
  const hear = page();
  hear(follower('b', { relayed: leader() }));
  expect(hear(follower('b', { leader: 'c', term: 4 }))).toMatchObject({ level: 'unknown' });
});

test('the earlier member is not missed after the page has reconnected to another', () => {
  const hear = page();
  hear(follower('c'));
  expect(hear(follower('b', { relayed: leader() }), NOW_MS + 5000).title).toBe('Healthy');
});

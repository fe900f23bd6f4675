// The event `change` of `live`.
import { once } from 'node:events';
import { join } from 'node:path';
import type { LiveKeys } from 'coxswain/cluster';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { backedWorld } from '../support/open-cluster/backends.ts';
import { onManualClock, tempFolder } from '../support/open-cluster/members.ts';

/** Each event, with the values that its listener could read. */
function record(live: LiveKeys<unknown>) {
  const events: [readonly string[], Record<string, unknown>][] = [];
  live.on('change', (keys) => events.push([keys.toSorted(), live.toJSON()]));
  return events;
}

test('live emits the changed keys of each transaction, after all are applied', async () => {
  const { clock, cluster, settled } = await onManualClock();
  const events = record(await settled(cluster.live('n', { schema: z.object({ n: z.number() }) })));
  const write = (values: Record<string, unknown>) =>
    settled(
      cluster.transaction((tx) => {
        for (const [key, n] of Object.entries(values)) {
          if (n === undefined) tx.delete('n', key);
          else tx.set('n', key, { n });
        }
        tx.set('other', 'a', 1);
      }),
    );
  for (const values of [{ a: 1, b: 1 }, { a: 1, b: 2 }, { a: 'bad', b: 2 }, { a: undefined }]) {
    await write(values);
  }
  await clock.advance(100);
  expect(events).toEqual([
    [['a', 'b'], { a: { n: 1 }, b: { n: 1 } }],
    [['b'], { a: { n: 1 }, b: { n: 2 } }],
    [['a'], { b: { n: 2 } }],
  ]);
});

test.each(['an outage', 'a start from the cache'])(
  'after %s, live emits all that it has missed as one change',
  async (kind) => {
    const { clock, clusterOn, follower, leader, members, settled } = await backedWorld({
      settings: { keepRevisions: 1 },
    });
    const keys = clusterOn(leader).keys('n');
    for (const key of ['same', 'changed', 'gone']) await settled(keys.set(key, [1]));
    const options = kind === 'an outage' ? {} : { cache: join(tempFolder(), 'cache') };
    let live = await settled(clusterOn(follower).live('n', options));
    members.network.isolate(follower);
    if ('cache' in options) {
      live.close();
      live = await settled(clusterOn(follower).live('n', options));
      expect(live.state.source).toBe('cache');
    }
    const events = record(live);
    await settled(Promise.all([keys.set('changed', 2), keys.delete('gone'), keys.set('new', 3)]));
    members.node(leader).configure({ snapshot: { keepEntries: 0, keepBytes: 0 } });
    await settled(members.node(leader).takeSnapshot());
    members.network.heal();
    await clock.until(() => live.has('new'));
    expect(events).toEqual([[['changed', 'gone', 'new'], { same: [1], changed: 2, new: 3 }]]);
  },
);

test('a listener of live that throws or rejects is logged, and disturbs no other', async () => {
  const { clock, cluster, lines, settled } = await onManualClock();
  const live = await settled(cluster.live('n'));
  const removed = () => lines.push('removed');
  live.once('change', () => Promise.reject(new Error('later')));
  live.once('change', () => JSON.parse('{'));
  live.on('change', removed).off('change', removed);
  const events = record(live);
  const first = once(live as never, 'change');
  for (const value of [1, 2]) await settled(cluster.keys('n').set('a', value));
  await clock.advance(100);
  expect([await first, events.length]).toEqual([[['a']], 2]);
  expect(lines).toEqual([expect.stringMatching(/SyntaxError/), expect.stringMatching(/later/)]);
  expect(() => live.on('changed' as never, removed)).toThrow(/"changed"; accepted: 'change'/);
});

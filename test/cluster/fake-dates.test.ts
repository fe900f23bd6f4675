// Dates are stored and returned while Vitest fakes the class `Date`, and afterwards.
import { defineMachine, LargeMap } from 'coxswain';
import { expect, onTestFinished, test, vi } from 'vitest';
import { onManualClock } from '../support/open-cluster/members.ts';

const NOW = new Date('2030-01-01');
const Shop = defineMachine({
  strict: true,
  state: () => ({ list: [], map: new LargeMap([], { indexes: { at: 'at' } }) }),
  commands: {
    order({ list, map }, given) {
      list.push({ given, at: new Date() });
      map.set('order', list[0]);
    },
  },
  queries: { all: ({ list, map }) => [list, ...map.range({ index: 'at', equals: list[0].at })] },
});

test.each([
  ['useFakeTimers', () => vi.useFakeTimers({ toFake: ['Date'], now: NOW })],
  ['setSystemTime', () => vi.setSystemTime(NOW)],
])('a machine stores and returns dates under vi.%s', async (_, fake) => {
  onTestFinished(() => void vi.useRealTimers());
  fake();
  const { cluster, lines, settled } = await onManualClock(0, { machines: { shop: Shop } });
  const { shop } = cluster.machines;
  const row = { given: NOW, at: NOW };
  await settled(shop.order(new Date()));
  expect(await settled(shop.all())).toEqual([[row], ['order', row]]);
  vi.useRealTimers();
  await expect(settled(shop.order(new (class Day extends Date {})()))).rejects.toThrow('Day');
  await settled(cluster.node.takeSnapshot());
  expect(await settled(shop.all())).toEqual([[row], ['order', row]]);
  expect(lines.join()).not.toMatch(/Date/);
});

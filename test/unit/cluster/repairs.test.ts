// The member `a` wants to repair `c`, while `b` is already sending its state.
import { expect, test } from 'vitest';
import { Repairs } from '../../../src/cluster/supervision/repairs.ts';

function begin() {
  const clock = { ms: 0, now: () => clock.ms };
  const proposed: unknown[] = [];
  const repairs = new Repairs({
    self: 'a',
    clock,
    machine: { find: () => ({ isTrusted: true }) },
    node: { propose: async (command: unknown) => proposed.push(command) },
    isHistory: () => false,
    outranks: () => false,
    wake: () => undefined,
  } as never);
  const beginAt = (index: number) =>
    repairs.begin({ machine: 'shop', source: 'b', targets: ['c'] } as never, { index } as never);
  const compareAfter = (ms: number) => {
    clock.ms += ms;
    repairs.want('shop', ['c']);
    repairs.step();
  };
  return { beginAt, compareAfter, proposed, repairs };
}

test('a comparison begins no repair while the chunks of another source arrive', () => {
  const { beginAt, compareAfter, proposed, repairs } = begin();
  beginAt(10);
  for (let part = 0; part < 60; part++) {
    compareAfter(1500);
    const chunk = { machine: 'shop', repair: 10, part, bytes: new Uint8Array(1), isLast: false };
    repairs.chunk(chunk as never, { index: 11 + part } as never);
  }
  expect(proposed).toEqual([]);
  compareAfter(2500);
  expect(proposed).toMatchObject([{ type: 'repair-machine', source: 'a', targets: ['c'] }]);
});

test('a repair that was begun again gets twice as long for a chunk', () => {
  const { beginAt, compareAfter, proposed } = begin();
  beginAt(10);
  beginAt(11);
  compareAfter(3500);
  expect(proposed).toEqual([]);
  compareAfter(1000);
  expect(proposed).toHaveLength(1);
});

// The member `a` wants to repair `c`, while `b` is already sending its state.
import { expect, test, vi } from 'vitest';
import { Repairs } from '../../src/machines/hosting/supervision/repairs.ts';

function begin(isCaughtUp = true) {
  const clock = { ms: 0, now: () => clock.ms };
  const proposed: unknown[] = [];
  const supervised = {
    may: { answer: true },
    condition: {},
    machine: { loader: vi.fn() },
    capture: vi.fn(),
    expectState: vi.fn(),
  };
  const repairs = new Repairs({
    self: 'a',
    clock,
    machine: { find: () => supervised },
    isCaughtUp: () => isCaughtUp,
    node: { propose: async (command: unknown) => proposed.push(command) },
    isHistory: () => false,
    ended: () => undefined,
    wake: () => undefined,
  } as never);
  const beginAt = (index: number) =>
    repairs.begin({ machine: 'shop', source: 'b', targets: ['c'] } as never, { index } as never);
  const compareAfter = (ms: number) => {
    clock.ms += ms;
    repairs.want('shop', ['c']);
    repairs.step();
  };
  return { beginAt, clock, compareAfter, proposed, repairs, supervised };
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

test('a new disk receives the state that the operator has chosen from its predecessor', () => {
  const { repairs, supervised } = begin(false);
  const chosen = { machine: 'shop', source: 'a', targets: ['b', 'c'], isChosen: true };
  repairs.begin(chosen as never, { index: 10 } as never);
  expect(supervised.capture).not.toHaveBeenCalled();
  expect(supervised.expectState).toHaveBeenCalledOnce();
});

test('an outage during a repair does not put off the next one', () => {
  const { beginAt, clock, compareAfter, proposed, repairs } = begin();
  beginAt(10);
  clock.ms += 1900;
  const chunk = { machine: 'shop', repair: 10, part: 0, bytes: new Uint8Array(1), isLast: true };
  repairs.chunk(chunk as never, { index: 11 } as never);
  compareAfter(500);
  expect(proposed).toEqual([]);
  compareAfter(2000);
  expect(proposed).toHaveLength(1);
});

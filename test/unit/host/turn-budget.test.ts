import { expect, test } from 'vitest';
import { backgroundClock, systemClock, TurnBudget } from '../../../src/host/index.ts';

function twoKinds() {
  const soon = [];
  const clock = { soon: (callback) => void soon.push(callback) };
  const nextTurn = () => soon.splice(0).map((callback) => callback());
  return { one: new TurnBudget(clock), other: new TurnBudget(clock), nextTurn, soon };
}

test('all kinds of work share one budget, and each keeps a small share of it', () => {
  const { nextTurn, one, other } = twoKinds();
  one.spend(15);
  expect([other.sliceMs, one.isSpent]).toEqual([10, false]);
  one.spend(100);
  expect([other.sliceMs, one.isSpent, other.isSpent]).toEqual([5, true, false]);
  other.spend(5);
  expect(other.isSpent).toBe(true);
  nextTurn();
  expect([other.sliceMs, one.isSpent, other.isSpent]).toEqual([25, false, false]);
  one.spend(25);
  expect(other.isSpent).toBe(false);
});

test('a quiet process schedules nothing, and a busy one ends each turn once', () => {
  const { one, other, soon } = twoKinds();
  one.spend(0.5);
  expect(soon).toHaveLength(0);
  for (const each of [one, other, one]) each.spend(10);
  expect(soon).toHaveLength(1);
});

test('both clocks of the system have the same budget', () => {
  new TurnBudget(backgroundClock).spend(25);
  expect(new TurnBudget(systemClock).sliceMs).toBe(5);
});

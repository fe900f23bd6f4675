// A full machine holds back messages for what their results add, and not for what timers add.
import { expect, test } from 'vitest';
import { HandOutThrottle } from '../../src/machines/hosting/supervision/hand-out-throttle.ts';

test.each([
  [100, -100, false],
  [100, 100, true],
  [0, 100, true],
])('a timer adds %i bytes and a result %i: slowed is %s', (ofTimer, ofResult, isSlowed) => {
  const throttle = new HandOutThrottle();
  let bytes = 20_000;
  const walkAfter = (timers, results) => {
    for (let n = 0; n < timers; n++) throttle.timerFired();
    for (let n = 0; n < results; n++) throttle.ended('mail', 0);
    bytes += timers * ofTimer + results * ofResult;
    throttle.measured(bytes, bytes / 10_000, 0, [0, 0]);
  };
  walkAfter(0, 0);
  walkAfter(5, 0);
  walkAfter(20, 1);
  expect(throttle.isSlowed('mail')).toBe(isSlowed);
});

/** The result at the second command has made the state grow, and a probe ends at the fourth. */
function afterProbe() {
  const throttle = new HandOutThrottle();
  throttle.measured(20_000, 2, 0, [1, 1]);
  throttle.ended('mail', 2);
  throttle.measured(21_000, 2.1, 0, [2, 2]);
  expect(throttle.grant('mail', 100, 1000)).toBe(1);
  throttle.ended('mail', 4);
  return throttle;
}

test.each([
  [22_000, true],
  [21_000, false],
])(
  'a walk that misses a probe clears no name. The next finds %i: slowed is %s',
  (bytes, isSlowed) => {
    const throttle = afterProbe();
    throttle.measured(21_000, 2.1, 1000, [3, 4]);
    expect(throttle.grant('mail', 100, 1000)).toBe(0);
    throttle.measured(bytes, bytes / 10_000, 1000, [4, 4]);
    expect(throttle.isSlowed('mail')).toBe(isSlowed);
  },
);

test('a name is cleared although a snapshot has reset the count of commands', () => {
  const throttle = afterProbe();
  throttle.measured(21_000, 2.1, 1000, [1, 1]);
  expect(throttle.isSlowed('mail')).toBe(false);
});

test('a harmless name is cleared although each walk outlasts the pause between probes', () => {
  const throttle = afterProbe();
  let [commands, nowMs] = [4, 1000];
  for (let walk = 0; walk < 2; walk++) {
    const began = commands;
    for (let second = 0; second < 3; second++) {
      nowMs += 1000;
      if (throttle.grant('mail', 100, nowMs) > 0) throttle.ended('mail', ++commands);
    }
    throttle.measured(21_000, 2.1, nowMs, [began, commands]);
  }
  expect(throttle.grant('mail', 100, nowMs)).toBeGreaterThan(1);
});

test('a harmless name does not share a walk, and the blame, with the probe of another', () => {
  const throttle = new HandOutThrottle();
  throttle.measured(20_000, 2, 0, [0, 0]);
  throttle.ended('render', 1);
  throttle.ended('mail', 2);
  throttle.measured(21_000, 2.1, 0, [2, 2]);
  expect(throttle.grant('render', 100, 1000)).toBe(1);
  throttle.ended('render', 3);
  expect(throttle.grant('mail', 100, 2000)).toBe(0);
  throttle.measured(22_000, 2.2, 4000, [3, 3]);
  expect(throttle.grant('mail', 100, 4000)).toBe(1);
  throttle.ended('mail', 4);
  throttle.measured(22_000, 2.2, 7000, [4, 4]);
  expect([throttle.isSlowed('render'), throttle.isSlowed('mail')]).toEqual([true, false]);
});

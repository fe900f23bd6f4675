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
    for (let n = 0; n < results; n++) throttle.ended('mail');
    bytes += timers * ofTimer + results * ofResult;
    throttle.measured(bytes, bytes / 10_000, 0);
  };
  walkAfter(0, 0);
  walkAfter(5, 0);
  walkAfter(20, 1);
  expect(throttle.isSlowed('mail')).toBe(isSlowed);
});

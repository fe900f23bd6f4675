import { expect, onTestFinished, test, vi } from 'vitest';
import { readRetryAfter } from '../../../src/http/common/failures.ts';

test.each([
  ['Sun, 06 Nov 1994 08:49:37 GMT', 'Sun Nov  6 08:49:30 1994'],
  ['Sunday, 06-Nov-94 08:49:37 GMT', 'Sun, 06 Nov 1994 08:49:30 GMT'],
  ['Sun Nov  6 08:49:37 1994', 'Sun, 06 Nov 1994 08:49:30 GMT'],
])('Retry-After: %s is seven seconds after %s, also on a host in Tokyo', (retryAfter, date) => {
  vi.stubEnv('TZ', 'Asia/Tokyo');
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(readRetryAfter(retryAfter, date)).toBe(7000);
});

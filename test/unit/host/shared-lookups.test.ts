// Attempts share their lookups, and healthy DNS is never cached.
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { SharedLookups } from '../../../src/host/shared-lookups.ts';

/** Each lookup answers with its own number. */
function resolver() {
  const clock = new ManualClock();
  const dns = { count: 0, delayMs: 0, error: null };
  const lookups = new SharedLookups((_host, _options, done) => {
    const [number, error] = [++dns.count, dns.error];
    if (dns.delayMs === 0) done(error, number);
    else clock.after(dns.delayMs, () => done(error, number));
  }, clock);
  const look = async (delayMs: number, hosts = ['a']) => {
    const answers = [];
    dns.delayMs = delayMs;
    for (const host of hosts) lookups.lookup(host, {}, (error, at) => answers.push(error ?? at));
    await clock.advance(delayMs + 1000);
    return answers;
  };
  return { clock, dns, look };
}

test.each([0, 5000])('attempts for one name share a lookup that takes %i ms', async (ms) => {
  expect(await resolver().look(ms, [...'aaba'])).toEqual([1, 1, 1, 2]);
});

test('a timely answer is never used again', async () => {
  const { look } = resolver();
  expect([await look(1900), await look(5000)]).toEqual([[1], [2]]);
});

test('a late answer is used only while the next lookup is slow too', async () => {
  const { look } = resolver();
  const answers = [];
  for (const ms of [5000, 5000, 5000, 400, 5000]) answers.push(...(await look(ms)));
  expect(answers).toEqual([1, 1, 2, 4, 5]);
});

test('a late answer is forgotten after an error, and after five minutes', async () => {
  const { clock, dns, look } = resolver();
  await look(5000);
  dns.error = 'not found';
  expect([await look(5000), await look(5000)]).toEqual([[1], ['not found']]);
  dns.error = null;
  await look(5000);
  await clock.advance(300_000);
  expect(await look(5000)).toEqual([5]);
});

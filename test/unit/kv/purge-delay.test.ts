// A purge that waits for a member says so, long before its timeout.
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { runPurge } from '../../../src/kv/purge/index.ts';

test('a purge names the member for which it waits, once', async () => {
  const clock = new ManualClock();
  const members = [7, 0].map((index, at) => ({ member: 'ac'[at], index, directories: [] }));
  const proposer = {
    read: async () => ({ members, erases: true, versions: [] }),
    propose: async () => ({ index: 7, result: { ok: true } }),
  };
  const delays: string[] = [];
  const purging = runPurge(proposer, {}, clock, (waitsFor) => delays.push(waitsFor));
  await clock.advance(1000);
  expect(delays).toEqual([]);
  await clock.advance(20_000);
  expect(delays).toEqual([expect.stringMatching(/^c\. /)]);
  members[1].index = 7;
  expect(await clock.run(purging)).toMatchObject({ index: 7 });
});

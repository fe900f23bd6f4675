// The log from make-first-rules.ts, which 0.3.0 has written under version 11 of the keys.
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { freeAddress, open } from '../support/front-door/members.ts';
import { machines } from './first-rules.ts';
import { unpack } from './unpack.ts';

test('a log of 0.3.0 replays by its own rules, and new commands follow new rules', async () => {
  const data = join(unpack('first-rules-0.3'), 'a');
  const member = await open({ data, members: `a=${await freeAddress()}`, machines });
  await member.ready();
  const { bank, shop, survey } = member.machines;
  expect(await bank.balance()).toBe(700);
  expect(await shop.count()).toBe(2);
  expect(await survey.answer('friend')).toBe(2);

  await expect.poll(() => member.node?.status().machineVersion).toBeGreaterThan(11);
  await expect(bank.payOneself(300)).rejects.toMatchObject({ code: 'ERR_CONDITION' });
  expect(await bank.balance()).toBe(700);
});

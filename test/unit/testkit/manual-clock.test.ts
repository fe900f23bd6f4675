import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';

test.each(['advance', 'skip'])('%s refuses a time that is not a number', async (method) => {
  const clock = new ManualClock();
  const refusal = { code: 'ERR_INVALID_OPTION', message: expect.stringContaining(`${method}: ms`) };
  for (const ms of [undefined, Number.NaN, '1000']) {
    await expect(clock[method](ms)).rejects.toMatchObject(refusal);
  }
  expect(clock.now()).toBe(0);
});

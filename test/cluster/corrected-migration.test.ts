// A release whose `migrate` is corrected while its version waits. The version can rise while the
// members have different migrations, and the faulty one is then a majority.
import { expect, onTestFinished, test, vi } from 'vitest';
import { VersionTrials } from '../../src/cluster/machines/supervision/version-trials.ts';
import { releasing } from '../support/cluster/releasing.ts';
import { First, Second, secondWith } from '../support/cluster/seats.ts';

test('members whose migrate leaves a field out do not outvote the corrected one', async () => {
  const { box, clock, deploy, lead, run, said } = await releasing(First);
  await run(box('a').book(['1A', 'Zoe']));
  await deploy('abc', secondWith({ migrate: (state) => ({ ...state }) }));
  await deploy('a', Second);
  await lead('a');
  await clock.advance(3000);
  expect(await run(box('b').book(['2A', 'Ann']))).toBe(2);
  expect(await run(box('c').seatOf('Zoe'))).toBe('1A');
  expect(said(/suspended.*migrate leaves it out/)).not.toEqual([]);
});

test('a majority with another migrate does not discard confirmed commands', async () => {
  const { box, clock, deploy, lead, run } = await releasing(First);
  await run(box('a').book(['1A', 'Zoe']));
  await deploy('ab', secondWith({ migrate: (state) => ({ ...state, byName: {} }) }));
  const vet = vi.spyOn(VersionTrials.prototype, 'vet').mockResolvedValue([]);
  onTestFinished(() => vet.mockRestore());
  await deploy('c', Second);
  await lead('c');
  vet.mockRestore();
  await run(box('c').seatOf('Zoe'));
  expect(await run(box('c').book(['2A', 'Ann']))).toBe(2);
  await clock.advance(5000);
  expect(await run(box('a').owner('2A'))).toBe('Ann');
  expect(await run(box('b').seatOf('Zoe'))).toBe('1A');
});

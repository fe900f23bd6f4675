// The supervision of a machine that needs none of the guards in src/cluster/rerun.
import { defineMachine } from 'coxswain';
import { expect, onTestFinished, test, vi } from 'vitest';
import { DefinedPart } from '../../../src/cluster/machines/defined-part.ts';
import { SupervisedMachine } from '../../../src/cluster/machines/supervised-machine.ts';
import { MemberGuards } from '../../../src/cluster/rerun/member-guards.ts';
import { releasing } from '../../support/cluster/releasing.ts';

const tillWith = (fee) =>
  defineMachine({
    state: () => ({ sum: 0 }),
    commands: { pay: (till) => (till.sum += fee) },
    queries: { sum: ({ sum }) => sum },
  });

test('without the guards, digests still find a minority, and the majority repairs it', async () => {
  onTestFinished(() => vi.restoreAllMocks());
  vi.spyOn(DefinedPart.prototype, 'rerunsCommands', 'get').mockReturnValue(false);
  const step = vi.spyOn(MemberGuards.prototype, 'step');
  const apply = vi.spyOn(SupervisedMachine.prototype, 'apply');
  const { box, clock, deploy, lead, run, said } = await releasing(tillWith(1));
  await deploy('c', tillWith(100));
  await lead('a');
  await run(box('w1').pay());
  await clock.advance(3000);
  expect(await run(box('c').sum())).toBe(1);
  expect(said(/has taken the state of/)).toHaveLength(1);
  expect(apply.mock.contexts.map(({ record }) => record)).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
  expect(step).not.toHaveBeenCalled();
});

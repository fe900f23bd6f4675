// Whatever was written, pinned, pruned and received: an earlier state is as it was, or refused, and
// a member that was restored from a snapshot cannot be told from the others.
import type { KvCommand, Received } from 'coxswain/kv';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { covers } from '../../../src/versions/internal.ts';
import { anyCommand, KEYS, nameOf, received, smallNumber } from '../../support/kv/commands.ts';
import { TestMachine } from '../../support/kv/machine.ts';
import { checkAsync } from '../../support/versions/runs.ts';

type Step =
  | { readonly type: 'command'; readonly command: KvCommand }
  | { readonly type: 'receive'; readonly key: string; readonly take: Received['take'] }
  | { readonly type: 'wait'; readonly ms: number }
  | { readonly type: 'copy' };

const take = fc.constantFrom('source' as const, 'target' as const, 'merged' as const);
const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 6, arbitrary: anyCommand.map((command) => ({ type: 'command', command }) as const) },
  fc.record({ type: fc.constant('receive' as const), key: fc.constantFrom(...KEYS), take }),
  fc.record({ type: fc.constant('wait' as const), ms: smallNumber }),
  fc.constant({ type: 'copy' } as const),
);

/** All that can be asked, with bytes that are alike whatever class they are of. */
function answers({ machine }: TestMachine): unknown {
  const histories = KEYS.map((key) => {
    return machine.query({ type: 'history', ...nameOf(key), after: 0, limit: 100 });
  });
  const changes: unknown[] = [];
  const { revision } = machine;
  for (let after = revision; after >= 0; after--) {
    try {
      changes.push(machine.changeAfter(after, { name: 'n/', isPrefix: true }));
    } catch {
      changes.push('gone');
    }
  }
  const { closed, site } = machine.siteLog;
  const marks = Array.from({ length: revision + 1 }, (_, at) => machine.siteLog.markAt(at));
  const locks = ['l', 'm'].map((lock) => machine.query({ type: 'lock', lock }));
  const rest = [locks, machine.digest(), machine.nextDeadlineMs(), closed, site, marks];
  return structuredClone([...rest, histories, changes]);
}

/** Whatever epochs have begun: each version knows itself, and no write of this site is to come. */
function expectStamps({ machine }: TestMachine): void {
  const { revision, siteLog } = machine;
  for (const { stamp } of siteLog.behind('n', '')) {
    expect(covers(stamp.ctx, stamp.dot)).toBe(true);
    expect(stamp.ctx[siteLog.site] ?? 0).toBeLessThanOrEqual(revision);
  }
}

function expectStates(at: TestMachine, states: ReadonlyMap<number, readonly string[]>): void {
  for (const [revision, state] of states) {
    try {
      expect(at.list('', revision)).toEqual(state);
    } catch (error) {
      expect(error).toMatchObject({ code: 'ERR_COMPACTED' });
    }
  }
}

test('earlier states are unchanged or refused, and restored machines are equal', async () => {
  const settings = fc.record({
    keepRevisions: smallNumber,
    keepVersions: fc.integer({ min: 1, max: 3 }),
  });
  await checkAsync(fc.tuple(fc.array(step, { maxLength: 50 }), settings), async ([steps, kept]) => {
    const settings = { ...kept, maxPins: 3, site: 'us@1' };
    const one = await TestMachine.create(settings);
    const other = await TestMachine.create({ site: 'eu@1' });
    const copies: TestMachine[] = [];
    const states = new Map<number, readonly string[]>([[0, []]]);
    for (const step of steps) {
      const all = [one, ...copies];
      if (step.type === 'copy') copies.splice(0, copies.length - 1, await one.copy(settings));
      else if (step.type === 'wait') {
        for (const each of [other, ...all]) each.timeMs += step.ms;
        for (const each of all) each.tick();
      } else {
        const command =
          step.type === 'command' ? step.command : received(one, other, step.key, step.take);
        const results = all.map((each) => each.apply(command));
        for (const result of results) expect(result).toEqual(results[0]);
      }
      states.set(one.machine.revision, one.list());
      expectStates(one, states);
      expectStamps(one);
    }
    const expected = answers(one);
    for (const copy of [...copies, await one.copy(settings)]) {
      expect(answers(copy)).toEqual(expected);
    }
  });
});

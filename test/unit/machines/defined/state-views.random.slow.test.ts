// A view gives the bytes and the digest that its state had at rest, whatever happens meanwhile.
import { createHash } from 'node:crypto';
import * as coxswain from 'coxswain';
import { expect, test } from 'vitest';
import { SupervisedMachine } from '../../../../src/machines/hosting/core/supervised-machine.ts';
import { patchCallOf } from '../../../../src/machines/index.ts';
import { churning, DIGESTS_OF_0_5, summaryOf } from '../../../support/defined/churn.ts';
import { howMany } from '../../../support/how-many.ts';
import { seededRandom } from '../../../support/seed.ts';

const nextTurn = () => new Promise(setImmediate);

function supervise(machine) {
  const [clock, ignore] = [{ now: () => 0, soon: setImmediate }, () => undefined];
  const deps = { clock, observer: ignore, progressed: ignore, changed: ignore };
  const counts = { add: ignore, addTime: ignore };
  const supervised = new SupervisedMachine('box', machine, { ...deps, counts });
  supervised.isTransactional = true;
  return supervised;
}

test.each(['fields', 'map', 'set', 'list'])(
  'calls and patches do not reach the view of a state of the kind %s',
  async (root) => {
    const random = seededRandom();
    const [resting, viewed] = [churning(coxswain, root), churning(coxswain, root)];
    const supervised = supervise(viewed.machine);
    const both = (call) => {
      resting.machine.apply(call, resting.entry());
      return supervised.apply(call, viewed.entry());
    };
    const patch = (change) =>
      both(patchCallOf({ type: 'patch', by: 'ann', reason: 'why', version: 1, ...change }, true));
    let [during, patched] = [0, 0];
    for (let round = 0; round < howMany(4, 40); round++) {
      const purpose = ['snapshot', 'changes', 'digest', 'copy'][round % 4];
      const wanted = summaryOf(resting.capture(purpose));
      const captured = supervised.capture(purpose);
      for (let turn = 0; supervised.isWalking; turn++, await nextTurn()) {
        for (let left = 4; left > 0; left--) {
          await both(['change', 1, Math.floor(random() * 2 ** 32)]);
          during += Number(supervised.isWalking);
        }
        if (root !== 'fields' || round === 0 || turn < round % 3) continue;
        await patch({ path: 'last/0/n', old: `${patched}`, value: `${++patched}` });
        await patch({ path: `holes${patched}`, value: '{"$array":[3,{"1":7}]}' });
      }
      const found = summaryOf(await captured);
      expect(found).toEqual(wanted);
      if (round > 0) continue;
      const hash = createHash('sha256').update(JSON.stringify(found)).digest('hex');
      expect(hash.slice(0, 16)).toBe(DIGESTS_OF_0_5[root]);
    }
    expect(during).toBeGreaterThan(12);
    if (root === 'fields') expect(viewed.machine.contents.patches.lastId).toBe(2 * patched);
  },
);

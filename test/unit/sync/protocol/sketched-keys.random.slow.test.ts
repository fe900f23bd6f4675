import { KvMachine } from 'coxswain/kv';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { KeyTable } from '../../../../src/sync/protocol/checks/key-table.ts';
import { SketchedKeys } from '../../../../src/sync/protocol/checks/sketched-keys.ts';
import { check, checkAsync } from '../../../support/versions/runs.ts';

const PLAN = { seed: 7n, size: 64 };

function hexOf(keys) {
  return Buffer.from(keys.sketch.cells(0, PLAN.size)).toString('hex');
}

/** A reference sketch, built from all keys at once. */
function naiveSketch(machine) {
  const keys = new SketchedKeys(machine.siteLog, 'shop', PLAN);
  expect(keys.advance(Number.MAX_SAFE_INTEGER)).toBe(true);
  return hexOf(keys);
}

const key = fc.integer({ min: 0, max: 15 }).map((at) => `key ${at}`);
const write = fc.record({
  namespace: fc.constantFrom('shop', 'shop', 'shop2'),
  key,
  delete: fc.constantFrom(true, undefined, undefined),
});
const step = fc.oneof(
  { weight: 6, arbitrary: fc.record({ writes: fc.uniqueArray(write, { selector: nameOf }) }) },
  { weight: 6, arbitrary: fc.record({ advance: fc.integer({ min: 0, max: 8 }) }) },
  { weight: 1, arbitrary: fc.record({ epochSince: fc.integer({ min: 0, max: 20 }) }) },
);

function nameOf(write) {
  return `${write.namespace}/${write.key}`;
}

it('the sketch that follows the log is that of all keys, whatever happens in between', async () => {
  await checkAsync(fc.array(step, { maxLength: 40 }), async (steps) => {
    // Most of the log is compacted soon, so a sketch that lags has to be rebuilt.
    const machine = await KvMachine.create({ site: 'eu@1', keepRevisions: 12 });
    const keys = new SketchedKeys(machine.siteLog, 'shop', PLAN);
    let index = 0;
    const apply = (command) => {
      const context = { index: ++index, term: 1, timeMs: 1000 + index, machineVersion: 5 };
      expect(machine.apply(command, { ...context, random: () => 0 })).toMatchObject({ ok: true });
    };
    for (const { advance, epochSince, writes } of steps) {
      if (advance !== undefined) keys.advance(advance);
      if (epochSince !== undefined) {
        const { revision, site } = machine.siteLog;
        const since = Math.max(0, revision - epochSince);
        apply({ type: 'epoch', from: site, epoch: `e${index}`, since, cluster: 'c' });
      }
      if (writes === undefined || writes.length === 0) continue;
      const content = Uint8Array.of(index);
      apply({
        type: 'write',
        writes: writes.map(({ delete: deletes, ...name }) => {
          const isThere = machine.siteLog.latest(name.namespace, name.key)?.deleted === false;
          return { ...name, ...(isThere && deletes === true ? { delete: true } : { content }) };
        }),
      });
    }
    while (!keys.advance(3));
    expect(hexOf(keys)).toBe(naiveSketch(machine));
  });
});

it('the sketch begins again when an epoch begins before the first stored change', async () => {
  const machine = await KvMachine.create({ site: 'eu@1', keepRevisions: 2 });
  const keys = new SketchedKeys(machine.siteLog, 'shop', PLAN);
  let index = 0;
  const apply = (command) => {
    const context = { index: ++index, term: 1, timeMs: 1000 + index, machineVersion: 5 };
    expect(machine.apply(command, { ...context, random: () => 0 })).toMatchObject({ ok: true });
  };
  const write = (name) => {
    const content = Uint8Array.of(index);
    apply({ type: 'write', writes: [{ namespace: 'shop', key: name, content }] });
  };
  for (const name of ['a', 'b']) write(name);
  expect(keys.advance(100)).toBe(true);
  for (const name of ['c', 'd']) write(name);
  expect(machine.siteLog.floor).toBe(2);
  apply({ type: 'epoch', from: 'eu@1', epoch: '2', since: 1, cluster: 'c' });
  while (!keys.advance(3));
  expect(hexOf(keys)).toBe(naiveSketch(machine));
});

const change = fc.record({
  // The lowest 8 bits choose a table, and the next ones a slot: many of them collide.
  hash: fc.integer({ min: 0, max: 40 }).map((at) => BigInt(at % 8) * 256n + BigInt(at) * 2n ** 40n),
  version: fc.option(fc.bigInt({ min: 0n, max: 9n }), { nil: undefined }),
});

it('a table of keys holds the same as a Map, also when many keys want the same slot', async () => {
  await check(fc.array(change, { maxLength: 120 }), (changes) => {
    const [table, map] = [new KeyTable(), new Map()];
    for (const { hash, version } of changes) {
      const before = map.get(hash);
      if (version === undefined) {
        expect(table.delete(hash)).toBe(before);
        map.delete(hash);
      } else {
        expect(table.set(hash, `name ${hash}`, version)).toBe(before);
        map.set(hash, version);
      }
    }
    for (const { hash } of changes) {
      expect(table.nameOf(hash)).toBe(map.has(hash) ? `name ${hash}` : undefined);
    }
  });
});

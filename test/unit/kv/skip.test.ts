// The command `skip`, with which a restored cluster leaves out revisions.
import { expect, test } from 'vitest';
import { bytesOf, LATEST, observe, restoreChain } from '../../support/kv/chains.ts';
import { TestMachine } from '../../support/kv/machine.ts';

const TO = 3_100_000_000_000;

async function filled(): Promise<TestMachine> {
  const site = await TestMachine.create({ keepVersions: 1 });
  for (const text of 'abc') site.set('kept', text);
  site.set('gone', 'x');
  site.write([{ key: 'gone', delete: true }]);
  return site;
}

test('after skip, writes go on at the new revision, and earlier ones are compacted', async () => {
  const site = await filled();
  expect(site.apply({ type: 'skip', to: TO })).toEqual({ ok: true, revision: TO });
  expect(site.set('new', 'y')).toMatchObject({ revision: TO + 1 });
  expect(site.list('', TO)).toEqual(['kept=c@3']);
  expect(() => site.list('', 5)).toThrow('no longer stored');
  expect(site.apply({ type: 'skip', to: TO })).toEqual({ ok: true, revision: TO + 1 });
});

test('whole and incremental snapshots across a skip give the same state', async () => {
  const site = await filled();
  const chain = [bytesOf(site.machine.snapshot())];
  site.write([{ key: 'kept', delete: true }]);
  site.apply({ type: 'skip', to: TO });
  site.set('gone', 'back');
  chain.push(bytesOf(site.machine.changesSince(LATEST)));
  for (const parts of [chain, [bytesOf(site.machine.snapshot())]]) {
    const copy = await TestMachine.create();
    await restoreChain(copy, parts);
    expect(observe(copy)).toEqual(observe(site));
  }
});

test('a watcher that waits during a skip goes on from the new revision', async () => {
  const site = await filled();
  const positions = [];
  site.machine.onChange({ name: 'n/', isPrefix: true }, (seen) => positions.push(seen));
  site.apply({ type: 'skip', to: TO });
  expect(positions).toEqual([TO]);
});

test('skip is refused before machine version 9, and beyond what a row holds', async () => {
  const site = await filled();
  expect(site.apply({ type: 'skip', to: 2 ** 48 })).toMatchObject({ reason: 'invalid' });
  site.machineVersion = 8;
  const unknown = site.apply({ type: 'no such command' });
  expect(site.apply({ type: 'skip', to: TO })).toEqual(unknown);
});

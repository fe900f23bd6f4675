// The snapshots of a site that has started so often that its runs have a block of their own.
import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { KvMachine } from 'coxswain/kv';
import { expect, test } from 'vitest';

const stored = JSON.parse(readFileSync(new URL('long-lines-0.7.json', import.meta.url), 'utf8'));
const create = () => KvMachine.create({ site: 'till@1', keepRevisions: 1, keepVersions: 1 });

function restart(machine: KvMachine, term: number): void {
  const writes = [{ namespace: 'shop', key: 'k', content: Uint8Array.of(term) }];
  const context = { index: term, term, timeMs: term, machineVersion: 16, random: () => 0 };
  machine.apply({ type: 'write', writes }, context);
}

async function afterManyStarts(): Promise<KvMachine> {
  const machine = await create();
  for (let term = 1; term <= 40; term++) restart(machine, term);
  expect(machine.siteLog.lineage.lines['till@1'].runs).toHaveLength(41);
  return machine;
}

test('a snapshot of 0.7 opens with all runs of a long line', async () => {
  const machine = await create();
  await machine.restore(Readable.from([Buffer.from(stored.snapshot, 'base64')]));
  expect(machine.siteLog.lineage).toEqual((await afterManyStarts()).siteLog.lineage);
  expect(machine.digest()).toBe(stored.digest);
});

test('whole and incremental snapshots keep a long line out of their headers', async () => {
  const machine = await afterManyStarts();
  const whole = await Readable.from(machine.snapshot()).toArray();
  restart(machine, 41);
  const changes = await Readable.from(machine.changesSince(40)).toArray();
  const [, [, firstRun]] = machine.siteLog.lineage.lines['till@1'].runs;
  for (const [header] of [whole, changes])
    expect(Buffer.from(header).includes(firstRun)).toBe(false);
  const copy = await create();
  await copy.restore(Readable.from(whole));
  await copy.restoreChanges(Readable.from(changes));
  expect(copy.siteLog.lineage).toEqual(machine.siteLog.lineage);
  expect(copy.digest()).toBe(machine.digest());
});

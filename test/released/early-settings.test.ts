// The snapshot from make-early-settings.ts, under version 15 of the keys.
import { createReadStream } from 'node:fs';
import { expect, test } from 'vitest';
import { TestMachine } from '../support/kv/machine.ts';

test('a stored change of settings outlasts the first settings of the cluster', async () => {
  const keys = await TestMachine.create({ keepVersions: 2, maxPins: 3 });
  const { machine } = keys;
  await machine.restore(createReadStream(new URL('early-settings-0.6.snapshot', import.meta.url)));
  keys.apply(machine.ownCommand({ machineVersion: 15, members: 1 }));
  expect(machine.settings).toMatchObject({ keepVersions: 7, maxPins: 3 });
});

// A snapshot of KvMachine 15, after a user has set `keepVersions` to 7 before the first settings.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { restoreChain } from '../support/kv/chains.ts';
import { TestMachine } from '../support/kv/machine.ts';

test('a snapshot of 0.6 says which settings the start options must leave alone', async () => {
  const text = readFileSync(new URL('changed-settings-0.6.json', import.meta.url), 'utf8');
  const member = await TestMachine.create();
  await restoreChain(member, [Buffer.from(JSON.parse(text).snapshot, 'base64')]);
  member.apply({ type: 'configure', adopts: 0, settings: { keepVersions: 9, maxPins: 9 } });
  expect(member.machine.settings).toMatchObject({ keepVersions: 7, maxPins: 9 });
});

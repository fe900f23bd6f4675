// The snapshots of 0.9.0, with the lifetimes of versions and the history of each namespace.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { restoreChain } from '../support/kv/chains.ts';
import { TestMachine } from '../support/kv/machine.ts';

test('a quiet namespace opens with its undo, its deadlines and its leases', async () => {
  const file = new URL('lifetimes-0.9.json', import.meta.url);
  const { chain, lease } = JSON.parse(readFileSync(file, 'utf8'));
  const site = await TestMachine.create();
  const parts = chain.map((part) => Buffer.from(part, 'base64'));
  await restoreChain(site, parts);
  const { machine } = site;
  const query = { type: 'changes', namespace: 'n', prefix: '', since: 1 };
  expect(machine.query(query).changes).toMatchObject({ since: 2, keys: { length: 2 } });
  expect(() => machine.query({ ...query, namespace: 'busy' })).toThrow('the oldest one is 16');
  expect(machine.siteLog.latest('n', 'timed', 2).expiresAt).toBe(1_000_500);
  site.write(['timed', 'leased'].map((key) => ({ key, rollbackTo: 1 })));
  expect(machine.nextDeadlineMs()).toBe(1_001_000);
  expect(machine.siteLog.latest('n', 'leased').lease).toBe(lease);
});

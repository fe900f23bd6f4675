// Writes `lifetimes-0.9.json`: a snapshot and its changes under version 18 of the keys.
import { writeFileSync } from 'node:fs';
import { bytesOf, LATEST } from '../support/kv/chains.ts';
import { TestMachine } from '../support/kv/machine.ts';

const site = await TestMachine.create({ keepRevisions: 8 });
const content = Buffer.from('1');
const { lease } = site.apply({ type: 'grant', ttlMs: 60_000 });
site.wallMs = site.timeMs - 500;
site.write([
  { key: 'timed', content, keepMs: 1000 },
  { key: 'leased', content, lease },
]);
const chain = [bytesOf(site.machine.snapshot())];
site.write(['timed', 'leased'].map((key) => ({ key, delete: true })));
for (let at = 0; at < 20; at++) {
  site.apply({ type: 'write', writes: [{ namespace: 'busy', key: 'k', content }] });
}
chain.push(bytesOf(site.machine.changesSince(LATEST)));
const stored = { chain: chain.map((part) => part.toString('base64')), lease };
writeFileSync(
  new URL('lifetimes-0.9.json', import.meta.url),
  `${JSON.stringify(stored, null, 2)}\n`,
);

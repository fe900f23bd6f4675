// Writes edited-rows-0.8.json: a snapshot of format 7, and changes of format 2.
//   npx tsx --tsconfig tsconfig.dev.json test/released/make-edited-rows.ts
import { writeFileSync } from 'node:fs';
import { bytesOf, LATEST } from '../support/kv/chains.ts';
import { TestMachine } from '../support/kv/machine.ts';

const site = await TestMachine.create({ site: 'eu@1' });
const edit = (text: string) =>
  site.write([{ key: 'tea', content: Buffer.from(text) }], { labels: { ticket: text } });
site.set('tea', 'first');
site.apply({ type: 'epoch', from: 'eu@1', epoch: '2', since: 1, cluster: 'c' });
edit('second');
const whole = bytesOf(site.machine.snapshot());
edit('third');
site.write([...'abc'].map((key) => ({ key, content: Buffer.from(key) })));
const parts = [whole, bytesOf(site.machine.changesSince(LATEST))];
const chain = parts.map((part) => Buffer.from(part).toString('base64'));
const text = JSON.stringify({ chain, digest: site.machine.digest() }, undefined, 2);
writeFileSync(new URL('edited-rows-0.8.json', import.meta.url), `${text}\n`);

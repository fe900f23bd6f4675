// Writes folders with locks, jobs, a backup and two sites as the library at hand does, and JSON of
// what is in them: tsx --tsconfig tsconfig.dev.json test/released/make-services.ts FOLDER
// To keep what a release wrote, copy this file, services.ts and contents.ts into a checkout of it,
// run them there, and pack the folder.
import { createWriteStream, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { KvClient } from 'coxswain/kv';
import { MADE_MS, NAMESPACE, readConflicts, readContents } from './contents.ts';
import { clockAt, openMembers, openSites } from './services.ts';

const [, , root = ''] = process.argv;
mkdirSync(root);

const members = await openMembers(root, clockAt(0));
const [first] = members;
if (first === undefined) throw new Error('there are three members');
const { locks, node } = first;
const invoices = { namespace: NAMESPACE, key: 'counter', content: Buffer.from('12') };
await locks.once('in the snapshot', async () => [invoices]);
const { token } = await locks.acquire('report', { about: 'anna' });
const keys = new KvClient<unknown>({ proposer: node, namespace: NAMESPACE, by: 'anna' });
await keys.set('leased', 'for a day', { lease: await keys.grant(86_400_000) });
await keys.set('grüße', '\uFEFFGrüß Gott 👋');
await keys.set('gone', 'soon');
await keys.delete('gone');
const backup = await readContents(node);
await node.backup(createWriteStream(join(root, 'monday.backup')));
await locks.once('in the log', async () => undefined);
await keys.set('opening', { hour: 9 });
const cluster = await readContents(node);
// The lock stays, as after a crash.
await Promise.all(members.map((each) => each.node.close({ signal: AbortSignal.abort() })));

// Versions from the future would be refused, on whichever day the test runs.
Date.now = () => Math.floor(MADE_MS + performance.now());
const { eu, settle, us } = await openSites(root);
await Promise.all([eu.engine.start(), us.engine.start()]);
await eu.keys.set('gone', 'soon');
await settle();
us.engine.pause('eu');
eu.engine.pause('us');
await eu.keys.delete('gone');
for (const key of ['opening', 'closing']) {
  await eu.keys.set(key, { hour: 18 });
  await us.keys.set(key, { hour: 20 });
}
eu.engine.resume('us');
us.engine.resume('eu');
await settle();
await Promise.all([eu.engine.close(), us.engine.close()]);
// This write has not arrived when the sites close.
await eu.keys.set('counter', 'on its way');
const read = async ({ proposer, shop }: typeof eu) => {
  return { contents: await readContents(proposer), conflicts: await readConflicts(shop) };
};
const expected = { backup, cluster, token, eu: await read(eu), us: await read(us) };
writeFileSync(join(root, 'expected.json'), JSON.stringify(expected));
await Promise.all([eu.close(), us.close()]);
// The lock that stays has a timer.
process.exit(0);

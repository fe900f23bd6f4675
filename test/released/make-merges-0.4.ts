// Prints two versions with the labels that sites send since 0.4, as the library at hand makes them:
// tsx --tsconfig tsconfig.dev.json test/released/make-merges-0.4.ts > test/released/merges-0.4.json
import { defaultMerge } from 'coxswain/conflicts';
import { versionToJson } from 'coxswain/versions';
import { MergingSites } from '../support/sync/merging-sites.ts';

const eu = 'e'.repeat(60);
const options = { receiver: { resolver: defaultMerge({ arrays: { '/tags': 'set' } }) } };
const sites = await MergingSites.open({ [eu]: options, us: options });
const [ofEu, ofUs] = Object.values(sites.at);
if (ofEu === undefined || ofUs === undefined) throw new Error('a site is missing');
// So many epochs write the key that they do not fit into one label.
for (let count = 0; count < 16; count++) {
  await sites.set(eu, { count, tags: ['kept', 'removed'] });
  await sites.send(eu, 'us');
  const { cluster = '', revision: since, site: from } = ofEu.machine.siteLog;
  await ofEu.proposer.propose({ type: 'epoch', from, epoch: `e${count}`, since, cluster });
}
// us merges two additions. Meanwhile, eu removes an item.
await ofEu.keys().set('k', { tags: ['kept', 'removed', 'eu'] }, { ttlMs: 60_000 });
await ofUs.keys().set('k', { tags: ['kept', 'removed', 'us'] }, { ttlMs: 90_000 });
await sites.send(eu, 'us');
const merge = ofUs.latest('k');
await ofEu.keys().set('k', { tags: ['kept', 'eu'] }, { ttlMs: 30_000 });
await sites.send(eu, 'us');
const { source } = (await sites.records('us')).at(-1)?.conflict ?? {};
if (merge === undefined || source === undefined) throw new Error('a version is missing');
const sent = { ...source, content: Buffer.from(JSON.stringify(source.content)) };
console.log(JSON.stringify({ versions: [merge, sent].map(versionToJson) }, null, 2));
await sites.world.close();

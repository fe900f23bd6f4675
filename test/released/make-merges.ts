// Prints what merges between sites store and send, as the library at hand does:
// tsx --tsconfig tsconfig.dev.json test/released/make-merges.ts > test/released/merges-0.3.json
import { versionToJson } from 'coxswain/versions';
import { MergingSites } from '../support/sync/merging-sites.ts';

const sites = await MergingSites.open({ eu: { receiver: { maxConflicts: 2 } }, us: {}, ap: {} });
// eu gets an evicted loser, a superseded one, and a current one.
for (const day of ['Monday', 'Tuesday', 'Wednesday']) {
  await sites.set('eu', day, 'note');
  await sites.set('us', `later on ${day}`, 'note');
  await sites.send('us', 'eu');
  await sites.send('eu', 'us');
}
const snapshot = Buffer.concat([...(sites.at.eu.machine.snapshot() as Iterable<Uint8Array>)]);

// ap receives two marked versions, and never their ancestor.
await sites.set('eu', { kept: 0, removed: 0, in: { changed: 0 } });
await sites.send('eu', 'us');
await sites.change('eu', { removed: undefined, added: 1 });
await sites.change('us', { in: { changed: 1 } });
await sites.send('eu', 'ap');
await sites.send('us', 'ap');
const [{ source, target } = {}] = (await sites.records('ap'))
  .map(({ conflict }) => conflict)
  .filter(({ key }) => key === 'k');
const versions = [source, target].flatMap((side) => {
  return side
    ? [versionToJson({ ...side, content: Buffer.from(JSON.stringify(side.content)) })]
    : [];
});
console.log(JSON.stringify({ snapshot: snapshot.toString('base64'), versions }, null, 2));
await sites.world.close();

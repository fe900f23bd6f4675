// Two sites change the same value at the same time. Shows what each resolver decides.
// npm run example -- conflicts
import { createHash } from 'node:crypto';
import {
  ConflictDetector,
  type ConflictResolver,
  type Decision,
  decide,
  resolvers,
} from 'coxswain/conflicts';
import {
  createStamp,
  FIRST_HYBRID_TIME,
  type JsonValue,
  jsonChecksum,
  nextHybridTime,
  type Version,
} from 'coxswain/versions';
import { Output, wantsColour } from '../01-memory-cluster/terminal/output.ts';
import { Site } from './site.ts';

type Json = Version<JsonValue>;

const sha256 = (bytes: Uint8Array) => createHash('sha256').update(bytes).digest('hex');

/** What a site makes of a write: `seen` is the version that it had before. */
function write(
  site: string,
  revision: number,
  atMs: number,
  content: JsonValue,
  seen?: Json,
): Json {
  const dot = { site: `${site}@1`, revision };
  const stamps = seen === undefined ? [] : [seen.stamp];
  return {
    namespace: 'shop',
    key: 'opening',
    version: (seen?.version ?? 0) + 1,
    revision,
    content,
    deleted: false,
    kind: 'write',
    createdAt: atMs,
    createdBy: site,
    checksum: jsonChecksum(content, sha256),
    checksumAlgorithm: 'sha256',
    parents: stamps.map((stamp) => stamp.dot),
    stamp: createStamp(dot, nextHybridTime(FIRST_HYBRID_TIME, atMs), stamps),
  };
}

function outcomeOf(decision: Decision<JsonValue>): string {
  switch (decision.type) {
    case 'source':
      return JSON.stringify(tokyo.content);
    case 'target':
      return JSON.stringify(paris.content);
    case 'merged':
      return JSON.stringify(decision.value);
    case 'both':
      return 'one of them goes on under a key of its own';
    default:
      return `it is left to somebody else: ${decision.reason}`;
  }
}

const base = write('paris', 1, 1000, { open: 9, close: 18, days: ['mon', 'tue'] });
const paris = write('paris', 2, 2000, { open: 8, close: 18, days: ['mon', 'tue', 'wed'] }, base);
const tokyo = write('tokyo', 7, 3000, { open: 9, close: 20, days: ['mon', 'tue', 'sat'] }, base);

const out = new Output(process.stdout, wantsColour(process.stdout, process.env));
out.title('Conflicts', 'Paris opens earlier, Tokyo closes later; neither has seen the other.');
const detector = new ConflictDetector();

out.section('What is one, and what is not');
if (detector.detect(base, tokyo) !== undefined) throw new Error('lag was taken for a conflict');
out.proved('a site that is only behind has no conflict: it takes over what it lacks');
const found = detector.detect(paris, tokyo);
if (found === undefined) throw new Error('the conflict was not found');
out.proved(`two writes that do not know each other are one: ${found.type}`);

out.section('What each resolver makes of it', 'Tokyo sends its version to Paris.');
const all: readonly (readonly [string, ConflictResolver<JsonValue>])[] = [
  ['acceptSource', resolvers.acceptSource()],
  ['acceptTarget', resolvers.acceptTarget()],
  ['lastWriterWins', resolvers.lastWriterWins()],
  ['siteWins', resolvers.siteWins(['paris', 'tokyo'])],
  ['defaultMerge', resolvers.defaultMerge({ arrays: 'set' })],
  ['threeWayJson', resolvers.threeWayJson({ arrays: 'set' })],
  ['keepBoth', resolvers.keepBoth()],
  ['manual', resolvers.manual()],
  ['chain', resolvers.chain(resolvers.threeWayJson(), resolvers.lastWriterWins())],
];
const rows: string[][] = [];
for (const [name, resolver] of all) {
  const decision = await decide(resolver, { ...found, base });
  rows.push([name, decision.type, outcomeOf(decision)]);
}
out.table(['resolver', 'decides', 'for'], rows);

out.section('Two sites, at the same time', 'Each takes in what the other has written.');
await using west = await Site.open('paris');
await using east = await Site.open('tokyo');
await west.versions.createVersion('opening', base.content ?? null);
await (await west.send('opening'))(east);
await west.versions.createVersion('opening', paris.content ?? null);
await east.versions.createVersion('opening', tokyo.content ?? null);
const [fromWest, fromEast] = [await west.send('opening'), await east.send('opening')];
if (`${await fromWest(east)} ${await fromEast(west)}` !== 'resolved resolved') {
  throw new Error('there was no conflict');
}
const [here, there] = await Promise.all(
  [west, east].map(({ versions }) => versions.getCurrent('opening')),
);
if (here?.checksum !== there?.checksum) throw new Error('the sites differ');
out.proved(`both have merged to ${JSON.stringify(here?.content)}`);
for await (const { conflict } of west.receiver.conflicts.list()) {
  out.proved(
    `nothing is lost: ${JSON.stringify(conflict.target.content)} is kept with the conflict`,
  );
}

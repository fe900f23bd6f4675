// The counter in the guide to merges, run as it is printed there, and the limits that it states.
import { readFile } from 'node:fs/promises';
import { resolvers } from 'coxswain/conflicts';
import { expect, onTestFinished, test } from 'vitest';
import { MergingSites } from '../../support/sync/merging-sites.ts';
import { type EngineSite, SyncWorld } from '../../support/sync/sync-world.ts';

interface Counter {
  addLike(post: string): Promise<unknown>;
  countLikes(post: string): Promise<number>;
}

const guide = await readFile(new URL('../../../docs/guide/sites.md', import.meta.url), 'utf8');
const [, code] = /## Counters\n[\s\S]*?```js\n([\s\S]*?)```/.exec(guide) ?? [];

/** By default, the field has the name of the site. */
function counterAt(site: EngineSite, random = { randomUUID: () => site.name }): Counter {
  const run = new Function('cluster', 'crypto', `${code}; return { addLike, countLikes };`);
  return run({ keys: () => site.keys() }, random);
}

test("the guide's counter does not fall if a wiped site counts before its first copy", async () => {
  const world = new SyncWorld({ hasTerms: true });
  onTestFinished(async () => void (await world.close()));
  const hub = await world.site('hub', { peers: [{ site: 'till' }] });
  for (const likes of [5, 1]) {
    const till = await world.unstarted('till', { peers: [{ site: 'hub', addresses: ['hub'] }] });
    const counter = counterAt(till, crypto);
    for (let count = 0; count < likes; count++) await counter.addLike('k');
    await world.value(till.engine.start());
    await world.agree(hub, till);
    await world.value(till.engine.close());
  }
  expect(await counterAt(hub).countLikes('k')).toBe(6);
});

test("the guide's counter counts every like from concurrent callers at three sites", async () => {
  const names = ['eu', 'us', 'ap'] as const;
  const sites = await MergingSites.open({ eu: {}, us: {}, ap: {} });
  const likeTwice = (name: (typeof names)[number]) => {
    return [1, 2].map(() => counterAt(sites.at[name]).addLike('k'));
  };
  for (const [from, to] of [
    ['eu', 'us'],
    ['us', 'ap'],
    ['eu', 'ap'],
    ['ap', 'us'],
  ] as const) {
    await Promise.all(names.flatMap(likeTwice));
    await sites.send(from, to);
  }
  expect(await sites.settled()).toEqual({ eu: 8, us: 8, ap: 8 });
  for (const name of names) expect(await counterAt(sites.at[name]).countLikes('k')).toBe(24);
  expect(await sites.guesses()).toEqual([]);
});

test("the guide's counter is right after both sites have pruned their ancestor", async () => {
  const short = { settings: { keepVersions: 2, keepRevisions: 1 } };
  const sites = await MergingSites.open({ eu: short, us: short });
  await sites.set('eu', { eu: 1, us: 1 });
  await sites.exchange(1);
  for (const name of ['eu', 'us'] as const) {
    await sites.world.clock.advance(1);
    for (let count = 0; count < 4; count++) await counterAt(sites.at[name]).addLike('k');
  }
  expect(await sites.settled()).toEqual({ eu: 5, us: 5 });
  expect(await sites.guesses()).toEqual(['/eu', '/us']);
});

test("the guide's counter records a guess if pruning lowers a third count", async () => {
  const short = { settings: { keepVersions: 2, keepRevisions: 1 } };
  const sites = await MergingSites.open({ eu: short, us: short, ap: short });
  await sites.set('ap', { ap: 1 });
  await sites.exchange(1);
  await sites.set('ap', { ap: 2 });
  await sites.send('ap', 'eu');
  for (const name of ['eu', 'us'] as const) {
    await sites.world.clock.advance(1);
    for (let count = 0; count < 4; count++) await counterAt(sites.at[name]).addLike('k');
  }
  expect(await sites.settled()).toEqual({ eu: 4, us: 4, ap: 1 });
  expect(await sites.guesses()).toEqual(['/ap']);
});

test.each([
  ['the default resolver', 'eu', {}],
  ['lastWriterWins', 'eu', { receiver: { resolver: resolvers.lastWriterWins() } }],
])('with %s, a late string and a decision between two earlier ones end as %s', async (...row) => {
  const [, winner, options] = row;
  const sites = await MergingSites.open({ eu: options, us: options, ap: options });
  await sites.set('eu', 'first');
  await sites.exchange(1);
  for (const name of ['ap', 'us', 'eu'] as const) await sites.set(name, name);
  await sites.world.clock.advance(1);
  await sites.send('ap', 'us');
  expect(await sites.settled()).toBe(winner);
  const losers = (await sites.records()).filter(({ hasLoser }) => hasLoser);
  const sides = losers.flatMap(({ conflict }) => [conflict.source, conflict.target]);
  expect(new Set(sides.map(({ content }) => content))).toEqual(new Set(['ap', 'us', 'eu']));
});

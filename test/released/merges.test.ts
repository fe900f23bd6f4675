// Field marks, superseded records and the count of evictions, as make-merges.ts wrote them,
// and the labels that make-merges-0.4.ts wrote.
import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { defaultMerge } from 'coxswain/conflicts';
import { versionFromJson } from 'coxswain/versions';
import { expect, test } from 'vitest';
import { writesIn } from '../../src/versions/internal.ts';
import { Site } from '../support/sync/site.ts';

const stored = JSON.parse(readFileSync(new URL('merges-0.3.json', import.meta.url), 'utf8'));

test('versions with the field marks of 0.3 are merged without their ancestor', async () => {
  const site = await Site.create('sa');
  site.timeMs = Date.UTC(2021, 0);
  const receiver = site.receiver({ namespace: 'shop' });
  for (const version of stored.versions) await receiver.receive(versionFromJson(version));
  const { content = [] } = site.machine.siteLog.latest('shop', 'k') ?? {};
  const merged = { kept: 0, added: 1, in: { changed: 1 } };
  expect(JSON.parse(Buffer.from(content).toString())).toEqual(merged);
  expect(await receiver.conflicts.about('k')).toMatchObject([{ guesses: [], hasLoser: false }]);
});

test('the superseded records and the count of evictions of 0.3 are read', async () => {
  const site = await Site.create('eu');
  await site.machine.restore(Readable.from([Buffer.from(stored.snapshot, 'base64')]));
  const { conflicts } = site.receiver({ namespace: 'shop' });
  const losers = [];
  for await (const { conflict, isSuperseded } of conflicts.list()) {
    losers.push([conflict.target.content, isSuperseded]);
  }
  expect(Object.fromEntries(losers)).toEqual({ Tuesday: true, Wednesday: false });
  expect(await conflicts.evicted()).toBe(1);
});

test('versions of 0.4 are merged by their item marks, and keep their writes and TTL', async () => {
  const { versions } = JSON.parse(
    readFileSync(new URL('merges-0.4.json', import.meta.url), 'utf8'),
  );
  const [merge, edit] = versions.map(versionFromJson);
  const site = await Site.create('sa');
  site.timeMs = merge.createdAt;
  const resolver = defaultMerge({ arrays: { '/tags': 'set' } });
  const receiver = site.receiver({ namespace: 'shop', resolver });
  for (const version of [merge, edit]) await receiver.receive(version);
  const merged = site.machine.siteLog.latest('shop', 'k');
  expect(JSON.parse(Buffer.from(merged.content).toString()).tags.sort()).toEqual([
    'eu',
    'kept',
    'us',
  ]);
  expect(await receiver.conflicts.about('k')).toMatchObject([{ guesses: [] }]);
  expect(writesIn(merge)[merge.stamp.dot.site]).toBeLessThan(merge.stamp.dot.revision);
  expect(site.machine.nextDeadlineMs()).toBe(merge.createdAt + 89_998);
});

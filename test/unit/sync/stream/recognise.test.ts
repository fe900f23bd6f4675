// Does a peer remember the history that this site has? If not, this site has lost writes.
import { proposeWrites } from 'coxswain/kv';
import { beforeEach, expect, test } from 'vitest';
import { recognise, type SiteHeader } from '../../../../src/sync/stream/index.ts';
import { Site } from '../../../support/sync/site.ts';

type Cursor = NonNullable<SiteHeader['marks']>[number];

let eu: Site;
beforeEach(async () => {
  eu = await Site.create('eu');
  for (let at = 0; at < 5; at++) await write(`key ${at}`);
});

function write(key: string, to = eu) {
  const writes = [{ namespace: 'n', key, content: new Uint8Array(1), contentType: 'x' }];
  return proposeWrites(to.options.proposer, { writes });
}

function beginEpoch(epoch: string, since: number) {
  const from = eu.machine.siteLog.site;
  return eu.options.proposer.propose({ type: 'epoch', from, epoch, since, cluster: 'c' });
}

function cursor(revision: number, site = eu): Cursor {
  const { siteLog } = site.machine;
  return { site: siteLog.site, revision, mark: siteLog.markAt(revision) ?? 0 };
}

function judge(held: Cursor | undefined, marks?: readonly Cursor[]) {
  const place = held === undefined ? undefined : { cursor: held, namespaces: ['n'] };
  const us = { site: 'us@1', known: {}, namespaces: ['n'], revision: 0, wallMs: 0 };
  return recognise(eu.machine.siteLog, { ...us, held: place, marks });
}

test('a peer that was never here is recognised', () => {
  expect(judge(undefined)).toEqual({ type: 'recognised' });
});

test('a peer that remembers the same history is recognised', () => {
  expect(judge(cursor(5))).toEqual({ type: 'recognised' });
  expect(judge(cursor(0))).toEqual({ type: 'recognised' });
});

test('a peer that remembers more than this member has is unclear: the member may lag', async () => {
  const held = { ...cursor(5), revision: 7 };
  expect(judge(held)).toEqual({ type: 'unclear' });
});

test('a peer that remembers another history tells how much of it is the same', async () => {
  const before = await Site.create('eu');
  before.timeMs = eu.timeMs;
  for (let at = 0; at < 3; at++) await write(`key ${at}`, before);
  for (let at = 0; at < 5; at++) await write(`lost ${at}`, before);
  const [held, ...marks] = [7, 6, 3, 1].map((revision) => cursor(revision, before));
  expect(judge(held)).toEqual({ type: 'unclear' });
  expect(judge(held, marks)).toEqual({ type: 'restored', since: 3 });
  expect(judge(held, [])).toEqual({ type: 'restored', since: 0 });
});

test('an epoch that has ended is recognised, also by a peer that saw its lost writes', async () => {
  const held = cursor(5);
  await beginEpoch('2', 3);
  expect(judge(held)).toEqual({ type: 'recognised' });
  expect(judge({ ...held, revision: 9 })).toEqual({ type: 'recognised' });
});

test('a site that was wiped and set up again is recognised as another one', async () => {
  const held = { site: 'eu@before', revision: 3, mark: 1 };
  expect(judge(held)).toEqual({ type: 'unclear' });
  expect(judge(held, [held])).toEqual({ type: 'recognised' });
});

test('a site that lost the beginning of its present epoch has to begin another one', async () => {
  const [inFirst, inLost] = [cursor(4), { site: 'eu@lost', revision: 9, mark: 9 }];
  expect(judge(inLost, [inLost, inFirst])).toEqual({ type: 'restored', since: 4 });
});

test('a cursor in the log of a site that had this address before counts for nothing', () => {
  expect(judge({ site: 'ap@1', revision: 900, mark: 1 })).toEqual({ type: 'recognised' });
});

test('a peer that has heard of lost writes from another site tells of them', async () => {
  const { siteLog } = eu.machine;
  const ap = { site: 'ap@1', held: undefined, namespaces: ['n'], revision: 0, wallMs: 0 };
  const hears = (revision: number, tip: number | undefined, marks?: readonly Cursor[]) => {
    const tips = tip === undefined ? {} : { [siteLog.site]: tip };
    return recognise(siteLog, { ...ap, known: { [siteLog.site]: revision }, tips, marks });
  };
  expect(hears(4, siteLog.markAt(4))).toEqual({ type: 'recognised' });
  expect(hears(4, undefined)).toEqual({ type: 'recognised' });
  // Other writes have these revisions now, or there are not so many.
  for (const [revision, tip] of [[4, 1] as const, [9, 1] as const, [9, undefined] as const]) {
    expect(hears(revision, tip)).toEqual({ type: 'unclear' });
    expect(hears(revision, tip, [])).toEqual({ type: 'restored', since: 0 });
    const lost = { ...cursor(4), mark: 1 };
    expect(hears(revision, tip, [lost, cursor(3)])).toEqual({ type: 'restored', since: 3 });
    // The peer may have been here since the restore, and have seen a new write at this revision.
    expect(hears(revision, tip, [cursor(3)])).toEqual({ type: 'restored', since: 0 });
  }
});

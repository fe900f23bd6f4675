// Does a peer remember the history that this site has? If not, this site has lost writes.
import { proposeWrites } from 'coxswain/kv';
import { beforeEach, expect, test } from 'vitest';
import { detectRestore } from '../../../../src/sync/protocol/fallback/detect-restore.ts';
import type { SiteHeader } from '../../../../src/sync/protocol/index.ts';
import { Site } from '../../../support/sync/site.ts';

type Cursor = NonNullable<SiteHeader['cursorHistory']>[number];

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
  return { site: siteLog.site, revision, historyHash: siteLog.markAt(revision) ?? 0 };
}

function check(latest: Cursor | undefined, cursorHistory?: readonly Cursor[]) {
  const checkpoint = latest === undefined ? undefined : { cursor: latest, namespaces: ['n'] };
  const us = {
    site: 'us@1',
    lines: {},
    versionVector: {},
    namespaces: ['n'],
    revision: 0,
    wallMs: 0,
  };
  return detectRestore(eu.machine.siteLog, { ...us, checkpoint, cursorHistory });
}

test('a peer that was never here is recognised', () => {
  expect(check(undefined)).toEqual({ type: 'recognised' });
});

test('a peer that remembers the same history is recognised', () => {
  expect(check(cursor(5))).toEqual({ type: 'recognised' });
  expect(check(cursor(0))).toEqual({ type: 'recognised' });
});

test('a peer that remembers more than this member has is unclear: the member may lag', async () => {
  const latest = { ...cursor(5), revision: 7 };
  expect(check(latest)).toEqual({ type: 'unclear' });
});

test('a peer that remembers another history reveals where the two diverge', async () => {
  const before = await Site.create('eu');
  before.timeMs = eu.timeMs;
  for (let at = 0; at < 3; at++) await write(`key ${at}`, before);
  for (let at = 0; at < 5; at++) await write(`lost ${at}`, before);
  const [latest, ...cursorHistory] = [7, 6, 3, 1].map((revision) => cursor(revision, before));
  expect(check(latest)).toEqual({ type: 'unclear' });
  expect(check(latest, cursorHistory)).toEqual({ type: 'restored', since: 3 });
  expect(check(latest, [])).toEqual({ type: 'restored', since: 0 });
});

test('an epoch that has ended is recognised, also by a peer that saw its lost writes', async () => {
  const latest = cursor(5);
  await beginEpoch('2', 3);
  expect(check(latest)).toEqual({ type: 'recognised' });
  expect(check({ ...latest, revision: 9 })).toEqual({ type: 'recognised' });
});

test('a site that was wiped and set up again is recognised as another one', async () => {
  const latest = { site: 'eu@before', revision: 3, historyHash: 1 };
  expect(check(latest)).toEqual({ type: 'unclear' });
  expect(check(latest, [latest])).toEqual({ type: 'recognised' });
});

test('a site that lost the beginning of its present epoch has to begin another one', async () => {
  const [inFirst, inLost] = [cursor(4), { site: 'eu@lost', revision: 9, historyHash: 9 }];
  expect(check(inLost, [inLost, inFirst])).toEqual({ type: 'restored', since: 4 });
});

test('a cursor in the log of a site that had this address before counts for nothing', () => {
  expect(check({ site: 'ap@1', revision: 900, historyHash: 1 })).toEqual({ type: 'recognised' });
});

test('a peer that got lost writes from another site reveals the restore', async () => {
  const { siteLog } = eu.machine;
  const ap = { site: 'ap@1', checkpoint: undefined, namespaces: ['n'], revision: 0, wallMs: 0 };
  const reports = (
    revision: number,
    historyHash: number | undefined,
    cursorHistory?: readonly Cursor[],
  ) => {
    const historyHashes = historyHash === undefined ? {} : { [siteLog.site]: historyHash };
    return detectRestore(siteLog, {
      ...ap,
      lines: {},
      versionVector: { [siteLog.site]: revision },
      historyHashes,
      cursorHistory,
    });
  };
  expect(reports(4, siteLog.markAt(4))).toEqual({ type: 'recognised' });
  expect(reports(4, undefined)).toEqual({ type: 'recognised' });
  // Other writes have these revisions now, or there are not so many.
  for (const [revision, historyHash] of [
    [4, 1] as const,
    [9, 1] as const,
    [9, undefined] as const,
  ]) {
    expect(reports(revision, historyHash)).toEqual({ type: 'unclear' });
    expect(reports(revision, historyHash, [])).toEqual({ type: 'restored', since: 0 });
    const lost = { ...cursor(4), historyHash: 1 };
    expect(reports(revision, historyHash, [lost, cursor(3)])).toEqual({
      type: 'restored',
      since: 3,
    });
    // The peer may have been here since the restore, and have seen a new write at this revision.
    expect(reports(revision, historyHash, [cursor(3)])).toEqual({ type: 'restored', since: 0 });
  }
});

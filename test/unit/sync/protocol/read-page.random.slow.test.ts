// A scan compares runs of keys first, and sends only runs that differ.
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { digestsAfter } from '../../../../src/sync/protocol/index.ts';
import { readPage } from '../../../../src/sync/protocol/scans/read-page.ts';
import { howMany } from '../../../support/how-many.ts';
import { type ListedKey, listedLog } from '../../../support/sync/listed-log.ts';

const limits = { maxKeys: 100, maxBytes: 1024 * 1024 };
const name = (at: number) => `key ${String(at).padStart(7, '0')}`;
const keys = (count: number, more: Partial<ListedKey> = {}): readonly ListedKey[] =>
  Array.from({ length: count }, (_, at) => ({ key: name(at), ...more }));

interface Scanned {
  readonly sent: readonly string[];
  readonly largest: number;
  readonly pages: number;
}

/** Walks through all keys of the sender as a receiver does. */
function scan(
  theirs: readonly ListedKey[],
  ours: readonly ListedKey[],
  most = limits,
  runKeys?: number,
): Scanned {
  const [sender, receiver] = [listedLog(theirs), listedLog(ours)];
  const [sent, sizes]: [string[], number[]] = [[], []];
  for (let afterKey = ''; ;) {
    const position = { namespace: 'n', afterKey };
    const digests = digestsAfter(receiver, position, [], runKeys);
    const { same, upTo, versions } = readPage(sender, position, most, digests);
    for (const { deleted, key } of versions) {
      expect(key > afterKey && (upTo === undefined || key <= upTo), `${key} is on its page`).toBe(
        true,
      );
      expect(!deleted && same.some(([from, end]) => key > from && key <= end)).toBe(false);
    }
    for (const [from, end] of same) {
      const live = (all: readonly ListedKey[]) =>
        all.filter(({ deleted, key }) => deleted !== true && key > from && key <= end);
      expect(live(theirs)).toEqual(live(ours));
    }
    const isSeen = ({ deleted, key }: ListedKey) =>
      key > afterKey &&
      (upTo === undefined || key <= upTo) &&
      (deleted === true || !same.some(([from, end]) => key > from && key <= end));
    expect(versions.map(({ key }) => key)).toEqual(theirs.filter(isSeen).map(({ key }) => key));
    sent.push(...versions.map(({ key }) => key));
    sizes.push(versions.length);
    if (upTo === undefined) return { sent, largest: Math.max(...sizes), pages: sizes.length };
    expect(upTo > afterKey, 'the scan moves on').toBe(true);
    afterKey = upTo;
  }
}

describe('a scan', () => {
  test('sends a run although both sides have the same, if a version of a key in it waits', () => {
    const log = listedLog(keys(200));
    const position = { namespace: 'n', afterKey: '' };
    const waiting = [`${name(70)} and more`];
    const { same, versions } = readPage(
      log,
      position,
      limits,
      digestsAfter(log, position, waiting),
    );
    expect(versions.map(({ key }) => key)).toEqual(
      keys(128)
        .slice(64)
        .map(({ key }) => key),
    );
    expect(same).toHaveLength(3);
  });

  test('sends all keys to a site that has none', () => {
    expect(scan(keys(1000), [])).toEqual({
      sent: keys(1000).map(({ key }) => key),
      largest: 100,
      pages: 10,
    });
  });

  test('sends nothing to a site that has the same keys', () => {
    expect(scan(keys(3000), keys(3000)).sent).toEqual([]);
  });

  test.each([1, 100])('sends only the tombstones of an equal run, %i at a time', (maxKeys) => {
    const theirs = keys(30).map((listed, at) => ({ ...listed, deleted: at % 10 === 5 }));
    const ours = theirs.filter(({ deleted }) => !deleted);
    expect(scan(theirs, ours, { ...limits, maxKeys }).sent).toEqual([5, 15, 25].map(name));
  });

  test('sends one run of keys if one of them differs', () => {
    const ours = keys(1000).map((listed, at) => (at === 500 ? { ...listed, edit: 2 } : listed));
    expect(scan(keys(1000), ours).sent).toHaveLength(64);
  });

  test('passes keys that only the receiver has, and sends none of them', () => {
    expect(scan([], keys(5000)).sent).toEqual([]);
  });

  test('keeps its pages short when a million keys are in one run of the receiver', () => {
    function* endless() {
      for (let at = 0; at < 1_000_000; at++) yield { key: name(at), edit: 1 };
    }
    const digests = { runs: [{ upTo: 'z', digest: 1 }], isAll: true };
    const page = readPage(listedLog(endless()), { namespace: 'n', afterKey: '' }, limits, digests);
    expect(page.versions.length).toBeLessThanOrEqual(2 * 100);
    expect(page.upTo).toBe(page.versions.at(-1)?.key);
  });

  test.each([1, 10, 63])('sends at most %i keys at a time, although a run is longer', (maxKeys) => {
    const most = { ...limits, maxKeys };
    expect(scan(keys(70), keys(70, { edit: 2 }), most)).toMatchObject({ largest: maxKeys });
  });

  test('stops a page at its limit of bytes, also within a run that differs', () => {
    const [theirs, ours] = [keys(64, { bytes: 100_000 }), keys(64, { edit: 2 })];
    expect(scan(theirs, ours).largest).toBeLessThanOrEqual(11);
  });

  test('sends each key that differs exactly once, whatever both sides have', async () => {
    const listed = fc.record({
      key: fc.integer({ min: 0, max: 60 }).map(name),
      edit: fc.constantFrom(1, 1, 1, 2),
      deleted: fc.constantFrom(false, false, false, true),
    });
    const sorted = fc
      .uniqueArray(listed, { selector: ({ key }) => key, maxLength: 60 })
      .map((all) => all.sort((a, b) => (a.key < b.key ? -1 : 1)));
    const property = fc.property(
      sorted,
      sorted,
      fc.integer({ min: 1, max: 20 }),
      fc.integer({ min: 1, max: 8 }),
      (theirs, ours, maxKeys, runKeys) => {
        const { sent } = scan(theirs, ours, { ...limits, maxKeys }, runKeys);
        const editOf = new Map(ours.map((one) => [one.key, one.deleted ? 0 : one.edit]));
        const news = theirs.filter(
          ({ deleted, edit, key }) => !deleted && editOf.get(key) !== edit,
        );
        expect(sent).toEqual(expect.arrayContaining(news.map(({ key }) => key)));
        expect(new Set(sent).size).toBe(sent.length);
      },
    );
    await fc.assert(property, { numRuns: howMany(300, 20_000) });
  });
});

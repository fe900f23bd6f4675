// The next batch for a peer, given the checkpoint and version vector in its header.
import { proposeWrites } from 'coxswain/kv';
import * as fc from 'fast-check';
import { beforeEach, describe, expect, test } from 'vitest';
import {
  type Checkpoint,
  collectBatch,
  inferDeletions,
  type SiteHeader,
  SyncMetadata,
} from '../../../../src/sync/protocol/index.ts';
import { howMany } from '../../../support/how-many.ts';
import { Site } from '../../../support/sync/site.ts';

let eu: Site;
let metadata: SyncMetadata;
beforeEach(async () => {
  await begin();
});

async function begin(): Promise<void> {
  eu = await Site.create('eu');
  metadata = new SyncMetadata(eu.machine.siteLog, ['n']);
}

/** Writes one transaction with these keys. */
function write(keys: readonly string[], bytes = 1): Promise<unknown> {
  const content = new Uint8Array(bytes);
  const writes = keys.map((key) => ({ namespace: 'n', key, content, contentType: 'x' }));
  return proposeWrites(eu.options.proposer, { writes });
}

const namesOf = (count: number, from = 0) =>
  Array.from({ length: count }, (_, at) => `key ${from + at}`);

function at(revision: number, more: Partial<Checkpoint> = {}): Checkpoint {
  const historyHash = eu.machine.siteLog.markAt(revision) ?? 0;
  return { cursor: { site: 'eu@1', revision, historyHash }, namespaces: ['n'], ...more };
}

function header(checkpoint: Checkpoint | undefined, more: Partial<SiteHeader> = {}): SiteHeader {
  const us = {
    site: 'us@1',
    lines: {},
    versionVector: {},
    namespaces: ['n'],
    revision: 0,
    wallMs: 0,
  };
  return { ...us, checkpoint, ...more };
}

const limit = (maxKeys: number, maxBytes = 1e9) => ({ maxKeys, maxBytes });

describe('the next batch', () => {
  test('never ends inside a transaction, and has each key once, as of its end', async () => {
    const transactions = fc.array(
      fc.uniqueArray(fc.integer({ min: 0, max: 9 }).map(String), { minLength: 1, maxLength: 6 }),
      { minLength: 1, maxLength: 12 },
    );
    const property = fc.property(
      transactions,
      fc.integer({ min: 1, max: 8 }),
      async (all, maxKeys) => {
        await begin();
        const ends = [0];
        for (const keys of all) {
          await write(keys);
          ends.push(eu.machine.revision);
        }
        let checkpoint = at(0);
        for (let batches = 0; ; batches++) {
          expect(batches).toBeLessThanOrEqual(all.length);
          const { isMore, next, versions } = collectBatch(
            metadata,
            header(checkpoint),
            limit(maxKeys),
          );
          const { revision } = next.cursor;
          expect(ends, 'ends of transactions').toContain(revision);
          const taken = all.slice(ends.indexOf(checkpoint.cursor.revision), ends.indexOf(revision));
          const keys = [...new Set(taken.flat())].sort();
          expect(versions.map(({ key }) => key).sort()).toEqual(keys);
          for (const version of versions) {
            const then = eu.machine.siteLog.latest('n', version.key, revision);
            expect(version.revision).toBe(then?.revision);
          }
          if (taken.length > 1) expect(taken.flat().length).toBeLessThanOrEqual(maxKeys);
          checkpoint = next;
          if (!isMore) break;
        }
        expect(checkpoint.cursor.revision).toBe(eu.machine.revision);
      },
    );
    await fc.assert(property, { numRuns: howMany(60, 3000) });
  });

  test.each([
    [9, 1],
    [10, 1],
    [11, 2],
    [20, 2],
  ])(
    '%i changes take %i batches of 10, and the last one says that it is',
    async (count, batches) => {
      for (const key of namesOf(count)) await write([key]);
      const seen: boolean[] = [];
      for (let checkpoint = at(0); seen.at(-1) !== false;) {
        const { isMore, next } = collectBatch(metadata, header(checkpoint), limit(10));
        seen.push(isMore);
        checkpoint = next;
      }
      expect(seen).toHaveLength(batches);
    },
  );

  test('has a key that was written three times only once', async () => {
    for (const key of ['a', 'b', 'a', 'a']) await write([key]);
    const { versions } = collectBatch(metadata, header(at(0)), limit(10));
    expect(versions.map(({ key, revision }) => `${key}${revision}`)).toEqual(['b2', 'a4']);
  });

  test('has a transaction that is over every limit, alone', async () => {
    await write(['before']);
    await write(namesOf(50), 100);
    await write(['after']);
    const { next, versions } = collectBatch(metadata, header(at(1)), limit(10, 10));
    expect([versions.length, next.cursor.revision]).toEqual([50, 51]);
  });

  test('leaves out what the peer knows', async () => {
    await write(['a']);
    await write(['b']);
    const versionVector = { 'eu@1': 1 };
    const { versions } = collectBatch(metadata, header(at(0), { versionVector }), limit(10));
    expect(versions.map(({ key }) => key)).toEqual(['b']);
  });

  test('has nothing of another namespace, even if the peer requests one', async () => {
    const secret = { namespace: 'secret', key: 'a', content: new Uint8Array(1), contentType: 'x' };
    await proposeWrites(eu.options.proposer, { writes: [secret] });
    const asked = { namespaces: ['n', 'secret'] };
    const scan = { namespace: 'secret', afterKey: '' };
    for (const checkpoint of [undefined, at(0, asked), at(1, { ...asked, scan })]) {
      const batch = collectBatch(metadata, header(checkpoint, asked), limit(10));
      expect(batch.versions).toEqual([]);
      expect(batch.next.scan?.namespace).not.toBe('secret');
    }
  });
});

describe('during a scan', () => {
  const scan = { namespace: 'n', afterKey: '' };

  test('a batch has a page of keys and the changes since, each key once', async () => {
    await write(['a', 'b', 'c']);
    await write(['a']);
    const { next, page, versions } = collectBatch(metadata, header(at(3, { scan })), limit(10));
    expect(versions.map(({ key, revision }) => `${key}${revision}`)).toEqual(['a4', 'b2', 'c3']);
    expect([next.scan, page?.upTo]).toEqual([undefined, undefined]);
  });

  test('a large change and a large key do not have to fit into one command', async () => {
    await write(['a'], 600_000);
    await write(['b'], 600_000);
    await write(['c'], 600_000);
    let checkpoint = at(2, { scan });
    const sizes: number[] = [];
    for (let isMore = true; isMore;) {
      const batch = collectBatch(metadata, header(checkpoint), limit(1, 512 * 1024));
      sizes.push(batch.versions.length);
      [checkpoint, isMore] = [batch.next, batch.isMore];
    }
    expect(Math.max(...sizes)).toBe(1);
    expect(checkpoint).toEqual(at(3));
  });
});

describe('a key that is absent at the sender', () => {
  /** Deletions that `eu` makes when `us` sends a scan without keys, and knows `known`. */
  function deletions(versionVector: Readonly<Record<string, number>>) {
    const page = {
      namespace: 'n',
      afterKey: '',
      upTo: undefined,
      same: [],
      versionVector,
      revision: 50,
    };
    const next = { cursor: { site: 'us@1', revision: 50, historyHash: 1 }, namespaces: ['n'] };
    const batch = { after: undefined, next, versions: [], isMore: false, floor: 0, page };
    return inferDeletions(batch, eu.machine.siteLog);
  }

  test('is deleted if the sender knows all writes that it stands for', async () => {
    await write(['a']);
    await write(['b']);
    expect(deletions({ 'eu@1': 1 })).toMatchObject([{ key: 'a', deleted: true }]);
  });

  test('stays if the sender never received it', async () => {
    await write(['a']);
    expect(deletions({})).toEqual([]);
    expect(deletions({ 'us@1': 50 })).toEqual([]);
  });

  test('gets a deletion that loses against a later write elsewhere', async () => {
    await write(['a']);
    const [deletion] = deletions({ 'eu@1': 1 });
    const { stamp } = eu.latest('a');
    expect(deletion?.stamp.dot).toEqual({ site: 'us@1', revision: 50 });
    expect(Number.parseInt(deletion?.stamp.hlc ?? '', 16)).toBe(Number.parseInt(stamp.hlc, 16) + 1);
  });
});

test('a transaction that no message holds is sent in parts, and known at its end', async () => {
  await write(['before']);
  await write(namesOf(5), 2_000_000);
  const parts = [];
  for (let checkpoint = at(1), isMore = true; isMore;) {
    const batch = collectBatch(metadata, header(checkpoint), limit(2));
    parts.push([batch.versions.length, batch.next.cursor.revision, batch.versionVector?.['eu@1']]);
    ({ isMore, next: checkpoint } = batch);
  }
  expect(parts).toEqual([
    [2, 3, 1],
    [2, 5, 1],
    [1, 6, 6],
  ]);
});

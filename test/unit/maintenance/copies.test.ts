// Backups and recovered stores: what is in them, and when there are none.
import { describe, expect, it } from 'vitest';
import {
  backup,
  dump,
  type OpenStorage,
  type RecoverOptions,
  recover,
  verify,
} from '../../../src/maintenance/index.ts';
import { MemoryStorage } from '../../../src/memory/index.ts';
import {
  LAST,
  opening,
  stoppedMember,
  TIME_MS,
  withSnapshot,
} from '../../support/maintenance/stopped-member.ts';
import { identityIn, start, storedBy } from '../../support/node/stores.ts';

const begin = { cluster: 'invoices', id: 'd', address: 'd:1' };

const tools = {
  backup: (from: OpenStorage, to: OpenStorage) => backup(from, to),
  recover: async (from: OpenStorage, to: OpenStorage) => void (await recover(from, to, begin)),
};

async function contents(storage: MemoryStorage): Promise<unknown> {
  const entries: unknown[] = [];
  for await (const entry of dump(opening(storage))) entries.push(entry);
  const { base, hardState, last } = await storage.log.load();
  const snapshot = await storage.snapshots.latest();
  await storage.close();
  return { entries, base, hardState, last, snapshot };
}

describe('a backup', () => {
  it('has all that its member had, but its incarnation', async () => {
    const storage = await withSnapshot(await stoppedMember({ compactTo: 3 }));
    const [before, copy] = [await contents(storage), new MemoryStorage()];
    const to = async (...nothing: readonly unknown[]) => {
      expect(nothing).toEqual([]);
      return copy;
    };
    await backup(opening(storage), to);
    expect(await contents(copy)).toEqual(before);
    expect(await contents(storage)).toEqual(before);
    expect(await identityIn(copy)).toEqual({ ...(await identityIn(storage)), incarnation: 0 });
  });
});

describe('a recovered store', () => {
  it('is that of the only first member of another cluster', async () => {
    const storage = await withSnapshot(await stoppedMember());
    const before = await contents(storage);
    const made = new MemoryStorage();
    expect(await recover(opening(storage), opening(made), begin)).toEqual({
      from: 'a',
      last: { index: LAST, term: 2 },
      lastTimeMs: TIME_MS + 9,
      committed: LAST - 1,
      isDiverged: false,
    });
    expect(await contents(storage)).toEqual(before);
    const { cluster, ...member } = begin;
    const { identity, roster } = await start(made, { cluster, ...member, bootstrap: [member] });
    expect(identity).toMatchObject({ id: 'd', boot: 1, admitted: true, pins: new Map() });
    expect(identity.incarnation % 2).toBe(0);
    expect(roster.map(({ index, members }) => [index, members])).toEqual([
      [1, [member]],
      [LAST, [member]],
    ]);
    await made.close();
    const text = JSON.stringify(await contents(made));
    expect(text).toContain('d:1');
    expect(text).not.toMatch(/[abc]:1/);
  });

  it.each<[string, object]>([
    ['the name of the old cluster', { cluster: 'orders' }],
    ['no name', { cluster: '' }],
    ['no address', { address: undefined }],
    ['something unknown', { join: true }],
  ])('is refused with %s', async (_, changes) => {
    const options = { ...begin, ...changes } as RecoverOptions;
    const to = () => Promise.reject(new Error('it was opened'));
    await expect(recover(opening(await stoppedMember()), to, options)).rejects.toMatchObject({
      code: 'ERR_INVALID_OPTION',
    });
  });
});

describe.each(Object.entries(tools))('%s', (_, copy) => {
  it('makes nothing out of a damaged store', async () => {
    const storage = await withSnapshot(await stoppedMember({ compactTo: 2 }), (bytes) =>
      bytes.subarray(1),
    );
    const to = () => Promise.reject(new Error('it was opened'));
    for (const __ of [1, 2]) {
      await expect(copy(opening(storage), to)).rejects.toMatchObject({
        code: 'ERR_STORE_CORRUPT',
        message: expect.stringMatching(/^the store is damaged: /),
      });
    }
  });

  it('makes nothing out of an empty store', async () => {
    const waiting = await storedBy({ bootstrap: undefined, join: true });
    for (const empty of [new MemoryStorage(), waiting]) {
      await expect(copy(opening(empty), opening(new MemoryStorage()))).rejects.toMatchObject({
        code: 'ERR_INVALID_OPTION',
        message: expect.stringContaining('the store is empty'),
      });
    }
  });

  it('leaves alone a new store in which there is something', async () => {
    const used = await stoppedMember();
    const before = await contents(used);
    await expect(copy(opening(await stoppedMember()), opening(used))).rejects.toMatchObject({
      code: 'ERR_INVALID_OPTION',
      message: expect.stringContaining('the new store is not empty'),
    });
    expect(await contents(used)).toEqual(before);
  });

  it('says so when the copy cannot be read again', async () => {
    const made = new MemoryStorage();
    const read = () => Promise.reject(new Error('bad sector'));
    await expect(copy(opening(await stoppedMember()), opening(made, { read }))).rejects.toThrow(
      /^the copy is damaged: .*bad sector/,
    );
  });

  it('leaves half a copy that no node opens, when it is stopped on the way', async () => {
    const storage = await withSnapshot(await stoppedMember());
    for (let writes = 0; ; writes++) {
      const made = new MemoryStorage();
      let left = writes;
      const write: typeof made.log.write = (batch) =>
        left-- > 0 ? made.log.write(batch) : Promise.reject(new Error('stopped'));
      const isWhole = await copy(opening(storage), opening(made, { write })).then(
        () => true,
        () => false,
      );
      const { findings } = await verify(opening(made));
      expect(findings.length === 0).toBe(isWhole);
      if (isWhole) break;
      await expect(start(made)).rejects.toMatchObject({ code: 'ERR_STORE_CORRUPT' });
    }
  });
});

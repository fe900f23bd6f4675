import { describe, expect, it } from 'vitest';
import type { LogEntry, LogStore, LogWrite } from '../../../src/contracts/index.ts';
import { CoxswainError } from '../../../src/errors.ts';
import { verify } from '../../../src/maintenance/index.ts';
import { MemoryStorage } from '../../../src/memory/index.ts';
import {
  LAST,
  opening,
  stoppedMember,
  TIME_MS,
  withSnapshot,
} from '../../support/maintenance/stopped-member.ts';

/** A log of which some entries cannot be read. */
function unreadable(storage: MemoryStorage, ...gone: readonly number[]): Partial<LogStore> {
  return {
    read: (from, until, maxBytes) => {
      const found = gone.find((index) => index >= from && index < until);
      if (found === undefined) return storage.log.read(from, until, maxBytes);
      return Promise.reject(new CoxswainError('ERR_STORE_CORRUPT', `entry ${found} is damaged`));
    },
  };
}

function flip(content: Uint8Array): Uint8Array {
  return content.map((byte, at) => (at === 40 ? byte ^ 1 : byte));
}

const next: LogEntry = {
  index: LAST + 1,
  term: 3,
  timeMs: TIME_MS + 99,
  kind: 'command',
  body: Uint8Array.of(1),
};

describe('verify', () => {
  it('finds nothing wrong with a sound store, which can be opened again', async () => {
    const storage = await withSnapshot(await stoppedMember());
    const found = { findings: [], entries: LAST, snapshotBytes: expect.any(Number) };
    expect(await verify(opening(storage))).toEqual(found);
    expect((await verify(opening(storage))).snapshotBytes).toBeGreaterThan(20);
  });

  it('finds nothing wrong with an empty store', async () => {
    const found = { findings: [], entries: 0, snapshotBytes: 0 };
    expect(await verify(opening(new MemoryStorage()))).toEqual(found);
  });

  it('lists all damage, and reads the rest', async () => {
    const entry = { ...next, kind: 'version' } as const;
    const storage = await withSnapshot(await stoppedMember({ entries: [entry] }), flip);
    const { entries, findings } = await verify(opening(storage, unreadable(storage, 4, 7, 8)));
    expect(findings.map(({ problem }) => problem)).toEqual([
      expect.stringMatching(/^snapshot 5-2-0f-1 is damaged at byte /),
      'entry 4 is damaged',
      'entry 7 is damaged',
      'entry 8 is damaged',
      `the version entry at index ${next.index} of the store is damaged`,
    ]);
    expect(entries).toBe(next.index - 3);
    for (const { advice, code } of findings) {
      expect(code).toBe('ERR_STORE_CORRUPT');
      expect(advice).toContain('join: true');
    }
  });

  it.each<[string, LogWrite, string]>([
    ['an entry of an older term', { entries: [{ ...next, term: 1 }] }, 'must not follow'],
    ['an entry of an earlier time', { entries: [{ ...next, timeMs: 5 }] }, 'must not follow'],
    ['an entry of a term to come', { entries: [{ ...next, term: 9 }] }, 'its term is 3'],
    ['more committed than there is', { truncateFrom: 3 }, 'the store ends at entry 2'],
    ['no snapshot for what is compacted', { compactTo: 7 }, 'there is no snapshot'],
    ['a spoilt identity', { meta: Uint8Array.of(1, 2) }, 'the identity record'],
    [
      'members that do not decode',
      { entries: [{ ...next, kind: 'members' }] },
      'the members entry',
    ],
  ])('finds %s', async (_, write, problem) => {
    const { findings } = await verify(opening(await stoppedMember(write)));
    expect(findings).toEqual([
      {
        code: 'ERR_STORE_CORRUPT',
        problem: expect.stringContaining(problem),
        advice: expect.stringContaining('remove this member'),
      },
    ]);
  });

  it('advises a newer release for a store in a newer format', async () => {
    const { findings } = await verify(opening(await stoppedMember({ meta: Uint8Array.of(9) })));
    expect(findings).toMatchObject([
      { code: 'ERR_STORE_FORMAT', advice: expect.stringContaining('at least as new') },
    ]);
  });

  it('reports a store that cannot be opened or loaded as a finding', async () => {
    const broken = new Error('no such device');
    const closed = await verify(() => Promise.reject(broken));
    const storage = await withSnapshot(await stoppedMember(), flip);
    const load = () => storage.log.load().then(() => Promise.reject(broken));
    const unloaded = await verify(opening(storage, { load }));
    for (const { findings } of [closed, unloaded]) {
      expect(findings[0]).toMatchObject({
        code: 'ERR_STORE_FAILED',
        problem: expect.stringContaining('no such device'),
        advice: expect.stringContaining('look at the disk'),
      });
    }
    expect(unloaded.findings[1]?.problem).toContain('snapshot 5-2-0f-1');
  });

  it('rejects while the member is running, and does not disturb it', async () => {
    const storage = await stoppedMember();
    await storage.log.load();
    await expect(verify(opening(storage))).rejects.toMatchObject({ code: 'ERR_STORE_LOCKED' });
    await expect(storage.log.read(1, 2, 1)).resolves.toHaveLength(1);
  });
});

import { describe, expect, it } from 'vitest';
import { encodeIdentity } from '../../../src/formats/identity.ts';
import { backup, stat } from '../../../src/maintenance/index.ts';
import { MemoryStorage } from '../../../src/memory/index.ts';
import {
  LAST,
  opening,
  stoppedMember,
  TIME_MS,
  withSnapshot,
} from '../../support/maintenance/stopped-member.ts';
import { identityIn, members } from '../../support/node/stores.ts';

const voters = [...members].sort((a, b) => (a.id < b.id ? -1 : 1));

describe('stat', () => {
  it('says whose store it is, and what it contains', async () => {
    const summary = await stat(opening(await withSnapshot(await stoppedMember())));
    const bytes = expect.any(Number);
    expect(summary).toEqual({
      owner: {
        id: 'a',
        boots: 1,
        isDiverged: false,
        clusterId: expect.stringMatching(/^[0-9a-f]{16}$/),
        incarnation: expect.stringMatching(/^[0-9a-f]{14}$/),
      },
      hardState: { term: 3, votedFor: 'b', commit: LAST - 1 },
      base: { index: 0, term: 0 },
      last: { index: LAST, term: 2 },
      lastTimeMs: TIME_MS + 9,
      entries: {
        noop: { count: 1, bytes: 0 },
        tick: { count: 1, bytes: 0 },
        command: { count: 1, bytes },
        members: { count: 2, bytes },
        'session-open': { count: 1, bytes },
        'session-command': { count: 1, bytes },
        fence: { count: 1, bytes: 24 },
        'session-close': { count: 1, bytes: 8 },
        verify: { count: 1, bytes },
        version: { count: 1, bytes: 8 },
      },
      members: {
        committed: { version: 1, voters, outgoing: [], learners: [], joining: [] },
        effective: { version: LAST, voters, outgoing: [], learners: [], joining: [] },
        version: LAST,
      },
      snapshot: {
        id: '5-2-0f-1',
        index: 5,
        term: 2,
        bytes,
        timeMs: TIME_MS + 3,
        machineVersion: 1,
      },
    });
  });

  it('knows when the last entry was written, even if only a snapshot is left', async () => {
    const storage = await withSnapshot(await stoppedMember());
    await storage.log.load();
    await storage.log.write({ reset: { index: 5, term: 2 }, hardState });
    await storage.close();
    const { entries, last, lastTimeMs } = await stat(opening(storage));
    expect({ entries, last, lastTimeMs }).toEqual({
      entries: {},
      last: { index: 5, term: 2 },
      lastTimeMs: TIME_MS + 3,
    });
  });

  it('tells committed members from uncommitted ones', async () => {
    const committed = { hardState: { ...hardState, commit: LAST } };
    for (const [writes, version] of [
      [[], 1],
      [[committed], LAST],
    ] as const) {
      const summary = await stat(opening(await withSnapshot(await stoppedMember(...writes))));
      expect(summary.members).toMatchObject({ version: LAST, committed: { version } });
    }
  });

  it('says if the state machine has diverged, and if it is a backup', async () => {
    const storage = await stoppedMember();
    const identity = await identityIn(storage);
    await storage.log.load();
    await storage.log.write({ meta: encodeIdentity({ ...identity, repairFrom: 4 }) });
    await storage.close();
    const copy = new MemoryStorage();
    await backup(opening(storage), opening(copy));
    const { owner } = await stat(opening(copy));
    expect(owner).toMatchObject({ id: 'a', incarnation: undefined, isDiverged: true });
  });

  it('reports no owner for an unused store', async () => {
    const { members: none, owner } = await stat(opening(new MemoryStorage()));
    expect(owner).toBeUndefined();
    expect(none.effective.voters).toEqual([]);
  });

  it('rejects for a damaged store, which can be opened again', async () => {
    const storage = await stoppedMember({ truncateFrom: 3 });
    for (const _ of [1, 2]) {
      await expect(stat(opening(storage))).rejects.toMatchObject({ code: 'ERR_STORE_CORRUPT' });
    }
  });
});

const hardState = { term: 3, votedFor: undefined, commit: 5 };

import { describe, expect, it } from 'vitest';
import { type MemoryStorage, rawCodec } from '../../../src/index.ts';
import { type DumpedEntry, type DumpOptions, dump } from '../../../src/maintenance/index.ts';
import {
  LAST,
  opening,
  stoppedMember,
  TIME_MS,
  withSnapshot,
} from '../../support/maintenance/stopped-member.ts';

async function dumped(storage: MemoryStorage, options?: DumpOptions): Promise<DumpedEntry[]> {
  const entries: DumpedEntry[] = [];
  for await (const entry of dump(opening(storage), options)) entries.push(entry);
  return entries;
}

const command = { add: 1, to: 'b' };

describe('dump', () => {
  it('lists entries in order, with their content', async () => {
    const entries = await dumped(await stoppedMember());
    expect(entries.map(({ index }) => index)).toEqual(
      Array.from({ length: LAST }, (_, at) => at + 1),
    );
    expect(entries[2]).toEqual({
      index: 3,
      term: 2,
      timeMs: TIME_MS + 1,
      kind: 'command',
      bytes: expect.any(Number),
      body: command,
    });
    const bodies = Object.fromEntries(entries.map(({ body, kind }) => [kind, body]));
    expect(bodies).toEqual({
      noop: undefined,
      tick: undefined,
      verify: undefined,
      command,
      'session-open': { idleMs: 1000, max: 5 },
      'session-command': { session: 4, sequence: 1, floor: 0, command },
      fence: { session: 4, sequence: 2, floor: 0 },
      'session-close': { session: 4 },
      version: { features: 1, machineVersion: 1 },
      members: expect.objectContaining({ version: LAST, learners: [] }),
    });
  });

  it.each<[string, DumpOptions, number[]]>([
    ['from an index on', { from: 9 }, [9, 10, 11]],
    ['up to before an index', { until: 3 }, [1, 2]],
    ['up to a limit', { from: 4, limit: 2 }, [4, 5]],
    ['nowhere', { from: 100, until: 200 }, []],
  ])('lists entries %s', async (_, options, indexes) => {
    const entries = await dumped(await stoppedMember(), options);
    expect(entries.map(({ index }) => index)).toEqual(indexes);
  });

  it('begins where the log begins, and shows bytes if the codec does not fit', async () => {
    const storage = await withSnapshot(await stoppedMember({ compactTo: 3 }));
    const [first, ...others] = await dumped(storage, { codec: rawCodec.command });
    expect(first?.index).toBe(4);
    expect(others[0]?.body).toMatchObject({ command: expect.any(Uint8Array) });
    const strange = {
      decode: () => {
        throw new Error('what is that?');
      },
      encode: rawCodec.command.encode,
    };
    const [, , third] = await dumped(await stoppedMember(), { codec: strange });
    expect(third?.body).toEqual(expect.any(Uint8Array));
  });

  it('reads entries on demand, and closes the store when the caller stops', async () => {
    const storage = await stoppedMember();
    const reads: number[] = [];
    const read = (from: number, _: number, maxBytes: number) => {
      reads.push(from);
      return storage.log.read(from, from + 1, maxBytes);
    };
    for await (const { index } of dump(opening(storage, { read }))) if (index === 2) break;
    // The members were looked up before.
    expect(reads.slice(-3)).toEqual([LAST, 1, 2]);
    expect(await dumped(storage)).toHaveLength(LAST);
  });

  it.each([{ from: 0 }, { limit: -1 }, { until: Number.NaN }, { til: 3 }])(
    'refuses the options %o before it opens the store',
    async (options) => {
      const open = () => Promise.reject(new Error('it was opened'));
      await expect(dump(open, options).next()).rejects.toMatchObject({
        code: 'ERR_INVALID_OPTION',
      });
    },
  );
});

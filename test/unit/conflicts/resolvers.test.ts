import { type Conflict, type ConflictResolver, decide, resolvers } from 'coxswain/conflicts';
import { describe, expect, it } from 'vitest';
import { conflictOf, FIRST, turned, versionOf } from '../../support/conflicts/conflicts.ts';

const {
  acceptSource,
  acceptTarget,
  chain,
  custom,
  keepBoth,
  lastWriterWins,
  manual,
  mergeNonNull,
  perFieldLww,
  route,
  siteWins,
} = resolvers;

type Doc = Readonly<Record<string, unknown>>;

const conflict = conflictOf<Doc>({
  base: { a: 1, b: 1, c: 1 },
  source: { a: 2, b: 1, c: null },
  target: { a: 3, b: 3, d: 3 },
});

function failing(name: string): ConflictResolver<Doc> {
  return custom(
    name,
    () => {
      throw new Error('no network');
    },
    { deterministic: true },
  );
}

describe('a resolver', () => {
  it.each<[string, ConflictResolver<Doc>, object]>([
    ['acceptSource takes the received version', acceptSource(), { type: 'source' }],
    ['acceptTarget keeps the local version', acceptTarget(), { type: 'target' }],
    ['keepBoth keeps both versions', keepBoth(), { type: 'both' }],
    ['manual leaves the conflict open', manual(), { type: 'deferred', reason: 'manual' }],
    ['lastWriterWins takes the later version', lastWriterWins(), { type: 'source' }],
    [
      'lastWriterWins compares the numbers that `by` returns',
      lastWriterWins({ by: (content) => Number(content?.['b']) }),
      { type: 'target' },
    ],
    [
      'lastWriterWins takes the later version if `by` returns equal numbers',
      lastWriterWins({ by: () => 7 }),
      { type: 'source' },
    ],
    [
      'siteWins prefers the site that comes first in the list',
      siteWins(['c', 'b']),
      { type: 'target' },
    ],
    [
      'siteWins ranks sites that are not in the list last',
      siteWins(['x', 'b']),
      { type: 'source' },
    ],
    [
      'siteWins passes if neither site is in the list',
      siteWins(['x']),
      { type: 'passed', reason: 'same-rank' },
    ],
    [
      'mergeNonNull takes fields that are set on the newer side, and the others from the older one',
      mergeNonNull(),
      { type: 'merged', value: { a: 2, b: 1, c: null, d: 3 } },
    ],
    [
      'mergeNonNull takes the fields of the side that `prefer` names',
      mergeNonNull({ prefer: 'target' }),
      { type: 'merged', value: { a: 3, b: 3, c: null, d: 3 } },
    ],
    [
      'perFieldLww takes each field from the side that changed it, or the later side if both did',
      perFieldLww(),
      { type: 'merged', value: { a: 2, b: 3, c: null, d: 3 } },
    ],
  ])('%s', (_title, resolver, resolution) => {
    expect(resolver.deterministic).toBe(true);
    expect(decide(resolver, conflict)).toEqual({ ...resolution, by: resolver.name });
  });

  it('passes when the values are not objects or the base is missing', () => {
    const text = conflictOf<unknown>({ base: 'a', source: 'b', target: { c: 1 } });
    const reason = { type: 'passed', reason: 'no-fields' };
    expect(decide(mergeNonNull(), text)).toMatchObject(reason);
    expect(decide(perFieldLww(), text)).toMatchObject(reason);
    const { base: _, ...baseless } = conflict;
    expect(decide(perFieldLww(), baseless)).toMatchObject({ type: 'passed', reason: 'no-base' });
  });

  it('makes the same choice between two contents of one write, whichever is the source', () => {
    const pair = {
      ...conflict,
      source: versionOf<Doc>({ a: 1 }, FIRST),
      target: versionOf<Doc>({ a: 2 }, FIRST),
    };
    expect(decide(lastWriterWins(), pair).type).toBe('target');
    expect(decide(lastWriterWins(), turned(pair)).type).toBe('source');
  });

  // Otherwise the conflict would count as resolved.
  it('is named in the error when it fails', () => {
    const error = { code: 'ERR_RESOLVER', message: 'the resolver mine failed: it threw Error' };
    expect(() => decide(failing('mine'), conflict)).toThrow(expect.objectContaining(error));
    const outer = chain(siteWins<Doc>([]), route([], failing('mine')));
    expect(() => decide(outer, conflict)).toThrow(expect.objectContaining(error));
    expect(() => decide(lastWriterWins({ by: () => Number.NaN }), conflict)).toThrow(
      "the resolver lastWriterWins failed: its option 'by' did not return a number",
    );
  });

  it('fails with ERR_RESOLVER when its answer is not a resolution', async () => {
    const message =
      "the resolver odd failed: its answer is not a resolution such as { type: 'source' }";
    const odd = (answer: unknown) => () => answer as never;
    const atOnce = { deterministic: true } as const;
    for (const answer of [undefined, null, 'source', { type: 'maybe' }, Promise.resolve({})]) {
      expect(() => decide(custom('odd', odd(answer), atOnce), conflict)).toThrow(message);
    }
    const later = custom('odd', odd(Promise.resolve(undefined)), { deterministic: false });
    await expect(decide(later, conflict)).rejects.toMatchObject({ code: 'ERR_RESOLVER', message });
  });

  // If asking marked the conflict as resolved, a crash right after that would lose the decision.
  it('changes no data, so a lost decision can be made again', () => {
    const frozen = frozenDeep(conflict);
    const resolver = chain(perFieldLww<Doc>(), lastWriterWins<Doc>());
    expect(decide(resolver, frozen)).toEqual(decide(resolver, frozen));
  });
});

describe('chain and route', () => {
  const ask = custom<Doc>('ask', async () => ({ type: 'merged', value: { asked: 1 } }), {
    deterministic: false,
  });
  const wait = custom<Doc>('wait', async () => ({ type: 'passed', reason: 'busy' }), {
    deterministic: false,
  });

  it('name the resolver that decided', () => {
    const resolver = chain(siteWins<Doc>([]), lastWriterWins<Doc>(), acceptTarget<Doc>());
    expect(resolver.name).toBe('chain(siteWins, lastWriterWins, acceptTarget)');
    expect(decide(resolver, conflict)).toEqual({ type: 'source', by: 'lastWriterWins' });
  });

  it('pass when all their resolvers pass', () => {
    expect(decide(chain(siteWins<Doc>([])), conflict)).toMatchObject({ reason: 'same-rank' });
    expect(decide(chain<Doc>(), conflict)).toMatchObject({ type: 'passed', reason: 'no-resolver' });
  });

  it('are deterministic only if all their resolvers are, and wait for the others', async () => {
    const resolver = chain<Doc>(wait, siteWins([]), ask);
    expect(resolver.deterministic).toBe(false);
    await expect(decide(resolver, conflict)).resolves.toEqual({
      type: 'merged',
      value: { asked: 1 },
      by: 'ask',
    });
    expect(chain<Doc>(siteWins([]), keepBoth()).deterministic).toBe(true);
    expect(route<Doc>([], ask).deterministic).toBe(false);
  });

  it('ask the resolver of the first route that matches', () => {
    const resolver = route<Doc>(
      [
        { match: ({ type }) => type === 'contentConflict', use: manual() },
        { match: ({ key }) => key.startsWith('con'), use: acceptTarget() },
        { match: () => true, use: keepBoth() },
      ],
      acceptSource(),
    );
    const decided = (change: Partial<Conflict<Doc>>) =>
      decide(resolver, { ...conflict, ...change });
    expect(decided({}).by).toBe('acceptTarget');
    expect(decided({ type: 'contentConflict' }).by).toBe('manual');
    expect(decided({ key: 'other' }).by).toBe('keepBoth');
  });
});

function frozenDeep<T>(value: T): T {
  if (typeof value === 'object' && value !== null) Object.values(value).forEach(frozenDeep);
  return Object.freeze(value);
}

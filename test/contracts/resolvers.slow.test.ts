// Every resolver of ours passes the suite for resolvers; those with one thing wrong do not, and it
// says what that is.
import {
  type Conflict,
  type ConflictResolver,
  type Resolution,
  resolvers,
} from 'coxswain/conflicts';
import { resolverSuite } from 'coxswain/testkit';
import { describe, expect, test } from 'vitest';

const { acceptSource, acceptTarget, chain, custom, keepBoth, lastWriterWins, manual } = resolvers;
const { mergeNonNull, perFieldLww, route, siteWins, threeWayJson } = resolvers;
const onOverlap = lastWriterWins<unknown>();
const later = async (): Promise<Resolution<unknown>> => ({ type: 'deferred', reason: 'asked' });

describe.each<[string, ConflictResolver<unknown>]>([
  ['keepBoth', keepBoth()],
  ['lastWriterWins', lastWriterWins()],
  [
    'lastWriterWins by a number',
    lastWriterWins({ by: (content) => JSON.stringify(content)?.length ?? 0 }),
  ],
  ['manual', manual()],
  ['mergeNonNull', mergeNonNull()],
  ['defaultMerge', resolvers.defaultMerge({ arrays: 'set' })],
  ['perFieldLww', perFieldLww()],
  ['siteWins', siteWins(['c', 'b'])],
  ['threeWayJson', threeWayJson()],
  ['threeWayJson with onOverlap', threeWayJson({ onOverlap })],
  ['threeWayJson of sets', threeWayJson({ arrays: 'set', onOverlap })],
  ['threeWayJson of lists', threeWayJson({ arrays: { keyBy: 'id' }, onOverlap: mergeNonNull() })],
  ['chain', chain(siteWins(['b']), perFieldLww(), threeWayJson(), lastWriterWins())],
  ['route', route([{ match: ({ key }) => key === 'sample', use: mergeNonNull() }], manual())],
  ['custom', custom('later', later, { deterministic: false })],
])('%s, which converges', (_name, resolver) => {
  for (const { name, run } of resolverSuite(() => resolver, { converges: true })) test(name, run);
});

describe.each<[string, ConflictResolver<unknown>]>([
  ['acceptSource', acceptSource()],
  ['acceptTarget', acceptTarget()],
  ['mergeNonNull of one side', mergeNonNull({ prefer: 'source' })],
])('%s', (_name, resolver) => {
  for (const { name, run } of resolverSuite(() => resolver)) test(name, run);
});

async function complaintsOf(resolver: ConflictResolver<unknown>): Promise<string> {
  const runs = resolverSuite(() => resolver, { converges: true }).map(({ run }) => run());
  const results = await Promise.allSettled(runs);
  return results.map((each) => (each.status === 'rejected' ? String(each.reason) : '')).join('\n');
}

type Doc = Record<string, unknown>;
type Answer = (conflict: Conflict<unknown>) => unknown;

function takeTurns(): Answer {
  let asked = 0;
  return () => ({ type: asked++ % 2 === 0 ? 'source' : 'target' });
}

test.each<[string, Answer, string]>([
  [
    'treats every value as an object',
    ({ source }) => ({ type: (source.content as Doc)['a'] === 1 ? 'source' : 'both' }),
    'the resolver broken failed: it threw TypeError',
  ],
  ['answers with nothing', () => undefined, 'its answer is not a resolution'],
  ['merges without a value', () => ({ type: 'merged' }), "it answered 'merged' without a value"],
  [
    'changes the conflict',
    ({ source, target }) => ({ type: 'merged', value: Object.assign(source, target).content }),
    'null and null, without a base: the resolver has changed the conflict',
  ],
  [
    'chooses at random',
    () => ({ type: Math.random() < 0.5 ? 'source' : 'target' }),
    'deterministic, but decides otherwise the next time',
  ],
  [
    'reads the clock',
    () => ({ type: 'merged', value: Date.now() }),
    'deterministic, but decides otherwise the next time',
  ],
  [
    'alternates between the sides',
    takeTurns(),
    'deterministic, but decides otherwise the next time',
  ],
  ['returns a promise', later, 'deterministic, but returns a promise'],
  ['always prefers the target', () => ({ type: 'target' }), 'two sites get different values'],
  [
    'concatenates both values',
    ({ source, target }) => ({ type: 'merged', value: [source.content, target.content].sort() }),
    'equal contents are merged into another one',
  ],
])('resolverSuite finds a resolver that %s', async (_name, resolve, complaint) => {
  const broken = custom('broken', resolve as () => Resolution<unknown>, { deterministic: true });
  expect(await complaintsOf(broken)).toContain(complaint);
});

test('the resolver suite runs the arithmetic that needs an exact base', async () => {
  const check = async (sum: (source: number, target: number, base: number) => number) => {
    const counter: ConflictResolver<number> = {
      name: 'counter',
      deterministic: true,
      resolve: ({ base, isBaseExact, source, target }) =>
        isBaseExact
          ? {
              type: 'merged',
              value: sum(source.content ?? 0, target.content ?? 0, base?.content ?? 0),
            }
          : { type: 'deferred', reason: 'no exact base' },
    };
    for (const { run } of resolverSuite(() => counter, { contents: [3, 5], converges: true }))
      await run();
  };
  await check((source, target, base) => source + target - base);
  await expect(check((source, target, base) => source - target + base)).rejects.toThrow(
    'as an exact base: two sites get different values',
  );
});

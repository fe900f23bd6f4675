// The default merge of JSON objects between sites, with and without a common ancestor.
import { byteValues, KvClient } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { MergingSites, OLD_MERGE } from '../../support/sync/merging-sites.ts';

const THREE = { eu: {}, us: {}, ap: {} };
const WITH_OLD = { eu: {}, us: {}, old: { receiver: { resolver: OLD_MERGE } } };
const NO_HISTORY = { settings: { keepVersions: 1, keepRevisions: 1 } };

/** eu and us then share a version that `third` never receives. */
async function hideAncestor<Name extends string>(
  sites: MergingSites<Name | 'eu' | 'us'>,
  value: object,
): Promise<void> {
  await sites.set('eu', value);
  await sites.send('eu', 'us');
}

test('a site without the ancestor merges additions, changes and removals', async () => {
  const sites = await MergingSites.open(THREE);
  await hideAncestor(sites, { a: 0, b: 0, c: 0, d: 0, in: { e: 0, f: 0 } });
  await sites.change('eu', { a: 1, c: undefined, g: 1, in: { e: 1, f: 0 } });
  await sites.change('us', { b: 2, d: undefined, h: 2, in: { e: 0 } });
  await sites.send('eu', 'ap');
  await sites.send('us', 'ap');
  const [record] = await sites.records('ap');
  expect(record).toMatchObject({ hasLoser: false, guesses: [], conflict: { base: undefined } });
  const merged = { a: 1, b: 2, g: 1, h: 2, in: { e: 1 } };
  expect(sites.at.ap.get('k')).toEqual(merged);
  expect(await sites.settled()).toEqual(merged);
});

test('without an ancestor, the later write of a field wins, or beats a removal', async () => {
  const sites = await MergingSites.open(THREE);
  await hideAncestor(sites, { a: 0, b: 0 });
  await sites.change('eu', { a: 'earlier', b: 'changed' });
  await sites.change('us', { a: 'later', b: undefined });
  await sites.change('eu', { c: 1 });
  await sites.send('eu', 'ap');
  await sites.send('us', 'ap');
  expect(sites.at.ap.get('k')).toEqual({ a: 'later', b: 'changed', c: 1 });
  expect(await sites.records('ap')).toMatchObject([{ hasLoser: true }]);
});

test('after an exact ancestor, a later write of another field does not win this one', async () => {
  const sites = await MergingSites.open(THREE);
  await hideAncestor(sites, { a: 0, b: 0 });
  await sites.change('eu', { a: 'eu', b: undefined });
  await sites.change('us', { a: 'us', b: 'us' });
  await sites.change('eu', { c: 1 });
  await sites.send('us', 'eu');
  expect(await sites.settled()).toEqual({ a: 'us', b: 'us', c: 1 });
});

test.each([
  ['beats an earlier change', 'us', 'eu', {}],
  ['loses to a later change', 'eu', 'us', { a: 'us' }],
] as const)('a removal right after an exact ancestor %s', async (_, first, second, expected) => {
  const sites = await MergingSites.open({ eu: {}, us: {} });
  await hideAncestor(sites, { a: 0 });
  for (const name of [first, second]) await sites.set(name, name === 'us' ? { a: 'us' } : {});
  expect(await sites.settled()).toEqual(expected);
  expect(await sites.records()).toMatchObject([{ hasLoser: true, guesses: [] }]);
});

test.each([
  ['different', 'us'],
  ['equal', 'eu'],
])('%s values do not return after both writers have removed theirs', async (_, value) => {
  const sites = await MergingSites.open({ ...THREE, sa: {} });
  await sites.set('eu', { a: 'eu', b: 0 });
  await sites.set('us', { a: value, b: 0 });
  await sites.send('eu', 'ap');
  await sites.send('us', 'sa');
  for (const name of ['eu', 'us'] as const) await sites.change(name, { a: undefined });
  await sites.send('us', 'ap');
  await sites.send('eu', 'sa');
  await sites.send('ap', 'sa');
  expect(sites.at.sa.get('k')).toEqual({ b: 0 });
  expect(await sites.settled()).toEqual({ b: 0 });
  expect(await sites.guesses()).toEqual([]);
});

test.each([
  ['eu', 'us'],
  ['us', 'eu'],
] as const)('a field of equal first versions stays removed, at %s', async (remover, other) => {
  const sites = await MergingSites.open({ eu: {}, us: {} });
  for (const name of ['eu', 'us'] as const) await sites.set(name, { a: 0 });
  await sites.send(other, remover);
  expect(sites.at[remover].latest('k')?.kind).toBe('write');
  await sites.change(remover, { a: undefined });
  await sites.change(other, { b: 1 });
  await sites.send(remover, other);
  expect(await sites.settled()).toEqual({ b: 1 });
  expect(await sites.guesses()).toEqual([]);
});

/** Three sites write equal objects. One write beats another, and is then sent a second time. */
async function repeatWrite(isLeased: boolean) {
  const sites = await MergingSites.open({ eu: {}, us: {}, ap: {} });
  const keys = sites.at.eu.keys();
  const lease = await keys.grant(60_000);
  await keys.set('k', { f: 1, g: 1 }, isLeased ? { lease } : {});
  await sites.world.clock.advance(1);
  await sites.set('us', { f: 1, g: 1 });
  await sites.set('ap', { f: 1 });
  await sites.set('ap', { f: 1, g: 1 });
  await sites.send('us', 'ap');
  await sites.send('eu', 'us');
  await sites.send('us', 'ap');
  return { sites, revoke: () => keys.revoke(lease) };
}

test('a field stays removed after a merged write has arrived again', async () => {
  const { sites } = await repeatWrite(false);
  await sites.change('ap', { g: undefined });
  await sites.change('eu', { h: 1 });
  await sites.send('eu', 'ap');
  expect(await sites.settled()).toEqual({ f: 1, h: 1 });
  expect(await sites.guesses()).toEqual([]);
});

test('an object outlives the lease of a write that was beaten at another site', async () => {
  const { sites, revoke } = await repeatWrite(true);
  await revoke();
  await sites.send('eu', 'ap');
  await sites.send('ap', 'eu');
  expect(await sites.settled()).toEqual({ f: 1, g: 1 });
});

test('the later of two equal first versions keeps its lease and its labels', async () => {
  const sites = await MergingSites.open({ eu: {}, us: {} });
  await sites.set('us', { a: 0 });
  await sites.world.clock.advance(1);
  const keys = sites.at.eu.keys();
  const lease = await keys.grant(60_000);
  await keys.set('k', { a: 0 }, { lease, labels: { own: 'label' } });
  await sites.send('us', 'eu');
  expect(sites.at.eu.latest('k')).toMatchObject({ settled: true, labels: { own: 'label' } });
  await keys.revoke(lease);
  expect(await sites.settled()).toBeUndefined();
});

test('a value that wins by a guess at one site and loses at another leaves a value', async () => {
  const sites = await MergingSites.open({ ...WITH_OLD, ap: {} });
  await sites.set('eu', { a: 'earlier' });
  await sites.set('us', { a: 'later' });
  await sites.send('us', 'ap', 'old');
  await sites.send('eu', 'ap');
  await sites.change('eu', { b: 1 });
  // The old site lets the later version win as a whole, so the write of us is doubted.
  await sites.send('eu', 'old');
  await sites.change('us', { c: 1 });
  await sites.send('old', 'us');
  expect(sites.at.us.get('k')).toEqual({ a: 'earlier', b: 1, c: 1 });
  await sites.change('ap', { d: 1 });
  await sites.send('us', 'ap');
  expect(sites.at.ap.get('k')).toHaveProperty('a');
});

test('odd names and a value of the greatest depth are merged field by field', async () => {
  const sites = await MergingSites.open(THREE);
  const nested = (inner: object) => Array.from({ length: 998 }).reduce((a) => ({ a }), inner);
  const odd = (text: string) => JSON.parse(`{"__proto__":{${text}},"":0,"a.b":0,"10":0,"9":0}`);
  await hideAncestor(sites, { ...odd(''), deep: nested({}) });
  await sites.set('eu', { ...odd('"x":1'), '': 1, 9: 1, deep: nested({ x: 1 }) });
  await sites.set('us', { ...odd('"y":2'), 'a.b': 2, deep: nested({ y: 2 }) });
  await sites.send('eu', 'ap');
  await sites.send('us', 'ap');
  const merged = { ...odd('"x":1,"y":2'), '': 1, 'a.b': 2, 9: 1 };
  const { deep, ...flat } = Object(sites.at.ap.get('k'));
  expect(flat).toEqual(merged);
  expect(JSON.stringify(deep)).toBe(JSON.stringify(nested({ x: 1, y: 2 })));
});

test('behind pruned history a field is kept, and the guess is recorded and logged', async () => {
  const sites = await MergingSites.open({ eu: NO_HISTORY, us: {}, ap: {} });
  await hideAncestor(sites, { 'a/b': 0 });
  for (const count of [1, 2, 3]) await sites.change('eu', { count });
  await sites.change('us', { 'a/b': undefined });
  await sites.send('eu', 'ap');
  await sites.send('us', 'ap');
  expect(sites.at.ap.get('k')).toEqual({ 'a/b': 0, count: 3 });
  expect(await sites.guesses('ap')).toContain('/a~1b');
  expect(sites.logged('ap', /had to guess/)).toMatchObject([
    { level: 'warn', fields: { key: 'k' } },
  ]);
});

test('behind pruned history an exact ancestor decides without a guess', async () => {
  const sites = await MergingSites.open({ eu: NO_HISTORY, us: {}, ap: {} });
  await hideAncestor(sites, { a: 0, b: 0 });
  for (const count of [1, 2, 3]) await sites.change('eu', { count });
  await sites.change('us', { a: undefined, b: 1 });
  await sites.send('eu', 'us');
  expect(sites.at.us.get('k')).toEqual({ b: 1, count: 3 });
  expect(await sites.guesses()).toEqual([]);
});

test.each([
  ['as it is', {}],
  ['after a later write there', { later: 1 }],
])('a version from which an old site dropped a field is recorded: %s', async (_, later) => {
  const sites = await MergingSites.open(WITH_OLD);
  await hideAncestor(sites, { a: 0 });
  await sites.change('eu', { dropped: 1 });
  await sites.change('us', { b: 1 });
  await sites.send('eu', 'old');
  await sites.send('us', 'old');
  if ('later' in later) await sites.change('old', later);
  // The doubt has to survive a site that never had the field, and a write there.
  await sites.send('old', 'us');
  await sites.change('us', { c: 1 });
  await sites.send('us', 'eu');
  const [record] = await sites.records('eu');
  expect(record).toMatchObject({ hasLoser: true, guesses: ['/dropped'] });
  expect(record?.conflict.target.content).toEqual({ a: 0, dropped: 1 });
  expect(sites.logged('eu', /had to guess/)).toHaveLength(1);
});

test('a merge keeps a field that an old site has dropped from the other side', async () => {
  const sites = await MergingSites.open(WITH_OLD);
  await hideAncestor(sites, { a: 0 });
  await sites.change('eu', { dropped: 1 });
  await sites.change('us', { b: 1 });
  await sites.send('eu', 'old');
  await sites.send('us', 'old');
  await sites.change('eu', { c: 1 });
  await sites.send('old', 'eu');
  expect(await sites.guesses('eu')).toEqual(['/dropped']);
  expect(await sites.settled()).toEqual({ a: 0, b: 1, c: 1, dropped: 1 });
});

test('a removal by a user of an old site is no guess', async () => {
  const sites = await MergingSites.open(WITH_OLD);
  await sites.set('eu', { a: 0, b: 0 });
  await sites.exchange(1);
  await sites.change('old', { a: undefined });
  await sites.change('eu', { b: 1 });
  await sites.send('old', 'eu', 'us');
  expect(await sites.settled()).toEqual({ b: 1 });
  expect(await sites.guesses()).toEqual([]);
});

test('equal objects keep the marks of both sides', async () => {
  const sites = await MergingSites.open(THREE);
  await sites.set('eu', { a: 0, b: 0 });
  await sites.exchange(1);
  await sites.change('us', { a: undefined });
  await sites.send('us', 'ap');
  await sites.change('ap', { c: 1 });
  await sites.change('us', { a: 0, b: 1 });
  await sites.change('eu', { b: 1 });
  await sites.send('us', 'eu');
  expect(await sites.records()).toEqual([]);
  await sites.send('eu', 'ap');
  expect(await sites.settled()).toEqual({ a: 0, b: 1, c: 1 });
});

test('labels arrive unchanged, at their limit or with the name of the marks', async () => {
  const sites = await MergingSites.open({ eu: {}, us: {} });
  const full = Object.fromEntries(Array.from({ length: 64 }, (_, at) => [at, 'x'.repeat(1024)]));
  await hideAncestor(sites, { count: 0 });
  for (const [count, labels] of [full, { 'field-marks': 'mine' }].entries()) {
    await sites.at.eu.keys().set('k', { count: count + 1 }, { labels });
    await sites.send('eu', 'us');
    expect(sites.at.us.latest('k')?.labels).toEqual(labels);
  }
});

test('marks that a writer copies with the labels of another version are not believed', async () => {
  const sites = await MergingSites.open(THREE);
  await sites.set('eu', { a: 0, b: 0 });
  await hideAncestor(sites, { a: 1, b: 0 });
  const { labels = {} } = sites.at.us.latest('k') ?? {};
  await sites.at.us.keys().set('k', { a: 1, c: 1 }, { labels });
  await sites.change('eu', { a: 2 });
  expect(await sites.settled()).toEqual({ a: 2, c: 1 });
});

test('a codec that gives JSON another meaning gets the merge of its own values', async () => {
  const codec = {
    contentType: 'application/json',
    encode: (value: unknown) => Buffer.from(JSON.stringify({ text: JSON.stringify(value) })),
    decode: (bytes: Uint8Array) => JSON.parse(JSON.parse(Buffer.from(bytes).toString()).text),
  };
  const sites = await MergingSites.open({
    eu: { receiver: { codec } },
    us: { receiver: { codec } },
  });
  const [eu, us] = [sites.at.eu, sites.at.us].map(({ proposer }) => {
    return new KvClient<unknown>({ proposer, namespace: 'shop', codec });
  });
  await eu?.set('k', {});
  await sites.send('eu', 'us');
  await Promise.all([eu?.set('k', { a: 1 }), us?.set('k', { b: 1 })]);
  await sites.settled();
  expect((await eu?.get('k'))?.content).toEqual({ a: 1, b: 1 });
});

test('a field that returns with the unconfirmed write of a new epoch is a guess', async () => {
  const sites = await MergingSites.open({ eu: {}, us: {} });
  await hideAncestor(sites, { a: 0 });
  await sites.change('us', { a: undefined, b: 1 });
  await sites.world.value(sites.at.eu.engine.beginEpoch());
  expect(await sites.settled()).toEqual({ a: 0, b: 1 });
  expect(await sites.guesses()).toContain('/a');
});

/** A person at eu revises a merge that both sites have, and picks eu's side. */
async function reviseMerge(): Promise<MergingSites<'eu' | 'us'>> {
  const sites = await MergingSites.open({ eu: {}, us: {} });
  await hideAncestor(sites, { a: 0, b: 0 });
  await sites.change('eu', { a: 'eu' });
  await sites.change('us', { a: 'us', unwanted: 1 });
  await sites.send('us', 'eu');
  await sites.send('eu', 'us');
  for (const record of await sites.records('eu')) {
    await sites.at.eu.receivers[0]?.conflicts.resolve(record, { type: 'target', by: 'anna' });
  }
  return sites;
}

test("a peer does not take a person's revision of a merge for dropped fields", async () => {
  const sites = await reviseMerge();
  expect(await sites.settled()).toEqual({ a: 'eu', b: 0 });
  expect(await sites.records('us')).toEqual([]);
});

test.each([
  ['eu', 'us'],
  ['us', 'eu'],
] as const)("a person's revision survives a concurrent write, sent from %s", async (from, to) => {
  const sites = await reviseMerge();
  await sites.change('us', { b: 1 });
  await sites.send(from, to);
  expect(await sites.settled()).toEqual({ a: 'eu', b: 1 });
  expect(await sites.guesses()).toEqual([]);
});

test('a field that is added again and changed at once does not end absent', async () => {
  const sites = await MergingSites.open(THREE);
  await sites.set('eu', { a: 0 });
  await sites.exchange(1);
  await sites.change('eu', { a: undefined });
  await sites.send('eu', 'ap');
  await sites.change('ap', { a: 'added again' });
  await sites.change('us', { a: 'changed' });
  await sites.change('eu', { b: 1 });
  await sites.send('us', 'eu', 'ap');
  expect(await sites.settled()).toEqual({ a: 'changed', b: 1 });
});

test('objects whose JSON begins with white space are merged field by field', async () => {
  const sites = await MergingSites.open({ eu: {}, us: {} });
  const codec = { ...byteValues(), contentType: 'application/json' };
  for (const name of ['eu', 'us'] as const) {
    const texts = new KvClient({ proposer: sites.at[name].proposer, namespace: 'shop', codec });
    await texts.set('k', Buffer.from(`\r\n\t {"${name}":1}`));
  }
  expect(await sites.settled()).toEqual({ eu: 1, us: 1 });
});

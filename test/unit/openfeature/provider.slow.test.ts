// The provider, as the real SDK sees it.
import {
  InMemoryProvider,
  MultiProvider,
  NOOP_PROVIDER,
  OpenFeature,
  ProviderEvents,
} from '@openfeature/server-sdk';
import { byteValues } from 'coxswain/kv';
import { CoxswainProvider, flagSchema } from 'coxswain/openfeature';
import { afterEach, expect, test, vi } from 'vitest';
import xxhash from 'xxhash-wasm';
import { z } from 'zod';
import { listen, until } from '../../support/http/served.ts';
import { open } from '../../support/open-cluster/members.ts';

const token = 'a-token-for-these-tests';
const client = OpenFeature.getClient();
const release = (more) => ({ value: 'old', rollout: { value: 'new', ...more } });
const failure = (errorCode) => ({ value: 'own', reason: 'ERROR', errorCode });

afterEach(async () => {
  OpenFeature.clearHandlers();
  await OpenFeature.clearProviders();
});

async function provided(flags) {
  const cluster = await open({ data: ':memory:', token });
  const keys = cluster.keys('flags');
  await Promise.all(Object.entries(flags).map(([key, value]) => keys.set(key, value)));
  const live = await cluster.live('flags');
  const provider = new CoxswainProvider(live);
  await OpenFeature.setProviderAndWait(provider);
  return { cluster, keys, live, provider };
}

test('a flag has only its own type, and a falsy value is not replaced by the default', async () => {
  const flags = { Boolean: false, String: '', Number: 0, Object: { value: [1] }, Null: null };
  await provided(flags);
  for (const type of ['Boolean', 'String', 'Number', 'Object']) {
    for (const [key, value] of Object.entries(flags)) {
      const expected = key === type ? { value, reason: 'STATIC' } : failure('TYPE_MISMATCH');
      expect(await client[`get${type}Details`](key, 'own')).toMatchObject(expected);
    }
  }
  (await client.getObjectValue('Object', {})).value.pop();
  expect(await client.getObjectValue('Object', {})).toEqual({ value: [1] });
  expect(await client.getStringDetails('toString', 'own')).toMatchObject(failure('FLAG_NOT_FOUND'));
});

test('each form of a rollout gives its reason or its error', async () => {
  const malformed = [{ percent: '10' }, { percent: 101 }, { percentage: 1 }, { only: 'ann' }];
  const cases = [
    [release({ only: ['ann'] }), 'ann', { value: 'new', reason: 'TARGETING_MATCH' }],
    [release({ only: ['ann'] }), 'an', { value: 'old', reason: 'DEFAULT', variant: 'default' }],
    [release({ only: ['7'] }), 7, { value: 'new', variant: 'rollout' }],
    [release({ percent: 0 }), undefined, { value: 'old', reason: 'DEFAULT' }],
    [release({ percent: 100 }), undefined, { value: 'new', reason: 'SPLIT' }],
    [release({ percent: 50 }), undefined, { value: 'old', reason: 'DEFAULT' }],
    [release({ percent: 99.99 }), '', { value: 'old', reason: 'DEFAULT' }],
    [release({ percent: 100, value: 1 }), 'ann', failure('TYPE_MISMATCH')],
    [{ value: 'new' }, 'ann', { value: 'new', reason: 'STATIC' }],
    [{ value: 'old', rolout: {} }, 'ann', failure('TYPE_MISMATCH')],
    [{ value: 'old', rollout: 10 }, 'ann', failure('PARSE_ERROR')],
    ...malformed.map((fields) => [release(fields), 'ann', failure('PARSE_ERROR')]),
  ];
  await provided(cases.map(([stored]) => stored));
  for (const [at, [stored, targetingKey, expected]] of cases.entries()) {
    const details = await client.getStringDetails(`${at}`, 'own', { targetingKey });
    expect(details, JSON.stringify(stored)).toMatchObject(expected);
  }
});

test('a subject enters a rollout exactly where the documented hash says', async () => {
  const { h64 } = await xxhash();
  const { keys, live } = await provided({});
  expect(h64('checkout/ben') % 10_000n).toBe(8838n);
  for (const targetingKey of ['ben', 'zoë', '用户', 'a/b']) {
    const bucket = Number(h64(`checkout/${targetingKey}`) % 10_000n);
    for (const [more, value] of ['old', 'new'].entries()) {
      const stored = release({ percent: (bucket + more) / 100 });
      await keys.set('checkout', stored);
      await until(() => expect(live.get('checkout')).toEqual(stored));
      const details = await client.getStringDetails('checkout', 'own', { targetingKey });
      expect(details).toMatchObject({ value, reason: 'SPLIT' });
    }
  }
});

test('a value that cannot be decoded leaves a stale flag, or else a parse error', async () => {
  const { cluster, live } = await provided({ known: 'good' });
  const bytes = cluster.keys('flags', { codec: byteValues() });
  for (const key of ['known', 'added']) await bytes.set(key, Buffer.from('{'));
  await until(() => expect(live.state.ignored).toHaveProperty('added'));
  expect(await client.getStringDetails('known', 'own')).toMatchObject({
    value: 'good',
    reason: 'STALE',
  });
  expect(await client.getStringDetails('added', 'own')).toMatchObject(failure('PARSE_ERROR'));
});

test('a provider reports changes only while it is set, and leaves live open', async () => {
  const { keys, live, provider } = await provided({ a: 1 });
  const emit = vi.spyOn(provider.events, 'emit');
  await OpenFeature.setProviderAndWait(NOOP_PROVIDER);
  await keys.set('a', 2);
  await until(() => expect(live.get('a')).toBe(2));
  expect(emit).not.toHaveBeenCalled();
  await OpenFeature.setProviderAndWait(provider);
  const changed = [];
  OpenFeature.addHandler(ProviderEvents.ConfigurationChanged, (event) =>
    changed.push(event.flagsChanged),
  );
  await keys.delete('a');
  await until(() => expect(changed).toEqual([['a']]));
});

test('a worker is stale on its defaults, then ready, and stale again when refused', async () => {
  const { cluster } = await provided({ a: 'stored' });
  let answer = (_request, response) => response.writeHead(503).end();
  const { url } = await listen((request, response) => answer(request, response));
  const worker = await open({ urls: url, token });
  const live = await worker.live('flags', { defaults: { a: 'default' } });
  await OpenFeature.setProviderAndWait(new CoxswainProvider(live));
  const becomes = async (status, details) => {
    await until(() => expect(client.providerStatus).toBe(status));
    expect(await client.getStringDetails('a', 'own')).toMatchObject(details);
  };
  await becomes('STALE', { value: 'default', reason: 'STALE' });
  answer = cluster.handler;
  await becomes('READY', { value: 'stored', reason: 'STATIC' });
  answer = (request, response) => {
    request.headers.authorization = 'Bearer a-token-that-was-revoked';
    cluster.handler(request, response);
  };
  await becomes('STALE', { value: 'stored', reason: 'STALE' });
});

test('a provider refuses a promise in place of live', () => {
  expect(() => new CoxswainProvider(Promise.resolve())).toThrow(/await cluster\.live/);
});

test('a provider is stale inside a slow MultiProvider, and in a further domain', async () => {
  const { url } = await listen((_request, response) => response.writeHead(503).end());
  const live = await (await open({ urls: url, token })).live('flags', { defaults: {} });
  const provider = new CoxswainProvider(live);
  const becomesStale = (domain) =>
    until(() => expect(OpenFeature.getClient(domain).providerStatus).toBe('STALE'));
  const slow = Object.assign(new InMemoryProvider({}), { initialize: () => becomesStale('first') });
  const multi = new MultiProvider([{ provider: new CoxswainProvider(live) }, { provider: slow }]);
  const starting = OpenFeature.setProviderAndWait('multi', multi);
  await OpenFeature.setProviderAndWait('first', provider);
  await starting;
  await becomesStale('multi');
  await OpenFeature.setProviderAndWait('second', provider);
  await becomesStale('second');
});

test('a dozen providers stay below the limit of listeners in the SDK, and are stale', async () => {
  const { url } = await listen((_request, response) => response.writeHead(503).end());
  const live = await (await open({ urls: url, token })).live('flags', { defaults: {} });
  const domains = Array.from({ length: 12 }, (_, n) => `tenant-${n}`);
  for (const domain of domains)
    await OpenFeature.setProviderAndWait(domain, new CoxswainProvider(live));
  expect(OpenFeature.getHandlers(ProviderEvents.Ready)).toHaveLength(1);
  for (const domain of domains)
    await until(() => expect(OpenFeature.getClient(domain).providerStatus).toBe('STALE'));
  await OpenFeature.clearProviders();
  expect(OpenFeature.getHandlers(ProviderEvents.Ready)).toEqual([]);
});

const limits = z.object({ max: z.number().default(1) });

test.each([
  ['a plain value', z.boolean(), true, true],
  ['an ended release', z.boolean(), { value: false }, false],
  ['an ended release, with coercion', z.coerce.boolean(), { value: false }, false],
  ['a missing key', z.boolean().default(true), undefined, true],
  [
    'a rollout of objects',
    limits,
    { value: {}, rollout: { value: { max: 5 }, percent: 100 } },
    { max: 5 },
  ],
  ['the outside of a rollout', limits, { value: {}, rollout: { value: { max: 5 } } }, { max: 1 }],
  ['an ended release of an object', limits, { value: { max: 5 } }, { max: 5 }],
  ['an object with the field value', z.object({ value: z.number() }), { value: 5 }, { value: 5 }],
  [
    'an asynchronous schema',
    z.boolean().refine(async () => true),
    { value: false, rollout: { value: true, percent: 100 } },
    true,
  ],
])('flagSchema passes %s on to the provider', async (_, schema, stored, wanted) => {
  const { cluster } = await provided({ other: 1, ...(stored !== undefined && { flag: stored }) });
  const live = await cluster.live('flags', { schemas: { flag: flagSchema(schema) } });
  await OpenFeature.setProviderAndWait(new CoxswainProvider(live));
  const details = await (typeof wanted === 'boolean'
    ? client.getBooleanDetails('flag', !wanted)
    : client.getObjectDetails('flag', {}));
  expect(details.value).toEqual(wanted);
  expect(details.reason).not.toBe('STALE');
});

test.each([
  [limits, { value: {}, rollout: { value: {}, percent: '10' } }, ['rollout']],
  [limits, { value: {}, rollout: { value: { max: 'x' } } }, ['rollout', 'value', 'max']],
  [limits, { value: { max: 'x' } }, ['value', 'max']],
  [z.boolean(), { value: 1, rollout: { value: true } }, ['value']],
  [z.coerce.boolean(), { value: false, description: 'text' }, []],
  [z.boolean(), { value: false, rolout: { value: true } }, []],
])('flagSchema names the place of a mistake, case %#', (schema, stored, path) => {
  expect(flagSchema(schema)['~standard'].validate(stored).issues).toMatchObject([{ path }]);
});

test('flagSchema lets a schema turn an object with the field value into a number', () => {
  const size = z
    .object({ value: z.number(), unit: z.literal('kB') })
    .transform(({ value }) => value * 1000);
  expect(flagSchema(size)['~standard'].validate({ value: 2, unit: 'kB' })).toEqual({ value: 2000 });
});

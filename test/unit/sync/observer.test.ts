// Observers: read replicas that follow a site, which keeps no state for them.
import { CoxswainError } from 'coxswain';
import { SyncObserver, type SyncObserverOptions } from 'coxswain/sync';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type EngineSite, SyncWorld } from '../../support/sync/sync-world.ts';

let world: SyncWorld;
let eu: EngineSite;
let observers: SyncObserver[];
beforeEach(async () => {
  world = new SyncWorld();
  eu = await world.site('eu', { settings: { keepRevisions: 5 } });
  observers = [];
});
afterEach(async () => {
  await world.value(Promise.all(observers.map((observer) => observer.close())));
  expect(await world.close(), 'timers that are left after everything was closed').toBe(0);
});

function observe(options: Partial<SyncObserverOptions<unknown>> = {}) {
  const observer = new SyncObserver({
    name: 'edge',
    source: 'eu',
    addresses: ['eu'],
    namespace: 'shop',
    random: () => 0.5,
    carrier: world.lines.carrier('edge'),
    clock: world.clock,
    ...options,
  });
  observers.push(observer);
  const seen: string[] = [];
  observer.on('change', ({ content, deleted, key }) => {
    seen.push(deleted ? `${key} gone` : `${key} ${JSON.stringify(content)}`);
  });
  return { observer, seen };
}

const keysOf = (observer: SyncObserver) =>
  observer.list().map(({ content, key }) => [key, content]);

test('an observer has all keys, and emits each change', async () => {
  for (let at = 0; at < 20; at++) await eu.keys().set(`key ${at % 7}`, at);
  const { observer, seen } = observe();
  await world.value(observer.start());
  expect(keysOf(observer)).toEqual(
    [14, 15, 16, 17, 18, 19, 13].map((value, at) => [`key ${at}`, value]),
  );
  seen.length = 0;
  await eu.keys().set('key 1', 'new');
  await eu.keys().delete('key 2');
  await world.clock.until(() => seen.length === 2);
  expect(seen).toEqual(['key 1 "new"', 'key 2 gone']);
  expect([observer.get('key 1'), observer.get('key 2')]).toEqual(['new', undefined]);
  expect(observer.status()).toMatchObject({ state: 'current', keys: 6, reason: undefined });
});

test('the source writes nothing for an observer, and keeps no deletion for it', async () => {
  await eu.keys().set('a', 1);
  const { observer } = observe();
  await world.value(observer.start());
  const { revision } = eu.machine;
  await world.clock.advance(120_000);
  expect(eu.machine.revision).toBe(revision);
  expect(eu.engine.peers()).toEqual([]);
});

test('with prefixes, only keys that begin with one of them arrive', async () => {
  for (const key of ['flag.a', 'price.a', 'flag.b', 'secret']) await eu.keys().set(key, key);
  const { observer, seen } = observe({ prefixes: ['flag.', 'price.'] });
  const responses: string[] = [];
  world.lines.onResponse = ({ bytes }) => {
    responses.push(Buffer.from(bytes).toString());
    return bytes;
  };
  await world.value(observer.start());
  expect(observer.list('flag.').map(({ key }) => key)).toEqual(['flag.a', 'flag.b']);
  // More unwanted changes than one response holds, and then one that it wants.
  for (let at = 0; at < 4; at++) await eu.keys().set('secret', at);
  await eu.keys().set('price.a', 2);
  await world.clock.until(() => seen.includes('price.a 2'));
  expect(observer.get('secret')).toBeUndefined();
  expect(responses.join('\n')).not.toContain('secret');
});

test('an observer that was away for long has what the source has, deletions included', async () => {
  for (const key of ['stays', 'goes', 'changes']) await eu.keys().set(key, 1);
  const { observer, seen } = observe();
  await world.value(observer.start());
  seen.length = 0;
  world.lines.cut('eu');
  await world.clock.advance(60_000);
  expect(observer.status()).toMatchObject({ state: 'unreachable', reason: 'eu is out of reach' });
  expect(observer.get('goes'), 'it can still be read').toBe(1);
  await eu.keys().delete('goes');
  await eu.keys().set('changes', 2);
  for (let at = 0; at < 10; at++) await eu.keys().set('busy', at);
  world.lines.heal();
  await world.clock.until(() => observer.status().state === 'current' && seen.length >= 3);
  expect(seen.sort()).toEqual(['busy 9', 'changes 2', 'goes gone']);
  expect(keysOf(observer)).toEqual([
    ['busy', 9],
    ['changes', 2],
    ['stays', 1],
  ]);
});

test('an observer follows a site that was restored from a backup', async () => {
  await eu.keys().set('a', 1);
  await eu.keys().set('b', 1);
  const { observer } = observe();
  await world.value(observer.start());
  // Another machine serves under that name, with fewer writes and another epoch.
  await world.value(eu.engine.close());
  const restored = await world.site('eu');
  await restored.keys().set('a', 'restored');
  await world.clock.until(() => observer.get('a') === 'restored');
  await world.clock.until(() => observer.status().state === 'current');
  expect(keysOf(observer)).toEqual([['a', 'restored']]);
});

test.each([
  ['still has', 100],
  ['no longer has', 2],
])(
  'an observer notices a restored disk, if the site %s the changes since its checkpoint',
  async (_title, keepRevisions) => {
    await eu.proposer.propose({ type: 'configure', settings: { keepRevisions } });
    await eu.keys().set('a', 'old');
    const machine = await eu.image();
    for (const key of ['a', 'b', 'c']) await eu.keys().set(key, 'lost');
    const { observer, seen } = observe();
    await world.value(observer.start());
    seen.length = 0;
    // The site keeps its epoch, and writes on beyond the revision of the observer.
    await world.value(eu.engine.close());
    const restored = await world.unstarted('eu', { machine });
    for (const key of ['d', 'b', 'e', 'e', 'e', 'e', 'e']) await restored.keys().set(key, 'new');
    await world.value(restored.engine.start());
    await world.clock.advance(60_000);
    expect(seen.sort()).toEqual(['a "old"', 'b "new"', 'c gone', 'd "new"', 'e "new"']);
    expect(keysOf(observer).join(' ')).toBe('a,old b,new d,new e,new');
  },
);

/** Writes six keys, and makes each of them a page. */
async function writePages(): Promise<void> {
  for (let at = 0; at < 6; at++) await eu.keys().set(`key ${at}`, at);
  world.lines.onRequest = ({ bytes }) => {
    const request = JSON.parse(Buffer.from(bytes).toString());
    const limit = request.type === 'list' ? 1 : undefined;
    return Buffer.from(JSON.stringify({ ...request, limit }));
  };
}

test('the first copy of an observer ends although the source drops changes meanwhile', async () => {
  await writePages();
  let written = 0;
  world.lines.onResponse = async ({ bytes }) => {
    await eu.keys().set('busy', ++written);
    if (written === 4) await eu.keys().delete('key 0');
    return bytes;
  };
  const { observer } = observe();
  await world.value(observer.start({ timeoutMs: 1000 }));
  expect(observer.list('key').map(({ content }) => content)).toEqual([1, 2, 3, 4, 5]);
});

test('the first copy of an observer ends although every third response is lost', async () => {
  await writePages();
  let responses = 0;
  world.lines.onResponse = ({ bytes }) => (++responses % 3 === 0 ? new Uint8Array(0) : bytes);
  const { observer } = observe();
  await world.value(observer.start());
  expect(observer.status().keys).toBe(6);
});

test('a key that is missing in the page of a member that lags arrives all the same', async () => {
  for (let at = 0; at < 1100; at++) await eu.keys().set(`key ${String(at).padStart(4, '0')}`, at);
  const probe = world.lines.carrier('probe');
  const request = { type: 'list', namespace: 'shop', behind: 'key 0999' };
  const bytes = Buffer.from(JSON.stringify(request));
  const { signal } = new AbortController();
  const old = await world.value(probe.ask('eu', 'eu', bytes, { signal, timeoutMs: 1000 }));
  await eu.keys().set('last', 1);
  let responses = 0;
  world.lines.onResponse = ({ bytes: response }) => (++responses === 2 ? old : response);
  const { observer } = observe();
  await world.value(observer.start());
  expect(observer.get('last')).toBe(1);
});

test('a start that times out says why, and the observer keeps trying', async () => {
  world.lines.cut('eu');
  const { observer } = observe();
  const message = expect.stringMatching(/not every key of eu arrived: eu is out of reach/);
  const refusal = { code: 'ERR_TIMEOUT', message };
  await expect(world.value(observer.start({ timeoutMs: 5000 }))).rejects.toMatchObject(refusal);
  world.lines.heal();
  await eu.keys().set('a', 1);
  await world.value(observer.start());
  expect(observer.get('a')).toBe(1);
});

test('a wrong option is refused, and named', () => {
  for (const wrong of [
    { addresses: [] },
    { prefixes: 'flag.' },
    { source: 'eu@1' },
    { prefix: 'a' },
  ]) {
    const [name = ''] = Object.keys(wrong);
    const refusal = { code: 'ERR_INVALID_OPTION', message: expect.stringContaining(name) };
    expect(() => observe(wrong as object)).toThrow(expect.objectContaining(refusal));
  }
});

test('an observer is not current while its source does not replicate the namespace', async () => {
  const { observer } = observe();
  await world.value(observer.start());
  await world.value(eu.engine.close());
  await world.site('eu', { machine: eu.machine, namespaces: ['other'] });
  await world.clock.advance(60_000);
  const reason = expect.stringContaining('one of the namespaces other');
  expect(observer.status()).toMatchObject({ state: 'unreachable', reason });
});

test('an observer takes no keys from another site than its source', async () => {
  await eu.keys().set('a', 1);
  const { observer } = observe({ source: 'us' });
  const started = world.value(observer.start({ timeoutMs: 1000 }));
  await expect(started).rejects.toThrow('eu belongs to the site eu, not to us');
  expect(observer.list()).toEqual([]);
});

test('an observer asks for fewer keys while the response is too large', async () => {
  for (let at = 0; at < 40; at++) await eu.keys().set(`key ${at}`, at);
  world.lines.onResponse = ({ bytes }) => {
    if (JSON.parse(Buffer.from(bytes).toString()).versions.length <= 10) return bytes;
    throw new CoxswainError('ERR_COMMAND_TOO_LARGE', 'the response is too large');
  };
  const { observer } = observe();
  await world.value(observer.start());
  expect(observer.status()).toMatchObject({ state: 'current', keys: 40 });
});

test("an observer reports a custom carrier's error, and `await using` closes it", async () => {
  world.lines.onRequest = () => Promise.reject(new Error('ECONNRESET'));
  const { observer } = observe();
  {
    await using used = observer;
    await expect(world.value(used.start({ timeoutMs: 1000 }))).rejects.toThrow('ECONNRESET');
  }
  expect(observer.status().state).toBe('closed');
});

// Programs that are no sites read keys and changes in JSON.
import { versionToJson } from 'coxswain/versions';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type EngineSite, SyncWorld } from '../../../support/sync/sync-world.ts';

let world: SyncWorld;
let eu: EngineSite;
beforeEach(async () => {
  world = new SyncWorld();
  eu = await world.site('eu', { settings: { keepRevisions: 3 } });
});
afterEach(async () => {
  expect(await world.close(), 'timers that are left after every engine was closed').toBe(0);
});

async function ask(request: object) {
  const bytes = Buffer.from(JSON.stringify(request));
  const { signal } = new AbortController();
  const carrier = world.lines.carrier('reader');
  await carrier.open('reader', async () => Buffer.of());
  const response = carrier.ask('eu', 'eu', bytes, { signal, timeoutMs: 1000 });
  return JSON.parse(Buffer.from(await world.value(response)).toString());
}

test('a reader gets every key although early changes are gone, and then what follows', async () => {
  for (const key of ['a', 'b', 'c', 'd', 'e']) await eu.keys().set(key, `first ${key}`);
  await eu.keys().delete('d');
  await expect(ask({ type: 'pull', after: 0 })).rejects.toThrow('no longer stored');
  const seen = new Map<string, unknown>();
  const take = (versions: readonly { key: string; deleted: boolean }[]) => {
    for (const version of versions) {
      if (version.deleted) seen.delete(version.key);
      else seen.set(version.key, version);
    }
  };
  let first: number | undefined;
  for (let behind = ''; ;) {
    const page = await ask({ type: 'list', namespace: 'shop', behind, limit: 2 });
    first ??= page.revision;
    take(page.versions);
    if (behind === '') {
      // During the scan, one key changes on each side of the reader's position.
      await eu.keys().set('a', 'second a');
      await eu.keys().delete('e');
    }
    if (!page.isMore) break;
    behind = page.behind;
  }
  take((await ask({ type: 'pull', after: first })).versions);
  const present = [...eu.machine.siteLog.behind('shop', '')].filter(({ deleted }) => !deleted);
  expect([...seen.keys()].sort()).toEqual(present.map(({ key }) => key));
  expect(seen.size).toBe(3);
  expect(JSON.stringify(seen.get('a'))).toContain('second');
});

test.each([
  [{ type: 'list', namespace: 'other' }, 'one of the namespaces shop'],
  [{ type: 'list' }, 'one of the namespaces shop'],
  [{ type: 'list', namespace: 'shop', behind: 1 }, "'behind' is refused; accepted: a key"],
  [{ type: 'list', namespace: 'shop', limit: -1 }, 'a whole number from 0 to 10000'],
  [{ type: 'peek' }, 'meet, pull, list or push'],
  [{ type: 'pull', wait: 26 }, 'a whole number from 0 to 25'],
])('an invalid request for keys is refused: %j', async (request, message) => {
  await expect(ask(request)).rejects.toThrow(message);
});

test('a reader cannot write, unless it is a peer', async () => {
  const us = await world.site('us');
  await us.keys().set('notice', 'closed');
  const versions = [...us.machine.siteLog.behind('shop', '')].map(versionToJson);
  const push = () => ask({ type: 'push', versions });
  await expect(push()).rejects.toMatchObject({ code: 'ERR_PEER_REFUSED' });
  expect(eu.machine.siteLog.latest('shop', 'notice')).toBeUndefined();
  eu.engine.addPeer({ site: 'reader' });
  expect(await push()).toMatchObject({ receptions: [{ type: 'taken' }] });
  expect((await eu.keys().get('notice'))?.content).toBe('closed');
});

test('a request that only begins like JSON is refused', async () => {
  const response = world.lines.receiveAt('eu', 'reader', Buffer.from('{"type":'));
  await expect(response).rejects.toThrow('not a JSON object');
});

test('a peer can push only a list of versions in the replicated namespaces', async () => {
  eu.engine.addPeer({ site: 'reader' });
  const us = await world.site('us');
  await us.keys('local').set('k', 1);
  const versions = [versionToJson(us.latest('k', 'local'))];
  await expect(ask({ type: 'push', versions: versions[0] })).rejects.toThrow('a list of versions');
  await expect(ask({ type: 'push', versions })).rejects.toThrow('accepted: those in shop');
  expect(eu.latest('k', 'local')).toBeUndefined();
});

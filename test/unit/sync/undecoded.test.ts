// Values that the codec of a receiver cannot decode: another program has written them, with a codec
// of its own.
import { resolvers } from 'coxswain/conflicts';
import { byteValues, KvClient } from 'coxswain/kv';
import { ConflictStore } from 'coxswain/sync';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type EngineSite, type SiteOptions, SyncWorld } from '../../support/sync/sync-world.ts';

let world: SyncWorld;
beforeEach(() => {
  world = new SyncWorld();
});
afterEach(async () => {
  expect(await world.close(), 'timers that are left after every engine was closed').toBe(0);
});

const bytesOf = ({ proposer }: EngineSite) => {
  const codec = { ...byteValues(), contentType: 'image/png' };
  return new KvClient<Uint8Array>({ proposer, namespace: 'shop', codec });
};

/** Two sites that have written the same picture before they met. */
async function apart(receiver: SiteOptions['receiver'] = {}) {
  const eu = await world.unstarted('eu', { peers: ['us'], receiver });
  const us = await world.unstarted('us', { peers: ['eu'], receiver });
  await bytesOf(eu).set('logo', Uint8Array.of(1));
  await world.clock.advance(10);
  await bytesOf(us).set('logo', Uint8Array.of(2));
  await eu.keys().set('other', 1);
  await world.value(Promise.all([eu.engine.start(), us.engine.start()]));
  return { eu, us };
}

test('of values that cannot be decoded, the later wins; the other is in the record', async () => {
  const { eu, us } = await apart();
  await world.agree();
  expect([eu.latest('logo')?.content?.[0], us.get('other')]).toEqual([2, 1]);
  const sides = await Promise.all([eu, us].map(sidesOf));
  expect(sides.flat()).toContainEqual([1, 2]);
});

test('a resolver that needs such values leaves only that conflict open', async () => {
  const { eu, us } = await apart({ resolver: resolvers.threeWayJson() });
  await world.clock.until(() => us.get('other') === 1 && us.isCurrent && eu.isCurrent);
  expect([eu, us].map((site) => site.latest('logo')?.content?.[0])).toEqual([1, 2]);
  const { proposer } = us;
  const conflicts = new ConflictStore({ proposer, namespace: 'shop', codec: byteValues() });
  for await (const conflict of conflicts.list({ isOpen: true })) {
    expect(conflict.reason).toContain('shop/logo cannot be decoded');
    await conflicts.resolve(conflict, { type: 'source', by: 'anna' });
  }
  await world.agree();
  expect(eu.latest('logo')?.content?.[0]).toBe(1);
});

test('later writes to a key with such a conflict do not keep the others back', async () => {
  const { eu, us } = await apart({ resolver: resolvers.threeWayJson() });
  await world.clock.until(() => us.get('other') === 1 && us.isCurrent && eu.isCurrent);
  await us.keys().set('logo', 'a text');
  await bytesOf(eu).set('logo', Uint8Array.of(3));
  await eu.keys().set('after', 'eu');
  await us.keys().set('after all', 'us');
  await world.clock.until(() => us.get('after') === 'eu' && eu.get('after all') === 'us');
});

async function sidesOf({ proposer }: EngineSite): Promise<readonly unknown[]> {
  const conflicts = new ConflictStore({ proposer, namespace: 'shop', codec: byteValues() });
  const sides: unknown[] = [];
  for await (const { conflict } of conflicts.list()) {
    sides.push([conflict.source.content?.[0], conflict.target.content?.[0]].sort());
  }
  return sides;
}

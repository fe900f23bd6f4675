// The logs and snapshots of a site with a split, of a hub and of a device, as 0.7 writes them.
import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { msgpack } from 'coxswain';
import { KvMachine } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { SyncWorld } from '../support/sync/sync-world.ts';

const read = (name) => JSON.parse(readFileSync(new URL(name, import.meta.url), 'utf8'));

const OPENERS = {
  snapshot: (machine, stored) =>
    machine.restore(Readable.from([Buffer.from(stored.snapshot, 'base64')])),
  log(machine, stored) {
    for (const { command, context } of msgpack().decode(Buffer.from(stored.entries, 'base64'))) {
      machine.apply(command, context);
    }
  },
};

test.each(Object.entries(OPENERS))('the %s of 0.7 opens with its split', async (_, open) => {
  const machine = await KvMachine.create({ site: 'eu@1' });
  const stored = read('lineage-0.7.json');
  await open(machine, stored);
  const [{ from, since, to }] = machine.siteLog.lineage.splits;
  expect(machine.siteLog.latest('shop', 'k').stamp.ctx).toEqual({ [from]: since, [to]: since + 1 });
  expect(machine.digest()).toBe(stored.digest);
});

test.each(Object.entries(OPENERS))(
  'a hub and a device of 0.7 go on from their %s',
  async (_, open) => {
    const world = new SyncWorld({ hasTerms: true });
    for (const [name, stored] of Object.entries(read('devices-0.7.json'))) {
      const machine = await KvMachine.create({ site: `${name}@1` });
      await open(machine, stored);
      expect(machine.digest()).toBe(stored.digest);
      await world.site(name, {
        machine,
        namespaces: ['prices', 'shop'],
        peers: name === 'till' ? ['hub'] : [],
      });
    }
    const [hub, till] = world.sites;
    await till.keys().set('next', 2);
    await world.agree();
    expect([hub.latest('order'), hub.get('next'), till.get('tea', 'prices')]).toEqual([
      undefined,
      2,
      3,
    ]);
    expect(hub.latest('session')).toMatchObject({ deleted: true, createdBy: 'expiry' });
    expect([...hub.machine.siteLog.knowledge.rangesIn('shop')]).toEqual(['shop/a']);
    expect(await hub.engine.devices.list()).toMatchObject([{ site: 'till', secrets: 1 }]);
    await world.close();
  },
);

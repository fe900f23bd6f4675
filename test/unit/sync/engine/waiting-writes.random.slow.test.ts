// Random transactions of a device, under random grants, against a model of what must wait.
import { proposeWrites } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { howMany } from '../../../support/how-many.ts';
import { seededRandom } from '../../../support/seed.ts';
import { openHub } from '../../../support/sync/open-hub.ts';

const NAMESPACES = ['a', 'b', 'c'];
const NAMES = NAMESPACES.flatMap((namespace) => [...'0123'].map((key) => [namespace, key]));
const random = seededRandom();
const pick = (items) => items[Math.floor(random() * items.length)];

test.each(Array.from({ length: howMany(4, 100) }, (_, at) => at))(
  'a transaction arrives whole or not at all, and waits only for a reason: %i',
  async () => {
    const { hub, openTill, pass, world } = await openHub();
    async function grant(rightOf) {
      const grants = [{ may: 'read', namespaces: ['other'] }];
      for (const each of NAMESPACES)
        if (rightOf(each)) grants.push({ may: rightOf(each), namespaces: [each] });
      await hub.engine.devices.update('till', { grants });
    }
    await grant(() => 'write');
    let till = await openTill({ namespaces: NAMESPACES });
    await pass();
    // Each transaction writes its own number.
    const transactions = [];
    async function work() {
      for (let count = pick([1, 3, 6]); count > 0; count--) {
        const names = [...new Set(Array.from({ length: pick([1, 1, 2, 3]) }, () => pick(NAMES)))];
        if (!names.every(([namespace]) => till.engine.mayWrite(namespace))) continue;
        const content = Buffer.from(`${transactions.push(names) - 1}`);
        const writes = names.map(([namespace, key]) => ({ namespace, key, content }));
        await proposeWrites(till.proposer, { writes });
      }
    }
    const valueAt = (site, [namespace, key]) => site.get(key, namespace) ?? -1;
    // A namespace with held keys is not confirmed, so more may wait if its own grant goes too.
    let isExact = true;
    for (let round = 0; round < 6; round++) {
      const wasSent = till.status().unsent === 0;
      till.engine.pause();
      await work();
      const rights = NAMESPACES.map(() => pick(['write', 'write', 'write', 'read', undefined]));
      if (random() < 0.6) {
        await grant((each) => rights[NAMESPACES.indexOf(each)]);
        isExact = wasSent;
      }
      if (random() < 0.3) {
        await world.value(till.engine.close());
        till = await openTill({ namespaces: NAMESPACES, machine: till.machine });
      }
      till.engine.resume();
      await pass();
      await work();
      await pass();
      const waiting = transactions.filter((names, id) => {
        const lacking = names.filter((name) => valueAt(hub, name) < id);
        expect([0, names.length]).toContain(lacking.length);
        return lacking.length > 0;
      });
      const isDenied = ([namespace]) => !till.engine.mayWrite(namespace);
      const tied = new Set(waiting.filter((names) => names.some(isDenied)).flat());
      for (const names of waiting) {
        if (isExact) expect(names.some((name) => tied.has(name))).toBe(true);
        for (const name of names) tied.add(name);
      }
      expect(till.status().unsent).toBeGreaterThanOrEqual(tied.size);
    }
    await grant(() => 'write');
    await pass();
    for (const name of NAMES) expect(valueAt(hub, name)).toBe(valueAt(till, name));
    expect(till.status().state).toBe('current');
  },
);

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

const CASES = Array.from({ length: howMany(4, 100) }, (_, at) => at);
const valueAt = (site, [namespace, key]) => site.get(key, namespace) ?? -1;

async function openDevice(settings?) {
  const { hub, openTill, pass, world } = await openHub();
  async function grant(rightOf) {
    const grants = [{ may: 'read', namespaces: ['other'] }];
    for (const each of NAMESPACES)
      if (rightOf(each)) grants.push({ may: rightOf(each), namespaces: [each] });
    await hub.engine.devices.update('till', { grants });
  }
  await grant(() => 'write');
  const device = { till: await openTill({ namespaces: NAMESPACES, settings }) };
  await pass();
  // Each transaction writes its own number.
  const transactions = [];
  async function work(names = NAMES) {
    for (let count = pick([1, 3, 6]); count > 0; count--) {
      const some = [...new Set(Array.from({ length: pick([1, 1, 2, 3]) }, () => pick(names)))];
      if (!some.every(([namespace]) => device.till.engine.mayWrite(namespace))) continue;
      const content = Buffer.from(`${transactions.push(some) - 1}`);
      const writes = some.map(([namespace, key]) => ({ namespace, key, content }));
      await proposeWrites(device.till.proposer, { writes });
    }
  }
  async function restartAtTimes() {
    if (random() >= 0.3) return;
    await world.value(device.till.engine.close());
    device.till = await openTill({ namespaces: NAMESPACES, machine: device.till.machine });
  }
  return { device, grant, hub, pass, restartAtTimes, transactions, work, world };
}

test.each(CASES)(
  'a transaction arrives whole or not at all, and waits only for a reason: %i',
  async () => {
    const { device, grant, hub, pass, restartAtTimes, transactions, work } = await openDevice();
    // A namespace with held keys is not confirmed, so more may wait if its own grant goes too.
    let isExact = true;
    for (let round = 0; round < 6; round++) {
      const wasSent = device.till.status().unsent === 0;
      device.till.engine.pause();
      await work();
      const rights = NAMESPACES.map(() => pick(['write', 'write', 'write', 'read', undefined]));
      if (random() < 0.6) {
        await grant((each) => rights[NAMESPACES.indexOf(each)]);
        isExact = wasSent;
      }
      await restartAtTimes();
      const { till } = device;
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
    for (const name of NAMES) expect(valueAt(hub, name)).toBe(valueAt(device.till, name));
    expect(device.till.status().state).toBe('current');
  },
);

test.each(CASES)('a transaction arrives whole although the history is cut: %i', async () => {
  const { device, grant, hub, pass, restartAtTimes, transactions, work } = await openDevice({
    // A key that has lost its part of a transaction is a documented limit.
    keepVersions: 100,
  });
  async function compactAtTimes() {
    const { machine, proposer } = device.till;
    const revision = machine.revision - pick([0, 0, 3]);
    if (random() < 0.5) await proposer.propose({ type: 'compact', revision });
  }
  for (let round = 0; round < 6; round++) {
    device.till.engine.pause();
    await work();
    await compactAtTimes();
    await work();
    const rights = NAMESPACES.map(() => pick(['write', 'write', 'write', 'read', undefined]));
    if (random() < 0.6) await grant((each) => rights[NAMESPACES.indexOf(each)]);
    await restartAtTimes();
    device.till.engine.resume();
    await pass();
    await work();
    await compactAtTimes();
    await pass();
    for (const [id, names] of transactions.entries())
      expect([0, names.length]).toContain(names.filter((name) => valueAt(hub, name) < id).length);
    const differing = NAMES.filter((name) => valueAt(hub, name) !== valueAt(device.till, name));
    expect(device.till.status().unsent).toBeGreaterThanOrEqual(differing.length);
  }
  await grant(() => 'write');
  await pass();
  for (const name of NAMES) expect(valueAt(hub, name)).toBe(valueAt(device.till, name));
  expect(device.till.status().state).toBe('current');
});

test.each(CASES)('discards leave the writes of all other transactions: %i', async () => {
  const { device, grant, hub, pass, restartAtTimes, transactions, work, world } =
    await openDevice();
  const few = NAMES.filter(([, key]) => key < '2');
  await work(few);
  await pass();
  const sent = transactions.length;
  device.till.engine.pause();
  for (let round = 0; round < 3; round++) await work(few);
  const rights = { a: 'write', b: pick(['read', undefined]), c: pick(['read', undefined]) };
  await grant((each) => rights[each]);
  device.till.engine.resume();
  await pass();
  const discarded = [...pick(['b', 'bc', 'cb'])];
  const isKept = (names, id) => id < sent || !names.some(([each]) => discarded.includes(each));
  for (const namespace of discarded) {
    if (random() < 0.5) device.till.engine.pause();
    await world.value(device.till.engine.discardUnsent(namespace));
    if (random() < 0.3) await work(few);
    await restartAtTimes();
    if (random() < 0.5) device.till.engine.resume();
    await pass();
    const atHub = few.map((name) => valueAt(hub, name));
    expect(atHub.filter((id) => !isKept(transactions[id], id))).toEqual([]);
  }
  device.till.engine.resume();
  await grant(() => 'write');
  await pass();
  const expected = few.map((name) =>
    transactions.findLastIndex((names, id) => names.includes(name) && isKept(names, id)),
  );
  for (const site of [hub, device.till])
    expect(few.map((name) => valueAt(site, name))).toEqual(expected);
  expect(device.till.status().state).toBe('current');
});

// The service's unit tests. Their time passes only when they say so.
import { FinalError } from 'coxswain';
import { createTestCluster, ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { First, type Mail, report, Second } from './bookings.ts';

const ANN = { id: 'b1', user: 'ann', seat: '1A', email: 'Ann@example.com', cents: 4500 };
const quiet = { debug() {}, info() {}, warn() {}, error() {} };

async function openShop() {
  const clock = new ManualClock();
  const machines = { shop: First };
  const all = await createTestCluster({ size: 1, clock, logger: quiet, machines });
  onTestFinished(() => all.close());
  const cluster = await all.leader();
  await clock.run(cluster.machines.shop.hold(ANN));
  return { all, clock, cluster, shop: cluster.machines.shop };
}

test('a hold keeps its seat for ten minutes', async () => {
  const { clock, shop } = await openShop();
  const other = { ...ANN, id: 'b2' };
  await clock.advance(599_000);
  await expect(clock.run(shop.hold(other))).rejects.toMatchObject({ code: 'SEAT_TAKEN' });
  await clock.advance(2000);
  await clock.run(shop.hold(other));
  expect(await clock.run(shop.page())).toMatchObject([['b2', { ...other, status: 'held' }]]);
});

test('a payment is tried again with the same key, and then a mail goes out', async () => {
  const { clock, cluster, shop } = await openShop();
  const keys: string[] = [];
  const mails: Mail[] = [];
  cluster.consume('shop', 'mail', (mail) => mails.push(mail));
  cluster.consume('shop', 'charge', (_, { id }) => {
    if (keys.push(id) === 1) throw new Error('no answer');
    return 'receipt';
  });
  await clock.run(shop.buy(ANN));
  await clock.advance(2000);
  expect(keys).toEqual([keys[0], keys[0]]);
  expect(mails).toEqual([{ to: ANN.email, text: 'Seat 1A is yours.' }]);
  expect(await clock.run(report(cluster))).toEqual({ sold: 1, cents: 4500 });
});

test('a declined card frees its seat', async () => {
  const { clock, cluster, shop } = await openShop();
  cluster.consume('shop', 'charge', () => Promise.reject(new FinalError('declined')));
  await clock.run(shop.buy(ANN));
  await clock.advance(100);
  expect(await clock.run(shop.page())).toEqual([]);
});

test('a new hold after a declined card also lasts ten minutes', async () => {
  const { clock, cluster, shop } = await openShop();
  cluster.consume('shop', 'charge', () => Promise.reject(new FinalError('declined')));
  await clock.advance(540_000);
  await clock.run(shop.buy(ANN));
  await clock.advance(100);
  await clock.run(shop.hold(ANN));
  await clock.advance(599_000);
  expect(await clock.run(shop.booking('b1'))).toMatchObject({ status: 'held' });
});

// A restored cluster may know nothing of the first payment, like a new cluster.
test('a repeated booking has the same IDs in any cluster, and no other has them', async () => {
  async function idsOf(order: typeof ANN, holds = 1) {
    const { clock, cluster, shop } = await openShop();
    const ids: string[] = [];
    cluster.consume('shop', 'charge', (_, { id }) => String(ids.push(id)));
    cluster.consume('shop', 'mail', (_, { id }) => ids.push(id));
    for (let at = 0; at < holds; at++) await clock.run(shop.hold(order));
    await clock.run(shop.buy(order));
    await clock.advance(100);
    return ids;
  }
  const order = { ...ANN, id: 'für Ann', seat: '2B' };
  const [charge, mail] = await idsOf(order);
  expect(await idsOf(order, 2)).toEqual([charge, mail]);
  expect(await idsOf({ ...order, user: 'bob' })).not.toContain(charge);
  expect(await idsOf({ ...order, seat: '3C' })).not.toContain(charge);
});

test('the second release finds a booking that was being paid in the first', async () => {
  const { all, clock, shop } = await openShop();
  await clock.run(shop.buy(ANN));
  await all.stop('a');
  const next = await all.start('a', { machines: { shop: Second } });
  await clock.advance(5000);
  next.consume('shop', 'charge', () => 'receipt');
  await clock.advance(100);
  const found = await clock.run(next.machines.shop.search('ANN@example.com'));
  expect(found).toMatchObject([{ id: 'b1', status: 'paid' }]);
});

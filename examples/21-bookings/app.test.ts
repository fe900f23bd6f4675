// Tests of the routes, each with a cluster of its own in memory.
import { openCluster } from 'coxswain/cluster';
import { createTestCluster, ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { createApp } from './app.ts';
import { report, Second, type Shop } from './bookings.ts';
import { serve } from './consumers.ts';
import { startPayments } from './payments.ts';
import { seed } from './seed.ts';

const machines = { shop: Second };
const SEAT = { seat: '1A', email: 'ann@example.com' };
const TRACE = '00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01';

function clientOf(cluster: Shop) {
  const app = createApp(cluster);
  return (user: string, method: 'GET' | 'POST' | 'PUT', url: string, body = {}) =>
    app.inject({ method, url, body, headers: { 'x-user': user, traceparent: TRACE } });
}

async function openService() {
  const cluster = await openCluster({ data: ':memory:', machines });
  onTestFinished(() => cluster.close());
  const send = clientOf(cluster);
  await send('ann', 'PUT', '/bookings/b1', SEAT);
  return { cluster, send };
}

test.each([
  ['a retried hold', 204, 'ann', 'PUT', '/bookings/b1', SEAT],
  ['a malformed seat', 400, 'ben', 'PUT', '/bookings/b2', { ...SEAT, seat: 'roof' }],
  ['a request without a user', 401, '', 'GET', '/bookings/b1', {}],
  ["reading another user's booking", 404, 'ben', 'GET', '/bookings/b1', {}],
  ["paying another user's booking", 404, 'ben', 'POST', '/bookings/b1/payment', {}],
  ['a seat that is taken', 409, 'ben', 'PUT', '/bookings/b2', SEAT],
  ['an id that is taken', 409, 'ben', 'PUT', '/bookings/b1', { ...SEAT, seat: '2A' }],
] as const)('%s gets the status %i', async (_, status, user, method, url, body) => {
  const { send } = await openService();
  expect((await send(user, method, url, body)).statusCode).toBe(status);
});

test('a retried purchase charges once, and its trace reaches the payment service', async () => {
  const { cluster, send } = await openService();
  const payments = await startPayments();
  onTestFinished(payments.close);
  await send('ann', 'POST', '/bookings/b1/payment');
  await send('ann', 'POST', '/bookings/b1/payment');
  await new Promise((mailed) => serve(cluster, payments.url, mailed));
  expect((await send('ann', 'GET', '/bookings/b1')).json()).toMatchObject({ status: 'paid' });
  expect((await send('', 'GET', '/seats/1A')).json()).toEqual({ isTaken: true });
  await cluster.close();
  expect(payments.traces).toEqual([TRACE]);
});

test('a member that is cut off answers with the status 503', async () => {
  const clock = new ManualClock();
  const logger = { debug() {}, info() {}, warn() {}, error() {} };
  const all = await createTestCluster({ machines, clock, logger });
  onTestFinished(() => all.close());
  const member = await all.leader();
  const send = clientOf(member);
  all.isolate(member);
  expect((await clock.run(send('ann', 'PUT', '/bookings/b1', SEAT))).statusCode).toBe(503);
});

test('a seed that was interrupted can run again', async () => {
  const { cluster } = await openService();
  const orders = Array.from({ length: 1001 }, (_, at) => ({
    ...SEAT,
    id: `old${at}`,
    user: 'zoe',
    seat: `${at}Z`,
    cents: 1,
  }));
  await seed(cluster, orders.slice(0, 10));
  await seed(cluster, orders);
  expect(await report(cluster)).toEqual({ sold: 1001, cents: 1001 });
});

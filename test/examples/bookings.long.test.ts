// The booking service on three members and two workers, while sales never stop. The judge compares
// what buyers were told with the payment service's books, the mails, and the final bookings.
import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as work } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { First, report } from '../../examples/21-bookings/bookings.ts';
import { startPayments } from '../../examples/21-bookings/payments.ts';
import { bundle } from '../support/bundle.ts';
import { OWN_HOME } from '../support/http/own-token.ts';
import { Fleet } from '../support/open-cluster/fleet.ts';
import { open } from '../support/open-cluster/members.ts';

const SOURCE = 'test/support/open-cluster/bookings-process';
const program = join(await bundle([`${SOURCE}.ts`]), `${SOURCE}.mjs`);
const LONG = { timeout: 90_000, interval: 50 };
const WAIT = { timeoutMs: 90_000 };

async function selling() {
  // An answer takes a while, so that each process that ends has payments under way.
  const payments = await startPayments(() => work(300));
  onTestFinished(payments.close);
  const fleet = new Fleet(program);
  const JOURNAL = join(fleet.root, 'journal');
  writeFileSync(JOURNAL, '');
  await fleet.list('abc');
  Object.assign(fleet.env, { JOURNAL, PAYMENTS: payments.url, RELEASE: '1' });
  const urls = [...'abc'].map((id) => fleet.url(id, 'http'));
  const start = async (id: string) => {
    const readies = () => fleet.log.split(`${id} ready`).length;
    const before = readies();
    if ('abc'.includes(id)) {
      fleet.spawn(id);
      fleet.serving.add(id);
    } else {
      const env = { JOURNAL, PAYMENTS: payments.url, RELEASE: fleet.env['RELEASE'] };
      const worker = spawn(process.execPath, [program], {
        env: { ...env, ...OWN_HOME, COXSWAIN_URLS: `${urls}` },
      });
      fleet.adopt(id, worker);
    }
    await expect.poll(readies, LONG).toBeGreaterThan(before);
  };
  await Promise.all([...'abcvw'].map(start));
  const cluster = await open({ urls, machines: { shop: First } });
  const { shop } = cluster.machines;

  const accepted: string[] = [];
  let [count, isSelling] = [0, true];
  const buyers = Array.from({ length: 4 }, async () => {
    while (isSelling) {
      const id = `b${count++}`;
      const cents = count % 7 === 0 ? 20_000 : 100;
      await shop.hold({ id, user: 'ann', seat: id, email: 'Ann@example.com', cents }, WAIT);
      await shop.buy({ id, user: 'ann' }, WAIT);
      if (cents === 100) accepted.push(id);
      await work(20);
    }
  });
  const goesOn = async () => {
    const wanted = payments.charges.size + 60;
    await expect.poll(() => payments.charges.size, LONG).toBeGreaterThan(wanted);
  };
  const mails = () => readFileSync(JOURNAL, 'utf8').match(/b\d+/g) ?? [];

  async function judge() {
    isSelling = false;
    await Promise.all(buyers);
    accepted.sort();
    await expect.poll(() => [...new Set(mails())].sort(), LONG).toEqual(accepted);
    const keyOf = new Map([...payments.charges].map(([key, order]) => [order, key]));
    const bookings = async () => {
      const all: string[] = [];
      for await (const [id, { receipt }] of cluster.scan('shop', 'bookings')) {
        all.push(`${id} ${receipt}`);
      }
      return all.sort();
    };
    await expect
      .poll(bookings, LONG)
      .toEqual(accepted.map((id) => `${id} receipt ${keyOf.get(id)}`));
    expect([...payments.charges.values()].sort()).toEqual(accepted);
    expect(await report(cluster)).toEqual({ sold: accepted.length, cents: 100 * accepted.length });
    expect(fleet.log).not.toMatch(/differs|threw|suspended|dead letters/);
    return { orders: count, mails: mails().length, sold: accepted.length };
  }
  return { fleet, goesOn, judge, payments, shop, start };
}

test('under kill -9, every order is charged once or cancelled', async () => {
  const { fleet, goesOn, judge, payments, start } = await selling();
  for (const worker of 'vwv') {
    await goesOn();
    const victims = worker + (await fleet.leaderOf(3));
    await fleet.stop(victims, 'SIGKILL');
    await goesOn();
    await Promise.all([...victims].map(start));
  }
  const { orders } = await judge();
  expect(payments.requests.length, 'the kills have repeated some requests').toBeGreaterThan(orders);
}, 400_000);

test('in a rolling release, no handler runs twice', async () => {
  const { fleet, goesOn, judge, payments, shop, start } = await selling();
  fleet.env['RELEASE'] = '2';
  for (const id of 'vabcw') {
    await goesOn();
    await fleet.stop(id);
    await start(id);
  }
  await expect.poll(async () => (await shop.search('ANN@example.com')).length, LONG).not.toBe(0);
  await goesOn();
  const { mails, orders, sold } = await judge();
  expect([payments.requests.length, mails]).toEqual([orders, sold]);
  expect(await shop.search('ANN@example.com')).toHaveLength(sold);
}, 400_000);

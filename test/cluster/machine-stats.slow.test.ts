// What the inspector and `/metrics` of `openCluster` say about the custom machines.
import { defineMachine } from 'coxswain';
import { expect, test, vi } from 'vitest';
import { ask, listen, stream, until } from '../support/http/served.ts';
import { onManualClock, recordingLogger } from '../support/open-cluster/members.ts';

const Shop = defineMachine({
  state: () => ({ items: [] as unknown[] }),
  commands: {
    order({ items }, item: string, context) {
      if (item === 'secret') throw new RangeError('no secret is sold');
      items.push(item);
      context.after(item === 'milk' ? 100 : 1e9, 'spoil', item);
    },
    hoard: ({ items }) => void items.push(() => undefined),
  },
  timers: {
    spoil() {
      throw new Error('it has spoilt');
    },
  },
  queries: { count: ({ items }) => items.length },
});
const total = () => ({
  apply: () => 1,
  snapshot: () => Uint8Array.of(1),
  restore: async () => undefined,
});

async function busyShop(options = {}) {
  const machines = { 'a "shop"': Shop, total };
  const world = await onManualClock(0, { machines, ...options });
  const { clock, cluster, settled } = world;
  const shop = cluster.machines['a "shop"'];
  await settled(Promise.allSettled(['milk', 'salt', 'secret'].map((item) => shop.order(item))));
  await settled(Promise.all([shop.count(), cluster.machines.total.propose(1)]));
  const unknown = { type: 'machine', machine: 'a "shop"', call: ['unknown', 0, undefined] };
  await settled(cluster.node.read(unknown));
  await clock.advance(5000);
  const { url } = await listen(cluster.handler);
  const report = async () => {
    const events = await stream(url, '/inspector/events');
    const sent = () => /event: report\ndata: (.*)\n/.exec(events.text)[1];
    return JSON.parse(await until(sent)).machines.shown;
  };
  return { ...world, report, shop, url };
}

test('/metrics has the size, calls, errors, timers and comparison of each machine', async () => {
  const { url } = await busyShop();
  const { text } = await ask(url, 'GET /metrics');
  const lines = [...text.matchAll(/^coxswain_custom_machine_(\w+)\{.*?,machine=(.*)\} (.*)/gm)];
  const values = Object.fromEntries(
    lines.map(([, name, labels, value]) => [`${name} ${labels}`, Number(value)]),
  );
  const shop = '"a \\"shop\\""';
  expect(values).toMatchObject({
    [`state ${shop},state="ok"`]: 1,
    [`version ${shop}`]: 1,
    [`calls_total ${shop},kind="command",call="order"`]: 3,
    [`errors_total ${shop},kind="command",call="order"`]: 1,
    [`calls_total ${shop},kind="query",call="count"`]: 1,
    [`errors_total ${shop},kind="timer",call="spoil"`]: 1,
    [`pending_timers ${shop}`]: 1,
    [`differs ${shop}`]: 0,
    'calls_total "total",kind="command",call="propose"': 1,
  });
  expect(values[`size_bytes ${shop}`]).toBeGreaterThan(0);
  expect(Object.keys(values).filter((name) => /unknown|timers "total/.test(name))).toEqual([]);
});

test('the inspector shows machines, and their error messages only with showValues', async () => {
  const [shop, byHand] = await (await busyShop()).report();
  // In a transactional machine, the timer that has thrown is a dead letter.
  const level = 'warn';
  expect(shop).toMatchObject({ level, version: 1, pendingTimers: 1, compared: 'equal' });
  expect(shop.calls.shown[0]).toMatchObject({ name: 'order', errors: 1, lastError: 'RangeError' });
  expect(byHand).toMatchObject({ name: 'total', text: 'It is written by hand.' });
  const [shown] = await (await busyShop({ showValues: true })).report();
  expect(shown.calls.shown[0].lastError).toBe('RangeError: no secret is sold');
});

async function verdictOf(clock, url) {
  await clock.advance(5000);
  const events = await stream(url, '/inspector/events');
  const sent = () => /event: report\ndata: (.*)\n/.exec(events.text)[1];
  const [{ level, text }] = JSON.parse(await until(sent)).machines.shown;
  return `${level}: ${text}`;
}

test('the inspector says how many dead letters are timers', async () => {
  const mail = defineMachine({
    transactional: true,
    state: () => ({}),
    commands: { send: (_, __, { after, enqueue }) => void [enqueue('mail'), after(1, 'mail')] },
    timers: { mail: () => JSON.parse('') },
    outbox: { mail: { attempts: 1 } },
  });
  const { clock, cluster, settled } = await onManualClock(0, { machines: { mail } });
  const { url } = await listen(cluster.handler);
  cluster.consume('mail', 'mail', () => Promise.reject(new Error('no such address')));
  for (const _ of [1, 2]) await settled(cluster.machines.mail.send());
  await clock.advance(1000);
  await settled(cluster.deadMessages('mail').retry('timer-1'));
  expect(await settled(cluster.deadMessages('mail').drop('timer-2'))).toBe(true);
  expect(await verdictOf(clock, url)).toContain('3 dead letters, of which 1 is a timer.');
});

test('the inspector warns while the outbox has a dead letter', async () => {
  const Mail = defineMachine({
    state: () => ({}),
    commands: { send: (_, to: string, { enqueue }) => void enqueue('mail', to) },
    outbox: { mail: { attempts: 1 } },
  });
  const { clock, cluster, settled } = await onManualClock(0, { machines: { mail: Mail } });
  const { url } = await listen(cluster.handler);
  cluster.consume('mail', 'mail', () => Promise.reject(new Error('no such address')));
  await settled(cluster.machines.mail.send('nobody'));
  expect(await verdictOf(clock, url)).toBe('warn: The outbox has 1 dead letter.');
  const { value } = await settled(cluster.deadMessages('mail').list().next());
  await settled(cluster.deadMessages('mail').drop(value.id));
  expect(await verdictOf(clock, url)).toBe('good: It works normally.');
});

test('the inspector warns for 15 minutes after a TypeError', async () => {
  const Till = defineMachine({
    state: () => ({}),
    commands: {
      pay(_, order?: { secret: number }) {
        if (order.secret < 0) throw new Error('refused');
      },
    },
  });
  const { clock, cluster, settled } = await onManualClock(0, { machines: { till: Till } });
  const { url } = await listen(cluster.handler);
  const pay = (order) => settled(Promise.allSettled([cluster.machines.till.pay(order)]));
  const verdict = () => verdictOf(clock, url);
  await pay({ secret: -1 });
  expect(await verdict()).toBe('good: It works normally.');
  await pay(undefined);
  await pay({ secret: -1 });
  await pay({ secret: 1 });
  expect(await verdict()).toBe("warn: The command 'pay' threw a TypeError in the last 15 minutes.");
  await clock.advance(15 * 60_000);
  expect(await verdict()).toBe('good: It works normally.');
});

test('a metric, the log output and the inspector name the slow command', async () => {
  const work = (_, ms) => void vi.spyOn(clock, 'now').mockReturnValueOnce(clock.now() + ms);
  const box = defineMachine({
    state: () => ({}),
    commands: { quick() {}, work },
    queries: { look: work },
  });
  const { lines, logger } = recordingLogger();
  const { clock, cluster, settled } = await onManualClock(0, { machines: { box }, logger });
  const calls = cluster.machines.box;
  await settled(Promise.all([calls.work(2000), calls.quick(), calls.work(1000), calls.look(50)]));
  const { url } = await listen(cluster.handler);
  const { text } = await ask(url, 'GET /metrics');
  const seconds = Array.from(
    text.matchAll(/call_seconds_total.*call="(\w+)"\} (.*)/g),
    ([, name, value]) => `${name} ${value}`,
  );
  expect(seconds).toEqual(['quick 0', 'work 3', 'look 0.05']);
  expect(JSON.stringify(lines).match(/'\w+' of [^"]* for \d+ ms/g)).toEqual([
    "'work' of the machine 'box' has blocked the event loop for 2000 ms",
  ]);
  const events = await stream(url, '/inspector/events');
  const report = JSON.parse(await until(() => /event: report\ndata: (.*)\n/.exec(events.text)[1]));
  expect(report.machines.shown[0].calls.shown[0]).toMatchObject({
    name: 'work',
    totalMs: 3000,
    longestMs: 2000,
  });
});

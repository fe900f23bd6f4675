// A configuration centre in two regions that lose each other: npm run example -- two-regions
import { randomBytes } from 'node:crypto';
import { HttpCarrier } from 'coxswain/carriers';
import { ConsistencyChecker, SyncObserver } from 'coxswain/sync';
import { counted, Output, wantsColour } from '../01-memory-cluster/terminal/output.ts';
import { Line } from './line.ts';
import { Region } from './region.ts';

const FLAGS = 'flag.';
const out = new Output(process.stdout, wantsColour(process.stdout, process.env));
const secretOf = () => randomBytes(16).toString('hex');
const [between, shop] = [secretOf(), secretOf()];
const line = new Line();
const eu = await Region.open('eu', { us: between, 'shop-1': shop }, line);
const us = await Region.open('us', { eu: between }, line);
const observer = new SyncObserver<unknown>({
  name: 'shop-1',
  source: 'eu',
  addresses: eu.addresses,
  carrier: new HttpCarrier({ secrets: { eu: shop } }),
  namespace: 'config',
  prefixes: [FLAGS],
});

async function write(region: Region, by: string, key: string, value: unknown): Promise<void> {
  await (await region.keys(by)).set(key, value);
  out.say(`${by} at ${region.name} sets ${key} to ${JSON.stringify(value)}`);
}

/** Waits until each region has what the other one has written. */
async function agree(): Promise<void> {
  await (await eu.engine()).waitFor('us');
  await (await us.engine()).waitFor('eu');
  await (await eu.engine()).waitFor('us');
}

async function show(): Promise<void> {
  const [atEu, atUs] = await Promise.all(
    [eu, us].map(async (region) => {
      const values = new Map<string, string>();
      for await (const { content, key } of (await region.keys('reader')).list()) {
        values.set(key, JSON.stringify(content));
      }
      return values;
    }),
  );
  // Nobody waits for an observer, so the shop may be a moment behind.
  const isBehind = ([key, value]: readonly [string, string]) =>
    key.startsWith(FLAGS) && JSON.stringify(observer.get(key)) !== value;
  while ([...(atEu ?? [])].some(isBehind)) {
    await new Promise((resolve) => observer.once('change', resolve));
  }
  const names = [...new Set([...(atEu?.keys() ?? []), ...(atUs?.keys() ?? [])])].sort();
  const rows = names.map((key) => {
    const seen = observer.get(key);
    const atShop = seen === undefined ? '–' : JSON.stringify(seen);
    return [key, atEu?.get(key) ?? '–', atUs?.get(key) ?? '–', atShop];
  });
  out.table(['key', 'at eu', 'at us', 'in the shop'], rows);
}

try {
  out.title('Two regions', 'Each is a cluster of three. A shop only reads the flags of eu.');
  await Promise.all([eu.replicateWith(us), us.replicateWith(eu)]);
  await observer.start();

  out.section('Connected', 'What one region writes, the other one has a moment later.');
  await write(eu, 'anna', 'flag.checkout', false);
  await write(us, 'ben', 'limits', { perMinute: 100 });
  await agree();
  await show();

  out.section('Cut off', 'The regions cannot reach each other, and us loses its leader as well.');
  line.cut();
  await write(eu, 'anna', 'flag.checkout', true);
  await write(eu, 'anna', 'limits', { perMinute: 50 });
  out.say(`the leader of us, ${await us.loseLeader()}, is gone`);
  await write(us, 'ben', 'limits', { perMinute: 200 });
  await write(us, 'ben', 'flag.refunds', true);
  await show();

  out.section('Connected again', 'Both have changed the limits. The later edit wins.');
  line.mend();
  for (const region of [eu, us]) (await region.engine()).resume();
  await agree();
  await show();
  for (const region of [eu, us]) {
    for await (const { conflict } of (await region.conflicts()).list()) {
      const sides = [conflict.target, conflict.source].map((side) => {
        return `${JSON.stringify(side.content)} by ${side.createdBy}`;
      });
      out.say(`the conflict record at ${region.name} keeps both: ${sides.join(' and ')}`);
    }
  }

  out.section('Are they equal?', 'They need not send their keys to find out.');
  const checker = new ConsistencyChecker({ engine: await eu.engine() });
  // In the first check, the two sides also agree on how they hash their keys.
  await checker.check('us');
  const { bytes, equal, roundTrips } = await checker.check('us');
  if (!equal) throw new Error('the regions differ');
  out.proved(
    `eu and us are equal: ${counted(roundTrips, 'round trip')}, ${bytes} bytes with headers`,
  );
} finally {
  await observer.close();
  await Promise.all([eu.close(), us.close()]);
}

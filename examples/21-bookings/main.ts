// Sells two seats, of which one card is declined: npm run example -- bookings
import { openCluster } from 'coxswain/cluster';
import { report, Second, serve } from './bookings.ts';
import { startPayments } from './payments.ts';

// In production, leave `data` out, and set COXSWAIN_DATA on members and COXSWAIN_URLS on workers.
const cluster = await openCluster({ data: ':memory:', machines: { shop: Second } });
const { shop } = cluster.machines;
const payments = await startPayments();
const mailed = new Promise((resolve) => serve(cluster, payments.url, resolve));

await shop.hold({ id: 'b1', seat: '1A', email: 'Ann@example.com', cents: 4500 });
await shop.hold({ id: 'b2', seat: '1B', email: 'ben@example.com', cents: 99_000 });
const twice = shop.hold({ id: 'b3', seat: '1A', email: 'zoe@example.com', cents: 4500 });
await twice.catch(({ message }: Error) => console.log(`b3 is refused: ${message}`));

for (const id of ['b1', 'b2']) {
  await shop.buy(id);
  for await (const booking of shop.booking.watch(id)) {
    if (booking?.status === 'paying') continue;
    console.log(`${id} is ${booking?.status ?? 'cancelled'}`);
    break;
  }
}
console.log('mail:', await mailed);
console.log(`Ann has ${(await shop.search('ANN@example.com')).map(({ seat }) => seat)}`);
console.log('report:', await report(cluster));
await cluster.close();
payments.close();

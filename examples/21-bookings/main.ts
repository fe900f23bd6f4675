// Sells two seats, of which one card is declined: npm run example -- bookings
// server.ts runs the same machine as a web service.
import { openCluster } from 'coxswain/cluster';
import { report, Second } from './bookings.ts';
import { serve } from './consumers.ts';
import { startPayments } from './payments.ts';

// In production, leave `data` out, and set COXSWAIN_DATA on members and COXSWAIN_URLS on workers.
const cluster = await openCluster({ data: ':memory:', machines: { shop: Second } });
const { shop } = cluster.machines;
const payments = await startPayments();
const mailed = new Promise((resolve) => serve(cluster, payments.url, resolve));

await shop.hold({ id: 'b1', user: 'ann', seat: '1A', email: 'Ann@example.com', cents: 4500 });
await shop.hold({ id: 'b2', user: 'ben', seat: '1B', email: 'ben@example.com', cents: 99_000 });
const twice = shop.hold({
  id: 'b3',
  user: 'zoe',
  seat: '1A',
  email: 'zoe@example.com',
  cents: 4500,
});
await twice.catch(({ message }: Error) => console.log(`b3 is refused: ${message}`));

for (const [id, user] of Object.entries({ b1: 'ann', b2: 'ben' })) {
  await shop.buy({ id, user });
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

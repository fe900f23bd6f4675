// Starts and stops the booking service. One process needs only COXSWAIN_DATA=./data.
import { openCluster } from 'coxswain/cluster';
import { createApp } from './app.ts';
import { Second } from './bookings.ts';
import { serve } from './consumers.ts';

const { HOST = '127.0.0.1', PAYMENTS_URL, PORT = '3000' } = process.env;

const cluster = await openCluster({ machines: { shop: Second } });
const app = createApp(cluster);
for (const signal of ['SIGTERM', 'SIGINT']) {
  process.once(signal, () => cluster.close(() => app.close()));
}

// Only production sets this variable, so a copy of its data on a laptop charges and mails nobody.
if (PAYMENTS_URL) serve(cluster, PAYMENTS_URL, (mail) => console.log('mail:', mail));
else console.warn('PAYMENTS_URL is not set: payments and emails stay in the outbox');

console.log(await app.listen({ host: HOST, port: Number(PORT) }));

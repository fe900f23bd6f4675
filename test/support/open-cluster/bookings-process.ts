// A member or a worker of the example's booking service, configured by variables. It writes each
// mail to a journal.
import { appendFileSync } from 'node:fs';
import { openCluster } from 'coxswain/cluster';
import { First, Second } from '../../../examples/21-bookings/bookings.ts';
import { serve } from '../../../examples/21-bookings/consumers.ts';

const { JOURNAL, PAYMENTS, RELEASE } = process.env;
const cluster = await openCluster({ machines: { shop: RELEASE === '2' ? Second : First } });
serve(cluster, PAYMENTS, ({ text }) => appendFileSync(JOURNAL, `${text}\n`));
process.once('SIGTERM', cluster.close);
await cluster.ready();
console.error('ready');

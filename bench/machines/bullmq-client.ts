// A producer and a worker of BullMQ in one process: bullmq-client.ts FOLDER_OF_CLIENTS REDIS_PORT
import { requireFrom } from '../clients/store-clients.ts';
import { LOOPBACK } from '../processes/addresses.ts';
import { serveMeasurements } from '../processes/serve-loads.ts';
import { type MessageLoad, type MessageQueue, measureMessages } from './message-loads.ts';

const [folder = '', port] = process.argv.slice(2);
const { Queue, Worker } = requireFrom(folder)('bullmq');
const connection = { host: LOOPBACK, port: Number(port) };
// An outbox keeps no finished messages either.
const jobs = new Queue('bench', { connection, defaultJobOptions: { removeOnComplete: true } });
// It connects again by itself until Redis has started.
jobs.on('error', () => undefined);

const queue: MessageQueue = {
  add: (n) => jobs.add('mail', { n }),
  addMany: (length) =>
    jobs.addBulk(Array.from({ length }, (_, n) => ({ name: 'mail', data: { n } }))),
  consume(handler, concurrency) {
    const work = async (job: { data: { n: number } }) => void handler(job.data.n);
    const worker = new Worker('bench', work, { connection, concurrency });
    return () => worker.close();
  },
};
const ready = jobs.waitUntilReady().then(() => ({}));
await serveMeasurements(ready, (load: MessageLoad) => measureMessages(queue, load));

// A member or a worker with the example's queue, configured by variables. A worker consumes jobs,
// and journals each finished piece of work and each acknowledgement that was accepted.
import { appendFileSync } from 'node:fs';
import { setTimeout as work } from 'node:timers/promises';
import { openCluster } from 'coxswain/cluster';
import { consume, Queue } from '../../../examples/20-job-queue/queue.ts';

const cluster = await openCluster({ machines: { queue: Queue } });
const { queue } = cluster.machines;
const journal = (line: string) => appendFileSync(process.env['JOURNAL'], `${line}\n`);

const end = async (job) => {
  const isAccepted = await queue.end(job);
  if (isAccepted && job.error === undefined) journal(`acknowledged ${job.id}`);
  return isAccepted;
};
const handle = async ({ id, task, tries }) => {
  await work(10);
  if (task === 'broken' || (task === 'flaky' && tries === 1)) throw new Error(task);
  journal(`worked ${id}`);
};
const keepConsuming = async () => {
  for (;;) await consume({ ...queue, end }, 1000, handle).catch(console.error);
};
if (process.env['COXSWAIN_URLS']) {
  for (let count = 0; count < 4; count++) void keepConsuming();
}

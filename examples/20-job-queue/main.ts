// A job queue on a state machine with timers and a live query: npm run example -- job-queue
import { openCluster } from 'coxswain/cluster';
import { consume, Queue } from './queue.ts';

// In production, leave `data` out, and set COXSWAIN_DATA on members and COXSWAIN_URLS on workers.
const cluster = await openCluster({ data: ':memory:', machines: { queue: Queue } });
const { queue } = cluster.machines;

const consumers = ['a', 'b'].map((name) =>
  consume(queue, 1000, async ({ task, tries }) => {
    console.log(`${name} works on '${task}', try ${tries}`);
    if (task === 'broken' || (task === 'flaky' && tries === 1)) throw new Error(`it is ${task}`);
  }),
);

await queue.add({ task: 'later', delayMs: 500 });
for (const task of ['quick', 'flaky', 'broken']) await queue.add({ task });

for await (const { added, done, dead } of queue.progress.watch()) {
  if (done + dead.length < added) continue;
  console.log(`${done} done; dead: ${dead.map(({ task, error }) => `'${task}' (${error})`)}`);
  break;
}
// Closing ends the watches, and waits until the consumers have finished their jobs.
await cluster.close(() => Promise.all(consumers));

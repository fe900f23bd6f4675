// A job queue with delays, visibility timeouts, retries and dead letters. Nothing polls.
import { type CallsOf, type CommandContext, defineMachine } from 'coxswain';

export type Job = { id: number; task: string; tries: number; receipt?: number; error?: string };
type Work = (job: Job) => Promise<unknown>;
const jobs = () => new Map<number, Job>();
const state = () => ({ last: 0, arrivals: 0, done: 0, ready: jobs(), taken: jobs(), dead: jobs() });
type State = ReturnType<typeof state>;

/** Ends a try, as a failure if it has an `error`. Returns false if that try had ended before. */
function end(queue: State, { id, receipt, error }: Job, context: CommandContext) {
  const job = queue.taken.get(id);
  if (job === undefined || job.receipt !== receipt) return false;
  context.cancel(receipt);
  if (error === undefined) queue.done++;
  else if (job.tries === 3) queue.dead.set(id, { ...job, error });
  else context.after(100 * 2 ** job.tries, 'arrive', job);
  return queue.taken.delete(id);
}

export const Queue = defineMachine({
  state,
  commands: {
    add(queue, { task, delayMs = 0 }: { task: string; delayMs?: number }, context) {
      context.after(delayMs, 'arrive', { id: queue.last + 1, task, tries: 0 });
      return ++queue.last;
    },
    take({ ready, taken }, timeoutMs: number, context) {
      const [job] = ready.values();
      if (job === undefined) return undefined;
      job.receipt = context.after(timeoutMs, 'expire', job.id);
      job.tries++;
      ready.delete(job.id);
      return taken.set(job.id, job).get(job.id);
    },
    end,
  },
  timers: {
    arrive: (queue, job: Job) => queue.ready.set(job.id, job) && queue.arrivals++,
    expire: (queue, id: number, context) =>
      end(queue, { ...(queue.taken.get(id) as Job), error: 'timed out' }, context),
  },
  queries: {
    arrivals: (queue) => queue.arrivals,
    progress: ({ last, done, dead }) => ({ added: last, done, dead: [...dead.values()] }),
  },
});

/** Works until the cluster closes. Rejects if a call fails, as in a long outage: call it again. */
export async function consume(queue: CallsOf<typeof Queue>, timeoutMs: number, work: Work) {
  // The number of arrivals only grows, so no job arrives without a change.
  for await (const _ of queue.arrivals.watch()) {
    for (let job = await queue.take(timeoutMs); job; job = await queue.take(timeoutMs)) {
      const [result] = await Promise.allSettled([work(job)]);
      await queue.end(result.status === 'rejected' ? { ...job, error: `${result.reason}` } : job);
    }
  }
}

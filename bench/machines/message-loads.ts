// The loads on a queue of messages, which coxswain's outbox and BullMQ both take.
import { setTimeout as sleep } from 'node:timers/promises';
import type { ProcessLoad, ProcessResult } from '../processes/messages.ts';
import { measureLoad } from '../processes/serve-loads.ts';
import { median } from '../report/statistics.ts';

export interface MessageLoad extends ProcessLoad {
  readonly step: 'drain' | 'flow' | 'idle';
  readonly count: number;
}

export interface MessageQueue {
  /** Both resolve when the messages are durable. A message is `{ n }`. */
  add(n: number): Promise<unknown>;
  addMany(count: number): Promise<unknown>;
  /** Returns a function that stops the consumer, and resolves when its results are durable. */
  consume(handler: (n: number) => void, concurrency: number): () => Promise<unknown>;
}

export const NOTHING: ProcessResult = { perSecond: 0, p50Ms: 0, p99Ms: 0, maxMs: 0, answered: 0 };
const [ADDED_AT_ONCE, IDLE_MS] = [1000, 20];

export function measureMessages(queue: MessageQueue, load: MessageLoad): Promise<ProcessResult> {
  return load.step === 'drain' ? drain(queue, load) : send(queue, load);
}

async function drain(queue: MessageQueue, { clients, count }: MessageLoad): Promise<ProcessResult> {
  for (let left = count; left > 0; left -= ADDED_AT_ONCE) {
    await queue.addMany(Math.min(left, ADDED_AT_ONCE));
  }
  const startMs = performance.now();
  let left = count;
  await new Promise((resolve) => {
    const stop = queue.consume(() => --left === 0 && setImmediate(() => resolve(stop())), clients);
  });
  return { ...NOTHING, perSecond: (1000 * count) / (performance.now() - startMs) };
}

/** With `idle`, `p50Ms` is the time to the confirmation, and `maxMs` from there to the handler. */
async function send(queue: MessageQueue, load: MessageLoad): Promise<ProcessResult> {
  const waiting = new Map<number, (atMs: number) => void>();
  const stop = queue.consume((n) => waiting.get(n)?.(performance.now()), load.clients);
  let last = 0;
  const sendOne = async () => {
    const [n, startMs] = [++last, performance.now()];
    const handled = new Promise<number>((resolve) => waiting.set(n, resolve));
    await queue.add(n);
    const confirmedMs = performance.now();
    const handledMs = await handled;
    waiting.delete(n);
    return { confirming: confirmedMs - startMs, handing: handledMs - confirmedMs };
  };
  const times = [];
  for (let left = load.step === 'idle' ? load.count : 0; left > 0; left--) {
    await sleep(IDLE_MS);
    times.push(await sendOne());
  }
  const result =
    load.step === 'flow'
      ? await measureLoad(sendOne, load)
      : {
          ...NOTHING,
          p50Ms: median(times.map(({ confirming }) => confirming)),
          maxMs: median(times.map(({ handing }) => handing)),
        };
  await stop();
  return result;
}

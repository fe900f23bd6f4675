// Takes loads from the bench, and ends the process when the bench ends.
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { ClosedLoop } from '../rows/closed-loop.ts';
import type { Act } from '../rows/services.ts';
import type { ProcessLoad, ProcessMessage, ProcessResult, Readiness } from './messages.ts';

export interface LoadTaker {
  readonly act: Act;
  /** The port to which others can send commands. */
  readonly port?: number;
}

export function serveLoads(opening: Promise<LoadTaker>): Promise<void> {
  return serveMeasurements(
    opening.then(({ act: _, ...where }) => where),
    async (load) => measureLoad((await opening).act, load),
  );
}

/** Like `serveLoads`, for a process whose loads say what to do. */
export async function serveMeasurements<Load extends ProcessLoad>(
  opening: Promise<Readiness>,
  measure: (load: Load) => Promise<ProcessResult>,
): Promise<void> {
  const lines = createInterface({ input: process.stdin });
  lines.once('close', () => process.exit());
  say({ type: 'ready', ...(await opening) });
  for await (const line of lines) {
    say({ type: 'measured', result: await measure(JSON.parse(line)) });
  }
}

export async function measureLoad(act: Act, load: ProcessLoad): Promise<ProcessResult> {
  const loop = new ClosedLoop(act, load.clients);
  const running = loop.run();
  await Promise.race([sleep(load.settleMs), running]);
  const startMs = loop.startWindow();
  await Promise.race([sleep(load.windowMs), running]);
  const { done, endMs } = loop.endWindow();
  await running;
  const { latencies } = loop;
  return {
    perSecond: (done / (endMs - startMs)) * 1000,
    p50Ms: latencies.at(0.5),
    p99Ms: latencies.at(0.99),
    maxMs: latencies.at(1),
    answered: loop.begun,
  };
}

function say(message: ProcessMessage): void {
  console.log(JSON.stringify(message));
}

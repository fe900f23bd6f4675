// One process of a service: a member of the cluster that does jobs when it is told to.
// To run a job on a cron schedule instead, call `cluster.every`, as the flag service does.
import { setTimeout } from 'node:timers/promises';
import { CoxswainError } from 'coxswain';
import { openCluster } from 'coxswain/cluster';
import type { HeldLock } from 'coxswain/services';

/** What the main process asks for. */
export type Order =
  | { readonly type: 'invoices'; readonly night: string; readonly blockMs: number }
  | { readonly type: 'report' };

/** What this process tells. */
export type News =
  | { readonly type: 'ready' | 'works' }
  | { readonly type: 'done'; readonly ran: boolean }
  | { readonly type: 'holds'; readonly token: number }
  | { readonly type: 'wrote'; readonly remainingMs: number; readonly refused?: string };

const id = process.env['COXSWAIN_ID'] ?? '';
// The example blocks and pauses processes on purpose, so it hides the warnings about that.
const cluster = await openCluster({ logger: { ...console, debug() {}, info() {}, warn() {} } });

const tell = (news: News) => void process.send?.(news);

async function writeInvoices({ blockMs, night }: Order & { type: 'invoices' }): Promise<void> {
  const { ran } = await cluster.locks.once(`invoices ${night}`, async () => {
    tell({ type: 'works' });
    // A long calculation: meanwhile this process answers nobody and renews nothing.
    for (const endMs = performance.now() + blockMs; performance.now() < endMs;);
    return [
      { namespace: 'invoices', key: night, content: Buffer.from(JSON.stringify({ by: id })) },
    ];
  });
  tell({ type: 'done', ran });
}

async function writeReport(): Promise<void> {
  await using held = await cluster.locks.acquire('report', { about: id });
  tell({ type: 'holds', token: held.token });
  await setTimeout(500);
  // A careful process looks at held.remainingMs() first. This one relies on the condition.
  const refused = await write(held);
  tell({ type: 'wrote', remainingMs: held.remainingMs(), ...(refused && { refused }) });
}

/** Returns the code of the error if the write was refused. */
async function write({ condition }: HeldLock): Promise<string | undefined> {
  try {
    await cluster.keys('reports').set('today', { by: id }, { condition, timeoutMs: 60_000 });
    return undefined;
  } catch (error) {
    if (error instanceof CoxswainError) return error.code;
    throw error;
  }
}

process.on('message', (order: Order) => {
  void (order.type === 'report' ? writeReport() : writeInvoices(order));
});
process.once('disconnect', () => process.exit(1));
process.once('SIGTERM', () => void cluster.close().then(() => process.exit(0)));
await cluster.ready();
tell({ type: 'ready' });

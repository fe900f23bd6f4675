// One process of a service: a member of the cluster that does jobs when it is told to.
import { setTimeout } from 'node:timers/promises';
import { CoxswainError, RaftNode } from 'coxswain';
import { FileStorage } from 'coxswain/file';
import { KvMachine, proposeWrites } from 'coxswain/kv';
import { type HeldLock, Locks } from 'coxswain/services';
import { TcpTransport } from 'coxswain/tcp';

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

const { DATA = '', MEMBER_ID: id = '', MEMBERS = '', SECRET: secret = '' } = process.env;
const members = MEMBERS.split(',').map((text) => {
  const [id = '', address = ''] = text.split('=');
  return { id, address };
});

const machine = await KvMachine.create();
const node = await RaftNode.open({
  cluster: 'nightly',
  id,
  bootstrap: members,
  address: members.find((member) => member.id === id)?.address ?? '',
  stateMachine: machine,
  storage: await FileStorage.open(DATA),
  transport: new TcpTransport({ secret }),
});
const locks = new Locks({ proposer: node, grants: machine });
/** These outlive a process that has stopped by two seconds only. */
const shortLocks = new Locks({ proposer: node, grants: machine, ttlMs: 2000 });

const tell = (news: News) => void process.send?.(news);

async function writeInvoices({ blockMs, night }: Order & { type: 'invoices' }): Promise<void> {
  const { ran } = await locks.once(`invoices ${night}`, async () => {
    tell({ type: 'works' });
    // A long calculation: meanwhile this process answers nobody and renews nothing.
    for (const endMs = performance.now() + blockMs; performance.now() < endMs; );
    return [{ namespace: 'invoices', key: night, content: Buffer.from(`written by ${id}`) }];
  });
  tell({ type: 'done', ran });
}

async function writeReport(): Promise<void> {
  await using held = await shortLocks.acquire('report', { about: id });
  tell({ type: 'holds', token: held.token });
  await setTimeout(500);
  // A careful process looks at held.remainingMs() first. This one relies on the condition.
  const refused = await write(held);
  tell({ type: 'wrote', remainingMs: held.remainingMs(), ...(refused && { refused }) });
}

/**
 * Returns the code of the error if the write was refused. Without an answer it writes again, which
 * does no harm: the condition holds only while nobody else has had the lock.
 */
async function write({ condition }: HeldLock): Promise<string | undefined> {
  const writes = [{ namespace: 'reports', key: 'today', content: Buffer.from(`written by ${id}`) }];
  for (;;) {
    try {
      await proposeWrites(node, { writes, conditions: [condition] });
      return undefined;
    } catch (error) {
      if (!(error instanceof CoxswainError)) throw error;
      if (!error.retryable) return error.code;
    }
  }
}

process.on('message', (order: Order) => {
  void (order.type === 'report' ? writeReport() : writeInvoices(order));
});
process.once('disconnect', () => process.exit(1));
process.once('SIGTERM', () => void node.close().then(() => process.exit(0)));
await node.read({ type: 'lock', lock: 'report' });
tell({ type: 'ready' });

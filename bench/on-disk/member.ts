// One member with the SQLite ledger of example 22, over TCP. It carries out the orders of its
// parent one at a time, and answers each with its report.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout } from 'node:timers/promises';
import { type Member, RaftNode } from 'coxswain';
import { FileStorage } from 'coxswain/file';
import { TcpTransport } from 'coxswain/tcp';
import { Ledger } from '../../examples/22-sqlite-ledger/ledger.ts';
import { connect } from '../../examples/22-sqlite-ledger/sqlite.ts';

export interface LedgerSetup {
  readonly self: Member;
  readonly folder: string;
  /** Undefined for a member that joins. */
  readonly bootstrap: readonly Member[] | undefined;
}

export type LedgerOrder =
  | { readonly type: 'report' | 'rest' | 'read' }
  | { readonly type: 'load'; readonly callers: number; readonly memoBytes: number }
  | { readonly type: 'add'; readonly member: Member }
  | { readonly type: 'remove'; readonly id: string };

export interface LedgerReport {
  readonly isLeader: boolean;
  readonly term: number;
  /** Processor time since the process began. */
  readonly cpuMs: number;
  readonly peakBytes: number;
  /** The longest delay of the event loop since the start was over. */
  readonly pauseMs: number;
  /** Transfers of 1 that this process has had confirmed, and those that have failed. */
  readonly confirmed: number;
  readonly failed: number;
  /** After the order `read`: the balance of the account that receives the transfers. */
  readonly balance: number | undefined;
}

const WAIT = { timeoutMs: 3_600_000 };
const { bootstrap, folder, self } = JSON.parse(process.argv[2] ?? '') as LedgerSetup;
const node = await RaftNode.open({
  cluster: 'ledger',
  ...self,
  ...(bootstrap === undefined ? { join: true } : { bootstrap }),
  storage: await FileStorage.open(join(folder, 'raft')),
  stateMachine: new Ledger(connect, join(folder, 'ledger.db')),
  transport: new TcpTransport({ insecure: true }),
});
node.on('fault', (error) => {
  console.error(error);
  process.exit(1);
});
// A local read waits until the log that was stored before has been replayed.
await node.read({ balanceOf: 'shop' }, { consistency: 'local', ...WAIT });
const delays = monitorEventLoopDelay({ resolution: 20 });
delays.enable();

const counts = { confirmed: 0, failed: 0 };
let balance: number | undefined;
let isLoading = false;
let calling: Promise<unknown> = Promise.resolve();

async function call(memo: string): Promise<void> {
  while (isLoading) {
    try {
      await node.propose({ type: 'transfer', from: 'bank', to: 'shop', amount: 1, memo }, WAIT);
      counts.confirmed++;
    } catch {
      counts.failed++;
      await setTimeout(10);
    }
  }
}

async function carryOut(order: LedgerOrder): Promise<void> {
  if (order.type === 'add') await node.changeMembers({ add: [order.member] }, WAIT);
  if (order.type === 'remove') await node.removeMember(order.id, WAIT);
  if (order.type === 'read') balance = Number(await node.read({ balanceOf: 'shop' }, WAIT));
  if (order.type === 'rest') {
    isLoading = false;
    await calling;
  }
  if (order.type !== 'load') return;
  await node.propose({ type: 'open', account: 'bank', amount: 999_999_999 }, WAIT);
  await node.propose({ type: 'open', account: 'shop', amount: 0 }, WAIT);
  isLoading = true;
  const memo = 'm'.repeat(order.memoBytes);
  calling = Promise.all(Array.from({ length: order.callers }, () => call(memo)));
}

/** On Linux, `maxRSS` includes the parent's memory at the time of the fork. */
function peakBytes(): number {
  const status = process.platform === 'linux' ? readFileSync('/proc/self/status', 'utf8') : '';
  return 1024 * Number(/VmHWM:\s*(\d+)/.exec(status)?.[1] ?? process.resourceUsage().maxRSS);
}

function report(): void {
  const { system, user } = process.cpuUsage();
  const { role, term } = node.status();
  const used = { cpuMs: (system + user) / 1000, peakBytes: peakBytes(), pauseMs: delays.max / 1e6 };
  const all: LedgerReport = { isLeader: role === 'leader', term, ...used, ...counts, balance };
  process.send?.(all);
}

process.once('disconnect', () => process.exit());
process.on('message', (order) => void carryOut(order as LedgerOrder).then(report));
report();

// Three members that keep a ledger in SQLite files: npm run example -- sqlite-ledger
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MemoryNetwork, RaftNode } from 'coxswain';
import { FileStorage } from 'coxswain/file';
import { remove } from './files.ts';
import { Ledger } from './ledger.ts';
import { connect } from './sqlite.ts';

const members = ['a', 'b', 'c'].map((id) => ({ id, address: id }));
const network = new MemoryNetwork();

async function openMember(root: string, id: string) {
  return RaftNode.open({
    cluster: 'ledger',
    id,
    address: id,
    bootstrap: members,
    storage: await FileStorage.open(join(root, id)),
    stateMachine: new Ledger(connect, join(root, `${id}.db`)),
    transport: network.transport(id), // in production: a TcpTransport
  });
}

async function run(root: string): Promise<void> {
  const start = (id: string) => openMember(root, id);
  const [a, b, c] = await Promise.all([start('a'), start('b'), start('c')]);
  await a.propose({ type: 'open', account: 'ann', amount: 1000 });
  await a.propose({ type: 'open', account: 'bob', amount: 0 });
  const pay = { type: 'transfer', from: 'ann', to: 'bob', amount: 1, memo: 'rent' } as const;
  const receipts = await Promise.all(Array.from({ length: 1001 }, () => a.propose(pay)));
  console.log(
    `of 1001 transfers, ${receipts.filter(({ result }) => result === 'done').length} are done`,
  );

  await c.read({ balanceOf: 'bob' });
  await c.takeSnapshot();
  console.log(`the snapshot of c has ${c.status().snapshot?.bytes} bytes: its rows stay in SQLite`);

  await c.close({ transfer: true });
  await remove(join(root, 'c.db'));
  const again = await start('c');
  await new Promise((resolve) => again.once('divergence', resolve));
  console.log(`c has fetched its lost database: bob has ${await again.read({ balanceOf: 'bob' })}`);
  await Promise.all([a, b, again].map((node) => node.close()));
}

const folder = await mkdtemp(join(tmpdir(), 'coxswain-ledger-'));
await run(folder).finally(() => rm(folder, { recursive: true, force: true }));

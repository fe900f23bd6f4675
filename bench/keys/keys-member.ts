// A member with a KvMachine and default options. It takes loads, whether it leads or follows:
// keys-member.ts FOLDER ADDRESS ALL ADDRESSES
import { setTimeout as sleep } from 'node:timers/promises';
import { RaftNode } from 'coxswain';
import { FileStorage } from 'coxswain/file';
import { KvClient, KvMachine } from 'coxswain/kv';
import { TcpTransport } from 'coxswain/tcp';
import type { ProcessResult } from '../processes/messages.ts';
import { serveMeasurements } from '../processes/serve-loads.ts';
import { KeyCaller } from './key-caller.ts';
import { type KeysLoad, NAMESPACE } from './workload.ts';

const POLL_MS = 50;

const [folder = '', address = '', ...addresses] = process.argv.slice(2);
const machine = await KvMachine.create();
const node = await RaftNode.open({
  cluster: 'bench',
  id: address,
  address,
  bootstrap: addresses.map((each) => ({ id: each, address: each })),
  stateMachine: machine,
  storage: await FileStorage.open(folder),
  transport: new TcpTransport({ insecure: true }),
});
const client = new KvClient<object>({ proposer: node, machine, namespace: NAMESPACE });
const caller = new KeyCaller(node, client);
let snapshots = 0;
node.on('snapshot', () => snapshots++);

/** The first member campaigns at once, so that the bench need not wait for an election timeout. */
async function settle(): Promise<{ readonly isLeader: boolean }> {
  while (node.status().machineVersion < machine.version) {
    if (address === addresses[0] && node.status().leader === undefined) node.campaign();
    await sleep(POLL_MS);
  }
  return { isLeader: node.status().role === 'leader' };
}

async function measure(load: KeysLoad): Promise<ProcessResult> {
  const before = { snapshots, term: node.status().term };
  const result = await caller.measure(load);
  if (node.status().term !== before.term) throw new Error('the leader has changed');
  return { ...result, snapshots: snapshots - before.snapshots };
}

await serveMeasurements(settle(), measure);

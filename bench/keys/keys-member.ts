// A member with a KvMachine and default options. It takes loads, whether it leads or follows:
// keys-member.ts FOLDER ADDRESS ALL ADDRESSES
import { setTimeout as sleep } from 'node:timers/promises';
import { RaftNode } from 'coxswain';
import { FileStorage } from 'coxswain/file';
import { jsonValues, KvClient, KvMachine, proposeWrites } from 'coxswain/kv';
import { TcpTransport } from 'coxswain/tcp';
import type { ProcessResult } from '../processes/messages.ts';
import { measureLoad, serveMeasurements } from '../processes/serve-loads.ts';
import type { Act } from '../rows/services.ts';
import { type KeysLoad, keyName, keyNumber, keyValue, NAMESPACE } from './workload.ts';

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
  transport: new TcpTransport(),
});
const client = new KvClient<object>({ proposer: node, machine, namespace: NAMESPACE });
/** For each key, the revision of this process's last write. */
let revisions = new Float64Array(0);
let calls = 0;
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
  if (revisions.length < load.keys) revisions = new Float64Array(load.keys);
  const before = { snapshots, term: node.status().term };
  const result = await (load.operation === 'fill' ? fill(load) : measureLoad(actOf(load), load));
  if (node.status().term !== before.term) throw new Error('the leader has changed');
  return { ...result, snapshots: snapshots - before.snapshots };
}

function actOf({ keys, operation, valueBytes }: KeysLoad): Act {
  if (operation === 'get') {
    return async () => {
      const key = keyName(keyNumber(calls++, keys));
      if ((await client.get(key)) === undefined) throw new Error(`${key} is missing`);
    };
  }
  return async () => {
    const n = keyNumber(calls++, keys);
    const options = operation === 'set' ? undefined : { ifRevision: revisions[n] };
    revisions[n] = (await client.set(keyName(n), keyValue(n, valueBytes), options)).revision;
  };
}

async function fill({ clients, fillWrites, keys, valueBytes }: KeysLoad): Promise<ProcessResult> {
  const codec = jsonValues<object>();
  let next = 0;
  const writeSome = async () => {
    while (next < keys) {
      const length = Math.min(fillWrites, keys - next);
      const numbers = Array.from({ length }, () => keyNumber(next++, keys));
      const writes = numbers.map((n) => ({
        namespace: NAMESPACE,
        key: keyName(n),
        content: codec.encode(keyValue(n, valueBytes)),
        contentType: 'application/json',
      }));
      const { revision } = await proposeWrites(node, { writes });
      for (const [at, n] of numbers.entries()) revisions[n] = revision - length + 1 + at;
    }
  };
  await Promise.all(Array.from({ length: clients }, writeSome));
  return { perSecond: 0, p50Ms: 0, p99Ms: 0, maxMs: 0, answered: keys };
}

await serveMeasurements(settle(), measure);

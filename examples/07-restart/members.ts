// The process that is killed. It runs three members, each with a folder of its own. It writes one
// number after the other, and reports each confirmed number to its parent, or lists what is stored.
import { join } from 'node:path';
import { CoxswainError, MemoryNetwork, RaftNode } from 'coxswain';
import { FileStorage } from 'coxswain/file';
import { Journal } from './journal.ts';

/** What it says to the parent. */
export type Said =
  | { readonly type: 'ready'; readonly startMs: number; readonly entries: number }
  | { readonly type: 'confirmed'; readonly number: number }
  | { readonly type: 'has'; readonly journals: readonly (readonly number[])[] };

type Node = RaftNode<number, number, void, readonly number[]>;

const CLIENTS = 16;
const members = ['a', 'b', 'c'].map((id) => ({ id, address: id }));
const [root = '', task = '', first = '0'] = process.argv.slice(2);

function say(said: Said): void {
  process.send?.(said);
}

async function openAll(): Promise<Node[]> {
  const network = new MemoryNetwork();
  const opening = members.map(async ({ address, id }) =>
    RaftNode.open({
      cluster: 'journal',
      id,
      address,
      bootstrap: members,
      stateMachine: new Journal(),
      storage: await FileStorage.open(join(root, id)),
      transport: network.transport(id),
      heartbeatMs: 25,
      electionTimeoutMs: [150, 300],
      snapshot: { everyEntries: 500 },
    }),
  );
  return Promise.all(opening);
}

async function write(nodes: readonly Node[]): Promise<never> {
  let next = Number(first);
  const client = async (node: Node): Promise<never> => {
    for (;;) {
      const number = next++;
      try {
        await node.propose(number);
        say({ type: 'confirmed', number });
      } catch (error) {
        if (!(error instanceof CoxswainError && error.retryable)) throw error;
      }
    }
  };
  return Promise.race(Array.from({ length: CLIENTS }, (_, at) => client(nodes[at % 3] as Node)));
}

const startedMs = performance.now();
const nodes = await openAll();
await nodes[0]?.waitFor('leader');
const startMs = performance.now() - startedMs;
say({ type: 'ready', startMs, entries: nodes[0]?.status().last ?? 0 });
if (task === 'write') await write(nodes);
say({ type: 'has', journals: await Promise.all(nodes.map((node) => node.read())) });
for (const node of nodes) await node.close();

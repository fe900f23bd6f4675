// A service of three under load: one dies, one drains, one recovers:
// npm run example -- service-of-three
import { setTimeout } from 'node:timers/promises';
import { createMemoryCluster } from 'coxswain';
import { KvMachine } from 'coxswain/kv';
import { LoadBalancer, ServiceRegistry } from 'coxswain/services';
import { Output, wantsColour } from '../01-memory-cluster/terminal/output.ts';
import { Load } from './load.ts';
import { StockNode } from './stock-node.ts';

/** Each phase goes on until the clients had so many answers. */
const ANSWERS = 100;

const out = new Output(process.stdout, wantsColour(process.stdout, process.env));
out.title(
  'A service of three',
  'Clients ask for the stock all the time. Some use the registry and the balancer; others take\n' +
    'the three addresses in turn.',
);

// Members a, b and c are in the processes of the service, and d is in that of the clients.
const spare = await Promise.all(Array.from({ length: 5 }, () => KvMachine.create()));
const machines = new Map<string, KvMachine>();
await using cluster = await createMemoryCluster({
  size: 4,
  stateMachine: (id) => {
    const machine = spare.pop() as KvMachine;
    machines.set(id, machine);
    return machine;
  },
});
await cluster.leader();
const memberOf = (id: string) => ({
  proposer: cluster.node(id),
  machine: machines.get(id) as KvMachine,
});

const [a, b, c] = await Promise.all([
  StockNode.start('a', memberOf('a')),
  StockNode.start('b', memberOf('b')),
  StockNode.start('c', memberOf('c')),
]);

await using registry = new ServiceRegistry(memberOf('d'));
const view = registry.view('stock');
await view.ready();
const balancer = new LoadBalancer({ nodes: view });

async function ask(address: string, signal?: AbortSignal): Promise<string> {
  const response = await fetch(address, signal === undefined ? {} : { signal });
  return response.text();
}

// To ask twice does no harm, so a call that was cut off is made again on another node.
const retry = { retryIf: () => true };
const balanced = new Load(() => {
  return balancer.run(({ address }, signal) => ask(address, signal), { timeoutMs: 1000, retry });
});
const addresses = [a, b, c].map(({ address }) => address);
let turn = 0;
const naive = new Load(() => ask(addresses[turn++ % 3] as string));

const rows: string[][] = [];
const failed = { balanced: 0, naive: 0 };
let calls = 0;

/** Waits until the view has these nodes, lets them answer some calls, and counts. */
async function phase(what: string, nodes: string): Promise<void> {
  const isOver = () => view.nodes.map(({ id }) => id).join('') === nodes;
  while (!isOver()) await setTimeout(10);
  const wanted = balanced.answers + ANSWERS;
  while (balanced.answers < wanted) await setTimeout(10);
  const [ours, theirs] = [balanced.take(), naive.take()];
  const answered = ['a', 'b', 'c'].map((id) => ours.answered[id] ?? 0);
  calls += answered.reduce((sum, count) => sum + count, ours.failed);
  failed.balanced += ours.failed;
  failed.naive += theirs.failed;
  rows.push([what, ...answered.map(String), String(ours.failed), String(theirs.failed)]);
}

await phase('all work', 'abc');
a.die();
await cluster.stop('a');
await phase('a dies', 'bc');
await b.stop();
await phase('b drains and leaves', 'c');
await cluster.start('a');
const again = await StockNode.start('a', memberOf('a'), Number(new URL(a.address).port));
await phase('a is back', 'ac');
await Promise.all([balanced.end(), naive.end()]);

out.section('What the clients have seen', 'Answers by node, and calls that failed.');
const header = ['', 'a', 'b', 'c', 'failed', 'failed in turn'];
out.table(header, rows, [1, 2, 3, 4, 5]);
if (failed.balanced > 0) throw new Error(`${failed.balanced} of ${calls} calls have failed`);
out.proved(`none of ${calls} calls has failed; without the balancer ${failed.naive} have`);
await Promise.all([again.stop(), c.stop()]);

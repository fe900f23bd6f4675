// A replicated configuration store in one process. Its leader is stopped under load, and no
// acknowledged write is lost: npm run example -- --help
import { createMemoryCluster } from 'coxswain';
import { Client, inParallel } from './client.ts';
import { type ConfigCommand, ConfigMachine } from './config-machine.ts';
import { start } from './terminal/start.ts';

const AT_ONCE = 256;
// `entries` are keys and values from JSON files. `report` only measures and prints.
const { entries, options, report } = await start();

// 1. Create the nodes, each with its own copy of the state machine. They elect a leader.
report.beginElection();
await using cluster = await createMemoryCluster({
  size: options.members,
  seed: options.seed,
  stateMachine: () => new ConfigMachine(),
});
for (const node of cluster.nodes) report.watch(node);
await cluster.leader();

// 2. Write every key, and stop the leader halfway. The client retries at another member.
report.beginWriting(entries.length, AT_ONCE);
const client = new Client(cluster);
let acknowledged = 0;
let stopped = '';
await inParallel(entries, AT_ONCE, async ([key, value]) => {
  const startedMs = performance.now();
  const { result } = await client.ask((node) => node.propose({ type: 'set', key, value }));
  report.acknowledged(result, startedMs);
  if (++acknowledged !== Math.ceil(entries.length / 2)) return;

  stopped = (await cluster.leader()).status().id;
  report.leaderStopped(stopped);
  await cluster.stop(stopped);
  await cluster.leader();
  report.leaderElected();
});
report.allWritten(client.retriedErrors);

// 3. Read every key back. A read is linearizable, whichever member answers.
report.beginReading();
await inParallel(entries, AT_ONCE, async ([key, value]) => {
  const found = await client.ask((node) => node.read({ type: 'get', key }));
  if (found !== value)
    throw new Error(`${key} was acknowledged as ${value}, and ${found} was read`);
});
report.allRead(entries.length);

// 4. Start the old leader again. It gets the entries that it has missed.
report.beginReturn(stopped);
const { commit } = (await cluster.leader()).status();
const returned = await cluster.start(stopped);
report.watch(returned);
await returned.waitFor({ applied: commit });
report.caughtUp(stopped, commit);

// 5. A proposal returns what the state machine's `apply` has returned, which may be a rejection.
report.beginResults();
const [lastKey = ''] = entries.at(-1) ?? [];
const changes: [command: ConfigCommand, succeeds: boolean][] = [
  [{ type: 'set', key: 'example/region', value: 'eu-west' }, true],
  [{ type: 'update', key: 'example/region', value: 'eu-north' }, true],
  [{ type: 'update', key: 'example/no-such-key', value: 1 }, false],
  [{ type: 'update', key: lastKey, value: 'changed' }, true],
  [{ type: 'delete', key: lastKey }, true],
  [{ type: 'delete', key: lastKey }, false],
];
let lastIndex = 0;
for (const [command, succeeds] of changes) {
  await client.ask(async (node, isRetry) => {
    const { index, result } = await node.propose(command);
    // A retried delete finds no key if its first attempt was applied.
    if (result.ok !== succeeds && !isRetry) {
      throw new Error(`${command.type} ${command.key} gave: ${JSON.stringify(result)}`);
    }
    report.changed(node, command, result, isRetry);
    lastIndex = index;
  });
}
report.allChanged();

// 6. Compare the state machines, once every member has applied the last change.
report.beginComparison();
await Promise.all(cluster.nodes.map((node) => node.waitFor({ applied: lastIndex })));
const digests = await Promise.all(cluster.ids.map((id) => cluster.machine(id).digest?.()));
if (digests.some((digest) => digest === undefined || digest !== digests[0])) {
  throw new Error(`the machines differ: ${digests.join(', ')}`);
}
report.allEqual(cluster, digests);

// A configuration centre with history, on three members: npm run example -- config-centre
// To keep it running for curl: npm run example -- config-centre --stay
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createMemoryCluster } from 'coxswain';
import { createHandler } from 'coxswain/http';
import { KvClient, KvMachine } from 'coxswain/kv';
import { Output, wantsColour } from '../01-memory-cluster/output.ts';

interface Limits {
  readonly perMinute: number;
}

const out = new Output(process.stdout, wantsColour(process.stdout, process.env));
const machines = await Promise.all([1, 2, 3].map(() => KvMachine.create()));
const left = [...machines];
await using cluster = await createMemoryCluster({
  size: 3,
  stateMachine: () => left.shift() as KvMachine,
});
const leader = await cluster.leader();

out.title('A configuration centre', 'Two people change the limits of one service.');
const namespace = 'payments';
const anna = new KvClient<Limits>({ proposer: leader, namespace, by: 'anna' });
const ben = new KvClient<Limits>({ proposer: leader, namespace, by: 'ben' });
const follower = cluster.nodes.findIndex((node) => node !== leader);
const service = new KvClient<Limits>({
  proposer: cluster.nodes[follower] as typeof leader,
  machine: machines[follower] as KvMachine,
  namespace,
});

out.section('Watch', 'The service watches its namespace on another member.');
const changes = service.watch({ prefix: '' });
const next = async () => {
  const { value } = await changes.next();
  for (const { content, createdBy, key, version } of value?.versions ?? []) {
    out.say(`${key} is ${JSON.stringify(content)}, version ${version}, by ${createdBy}`);
  }
};
const first = next();
const { revision } = await anna.set('limits', { perMinute: 100 }, { reason: 'launch' });
await first;

out.section('Compare and set', 'Both have read version 1, and both change it.');
await ben.set('limits', { perMinute: 5 }, { ifRevision: revision });
await next();
const late = anna.set('limits', { perMinute: 200 }, { ifRevision: revision });
const refused = await late.then(
  () => 'nothing',
  (error: Error) => error.message,
);
out.proved(`anna is told: ${refused}`);

out.section('Roll back', 'Five a minute was a mistake.');
await anna.rollback('limits', 1, { reason: 'customers cannot pay' });
await next();
for (const { content, createdBy, kind, reason = '–', version } of await anna.history('limits')) {
  out.say(`${version}  ${kind.padEnd(8)}  ${createdBy}  ${JSON.stringify(content)}  ${reason}`);
}
if ((await service.get('limits'))?.content?.perMinute !== 100) throw new Error('it is not back');
out.proved('the first limits are back, and nothing is forgotten');

if (process.argv.includes('--stay')) {
  out.section('Try it', 'Ctrl-C ends it.');
  const token = randomUUID();
  for (const [at, node] of cluster.nodes.entries()) {
    const handler = createHandler({ node, machine: machines[at] as KvMachine, token });
    await once(createServer(handler).listen(8101 + at, '127.0.0.1'), 'listening');
  }
  out.say(`AUTH='authorization: Bearer ${token}'`);
  out.say('curl -H "$AUTH" localhost:8101/v1/keys/payments/limits');
  out.say('curl -H "$AUTH" -X PUT -d \'{"perMinute":50}\' localhost:8102/v1/keys/payments/limits');
  out.say('curl -H "$AUTH" localhost:8103/v1/history/payments/limits');
  out.say('curl -H "$AUTH" -N localhost:8101/v1/watch/payments');
  await once(process, 'SIGINT');
  process.exit(0);
}

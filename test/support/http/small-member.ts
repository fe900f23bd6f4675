// A member with an HTTP server, for a process with a small heap. It sends its URL to its parent.
import { createServer } from 'node:http';
import { createHandler } from '../../../src/http/index.ts';
import { createMemoryCluster } from '../../../src/index.ts';
import { KvMachine } from '../../../src/kv/index.ts';

const timing = { electionTimeoutMs: [40, 60], heartbeatMs: 10 };
const stateMachine = () => KvMachine.create({ keepVersions: 100, keepBytes: 2 ** 25 });
const cluster = await createMemoryCluster({ size: 1, stateMachine, ...timing });
const handler = createHandler({ node: await cluster.leader(), machine: cluster.machine('a') });
const server = createServer(handler).listen(0, '127.0.0.1', () => {
  process.send(`http://127.0.0.1:${server.address().port}`);
});
process.on('disconnect', () => process.exit(0));

// One member of a configuration store, as a process of its own: the program to copy. Its settings
// come from the environment; docs/guide/production.md has it run by Docker and by Kubernetes.
import { createServer } from 'node:http';
import { RaftNode } from 'coxswain';
import { FileStorage } from 'coxswain/file';
import {
  AlertManager,
  alertRules,
  nodeMetrics,
  nodeReadings,
  SystemMonitor,
} from 'coxswain/monitor';
import { TcpTransport } from 'coxswain/tcp';
import { ConfigMachine } from '../01-memory-cluster/config-machine.ts';
import { answer } from './api.ts';
import { readSettings } from './settings.ts';

const { folder, httpHost, httpPort, id, listen, members, trust } = readSettings(process.env);
const address = members.find((member) => member.id === id)?.address ?? '';

const node = await RaftNode.open({
  cluster: 'configuration',
  id,
  address,
  bootstrap: members,
  stateMachine: new ConfigMachine(),
  storage: await FileStorage.open(folder),
  transport: new TcpTransport({ ...trust, ...(listen === undefined ? {} : { listen }) }),
});
// It stops by itself when it cannot go on, with a full disk or a damaged log: whatever started this
// process has to see it.
node.on('fault', (error) => {
  console.error(error);
  process.exit(1);
});

// Each alert is told once. Send it to whoever is on call.
const alerts = new AlertManager({
  node,
  rules: alertRules(),
  sources: [nodeReadings(node)],
  notify: ({ of, resolvedAt, rule }) => {
    const state = resolvedAt === undefined ? 'alert' : 'over';
    console.error(`${id}: ${state}: ${rule.name} (${of}). ${rule.advice}`);
  },
});

const metrics = [nodeMetrics(node), new SystemMonitor({ node, folder }), alerts];
const server = createServer((request, response) => void answer(node, metrics, request, response));
server.listen(httpPort, httpHost, () => {
  console.log(`${id}: clients at ${httpPort}, members at ${address}`);
});

/** Leadership goes first, so that nobody waits for an election. */
async function stop(): Promise<void> {
  server.close();
  await alerts.close();
  await node.close({ transfer: true });
  process.exit(0);
}

process.once('SIGTERM', () => void stop());
process.once('SIGINT', () => void stop());

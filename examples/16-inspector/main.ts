// A live page over a cluster that you may break: npm run example -- inspector
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createInspector } from 'coxswain/inspector';
import {
  AlertManager,
  alertRules,
  followChecker,
  followEngine,
  followTables,
  SyncMonitor,
} from 'coxswain/monitor';
import { ConsistencyChecker } from 'coxswain/sync';
import { Output, wantsColour } from '../01-memory-cluster/terminal/output.ts';
import { Members } from './members.ts';
import { Sites } from './sites.ts';
import { Tables } from './tables.ts';
import { Writers } from './writers.ts';

const out = new Output(process.stdout, wantsColour(process.stdout, process.env));
const token = randomUUID();
await using cluster = new Members(token);
await cluster.startAll();
await using writers = new Writers(() => cluster.running);

const flags = cluster.get('a').keys('flags', { by: 'anna' });
await flags.set('new-checkout', false);
await flags.set('new-checkout', true, { reason: 'launch' });
await flags.set('banner', { text: 'Free shipping', countries: ['NO', 'SE'] });
await cluster.get('a').keys('limits', { by: 'ben' }).set('orders-per-minute', 600);

// Two sites and two databases, beside the cluster.
await using sites = await Sites.open();
await using tables = await Tables.open();
const sync = new SyncMonitor();
followEngine(sync, sites.eu.engine);
await using checker = new ConsistencyChecker({ engine: sites.eu.engine, checkIntervalMs: 3000 });
followChecker(sync, checker);
followTables(sync, 'reporting', tables.sync);
await using alerts = new AlertManager({
  // The ready-made rule waits for minutes, so that nobody is woken for a short break.
  rules: alertRules()
    .filter(({ name }) => name.startsWith('sync-'))
    .map((rule) => ({ ...rule, holdMs: 0, keepMs: 0 }))
    .map((rule) => (rule.name === 'sync-lag' ? { ...rule, threshold: 5000 } : rule)),
  sources: [sync],
  everyMs: 1000,
});

// A second inspector hears all five members, the sites and the databases, and has buttons.
await using inspector = createInspector({
  access: { token },
  // Members that are started again are new nodes.
  nodes: () => cluster.running.flatMap(({ node }) => node ?? []),
  sync,
  conflicts: sites.eu.receiver.conflicts,
  alerts,
  // Who may press these buttons may stop your cluster. A page without `actions` only shows it.
  actions: [
    { name: 'Stop', run: (id) => cluster.stop(id) },
    { name: 'Start', run: (id) => cluster.start(id) },
    { name: 'Cut off', run: async (id) => cluster.network.isolate(id) },
    { name: 'Connect', run: async (id) => cluster.network.heal(id) },
    {
      name: 'Hand over from',
      run: async (id) => {
        await cluster.get(id).node?.transferLeadership();
      },
    },
  ],
});

// Each member serves its own inspector at /inspector/, and passes other paths on.
const server = createServer((request, response) => {
  const next = () => inspector(request, response);
  const member = cluster.preferLeader();
  if (member === undefined) next();
  else member.handler(request, response, next);
});
server.listen(Number(process.env['PORT'] ?? 8016), '127.0.0.1');
await once(server, 'listening');
const address = server.address();
const port = typeof address === 'object' ? address?.port : undefined;

out.title('The inspector', 'Five members in this process, and clients that write all the time.');
out.say(`Both pages ask for the token ${token}`);
out.section("The leader's own page", `http://127.0.0.1:${port}/inspector/`);
out.say('Every member of openCluster has this page. Edit a flag under Keys, and browse the');
out.say('orders under Machines. After an election, reload the page to reach the new leader.');
out.section('All members, with buttons', `http://127.0.0.1:${port}/`);
out.say('Stop the leader, then two more members, and read what the page says.');
out.say('Sites: the line between eu and us breaks after 15 seconds. Watch the lag, the alert,');
out.say('and the conflict that both have made of one key meanwhile. A task and the');
out.say('consistency checks fail, too. Then that key differs until the conflict is decided.');
out.say('Ctrl+C ends it.');
await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
out.end(`${writers.written} commands were written.`);
await inspector.close();
server.close().closeAllConnections();

// A configuration centre with history, on three members: npm run example -- config-centre
// To keep it running for curl: npm run example -- config-centre --stay
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MemoryNetwork, presets } from 'coxswain';
import { openCluster } from 'coxswain/cluster';
import { exportKeys, importKeys } from 'coxswain/config';
import { Output, wantsColour } from '../01-memory-cluster/terminal/output.ts';

interface Limits {
  readonly perMinute: number;
}

const out = new Output(process.stdout, wantsColour(process.stdout, process.env));
const stays = process.argv.includes('--stay');
const token = randomUUID();
const root = await mkdtemp(join(tmpdir(), 'coxswain-config-'));
await using _files = { [Symbol.asyncDispose]: () => rm(root, { recursive: true }) };

// In production, each member is a process that calls `openCluster()`, and variables set the rest.
const network = new MemoryNetwork();
const openMember = (id: string, port: number) =>
  openCluster({
    id,
    data: join(root, id),
    members: 'a=a,b=b,c=c',
    createTransport: () => network.transport(id),
    node: presets.lan,
    token,
    edit: stays,
    http: stays ? `127.0.0.1:${port}` : undefined,
  });
await using a = await openMember('a', 8101);
await using b = await openMember('b', 8102);
await using c = await openMember('c', 8103);
await Promise.all([a.ready(), b.ready(), c.ready()]);

out.title('A configuration centre', 'Two people change the limits of one service.');
const anna = a.keys<Limits>('payments', { by: 'anna' });
const ben = b.keys<Limits>('payments', { by: 'ben' });
const service = c.keys<Limits>('payments');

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

out.section('Promote', 'CI copies staging to production, except for the database settings.');
const staging = { proposer: a.proposer, namespace: 'staging.shop', format: 'yaml' } as const;
const prod = { ...staging, namespace: 'prod.shop' };
await importKeys({ ...prod, content: '{ db: { host: db.prod }, beta: false, timeoutMs: 3000 }' });
await importKeys({ ...staging, content: '{ db: { host: db.test }, beta: true, timeoutMs: 30 }' });
const shop = await c.live('prod.shop');
const nextChange = () => new Promise((resolve) => shop.once('change', resolve));
const promotion = { ...prod, content: await exportKeys(staging), overwrite: true, except: ['db.'] };
const plan = await importKeys({ ...promotion, dryRun: true });
out.say(`the plan changes ${plan.changed.join(' and ')}`);
const [{ undoRevision }] = await Promise.all([
  importKeys({ ...promotion, ifRevision: plan.revision, by: 'ci', reason: 'release 42' }),
  nextChange(),
]);
out.proved(`the shop has ${JSON.stringify(shop)}`);

out.section('Undo', 'The timeout is far too short. One call takes the whole release back.');
if (undoRevision === undefined) throw new Error('the promotion has written nothing');
await Promise.all([
  b.keys('prod.shop', { by: 'ben' }).rollbackPrefix('', undoRevision, { reason: 'incident' }),
  nextChange(),
]);
out.proved(`the shop is back at ${JSON.stringify(shop)}`);

if (stays) {
  out.section('Try it', 'Ctrl-C ends it.');
  out.say(`AUTH='authorization: Bearer ${token}'`);
  out.say('curl -H "$AUTH" localhost:8101/v1/keys/payments/limits');
  out.say('curl -H "$AUTH" -X PUT -d \'{"perMinute":50}\' localhost:8102/v1/keys/payments/limits');
  out.say('curl -H "$AUTH" localhost:8103/v1/history/payments/limits');
  out.say('curl -H "$AUTH" -N localhost:8101/v1/watch/payments');
  out.say('curl -H "$AUTH" localhost:8102/v1/changes');
  out.say('curl -H "$AUTH" localhost:8103/v1/readers/prod.shop');
  out.say('Or sign in with that token at http://localhost:8101/inspector/#tab=Changes');
  await once(process, 'SIGINT');
}

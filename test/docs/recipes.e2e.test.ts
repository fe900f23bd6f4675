// The recipes for shutdown and hot reload, as the guides print them, while requests keep coming.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { Agent, get } from 'node:http';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { blockWith } from '../../tools/hosts/guides.ts';
import { bundle } from '../support/bundle.ts';
import { freeAddress } from '../support/open-cluster/members.ts';

const COUNT = "cluster.keys('visits').set('last', 1).then(() => response.end('counted'))";
const LISTEN = "Number(process.env.PORT), '127.0.0.1'";
const SOURCES = {
  'shared.ts': blockWith('web-service', 'shared: true')
    .concat(blockWith('web-service', 'function drain').replace(/^process.*/, ''))
    .replace('3000', LISTEN)
    .replace('response.end(JSON.stringify(flags))', COUNT),
  'graceful.ts': `
    import { createServer } from 'node:http';
    import { openCluster } from 'coxswain/cluster';
    const cluster = await openCluster({ data: 'data' });
    const server = createServer((request, response) => ${COUNT});
    server.listen(${LISTEN}, () => process.send('ready'));
    ${blockWith('web-service', 'function drain')}`,
  // A function's body stands for the module, so that each call evaluates it again.
  'reload.ts': `
    import { defineMachine } from 'coxswain';
    import { openCluster } from 'coxswain/cluster';
    const commands = { next: (state) => ++state.last };
    const Tickets = defineMachine({ state: () => ({ last: 0 }), commands });
    let startJobs = () => { throw Object.assign(new Error(), { code: 'bad job' }); };
    function load() {
      ${blockWith('platforms', 'function getCluster').replace(/^import .*|^export /gm, '')}
      return getCluster;
    }
    let current = load();
    const next = () => current().then((one) => one.machines.tickets.next()).catch((e) => e.code);
    const burst = () => Promise.all(Array.from({ length: 20 }, next));
    const former = await openCluster();
    const blocked = await burst();
    await former.close();
    const broken = await burst();
    startJobs = () => {};
    const bursts = [await burst()];
    for (let edit = 0; edit < 3; edit++) {
      bursts.push(burst());
      current = load();
      bursts.push(await burst());
    }
    const later = (await Promise.all(bursts)).flat();
    process.send({ blocked, broken, later, last: await burst() });
    await (await current()).close();`,
};

const root = mkdtempSync(join(tmpdir(), 'coxswain-recipes-'));
afterAll(() => rmSync(root, { recursive: true, force: true }));
for (const [name, text] of Object.entries(SOURCES)) writeFileSync(join(root, name), text);
const programs = await bundle(Object.keys(SOURCES), root);

async function launch(name: string, more: object = {}) {
  const [member, http] = [await freeAddress(), await freeAddress()];
  const cwd = join(root, `${name}-${member.split(':')[1]}`);
  mkdirSync(cwd);
  const env = {
    ...process.env,
    COXSWAIN_MEMBERS: `a=${member}`,
    PORT: http.split(':')[1],
    ...more,
  };
  const child = fork(join(programs, `${name}.mjs`), { cwd, env, execArgv: [] });
  const ended = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await ended;
  });
  const [message] = await once(child, 'message');
  return { child, ended, message, url: `http://${http}` };
}

test.each(['shared', 'graceful'])('the %s shutdown ends under keep-alive load', async (name) => {
  const { child, ended, url } = await launch(name);
  // All other connections may be idle when the signal arrives, but this one is within a request.
  const open = () => connect(Number(new URL(url).port), '127.0.0.1');
  const slow = open();
  slow.write('GET / HTTP/1.1\r\nhost: localhost\r\n');
  const agent = new Agent({ keepAlive: true });
  let answers = 0;
  const ask = () =>
    get(url, { agent }, (response) => {
      answers++;
      response.resume().on('end', ask);
    }).on('error', () => undefined);
  for (let count = 0; count < 8; count++) ask();
  await vi.waitFor(() => expect(answers).toBeGreaterThan(100), { timeout: 30_000 });
  child.kill('SIGTERM');
  const probe = (socket = open()) => once(socket, 'connect').then(() => socket.destroy());
  await vi.waitFor(() => expect(probe()).rejects.toThrow('ECONNREFUSED'), { timeout: 30_000 });
  slow.write('\r\n');
  // The client is told to leave, and not cut off at the deadline.
  expect(await text(slow)).toMatch(/connection: close.*counted/is);
  expect(await ended).toEqual([0, null]);
});

test.each(['production', 'development'])(
  'the recipe for hot reload recovers from failed starts in %s',
  async (NODE_ENV) => {
    const { message } = await launch('reload', { NODE_ENV, COXSWAIN_DATA: 'data' });
    const { blocked, broken, last, later } = message;
    expect([...new Set([...blocked, ...broken])]).toEqual(['ERR_TRANSPORT', 'bad job']);
    expect(last).toEqual(Array(20).fill(expect.any(Number)));
    const allowed = NODE_ENV === 'production' ? [] : ['ERR_CLOSED'];
    const tickets = [...later, ...last].filter((one) => !allowed.includes(one));
    expect(new Set(tickets.filter(Number.isInteger)).size).toBe(tickets.length);
  },
);

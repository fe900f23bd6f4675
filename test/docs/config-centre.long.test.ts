// Follows the guide to a configuration centre, with three processes of `serve` behind nginx.
import { execFile, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join, resolve } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { expect, onTestFailed, onTestFinished, test } from 'vitest';
import { freePorts } from '../../tools/sim/free-ports.ts';
import { stop, until } from '../support/http/served.ts';
import { open, tempFolder } from '../support/open-cluster/members.ts';
import { Authority } from '../support/tcp/authority.ts';

const certificates = new Authority().issue(['localhost', 'config.internal']);
const COXSWAIN = `node ${resolve('dist/cli/main.js')}`;
const IDS = ['a', 'b', 'c'];
/** Without proxy settings, so that requests go straight to the test's servers. */
const env = { PATH: process.env.PATH };

/** Returns the blocks of the guide, with the addresses and paths of this test. */
function localGuide(folder: string, ports: readonly number[]): (language: string) => string[] {
  const text = readFileSync('docs/guide/config-centre.md', 'utf8')
    .replace(/(https:..)?([abc])\.internal:(\d+)/g, (_, scheme, id, port) => {
      const own = ports[IDS.indexOf(id) + (port === '7400' ? 3 : 0)];
      return `${scheme ? 'https://localhost' : '127.0.0.1'}:${own}`;
    })
    .replaceAll('https://config.internal', `https://localhost:${ports[6]}`)
    .replace('listen 443', `listen 127.0.0.1:${ports[6]}`)
    .replaceAll('/etc/coxswain', folder)
    .replace(/npx coxswain|node_modules.\.bin.coxswain/g, COXSWAIN);
  return (language) =>
    [...text.matchAll(/```(\w+)\n(.*?)```/gs)].flatMap(([, own, block]) =>
      own === language ? block : [],
    );
}

/** Returns the function that ends the process. */
function background(program: string, args: readonly string[]): () => Promise<void> {
  const child = spawn(program, args, { env, stdio: ['ignore', 'ignore', 'pipe'] });
  const complaints = textOf(child.stderr);
  onTestFailed(async () => console.error(await complaints));
  const exited = once(child, 'exit');
  const end = async () => {
    child.kill();
    await exited;
  };
  onTestFinished(end);
  return end;
}

test("the guide's members, tokens, nginx, promotion and undo work together", async ({ skip }) => {
  for (const name of ['nginx', 'curl'])
    skip(spawnSync(name, ['-V']).status !== 0, `${name} is not installed`);
  execFileSync('node', ['tools/prepare/main.js']);
  const folder = tempFolder();
  const ports = await freePorts(7);
  const blocks = localGuide(folder, ports);
  const write = (name, text) => writeFileSync(join(folder, name), text);
  for (const [name, pem] of Object.entries(certificates)) write(`${name}.pem`, pem);
  write('secret', 'the-secret-of-these-members');
  write('tokens.json', blocks('json')[0].replace(/<(\w+)'s token>/g, 'the-sample-token-of-$1'));
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (name) => `${name}_temp_path ${name};`,
  );
  const http = `http { access_log off; ${paths.join(' ')} ${blocks('nginx')[0]} }`;
  write('nginx.conf', `daemon off; master_process off; pid nginx.pid; events {} ${http}`);
  const [serve, ...steps] = blocks('sh');
  const members = IDS.map((id, at) => {
    const own = serve
      .replace('ID=a', `ID=${id}`)
      .replace('/var/lib/coxswain', join(folder, id))
      .replace('/backup/config', join(folder, 'backups'))
      .replace('0.0.0.0:7480', `127.0.0.1:${ports[at]}`);
    return background('sh', ['-c', own]);
  });
  background('nginx', ['-p', folder, '-c', 'nginx.conf', '-e', 'stderr']);
  const shell = async (script) => {
    const options = { cwd: folder, env: { ...env, COXSWAIN_TOKEN: 'the-sample-token-of-ci' } };
    return (await promisify(execFile)('sh', ['-ec', script], options)).stdout;
  };
  const curl = (path, port = ports[6]) => {
    const token = '-H "authorization: Bearer $COXSWAIN_TOKEN"';
    return shell(`curl -fsS --cacert ca.pem ${token} https://localhost:${port}/${path}`);
  };
  for (const port of [...ports.slice(0, 3), ports[6]]) await until(() => curl('ready', port));
  const urls = `https://localhost:${ports[6]}`;
  const worker = await open({ urls, token: 'the-sample-token-of-shop', ca: certificates.ca });
  const live = await worker.live('prod.shop', { name: 'pod-1' });
  const seen = [];
  live.on('change', () => seen.push(live.get('timeoutMs')));
  await until(async () => expect(await curl('v1/readers/prod.shop')).toContain('pod-1'));

  const printed = await shell(steps.join(''));
  const withoutRevisions = (text) => text.replace(/revision \d+|^\d+ +\d+ +\S+Z/gm, '');
  for (const text of blocks('text'))
    expect(withoutRevisions(printed)).toContain(withoutRevisions(text));
  expect(printed).toMatch(/"pod-1".*"missing":\[\]/);
  await until(() => expect(seen).toEqual([3000, 30, 3000]));
  expect(await curl('inspector/')).toContain('<html');

  await members[0]();
  let [status, refusals] = [401, 0];
  const refusing = createServer(certificates, ({ url }, response) => {
    if (url.endsWith('db.host')) refusals++;
    response.writeHead(status).end();
  }).listen(ports[0], '127.0.0.1');
  onTestFinished(() => stop(refusing));
  const read = () => curl('v1/keys/prod.shop/db.host');
  // A member with an old file of tokens: nginx tries once more, and may then meet it again.
  await expect
    .poll(
      async () => {
        refusals = 0;
        return [await read().catch(() => 'refused'), refusals];
      },
      { interval: 1, timeout: 30_000 },
    )
    .toEqual(['"db.prod"', 1]);
  // A member that is starting.
  [status, refusals] = [503, 0];
  while (refusals === 0) expect(await read()).toBe('"db.prod"');
});

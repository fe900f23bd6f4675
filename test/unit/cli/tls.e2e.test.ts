// `serve`, the commands, the client and workers over real TLS, with a private authority.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect as connectTcp } from 'node:net';
import { join } from 'node:path';
import { connect } from 'coxswain/client';
import { openCluster } from 'coxswain/cluster';
import { expect, onTestFinished, test } from 'vitest';
import { start } from '../../support/cli.ts';
import { until } from '../../support/http/served.ts';
import { freeAddress, listOf, open, tempFolder } from '../../support/open-cluster/members.ts';
import { Authority } from '../../support/tcp/authority.ts';

const [authority, other] = [new Authority(), new Authority()];
const CA = join(authority.folder, 'ca.pem');
const TOKEN = 'a-token-for-these-tests';
const urlOf = (address: string) => address.replace('127.0.0.1', 'https://localhost');

test('three members serve HTTPS, and know each other by their certificates', async () => {
  const [folder, optionsOf] = [tempFolder(), await listOf('abc')];
  const ports = [await freeAddress(), await freeAddress(), await freeAddress()];
  const urls = ports.map(urlOf);
  for (const [at, id] of [...'abc'].entries()) {
    const [cert, key] = [join(folder, `${id}.pem`), join(folder, `${id}.key`)];
    const issued = authority.issue([id, 'localhost']);
    writeFileSync(cert, issued.cert);
    writeFileSync(key, issued.key);
    const { data, members } = optionsOf(id);
    const flags = {
      data,
      id,
      http: ports[at],
      token: TOKEN,
      cert,
      key,
      'http-urls': urls.join(),
      'member-cert': cert,
      'member-key': key,
      'member-ca': CA,
      members: members.map((one) => `${one.id}=${one.address}`).join(),
    };
    const member = start(['serve', ...Object.entries(flags).map(([n, v]) => `--${n}=${v}`)]);
    onTestFinished(async () => {
      member.interrupt();
      expect(await member.ended).toMatchObject({ code: 0, complaint: '' });
    });
    await until(() => expect(member.out()).toContain('listening at https://'));
  }
  const env = { COXSWAIN_URLS: urls[0], COXSWAIN_TOKEN: TOKEN };
  const run = (line: string, more = {}) =>
    start(line.split(' '), { env: { ...env, ...more } }).ended;

  expect(await run(`set a/x 1 --timeout 40 --ca ${CA}`)).toMatchObject({ code: 0 });
  const { leader } = JSON.parse((await run('status --json', { COXSWAIN_CA_FILE: CA })).out);
  const follower = leader === 'b' ? 2 : 1;
  const moved = await run(`members transfer ${'abc'[follower]} --url ${urls[follower]} --ca ${CA}`);
  expect(moved.out).toBe(`${'abc'[follower]} is the leader\n`);
  expect(await run(`backup ${join(folder, 'backup')} --ca ${CA}`)).toMatchObject({ code: 0 });
  for (const line of ['get a/x', 'members remove c']) {
    const refused = await run(line);
    expect(refused).toMatchObject({ code: 2, complaint: expect.stringContaining('add --ca') });
  }
  const worker = await open({ urls, token: TOKEN, ca: authority.certificate });
  expect((await worker.keys('a').get('x'))?.content).toBe(1);
}, 90_000);

test('a renewed certificate is served without a restart, and a broken one is not', async () => {
  const pair = ({ cert, key }) => ({ cert, key });
  let current = pair(authority.issue(['localhost']));
  const [http, options] = [await freeAddress(), (await listOf('a'))('a')];
  const warnings: string[] = [];
  const logger = { debug() {}, info() {}, error() {}, warn: (_, text) => warnings.push(text) };
  const cluster = await open({ ...options, http, https: () => current, logger });
  await cluster.ready();
  const reach = async (ca: string) => (await connect({ urls: urlOf(http), ca })).close();
  await expect(reach(other.certificate)).rejects.toThrow('certificate');

  const renewed = pair(other.issue(['localhost']));
  current = { ...current, cert: renewed.cert };
  await until(async () => {
    await reach(authority.certificate);
    expect(warnings).toContain('the old certificate stays in use');
  });
  current = renewed;
  await until(() => reach(other.certificate));

  // A caller that never begins its handshake does not delay the end.
  const silent = connectTcp(Number(http.split(':')[1]), '127.0.0.1').on('error', () => undefined);
  await once(silent, 'connect');
  await reach(other.certificate);
  await cluster.close();
}, 60_000);

test('paths in place of contents, and options that would do nothing, are refused', async () => {
  const [urls, http] = [urlOf(await freeAddress()), await freeAddress()];
  const member = (await listOf('a'))('a');
  const { ca, cert, key } = authority.issue(['localhost']);
  await expect(connect({ urls, ca: CA })).rejects.toThrow('contents of a PEM file');
  await expect(connect({ urls: `http://${http}`, ca })).rejects.toThrow("'https:'");
  const paths = { cert: CA, key: CA };
  await expect(openCluster({ ...member, http, https: paths })).rejects.toThrow('PEM files');
  await expect(openCluster({ ...member, https: { cert, key } })).rejects.toThrow('needs a port');
  await expect(openCluster({ ...member, ca: CA })).rejects.toThrow('contents of a PEM file');
});

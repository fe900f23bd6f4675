import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { openCluster } from 'coxswain/cluster';
import { ManualClock } from 'coxswain/testkit';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { checkClusterOptions } from '../../src/cluster/options/check-options.ts';
import { ConflictDetector, resolvers } from '../../src/conflicts/index.ts';
import { PullStrategy, VersionManager } from '../../src/sync/index.ts';
import { Bank } from '../support/open-cluster/bank.ts';
import {
  freeAddress,
  listOf,
  open,
  PATIENTLY,
  tempFolder,
} from '../support/open-cluster/members.ts';

afterEach(() => void vi.unstubAllEnvs());

const SECRET = 'sixteen characters or more';
const THREE = 'a=127.0.0.1:1,b=127.0.0.1:2,c=127.0.0.1:3';
const settingsOf = (env: object, given = {}) =>
  checkClusterOptions(given, { COXSWAIN_DATA: 'data', ...env });

test.each([
  [{ member: THREE }, {}, /no option 'member'; accepted: .*members/],
  [{ node: { heartbeat: 5 } }, {}, /node\.heartbeat.*heartbeatMs/],
  [{ node: { storage: {} } }, {}, /node\.storage/],
  [{ node: { heartbeatMs: 900 }, members: THREE, id: 'a' }, {}, /node: electionTimeoutMs/],
  [{ upgradeFromPlain: true, tls: () => ({}) }, {}, /^upgradeFromPlain works only with a secret/],
  [{ node: { snapshot: { maxParts: 2 } }, snapshotParts: 3 }, {}, /give only one/],
  [{ resolver: 'newest' }, {}, /resolver is "newest"/],
  [{ detector: () => true }, {}, /detector is .*a ConflictDetector/],
  [{ strategies: ['push'] }, {}, /strategies is .*a list of strategies/],
  [{ url: 'http://a' }, {}, /no option 'url'/],
  [{}, { COXSWAIN_MEMBER: THREE }, /no variable COXSWAIN_MEMBER; accepted: .*COXSWAIN_MEMBERS/],
  [{}, { coxswain_id: 'b' }, /no variable coxswain_id/],
  [{}, { COXSWAIN_PORT: '7400' }, /no variable COXSWAIN_PORT/],
  [{ data: undefined }, {}, /set the option data or COXSWAIN_DATA/],
  [{ data: ':memory' }, {}, /the path of a data directory, or ':memory:'/],
  [{ data: ':memory:', http: '127.0.0.1:1' }, {}, /opens no port: remove http/],
  [{}, { COXSWAIN_MEMBERS: '127.0.0.1:1,127.0.0.1:2' }, /of COXSWAIN_MEMBERS is .*id=host:port/],
  [{ members: 'a=127.0.0.1:1 b=127.0.0.1:2' }, {}, /id=host:port/],
  [{ members: '"a=127.0.0.1:1"' }, {}, /id=host:port/],
  [{ members: 'a=http://127.0.0.1:1' }, {}, /id=host:port/],
  [{ members: 'a=localhost' }, {}, /address of a in members is 'localhost'; accepted: 'host:port'/],
  [{ members: 'a=0.0.0.0:7400' }, {}, /To listen on all interfaces, set listen/],
  [{ members: 'a=127.0.0.1:1,a=127.0.0.1:2' }, {}, /the id a twice/],
  [{ members: 'a=127.0.0.1:1,b=127.0.0.1:1' }, {}, /the address 127.0.0.1:1 twice/],
  [{ data: '~/data' }, {}, /only a shell expands/],
  [{ replicate: 'shop/flags' }, {}, /a namespace in replicate .* without '\/'/],
  [{ members: ['a=127.0.0.1:1'] }, {}, /in one string, or of { id, address }/],
  [{ preferredLeaders: 5 }, {}, /preferredLeaders is 5/],
  [{}, { COXSWAIN_PREFERRED_LEADERS: 'a,x' }, /COXSWAIN_PREFERRED_LEADERS is 'a,x'; accepted/],
  [{ followLeader: false }, {}, /followLeader is for workers/],
  [{ members: [] }, {}, /members is \[\]/],
  [{ members: THREE }, {}, /has no id: set .*COXSWAIN_ID to one of .*a, b, c/],
  [{ members: THREE }, { COXSWAIN_ID: 'A' }, /COXSWAIN_ID is 'A'; accepted: .*a, b, c/],
  [{ members: 'a=127.0.0.1:1,b=b.invalid:1', id: 'a' }, {}, /the same COXSWAIN_SECRET/],
  [{}, { COXSWAIN_SECRET: 'short' }, /COXSWAIN_SECRET is '\(not shown\)'/],
  [{}, { COXSWAIN_SECRET_FILE: 'no such file' }, /COXSWAIN_SECRET_FILE cannot be read \(ENOENT/],
  [{}, { COXSWAIN_TOKEN: 'a', COXSWAIN_TOKEN_FILE: 'b' }, /both set/],
  [{}, { COXSWAIN_INSECURE: 'no' }, /COXSWAIN_INSECURE is 'no'; accepted: true or false/],
  [{}, { COXSWAIN_MEMORY_BYTES: '512' }, /COXSWAIN_MEMORY_BYTES is 512; accepted: bytes/],
  [{}, { COXSWAIN_MEMORY_BYTES: '1Gi' }, /COXSWAIN_MEMORY_BYTES is '1Gi'/],
  [{}, { COXSWAIN_REPLACE_AFTER_MS: '10s' }, /COXSWAIN_REPLACE_AFTER_MS is '10s'/],
  [{ http: 8080 }, {}, /http is 8080; accepted: 'host:port'/],
  [{ machines: { bank: Bank.create() } }, {}, /machines.bank .* the result of defineMachine/],
  [{ machines: Bank }, {}, /the result of defineMachine/],
  [{ peers: 'us', replicate: 'flags' }, {}, /COXSWAIN_PEER_SECRET/],
  [{ peers: 'us', peerSecret: SECRET }, {}, /set the option replicate/],
  [{ peers: 'main', peerSecret: SECRET, replicate: 'flags' }, {}, /names this site, main/],
  [{ peers: 'https://us.invalid' }, {}, /accepted: a list such as 'us=/],
  [{ peers: 'us=http://us.invalid', peerSecret: SECRET, replicate: 'flags' }, {}, /https/],
])('openCluster refuses %o with the variables %o, and creates nothing', async (given, env, why) => {
  const data = join(tempFolder(), 'data');
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  const error = await openCluster({ data, ...given } as never).catch((error) => error);
  expect(error).toMatchObject({ code: 'ERR_INVALID_OPTION', message: expect.stringMatching(why) });
  expect(existsSync(data)).toBe(false);
});

test('options come from variables, code wins, and an empty variable counts as absent', () => {
  const env = {
    COXSWAIN_NAME: 'from the variable',
    COXSWAIN_ID: ' b\r',
    COXSWAIN_MEMBERS: 'a = 127.0.0.1:1,\r\n b=[::1]:2,\n',
    COXSWAIN_HTTP: '',
    COXSWAIN_PEERS: 'us=https://one.invalid, https://two.invalid/sync,asia',
    COXSWAIN_PEER_SECRET: SECRET,
    COXSWAIN_REPLICATE: 'flags, limits',
  };
  expect(settingsOf(env, { name: 'from code', id: undefined })).toMatchObject({
    name: 'from code',
    self: { id: 'b', address: '[::1]:2' },
    http: undefined,
    sites: {
      peers: [
        { site: 'us', addresses: ['https://one.invalid', 'https://two.invalid/sync'] },
        { site: 'asia' },
      ],
      namespaces: ['flags', 'limits'],
    },
  });
});

test('the variables that Kubernetes sets for a service named coxswain are not refused', () => {
  const env = {
    COXSWAIN_SERVICE_HOST: 'host',
    COXSWAIN_SERVICE_PORT_RAFT: '7400',
    COXSWAIN_PORT: 'tcp://host:7400',
    COXSWAIN_HTTP_PORT_80_TCP_ADDR: 'host',
  };
  expect(settingsOf(env).folder).toBe('data');
});

test.each(['utf8', 'utf16le'] as const)('a file of secrets may be %s with CRLF', (encoding) => {
  const path = join(tempFolder(), 'secret');
  writeFileSync(path, `\uFEFF${SECRET}\r\n${SECRET}, the old one\r\n`, encoding);
  const { secret } = settingsOf({ COXSWAIN_SECRET_FILE: path }).tcp;
  expect(secret).toEqual([SECRET, `${SECRET}, the old one`]);
});

test('a secret that is not UTF-8 is refused, in a file and in a variable', () => {
  const path = join(tempFolder(), 'secret');
  writeFileSync(path, `${SECRET}é`, 'latin1');
  expect(() => settingsOf({ COXSWAIN_SECRET_FILE: path })).toThrow(
    'the file in COXSWAIN_SECRET_FILE is not UTF-8',
  );
  expect(() => settingsOf({ COXSWAIN_SECRET: `${SECRET}\ufffd` })).toThrow(
    'COXSWAIN_SECRET is not UTF-8',
  );
});

test(':memory: reads no variables, opens no port, and waits for no election', async () => {
  vi.stubEnv('COXSWAIN_MEMBERS', THREE);
  vi.stubEnv('COXSWAIN_MISSPELT', 'yes');
  const servers = () => process.getActiveResourcesInfo().filter((kind) => /TCPServer/.test(kind));
  const before = servers().length;
  const clock = new ManualClock();
  const cluster = await openCluster({ data: ':memory:', clock, machines: { bank: Bank } });
  const paid = cluster.machines.bank.pay({ to: 'shop', cents: 5n });
  const locked = cluster.locks.run('report', () => 'locked');
  await clock.advance(20);
  expect(await Promise.all([paid, locked])).toEqual([5n, 'locked']);
  expect(servers().length).toBeLessThanOrEqual(before);
  await Promise.all([cluster.close(), clock.advance(0)]);
  expect(clock.pendingTimers).toBe(0);
});

test.each(['members', 'http'])('a taken port in %s leaves nothing behind', async (name) => {
  const [taken, free] = [await freeAddress(), await freeAddress()];
  const server = createServer().listen(Number(taken.split(':')[1]), '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const data = join(tempFolder(), 'data');
  const [member, http] = name === 'http' ? [free, taken] : [taken, free];
  const advice = name === 'http' ? name : 'members, as in COXSWAIN_MEMBERS=a=';
  await expect(openCluster({ data, members: `a=${member}`, http })).rejects.toMatchObject({
    code: 'ERR_TRANSPORT',
    message: expect.stringMatching(`${taken}.*Stop the process that has this port.* ${advice}`),
  });
  expect(existsSync(data)).toBe(false);
  await open({ data, members: `a=${free}` });
});

test('the folder of another cluster or member is refused, and left as it was', async () => {
  const options = { ...(await listOf('a'))('a'), http: await freeAddress() };
  const first = await open(options);
  await first.keys('flags').set('beta', true);
  await first.close();
  const contents = () =>
    readdirSync(options.data, { recursive: true, encoding: 'utf8' })
      .map((name) => join(options.data, name))
      .filter((path) => statSync(path).isFile() && !path.endsWith('lock'))
      .map((path) => readFileSync(path, 'latin1'));
  const before = contents();
  const asB = { id: 'b', members: `b=${options.members[0]?.address}` };
  for (const wrong of [{ name: 'other' }, asB]) {
    await expect(openCluster({ ...options, ...wrong })).rejects.toMatchObject({
      code: 'ERR_WRONG_CLUSTER',
      message: expect.stringMatching(/an empty data directory.*on one member only.*log recover/),
    });
  }
  expect(contents().join() === before.join()).toBe(true);
  expect((await (await open(options)).keys('flags').get('beta'))?.content).toBe(true);
});

test('the options in node reach the node', async () => {
  const node = { electionTimeoutMs: [300, 600], limits: { maxCommandBytes: 2048 } };
  const cluster = await open({ data: ':memory:', node });
  await expect(cluster.keys('app').set('long', 'x'.repeat(4096))).rejects.toMatchObject({
    code: 'ERR_COMMAND_TOO_LARGE',
  });
  expect(cluster.node.status().electionTimeoutMs).toEqual([300, 600]);
});

test('the resolver decides the conflicts between sites', async () => {
  const [eu, us] = [await freeAddress(), await freeAddress()];
  const resolver = {
    name: 'fixed',
    deterministic: true,
    resolve: () => ({ type: 'merged', value: 'decided' }),
  };
  const siteOf = async (site, http, peers) => {
    const place = { data: tempFolder(), members: `a=${await freeAddress()}`, site };
    const alone = await open(place);
    await alone.keys('app').set('colour', site);
    await alone.close();
    return open({ ...place, http, peers, peerSecret: SECRET, replicate: 'app', resolver });
  };
  const sites = [
    await siteOf('eu', eu, `us=http://${us}`),
    await siteOf('us', us, `eu=http://${eu}`),
  ];
  const colours = () => Promise.all(sites.map((site) => site.keys('app').get('colour')));
  await expect
    .poll(colours, PATIENTLY)
    .toMatchObject([{ content: 'decided' }, { content: 'decided' }]);
});

test('the strategies and the detector of a cluster apply to its peers', async () => {
  const http = await freeAddress();
  const common = { peerSecret: SECRET, replicate: 'app', resolver: resolvers.manual() };
  const siteOf = async (options) =>
    open({ data: tempFolder(), members: `a=${await freeAddress()}`, ...common, ...options });
  const detector = new ConflictDetector({ forbids: (_, remote) => remote.deleted });
  const us = await siteOf({ site: 'us', http, peers: 'eu' });
  const strategies = [new PullStrategy()];
  const eu = await siteOf({ site: 'eu', peers: `us=http://${http}`, strategies, detector });
  await eu.keys('app').set('unsent', 1);
  const { revision } = await us.keys('app').set('kept', 2);
  await eu.sync.waitFor('us', { taken: revision });
  await eu.sync.waitFor('us', { taken: (await us.keys('app').delete('kept')).revision });
  expect((await eu.keys('app').get('kept'))?.content).toBe(2);
  expect(await us.keys('app').get('unsent')).toBeUndefined();
});

test("a VersionManager watches the keys of a cluster's proposer", async () => {
  const { proposer } = await open({ data: ':memory:' });
  const versions = new VersionManager({ proposer, namespace: 'app' });
  const next = versions.watch({ key: 'notice' }).next();
  await versions.createVersion('notice', 'Open');
  expect(JSON.stringify((await next).value)).toContain('"content":"Open"');
});

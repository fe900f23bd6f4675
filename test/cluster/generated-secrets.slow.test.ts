// A member without `token` or `secret` admits only the processes of its own user.
import { chmodSync, existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'coxswain/client';
import { TcpTransport } from 'coxswain/tcp';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { MemberEndpoint } from '../../src/client/endpoint.ts';
import { checkConnectOptions } from '../../src/client/options.ts';
import { identityWithoutStore } from '../../src/cluster/membership/discovery.ts';
import { ask, listen } from '../support/http/served.ts';
import {
  allReady,
  freeAddress,
  listOf,
  open,
  PATIENTLY,
  recordingLogger,
  tempFolder,
} from '../support/open-cluster/members.ts';

const GIVEN = 'a-string-that-the-user-has-chosen';
const fileOf = (name) => join(process.env['HOME'], '.coxswain', name);
const generated = (name) => readFileSync(fileOf(name), 'utf8').trim();
const newHome = () => vi.stubEnv('HOME', tempFolder());

beforeEach(() => {
  newHome();
  return () => vi.unstubAllEnvs();
});

async function serving(options = {}) {
  const http = await freeAddress();
  const { lines, logger } = recordingLogger();
  const cluster = await open({ ...(await listOf('a'))('a'), http, logger, ...options });
  await allReady([cluster]);
  return { cluster, lines, url: `http://${http}` };
}

describe('the generated token', () => {
  test.each(['/v1/keys/app/k', '/v1/backup', '/metrics', '/inspector/locks.json'])(
    'is needed for %s, also from this host',
    async (path) => {
      const cluster = await open({ data: ':memory:' });
      await cluster.keys('app').set('k', 1);
      const { url } = await listen(cluster.handler);
      const statusWith = async (token) => (await ask(url, `GET ${path}`, { token })).status;
      const statuses = await Promise.all(['', GIVEN, generated('token')].map(statusWith));
      expect(statuses).toEqual([401, 401, 200]);
    },
  );

  test('is private, outlasts a restart, and appears in no refusal or log line', async () => {
    const { cluster, lines, url } = await serving();
    const token = generated('token');
    const modes = ['', 'token', 'secret'].map((name) => statSync(fileOf(name)).mode & 0o777);
    expect(modes).toEqual([0o700, 0o600, 0o600]);
    const { text } = await ask(url, 'GET /v1/status', { token: '' });
    expect(text).toContain('npx coxswain token');
    expect(text + lines.join()).not.toContain(token);
    expect(generated('secret')).not.toBe(token);
    await cluster.close();
    expect((await ask((await serving()).url, 'GET /v1/status', { token })).status).toBe(200);
  });

  test('that was replaced needs a restart, which the refusal says', async () => {
    const { url } = await serving();
    writeFileSync(fileOf('token'), GIVEN);
    await expect(connect({ urls: url })).rejects.toThrow('restart it');
  });

  test('admits a worker that has started before the file existed', async () => {
    const http = await freeAddress();
    const worker = await open({ urls: `http://${http}` });
    expect(existsSync(fileOf('token'))).toBe(false);
    await serving({ http });
    await worker.keys('app', { by: 'anna' }).set('k', 1);
    expect(await worker.keys('app').history('k')).toMatchObject([{ createdBy: 'anna' }]);
  });

  test('is refused by a member that has tokens of its own, which says what to set', async () => {
    await serving();
    const tokens = [{ name: 'shop', token: GIVEN, may: 'read' }];
    const { url } = await serving({ tokens });
    await expect(connect({ urls: url })).rejects.toThrow(/tokens of its own.*COXSWAIN_TOKEN/);
  });

  test('goes only to loopback addresses, also among the URLs of one client', async () => {
    await serving();
    const heard = [];
    const path = join(tempFolder(), 'socket');
    const { server } = await listen((request, response) => {
      heard.push(request.headers.authorization);
      response.end();
    });
    await new Promise((resolve) => server.close(() => server.listen(path, resolve)));
    const urls = 'http://127.0.0.1:1,http://b.invalid,http://127.0.0.1.invalid';
    const settings = checkConnectOptions({ urls, insecure: true });
    for (const url of settings.urls) {
      const endpoint = new MemberEndpoint(url, { ...settings, socket: { path } });
      (await endpoint.fetch({ path: 'status' }, 10_000)).resume();
      endpoint.useToken(GIVEN);
      (await endpoint.fetch({ path: 'status' }, 10_000)).resume();
      endpoint.close();
    }
    const local = [`Bearer ${generated('token')}`, `Bearer ${GIVEN}`];
    expect(heard).toEqual([...local, undefined, undefined, undefined, undefined]);
  });
});

describe('the files', () => {
  test('are written only for a port or a handler that needs them', async () => {
    const cluster = await open({ data: ':memory:' });
    await cluster.keys('app').set('k', 1);
    await serving({ token: GIVEN, secret: GIVEN });
    expect(existsSync(fileOf(''))).toBe(false);
    await open((await listOf('a'))('a'));
    expect(['secret', 'token'].map((name) => existsSync(fileOf(name)))).toEqual([true, false]);
  });

  test('that cannot be written fail the start with the variable to set', async () => {
    writeFileSync(fileOf(''), 'a file in place of the directory');
    await expect(serving({ secret: GIVEN })).rejects.toThrow('Set COXSWAIN_TOKEN');
    await expect(serving({ token: GIVEN })).rejects.toThrow('Set COXSWAIN_SECRET');
    await expect(serving({ secret: GIVEN, shared: true })).rejects.toThrow('Set COXSWAIN_TOKEN');
    const cluster = await open({ data: ':memory:' });
    expect(() => cluster.handler).toThrow('Set COXSWAIN_TOKEN');
  });

  test('are not used if they are empty, or if other users can read them', async () => {
    await (await serving()).cluster.close();
    chmodSync(fileOf('token'), 0o604);
    await expect(serving()).rejects.toThrow('other users may use');
    chmodSync(fileOf('token'), 0o600);
    writeFileSync(fileOf('token'), '');
    await expect(serving()).rejects.toThrow('is damaged');
  });
});

describe('the generated secret', () => {
  const plainTransport = () =>
    new TcpTransport({ insecure: true, logger: recordingLogger().logger });
  const markerOf = ({ data }) => join(data, 'authenticated.json');
  const untilAuthenticated = (options) =>
    expect.poll(() => existsSync(markerOf(options)), PATIENTLY).toBe(true);

  /** Calls a member in plain text, as any local program can. Resolves with the call's outcome. */
  async function callInPlainText({ id, members }) {
    const transport = plainTransport();
    onTestFinished(() => transport.close());
    const self = { id: '0', address: await freeAddress() };
    await transport.open(identityWithoutStore('default', self), () => undefined);
    transport.setPeers(members.filter((member) => member.id === id));
    const outcome = () => transport.peers()[0].fault ?? transport.peers()[0].connected;
    await expect.poll(outcome, PATIENTLY).toBeTruthy();
    return { first: outcome(), outcome };
  }

  /** Leaves data directories as members that have spoken plain text do. */
  async function plainCluster(ids) {
    const optionsOf = await listOf(ids);
    const createTransport = plainTransport;
    const all = [];
    for (const id of ids)
      all.push(await open({ ...optionsOf(id), createTransport, replaceAfterMs: 1000 }));
    await allReady(all);
    return { all, optionsOf };
  }

  test.each([false, true])('keeps others out from the start; insecure: %s', async (insecure) => {
    const options = { ...(await listOf('ab'))('a'), insecure };
    await open(options);
    expect((await callInPlainText(options)).first).toContain("has not proved the members' secret");
  });

  test('keeps others out after a restart, while another member is down', async () => {
    const optionsOf = await listOf('ab');
    const all = [await open(optionsOf('a')), await open(optionsOf('b'))];
    await allReady(all);
    await untilAuthenticated(optionsOf('a'));
    await Promise.all(all.map((cluster) => cluster.close()));
    await open(optionsOf('a'));
    expect((await callInPlainText(optionsOf('a'))).first).toContain('has not proved');
  });

  test.each([{}, { secret: GIVEN, upgradeFromPlain: true }])(
    'replaces plain text once the last member has it: %o',
    async (given) => {
      const { all, optionsOf } = await plainCluster('abc');
      const restart = async (at) => {
        await all[at].close();
        all[at] = await open({ ...optionsOf('abc'[at]), ...given });
        await allReady(all);
        await all[at].keys('app').set('k', at);
      };
      await restart(0);
      await restart(1);
      const stranger = await callInPlainText(optionsOf('a'));
      expect([stranger.first, existsSync(markerOf(optionsOf('a')))]).toEqual([true, false]);
      await restart(2);
      for (const id of 'abc') await untilAuthenticated(optionsOf(id));
      await expect.poll(stranger.outcome, PATIENTLY).toContain('has not proved');
      await all[0].keys('app').set('k', 'done');
    },
  );

  test('splits no cluster whose members have different home directories, but warns', async () => {
    const { all, optionsOf } = await plainCluster('ab');
    const { lines, logger } = recordingLogger();
    for (const at of [0, 1]) {
      newHome();
      await all[at].close();
      all[at] = await open({ ...optionsOf('ab'[at]), logger });
    }
    await allReady(all);
    await all[0].keys('app').set('k', 1);
    await expect.poll(() => lines.join(), PATIENTLY).toContain('another member has a different');
    expect(existsSync(markerOf(optionsOf('a')))).toBe(false);
  });

  test('lets a member with an empty disk join members that speak plain text', async () => {
    const { all, optionsOf } = await plainCluster('abc');
    await all[0].keys('app').set('k', 1);
    await all[2].close();
    rmSync(optionsOf('c').data, { recursive: true });
    const joined = await open(optionsOf('c'));
    await joined.ready({ timeoutMs: 50_000 });
    expect((await joined.keys('app').get('k')).content).toBe(1);
  });

  test('is replaced in a rolling restart, like any other secret', async () => {
    const optionsOf = await listOf('ab');
    const all = [await open(optionsOf('a')), await open(optionsOf('b'))];
    await allReady(all);
    await untilAuthenticated(optionsOf('a'));
    await all[1].close();
    all[1] = await open({ ...optionsOf('b'), secret: [generated('secret'), GIVEN] });
    await allReady(all);
    expect(await all[1].keys('app').set('k', 1)).toMatchObject({ version: 1 });
  });

  test('is no fallback for a member that was given a secret', async () => {
    const { all, optionsOf } = await plainCluster('a');
    await all[0].close();
    await open({ ...optionsOf('a'), secret: GIVEN, insecure: true });
    expect((await callInPlainText(optionsOf('a'))).first).not.toBe(true);
  });

  test('is not for several hosts, even with insecure', async () => {
    const members = `a=${await freeAddress()},b=b.invalid:7400`;
    const options = { data: join(tempFolder(), 'a'), id: 'a', members, insecure: true };
    await expect(open(options)).rejects.toThrow('the same COXSWAIN_SECRET');
    expect(existsSync(options.data)).toBe(false);
  });
});

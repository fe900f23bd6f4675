import { createHash } from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createHandler } from 'coxswain/http';
import { KvClient } from 'coxswain/kv';
import { ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test, vi } from 'vitest';
import { CLOSE, COMMAND, OPEN, POLL } from '../../../src/http/protocol/index.ts';
import { OWN_TOKEN } from '../../support/http/own-token.ts';
import {
  ask,
  connected,
  listen,
  open,
  sendCalls,
  served,
  stream,
  until,
} from '../../support/http/served.ts';
import { open as openMember } from '../../support/open-cluster/members.ts';

const secret = (name) => `${name}-0123456789abcdef`;
const tokens = [
  { name: 'other', token: secret('other'), may: 'write', namespaces: ['other'] },
  {
    name: 'reader',
    sha256: createHash('sha256').update(secret('reader')).digest('hex'),
    may: 'read',
  },
  { name: 'app', token: secret('app'), may: 'write', namespaces: ['app'] },
  { name: 'admin', token: secret('admin'), may: 'admin' },
];
const granted = (name, read, write) => ({
  name,
  token: secret(name),
  grants: [
    { may: 'read', namespaces: read },
    { may: 'write', namespaces: write },
  ],
});
/** Each row of the tables also runs with grants in place of `namespaces`. */
const TABLES = [
  ['names', tokens],
  [
    'patterns',
    tokens
      .with(0, granted('other', ['app.*', 'ap'], ['oth*']))
      .with(2, granted('app', [], ['ap*'])),
  ],
];
/** It may write somewhere, but may only read the namespace `app`. */
const mixed = granted('mixed', ['*'], ['dev.*']);
const [READ, WRITE, ADMIN] = ['mixed reader app admin', 'app admin', 'admin'];
const name = { namespace: 'app', key: 'k' };
const content = Buffer.from('1');

test.each(TABLES)('each path admits exactly the tokens with its right, by %s', async (_, table) => {
  const tokens = table.toSpliced(1, 0, mixed);
  const { url } = await served({ handler: { tokens } });
  const paths = [
    ['PUT /v1/keys/app/k', WRITE, '1'],
    ['GET /v1/keys/app/k', READ],
    ['HEAD /v1/keys/app/k', READ],
    ['GET /v1/keys/app/', READ],
    ['GET /v1/history/app/k', READ],
    ['POST /v1/rollback/app/k', WRITE, '{"version":1}'],
    ['DELETE /v1/keys/app/k', WRITE],
    ['GET /v1/watch/app', READ],
    ['GET /v1/watch/app/k', READ],
    ['GET /v1/readers/app', READ],
    ['GET /v1/readers/.cluster', ''],
    ['GET /v1/locks', `other ${READ}`],
    ['GET /v1/locks/app/x', READ],
    ['DELETE /v1/locks/app/x', ADMIN],
    ['GET /v1/jobs', `other ${READ}`],
    ['PUT /v1/keys/.cluster/runs/app/job', WRITE, '1'],
    ['GET /v1/status', ADMIN],
    ['GET /v1/members', ADMIN],
    ['POST /v1/members', ADMIN],
    ['GET /v1/leader', ADMIN],
    ['POST /v1/leader', ADMIN, '{"to":"z"}'],
    ['GET /v1/backup', ADMIN],
    ['GET /v1/peers', ADMIN],
    ['POST /v1/peers', ADMIN],
    ['GET /v1/devices', ADMIN],
    ['POST /v1/devices', ADMIN],
    ['DELETE /v1/devices/till', ADMIN],
    ['GET /v1/token', `other ${READ}`],
    ['GET /v1/namespaces', `other ${READ}`],
    ['PUT /v1/keys/app/k?ttl=1h', WRITE, '1'],
    ['DELETE /v1/keys/app/?prefix=&dryRun', READ],
    ['DELETE /v1/keys/app/?prefix=', WRITE],
    ['DELETE /v1/keys/.cluster/?prefix=', ''],
    ['POST /v1/rollback/app/?dryRun', READ, '{"revision":1}'],
    ['POST /v1/rollback/app/', WRITE, '{"revision":1}'],
    ['POST /v1/rollback/.sync/?dryRun', '', '{"revision":1}'],
    ['POST /v1/import/app?dryRun', READ, '{"i":1}'],
    ['POST /v1/import/app', WRITE, '{"i":1}'],
    ['POST /v1/import/app.conflicts', '', '{"i":1}'],
    ['GET /v1/export/app?revision=1', READ],
    ['GET /v1/export/.cluster', ''],
    ['GET /v1/changes/app', READ],
    ['GET /v1/changes/.cluster', ''],
    ['POST /v1/import/app?dryRun&preview', READ, '{"i":1}'],
    ['GET /v1/settings', ADMIN],
    ['POST /v1/settings', ADMIN, '{"keepVersions":20}'],
    ['POST /v1/settings', '', '{"site":"eu@1"}'],
    ['POST /v1/compact', ADMIN],
    ['POST /v1/activate', ADMIN, '{"unknown":1}'],
    ['POST /v1/purge', ADMIN, '{"unknown":1}'],
    ['GET /v1/machines', `other ${READ}`],
    ['GET /v1/machine-data/app', ADMIN],
    ['POST /v1/machine-data/app', ADMIN],
    ['GET /v1/keys/app/k?consistency=local', READ],
    ['GET /v1/keys/.own/k', 'reader admin'],
    ['GET /v1/watch/.jobs', 'reader admin'],
    ['POST /v1/calls', `other ${READ}`],
    ['GET /v1/keys/.cluster/', ''],
    ['GET /v1/watch/.sync', ''],
    ['PUT /v1/keys/app.conflicts/k', '', '1'],
  ];
  // A new route needs a row in this table.
  const routes = (await ask(url, 'GET /v1/unknown')).text.match(/\/v1\/[\w-]+/g);
  expect(routes.filter((route) => !paths.some(([line]) => line.includes(route)))).toEqual([]);
  for (const [line, expected, body] of paths) {
    const admitted = [];
    for (const who of ['', 'unknown', ...tokens.map((each) => each.name)]) {
      const response = await open(url, line, { body, token: who && secret(who) });
      response.destroy();
      expect(response.statusCode, line).toBeLessThan(500);
      expect(response.statusCode === 401, line).toBe(who === '' || who === 'unknown');
      if (![401, 403].includes(response.statusCode)) admitted.push(who);
    }
    expect(admitted.join(' '), line).toBe(expected);
  }
});

test.each(TABLES)(
  'each key, condition, lock and lease needs its right, by %s',
  async (_, table) => {
    const tokens = table.toSpliced(1, 0, mixed);
    const { leader, url } = await served({ handler: { tokens } });
    const leaseOf = async (command) => (await leader.propose(command)).result.lease;
    const keyLease = await leaseOf({ type: 'grant', ttlMs: 60_000 });
    const lockLease = await leaseOf({
      type: 'acquire',
      lock: 'app/held',
      claim: 'c',
      ttlMs: 60_000,
    });
    await leader.propose({
      type: 'write',
      writes: [{ ...name, key: 'leased', content, lease: keyLease }],
    });
    const own = { namespace: 'other', key: 'k', content };
    const dev = { ...own, namespace: 'dev.a' };
    const run = 'app 2030-01-31T02:00:00.000Z';
    const write = (writes, more) => ({ type: 'write', writes, ...more });
    const calls = [
      ['propose', write([{ ...name, content }]), WRITE],
      ['propose', write([own, { ...name, content }]), ADMIN],
      ['propose', write([own], { conditions: [{ ...name, revision: 1 }] }), ADMIN],
      ['propose', write([own], { conditions: [{ namespace: 'app', fewerThan: 1 }] }), ADMIN],
      ['propose', write([own], { conditions: [{ lock: 'app/held', token: 1 }] }), ADMIN],
      [
        'propose',
        write([{ ...own, lease: keyLease }], {
          conditions: [{ namespace: 'other', fewerThan: 0 }],
        }),
        ADMIN,
      ],
      ['propose', write([{ namespace: '.jobs', key: 'app/job', content }]), WRITE],
      ['propose', write([{ namespace: '.jobs', key: run, content }]), WRITE],
      // These two jobs are in namespaces whose names only begin with `app`.
      [
        'propose',
        write([{ namespace: '.jobs', key: `${run}/job`, content }]),
        table[2].grants ? WRITE : ADMIN,
      ],
      [
        'propose',
        write([{ namespace: '.jobs', key: 'app store', content }]),
        table[2].grants ? WRITE : ADMIN,
      ],
      ['propose', { type: 'acquire', lock: `.jobs/${run}`, claim: 'r', ttlMs: 60_000 }, WRITE],
      ['propose', write([dev], { conditions: [{ ...name, revision: 1 }] }), 'mixed admin'],
      ['propose', write([dev, { ...name, content }]), ADMIN],
      [
        'propose',
        write([{ ...dev, lease: keyLease }], {
          conditions: [{ namespace: 'dev.a', fewerThan: 0 }],
        }),
        ADMIN,
      ],
      ['propose', { type: 'keep-lease', machine: 'app' }, WRITE],
      ['propose', write([{ ...name, received: {} }]), ''],
      ['propose', write([], { taken: {} }), ''],
      ['propose', { type: 'grant', ttlMs: 60_000 }, `other mixed ${WRITE}`],
      ['propose', { type: 'renew', leases: [keyLease] }, WRITE],
      ['read', { type: 'lease', lease: lockLease }, READ],
      ['propose', { type: 'revoke', lease: lockLease }, WRITE],
      ['propose', { type: 'acquire', lock: '.jobs/app/job', claim: 'c', ttlMs: 60_000 }, WRITE],
      ['propose', { type: 'pin', ...name, version: 1, tag: 't' }, WRITE],
      ['propose', { type: 'unpin', ...name, version: 1 }, WRITE],
      ['propose', { type: 'renew', lease: keyLease }, WRITE],
      ['propose', { type: 'evict', lock: 'app/free' }, ADMIN],
      ['propose', { type: 'acquire', lock: '.leases/1-1/app', claim: 'c', ttlMs: 60_000 }, ''],
      ['propose', write([{ namespace: '.leases', key: '1-1/app', content }]), ''],
      ['propose', write([{ namespace: '.cluster', key: 'session-secret', content }]), ''],
      ['propose', ['app', 1, content], 'admin'],
      ['propose', ['app', 'k', content, 0], ''],
      ['propose', { type: 'prune', namespace: 'app', policy: { maxVersions: 9 } }, ADMIN],
      ['propose', { type: 'compact', revision: 1 }, ADMIN],
      ['propose', { type: 'erase' }, ADMIN],
      ['propose', { type: 'batch', namespace: 'app', writes: content }, WRITE],
      ['propose', { type: 'batch', namespace: '.cluster', writes: content }, ''],
      ['propose', { type: 'batch', namespace: 'app.conflicts', writes: content }, ''],
      ['propose', write([{ namespace: 'app.conflicts', key: 'k', delete: true }]), ADMIN],
      ['propose', write([{ namespace: 'app.conflicts', key: 'k', delete: true, content }]), ''],
      ['propose', write([{ namespace: 'app.conflicts', key: 'k', rollbackTo: 1 }]), ''],
      ['propose', { type: 'configure', settings: { keepVersions: 20 } }, ADMIN],
      ['propose', { type: 'configure', settings: { site: 'eu@1' } }, ''],
      ['propose', { type: 'configure', settings: {}, adopts: 1 }, ''],
      ['propose', { type: 'configure', settings: {}, lineage: {} }, ''],
      ['read', { type: 'settings' }, ADMIN],
      ['read', { type: 'namespaces', limit: 1 }, `other ${READ}`],
      ['read', { type: 'changes', namespace: 'app', prefix: '' }, READ],
      ['read', { type: 'changes', namespace: '.cluster', prefix: '' }, ''],
      ['read', { type: 'retention', writes: 1, supersededBytes: 1 }, `other ${READ}`],
      ['read', { type: 'revision', beforeMs: 1 }, `other ${READ}`],
      ['propose', { type: 'machine', machine: 'app', call: ['x', 1, 0] }, WRITE],
      ...['epoch', 'restamp', 'forget', 'chunk', 'compose', 'skip', 'birth', 'raise-machines'].map(
        (type) => ['propose', { type }, ''],
      ),
      ['read', { type: 'get', ...name }, READ],
      ['read', { type: 'get', namespace: '.cluster', key: 'session-secret' }, ''],
      ['read', { type: 'history', ...name, limit: 1 }, READ],
      ['read', { type: 'list', namespace: 'app', prefix: '', limit: 1 }, READ],
      ['read', { type: 'machine', machine: 'app', call: ['x', 0, 0] }, READ],
      [
        'read',
        { type: 'list', namespace: '.cluster', prefix: 'schedules/', limit: 1 },
        'reader admin',
      ],
      ['read', { type: 'list', namespace: '.cluster', prefix: 's', limit: 1 }, ''],
      ['read', { type: 'machine-versions' }, `other ${READ}`],
      [
        'read',
        { type: 'room', addedKeys: 1, addedBytes: 1, writtenBytes: 1 },
        `other mixed ${WRITE}`,
      ],
      ['read', { type: 'lock', lock: 'app' }, READ],
      ['read', { type: 'list', namespace: '.jobs', prefix: '', limit: 1 }, 'reader admin'],
    ];
    // A new command or query needs a row in this table.
    const source = await readFile(new URL('../../../src/kv/commands/commands.ts', import.meta.url));
    const types = [...String(source).matchAll(/readonly type: '(\w+)'/g)].map(([, type]) => type);
    expect(types.filter((type) => !calls.some(([, value]) => value.type === type))).toEqual([]);
    const clients = await Promise.all(
      tokens.map((each) => connected({ urls: url, token: secret(each.name) })),
    );
    for (const [method, value, expected] of calls) {
      const admitted = [];
      for (const [at, client] of clients.entries()) {
        const { code } = await client[method](value).catch((error) => error);
        if (code !== 'ERR_ACCESS_DENIED') admitted.push(tokens[at].name);
      }
      expect(admitted.join(' '), JSON.stringify(value)).toBe(expected);
    }
    const foreign = new KvClient({
      proposer: clients[0],
      machine: clients[0].feed,
      namespace: 'app',
    });
    await expect(foreign.watch({ prefix: '' }, { after: 0 }).next()).rejects.toMatchObject({
      code: 'ERR_ACCESS_DENIED',
    });
    await clients[3].propose(write([{ ...name, content, by: 'boss' }], { by: 'boss' }));
    expect((await leader.read({ type: 'get', ...name })).versions[0].createdBy).toBe('app');
    await clients[3].propose(write([{ ...name, content: Buffer.from('2') }], { by: 'boss' }));
    expect((await leader.read({ type: 'get', ...name })).versions[0].createdBy).toBe('app');
  },
);

test('a token learns its own name and rights, and no secret', async () => {
  const { url } = await served({ handler: { tokens } });
  const about = async (who) => (await ask(url, 'GET /v1/token', { token: secret(who) })).json();
  expect(await about('app')).toEqual({ name: 'app', may: 'write', namespaces: ['app'] });
  expect(await about('reader')).toEqual({ name: 'reader', may: 'read' });
});

test('only tokens that may write open and close sessions', async () => {
  const { url } = await served({ handler: { tokens } });
  for (const kind of [OPEN, CLOSE]) {
    const [[, error]] = await sendCalls(url, [[kind, 0]], { token: secret('reader'), session: 1 });
    expect(error.code).toBe('ERR_ACCESS_DENIED');
  }
});

test('a token that may only read cannot write in the session of another', async () => {
  const { url } = await served({ handler: { tokens } });
  const [[, [session]]] = await sendCalls(url, [[OPEN, 0]], { token: secret('admin') });
  const calls = [[COMMAND, 1, { type: 'write', writes: [{ ...name, content }] }]];
  const send = async (who) => (await sendCalls(url, calls, { token: secret(who), session }))[0][1];
  expect(await send('reader')).toMatchObject({ code: 'ERR_ACCESS_DENIED' });
  expect((await send('admin'))[0]).toMatchObject({ ok: true });
});

test('metrics need a token for all namespaces, and the inspector that of an admin', async () => {
  const cluster = await openMember({ data: ':memory:', tokens: [mixed, ...tokens] });
  const { url } = await listen(cluster.handler);
  for (const [path, expected] of [
    ['/metrics', 'reader admin'],
    ['/inspector/events', ADMIN],
    ['/inspector/', `none other ${READ}`],
    ['/live', `none other ${READ}`],
    ['/ready', `none other ${READ}`],
  ]) {
    const admitted = [];
    for (const who of ['none', 'other', ...READ.split(' ')]) {
      const response = await open(url, `GET ${path}`, { token: who !== 'none' && secret(who) });
      response.destroy();
      if (response.statusCode !== 401) admitted.push(who);
    }
    expect(admitted.join(' '), path).toBe(expected);
  }
});

test('without tokens, only the generated token is accepted', async () => {
  const { url } = await served();
  const statusWith = async (token) => (await ask(url, 'GET /v1/status', { token })).status;
  expect(await Promise.all([OWN_TOKEN, '', secret('admin')].map(statusWith))).toEqual([
    200, 401, 401,
  ]);
});

test('remote plain text needs insecure, and tokens in URLs and cookies are refused', async () => {
  const { cluster, leader } = await served();
  const token = secret('admin');
  for (const [insecure, status] of [
    [false, 403],
    [true, 200],
  ]) {
    const handler = createHandler({ node: leader, machine: cluster.machine('a'), token, insecure });
    const { url } = await listen((request, response) => {
      Object.defineProperty(request.socket, 'remoteAddress', { value: '192.0.2.1' });
      handler(request, response);
    });
    expect((await ask(url, 'GET /v1/status', { token })).status).toBe(status);
    const answer = await ask(url, `GET /v1/status?token=${token}`, {
      headers: { cookie: `token=${token}` },
    });
    expect(answer.json().error.code).toBe('ERR_ACCESS_DENIED');
    expect(answer.text).not.toContain(token);
  }
});

test('a changed token file also applies to streams and polls, unless it is broken', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'tokens-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const path = join(folder, 'tokens.json');
  await writeFile(path, `\ufeff${JSON.stringify(tokens)}\r\n`, 'utf16le');
  const [clock, logged] = [new ManualClock(), []];
  const log = ({ err }) => logged.push(err.message);
  const { cluster, url } = await served({
    handler: { tokens: path, clock, logger: { debug: log, info: log, warn: log, error: log } },
  });
  const token = secret('app');
  const watch = await stream(url, '/v1/watch/app', { token });
  const waits = vi.spyOn(cluster.machine('a'), 'onChange');
  const poll = sendCalls(url, [[POLL, 0, ['id', [['app/', true, 0]], []]]], { token });
  await until(() => expect(waits).toHaveBeenCalled());
  await writeFile(path, `[${token}`);
  await clock.advance(3000);
  expect(logged).toEqual([expect.not.stringContaining('0123')]);
  expect((await ask(url, 'GET /v1/keys/app/', { token })).status).toBe(200);
  await writeFile(path, JSON.stringify(tokens.slice(3)));
  await clock.advance(1000);
  expect((await ask(url, 'GET /v1/keys/app/', { token })).status).toBe(401);
  await ask(url, 'PUT /v1/keys/app/k', { token: secret('admin'), body: '1' });
  await until(() => expect(watch.response.complete).toBe(true));
  expect(watch.text).not.toContain('change');
  expect((await poll)[0][1]).toMatchObject({ code: 'ERR_ACCESS_DENIED' });
});

test('mistakes in tokens are refused without showing a secret', async () => {
  const { cluster, leader } = await served();
  const [entry] = tokens;
  for (const given of [
    secret('x'),
    [secret('x')],
    null,
    [entry, entry],
    [{ ...entry, namespace: 'a' }],
    [{ ...entry, may: 'all' }],
    [{ ...entry, may: 'admin' }],
    [{ ...entry, namespaces: 'app' }],
    [{ ...mixed, namespaces: ['app'] }],
    [{ ...mixed, may: 'read' }],
    [{ ...mixed, may: 'admin' }],
    [{ ...mixed, grants: null }],
  ]) {
    expect(() =>
      createHandler({ node: leader, machine: cluster.machine('a'), tokens: given }),
    ).toThrow(
      expect.objectContaining({
        code: 'ERR_INVALID_OPTION',
        message: expect.not.stringContaining('0123'),
      }),
    );
  }
});

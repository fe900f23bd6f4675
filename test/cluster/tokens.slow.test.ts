import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { defineMachine } from 'coxswain';
import { nodeReadings } from 'coxswain/monitor';
import { ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test, vi } from 'vitest';
import { CLOSE, OPEN } from '../../src/http/protocol/index.ts';
import { OWN_TOKEN } from '../support/http/own-token.ts';
import { ask, listen, sendCalls, served, until } from '../support/http/served.ts';
import { callsMessage, upgraded } from '../support/http/upgraded.ts';
import { open, recordingLogger, tempFolder } from '../support/open-cluster/members.ts';
import { expectAlert } from '../support/scrapes.ts';

const [token, next] = ['first-0123456789abcdef', 'second-0123456789abcdef'];
const DENIED = { code: 'ERR_ACCESS_DENIED' };

test.each(['call', 'poll'])(
  'a rotation of the token file fails nothing if a %s meets it first',
  async (first) => {
    const [tokens, file] = ['tokens.json', 'token'].map((name) => join(tempFolder(), name));
    const clock = new ManualClock();
    const accept = (token) => {
      writeFileSync(
        tokens,
        JSON.stringify([{ name: 'shop', token, may: 'write', namespaces: ['flags'] }]),
      );
      return clock.advance(1000);
    };
    await accept(token);
    const { members, url } = await served({ handler: { tokens, clock } });
    writeFileSync(file, token);
    vi.stubEnv('COXSWAIN_TOKEN_FILE', file);
    onTestFinished(() => void vi.unstubAllEnvs());
    const { lines, logger } = recordingLogger();
    const keys = (await open({ urls: url, logger })).keys('flags');
    const fixed = (await open({ urls: url, token })).keys('flags');
    const event = keys.watch({ key: 'beta' }, { after: 0 }).next();
    // The members do not know the new token yet.
    writeFileSync(file, `\ufeff${next}\r\n`);
    for (let at = 0; at < 10 || members.a.upgraded.length === 0; at++) await keys.set('other', at);

    await accept(next);
    if (first === 'call') await keys.set('beta', true);
    else await ask(url, 'PUT /v1/keys/flags/beta', { token: next, body: 'true' });
    expect((await event).value.versions).toMatchObject([{ content: true }]);
    expect(await keys.history('beta')).toHaveLength(1);
    await expect(fixed.get('beta')).rejects.toMatchObject(DENIED);

    rmSync(file);
    await accept(token);
    for (const key of 'ab') await expect(keys.get(key)).rejects.toMatchObject(DENIED);
    expect(lines).toEqual([expect.stringMatching(/previous token.*ENOENT/)]);
  },
);

test.each([
  ['removed', [], 401, 'ERR_ACCESS_DENIED'],
  ['narrowed', [{ name: 'ann', token, may: 'read' }], 503, 'ERR_CLOSED'],
  ['kept', [{ token, name: 'ann', may: 'write' }], 200, undefined],
])('a token that is %s during an upload is checked again', async (_, entries, status, code) => {
  const [tokens, clock] = [join(tempFolder(), 'tokens.json'), new ManualClock()];
  writeFileSync(tokens, JSON.stringify([{ name: 'ann', token, may: 'write' }]));
  const { cluster, members, url } = await served({ handler: { tokens, clock } });
  const headers = { authorization: `Bearer ${token}` };
  const put = request(`${url}/v1/keys/flags/beta`, { method: 'PUT', headers });
  put.write('tr');
  await once(members.a.server, 'request');
  const [{ call, socket }, message] = [await upgraded(url, headers), callsMessage([[OPEN, 0]])];
  socket.write(message.subarray(0, 1));
  await once(members.a.upgraded[0], 'data');

  writeFileSync(tokens, JSON.stringify(entries));
  await clock.advance(1000);
  const [response] = await once(put.end('ue'), 'response');
  const [, answer] = await call(message.subarray(1));
  expect([response.resume().statusCode, answer.code]).toEqual([status, code]);
  expect(cluster.machine('a').revision).toBe(status === 200 ? 1 : 0);
});

test('a star in namespaces is logged, and a broken file of tokens raises its metric', async () => {
  const tokens = join(tempFolder(), 'tokens.json');
  const entry = JSON.stringify({ name: 'dev', token, may: 'write', namespaces: ['dev.*'] });
  writeFileSync(tokens, `[${entry}]`);
  const { lines, logger } = recordingLogger();
  const member = await open({ data: ':memory:', tokens, token: next, logger });
  await member.ready();
  const { url } = await listen(member.handler);
  const statusOf = async (name) => (await ask(url, `GET /v1/keys/${name}/`, { token })).status;
  expect([await statusOf('dev.*'), await statusOf('dev.shop')]).toEqual([200, 403]);
  for (const [text, value] of [
    [`[\n${entry},\n]`, 1],
    ['[]', 0],
  ]) {
    writeFileSync(tokens, text);
    const sample = new RegExp(`^coxswain_tokens_file_failing{.*} ${value}$`, 'm');
    await until(async () =>
      expect((await ask(url, 'GET /metrics', { token: next })).text).toMatch(sample),
    );
    const { text: page } = await ask(url, 'GET /metrics', { token: next });
    if (value === 1) await expectAlert('tokens-unreadable', page);
    expect([...nodeReadings(member.node).read()]).toContainEqual([
      'tokens_file_failing',
      value,
      'a',
    ]);
  }
  expect(lines.filter((line) => line.includes('token'))).toEqual([
    expect.stringMatching(/'dev.\*' in namespaces.*grants/),
    expect.stringMatching(/line 2, .*Remove the comma/),
  ]);
});

test('grants limit lists, machines, transactions, sessions and leases', async () => {
  const grants = [
    { may: 'write', namespaces: ['dev*'] },
    { may: 'read', namespaces: ['prod'] },
  ];
  const names = ['closed', 'dev', 'prod'];
  const Counter = defineMachine({
    transactional: true,
    state: () => ({ count: 0 }),
    commands: { add: (state) => ++state.count },
    queries: { count: (state) => state.count },
  });
  const machines = Object.fromEntries(names.map((name) => [name, Counter]));
  const tokens = [{ name: 'ann', token, may: 'write', grants }];
  const member = await open({ data: ':memory:', tokens, token: next, machines });
  for (const name of names) {
    await member.keys(name).set('k', name);
    await member.proposer.propose({ type: 'acquire', lock: name, claim: 'c', ttlMs: 60_000 });
    member.every(name, '0 0 1 1 *', () => undefined);
  }
  await until(async () => expect(await member.jobs()).toHaveLength(3));
  const { url } = await listen(member.handler);
  const get = async (path) => (await ask(url, `GET /v1/${path}`, { token })).json();
  expect(await get('token')).toEqual({ name: 'ann', may: 'write', namespaces: ['prod'], grants });
  for (const list of ['namespaces', 'locks', 'jobs', 'machines']) {
    expect(
      (await get(list))[list].map(({ name }) => name),
      list,
    ).toEqual(['dev', 'prod']);
  }
  expect(await get('namespaces?limit=1')).toMatchObject({
    namespaces: [{ name: 'dev' }],
    more: true,
  });
  const call = async (path) => (await ask(url, `POST /v1/machines/${path}`, { token })).status;
  expect(
    await Promise.all(['dev/add', 'prod/count', 'prod/add', 'closed/count'].map(call)),
  ).toEqual([200, 200, 403, 403]);

  const worker = await open({ urls: url, token, machines });
  await expect(worker.machines.prod.add()).rejects.toMatchObject(DENIED);
  const copy = (from, to) =>
    worker.transaction(async (tx) => tx.set(to, 'k', await tx.get(from, 'k')));
  await copy('prod', 'dev');
  await expect(copy('dev', 'prod')).rejects.toThrow("may only read the namespace 'prod'");
  const { lease } = (await member.proposer.propose({ type: 'grant', ttlMs: 60_000 })).result;
  await expect(worker.proposer.propose({ type: 'revoke', lease })).rejects.toMatchObject(DENIED);
  const [[, [session]]] = await sendCalls(url, [[OPEN, 0]], { token: next });
  const [[, refusal]] = await sendCalls(url, [[CLOSE, 0]], { token, session });
  expect(refusal.code).toBe('ERR_SESSION_EXPIRED');
});

test("a forwarded request for a worker's metrics needs the worker's token", async () => {
  const urls = (await served({ handler: { token } })).url;
  const headers = { 'x-forwarded-for': '192.0.2.1' };
  for (const [own, sent, status] of [
    [token, token, 200],
    [token, next, 401],
    [token, undefined, 401],
    [undefined, '', 401],
    [undefined, OWN_TOKEN, 200],
  ]) {
    const { url } = await listen((await open({ urls, token: own })).handler);
    expect((await ask(url, 'GET /metrics', { token: sent, headers })).status).toBe(status);
  }
});

test('the field metrics decides who reads /metrics, and opens nothing else', async () => {
  const forms = {
    scraper: { namespaces: [], metrics: true },
    granted: { grants: [{ may: 'read', namespaces: ['dev.*'] }], metrics: true },
    limited: { namespaces: [] },
    reader: {},
    barred: { metrics: false },
  };
  const tokenOf = (name) => `${token}-${name}`;
  const entries = Object.entries(forms);
  const tokens = entries.map(([name, form]) => ({
    name,
    token: tokenOf(name),
    may: 'read',
    ...form,
  }));
  const member = await open({ data: ':memory:', tokens });
  await member.keys('secrets').set('password', 'hunter2');
  const { url } = await listen(member.handler);
  const get = (name, path) => ask(url, `GET ${path}`, { token: tokenOf(name) });
  const statuses = entries.map(async ([name]) => (await get(name, '/metrics')).status);
  expect(await Promise.all(statuses)).toEqual([200, 200, 401, 200, 401]);
  for (const path of ['keys/secrets/password', 'export/secrets', 'status', 'members', 'backup']) {
    expect((await get('scraper', `/v1/${path}`)).status, path).toBe(403);
  }
  expect(JSON.parse((await get('scraper', '/v1/token')).text).metrics).toBe(true);
  await member.close(async () => {
    expect((await get('scraper', '/ready')).text).toBe('not ready\n');
  });
  const wrong = open({ data: ':memory:', tokens: [{ ...tokens[0], metrics: 'yes' }] });
  await expect(wrong).rejects.toThrow('tokens[0].metrics');
});

test('each reload of the tokens is logged with the names that differ, and no secret', async () => {
  const [tokens, clock, news] = [join(tempFolder(), 'tokens.json'), new ManualClock(), []];
  const ann = { name: 'ann', token, may: 'write' };
  const rotated = JSON.stringify([{ ...ann, token: next, may: 'read' }]);
  writeFileSync(tokens, JSON.stringify([ann]));
  const logger = { ...recordingLogger().logger, info: (fields) => void news.push(fields) };
  await served({ handler: { tokens, clock, logger } });
  for (const text of [JSON.stringify([ann, { ...ann, token: next }]), rotated, '[', rotated]) {
    writeFileSync(tokens, text);
    await clock.advance(3000);
  }
  expect(news).toEqual([
    { added: ['ann'], changed: [], removed: [], notice: true },
    { added: [], changed: ['ann'], removed: ['ann'], notice: true },
    { added: [], changed: [], removed: [], notice: true },
  ]);
});

test("a member refuses to start if its admin's token is also an entry of tokens", async () => {
  const token = 'a-token-in-both-places';
  const sha256 = createHash('sha256').update(token).digest('hex');
  for (const secret of [{ token }, { sha256 }]) {
    const tokens = [{ name: 'shop', may: 'read', ...secret }];
    const opening = open({ data: ':memory:', token, tokens });
    await expect(opening).rejects.toThrow("also the entry 'shop'");
  }
});

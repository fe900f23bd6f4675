// Input past each limit, sent to a member whose heap has 256 MiB. It refuses it, and lives.
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { request } from 'node:http';
import { Readable } from 'node:stream';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import {
  CALLS_TYPE,
  COMMAND,
  encodeValue,
  OPEN,
  POLL,
  QUERY,
} from '../../../src/http/protocol/index.ts';
import { SIGNED } from '../../support/http/own-token.ts';
import { ask, encodeCalls, open, sendCalls, stream, until } from '../../support/http/served.ts';

const MIB = 1024 * 1024;
const headers = { 'content-type': CALLS_TYPE, ...SIGNED };
const times = (length, value) => Array.from({ length }, () => value);
let member: ChildProcess;
let url: string;

beforeAll(async () => {
  const execArgv = ['--max-old-space-size=256', '--import', 'tsx'];
  member = fork(new URL('../../support/http/small-member.ts', import.meta.url), { execArgv });
  [url] = await once(member, 'message');
}, 60_000);
afterEach(async () => {
  expect((await ask(url, 'PUT /v1/keys/app/alive', { body: '1' })).status).toBe(200);
});
afterAll(() => void member.kill());

test.each(['PUT /v1/keys/app/k', 'POST /v1/calls', 'POST /v1/members'])(
  '%s refuses a body that never ends',
  async (line) => {
    const [method, path] = line.split(' ');
    const sent = request(url, { method, path, headers, agent: false }).on('error', () => undefined);
    const endless = new Readable({ read: () => void endless.push(Buffer.alloc(64 * 1024)) });
    endless.pipe(sent);
    const [{ statusCode }] = await once(sent, 'response');
    sent.destroy();
    expect(statusCode).toBe(413);
  },
);

test.each([
  ['announces 4 billion items', Buffer.of(0xdd, 0xff, 0xff, 0xff, 0xff)],
  ['is nested 7 million deep', Buffer.alloc(7 * MIB, 0x91)],
  [
    'has 7 million objects',
    Buffer.concat([Buffer.of(0xdd, 0, 0x70, 0, 0), Buffer.alloc(7 * MIB, 0x80)]),
  ],
])('a request that %s is refused', async (_, body) => {
  const answer = await ask(url, 'POST /v1/calls', { body, headers });
  expect([answer.status, answer.json().error.code]).toEqual([400, 'ERR_FRAME']);
});

test('256 calls that have 7 million lists together are refused', async () => {
  const call = [QUERY, 0, encodeValue([{ type: 'lock', lock: 'x', junk: times(28_000, []) }])];
  const head = { cluster: '', index: 0, waitMs: 10_000, session: 0, floor: 0 };
  const body = encodeValue({ ...head, calls: times(256, call) });
  const { text } = await ask(url, 'POST /v1/calls', { body, headers });
  expect(text).toContain('the calls of a request have more than');
});

test('a poll with too many watches, and a value that is too long, are refused', async () => {
  const [[, error]] = await sendCalls(url, [[POLL, 0, ['id', times(10_001, ['a/', true, 0]), []]]]);
  expect(error.code).toBe('ERR_INVALID_OPTION');
  const body = `[${'{},'.repeat(MIB)}{}]`;
  expect((await ask(url, 'PUT /v1/keys/app/k', { body })).status).toBe(413);
});

test('requests that ask for 8 GB of history at once get a page or are deferred', async () => {
  const body = JSON.stringify('x'.repeat(900_000));
  for (const _ of times(10)) await ask(url, 'PUT /v1/keys/app/long', { body });
  const query = [{ type: 'history', namespace: 'app', key: 'long', limit: 10_000 }];
  const all = await Promise.all(times(4).map(() => sendCalls(url, times(256, [QUERY, 0, query]))));
  for (const replies of all) {
    expect(replies.flatMap(([, answer]) => answer?.versions ?? [])).toHaveLength(5);
  }
});

test('400 streams that are not read leave room for one that is', async () => {
  const slow = await Promise.all(times(400).map(() => open(url, 'GET /v1/watch/slow/k')));
  const fast = await stream(url, '/v1/watch/slow/k');
  const body = JSON.stringify('x'.repeat(900_000));
  for (const _ of times(6)) await ask(url, 'PUT /v1/keys/slow/k', { body });
  await until(() => expect(fast.text.length).toBeGreaterThan(6 * body.length));
  for (const response of [...slow, fast.response]) response.destroy();
});

test('a transaction of 1,000 keys wakes 600 polls at once', async () => {
  const { revision } = (await ask(url, 'GET /v1/status')).json();
  const polls = times(600).map((_, at) => {
    const body = encodeCalls([[POLL, 0, [`${at}`, [['wide/', true, revision]], []]]]);
    return open(url, 'POST /v1/calls', { body, headers });
  });
  const [[, [session]]] = await sendCalls(url, [[OPEN, 0, null]]);
  const content = Buffer.from('1');
  const writes = times(1000).map((_, at) => ({ namespace: 'wide', key: `${at}`, content }));
  await sendCalls(url, [[COMMAND, 1, { type: 'write', writes }]], { session });
  const responses = await Promise.all(polls);
  expect(new Set(responses.map(({ statusCode }) => statusCode))).toEqual(new Set([200]));
  for (const response of responses) response.destroy();
});

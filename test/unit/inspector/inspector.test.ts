// The handler as a visitor meets it, mounted in servers as users mount it.
import { once } from 'node:events';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createInspector, type InspectorOptions } from 'coxswain/inspector';
import { KvMachine } from 'coxswain/kv';
import { SyncMonitor } from 'coxswain/monitor';
import { ManualClock } from 'coxswain/testkit';
import express from 'express';
import fastify from 'fastify';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import type { InspectorHello, MemberSample } from '../../../src/inspector/messages.ts';
import { readEvents } from '../../../src/inspector/page/data/read-events.ts';
import { World } from '../../support/cluster/nodes.ts';
import { fetchSigned, SIGNED } from '../../support/http/own-token.ts';

const TOKEN = 'a-token-of-this-test';
// Its clock stands still during the tests. In real time, a busy machine would cause elections.
const world = new World('abc');
const members = () => [...'abc'].map((id) => world.node(id));
const ends: (() => unknown)[] = [];

beforeAll(async () => {
  for (const id of 'abc') await world.open(id);
  await world.value((await world.elect('a')).propose('one'));
  await world.clock.advance(1000);
});
afterAll(() => world.close());
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});

function inspect(options: Partial<InspectorOptions> = {}) {
  const inspector = createInspector({ nodes: members(), ...options });
  ends.push(() => inspector.close());
  return inspector;
}

async function serve(
  handler: (request: IncomingMessage, response: ServerResponse) => void,
): Promise<string> {
  const server = createServer(handler).listen(0, '127.0.0.1');
  await once(server, 'listening');
  ends.unshift(() => new Promise((resolve) => server.close(resolve)));
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** A request with any header, which fetch does not allow. */
async function ask(
  url: string,
  headers: Readonly<Record<string, string>> = {},
  method = 'GET',
): Promise<IncomingMessage> {
  const asked = request(url, {
    method,
    headers: { connection: 'close', ...SIGNED, ...headers },
  }).end();
  const [response] = (await once(asked, 'response')) as [IncomingMessage];
  response.on('error', () => undefined).destroy();
  return response;
}

const statusOf = async (...args: Parameters<typeof ask>) => (await ask(...args)).statusCode;

describe('the stream of the inspector', () => {
  test('begins with what happened before, and continues with samples of every member', async () => {
    const clock = new ManualClock();
    const url = await serve(inspect({ clock }));
    const { body } = await fetchSigned(`${url}/events`);
    await clock.advance(500);
    const samples = new Map<string, MemberSample>();
    let hello: InspectorHello | undefined;
    for await (const { data, name } of readEvents(body as ReadableStream<Uint8Array>)) {
      if (name === 'hello') hello = JSON.parse(data);
      if (name === 'sample') samples.set(JSON.parse(data).member, JSON.parse(data));
      if (samples.size === 3) break;
    }
    expect(hello).toMatchObject({ members: ['a', 'b', 'c'], actions: [] });
    expect(Object.keys(hello?.history ?? {})).toEqual(['a', 'b', 'c']);
    const leader = [...samples.values()].find(({ role }) => role === 'leader');
    expect(leader?.member).toBe('a');
    expect(leader?.peers.map(({ match }) => match)).toEqual([leader?.last, leader?.last]);
  });

  test('names a member that ran here and was stopped, so that a new page misses it', async () => {
    let nodes = members();
    const clock = new ManualClock();
    const url = await serve(inspect({ nodes: () => nodes, clock }));
    nodes = nodes.slice(1);
    await clock.advance(1000);
    const { body } = await fetchSigned(`${url}/events`);
    for await (const { data } of readEvents(body as ReadableStream<Uint8Array>)) {
      expect(JSON.parse(data).members).toEqual(['a', 'b', 'c']);
      break;
    }
  });

  test('continues after the function for the nodes has thrown', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const clock = new ManualClock();
    let nodes = (): ReturnType<typeof members> => JSON.parse('{');
    const url = await serve(inspect({ nodes: () => nodes(), clock }));
    await clock.advance(1000);
    nodes = () => members();
    await clock.advance(500);
    const { body } = await fetchSigned(`${url}/events`);
    for await (const { data } of readEvents(body as ReadableStream<Uint8Array>)) {
      expect(JSON.parse(data).members).toEqual(['a', 'b', 'c']);
      break;
    }
    expect(warn).toHaveBeenCalledTimes(1);
    warn.mockRestore();
  });

  test.each([
    [{ sync: new SyncMonitor() }, ['hello', 'report', 'sample']],
    [{ sync: undefined }, ['hello', 'sample']],
  ])('has a first report at once, if there is something to report: %o', async (options, names) => {
    const { body } = await fetchSigned(`${await serve(inspect(options))}/events`);
    const seen = new Set<string>();
    for await (const { name } of readEvents(body as ReadableStream<Uint8Array>)) {
      if (name !== 'happened') seen.add(name);
      if (name === 'sample') break;
    }
    expect([...seen]).toEqual(names);
  });

  test('ends when the inspector is closed, so that the server can close', async () => {
    const inspector = inspect();
    const url = await serve(inspector);
    const { body } = await fetchSigned(`${url}/events`);
    await inspector.close();
    for await (const _ of readEvents(body as ReadableStream<Uint8Array>));
    expect(await statusOf(`${url}/events`)).toBe(503);
  });

  test.each(['refuses', 'throws', 'hangs', 'restricts'])(
    'ends once the access check %s',
    async (change) => {
      const clock = new ManualClock();
      let now = 'allows';
      const access = async () => {
        if (now === 'throws') throw new Error('the store of sessions is down');
        return now === 'hangs' ? new Promise<boolean>(() => undefined) : now !== 'refuses';
      };
      const namespaces = () => (now === 'restricts' ? ['shop'] : undefined);
      const url = await serve(
        inspect({ access, clock, keys: await KvMachine.create(), namespaces }),
      );
      const text = (await fetchSigned(`${url}/events`)).text();
      await clock.advance(16_000);
      now = change;
      await clock.advance(20_000);
      // It had a ping while it was allowed, and was ended before the next one.
      expect((await text).match(/: still here/g)).toHaveLength(1);
    },
  );

  test('answers HEAD without opening a stream', async () => {
    const url = await serve(inspect());
    for (let page = 0; page < 17; page++) {
      expect((await fetchSigned(`${url}/events`, { method: 'HEAD' })).status).toBe(200);
    }
  });

  test('is cut when the inspector is closed and the page has stopped reading', async () => {
    const inspector = inspect();
    let served: ServerResponse | undefined;
    const url = await serve((asked, response) => {
      served = response;
      inspector(asked, response);
    });
    const asked = request(`${url}/events`).end();
    ends.push(() => asked.destroy());
    const [unread] = (await once(asked, 'response')) as [IncomingMessage];
    unread.on('error', () => undefined);
    // More than the buffers of a socket hold.
    served?.write(Buffer.alloc(32 << 20));
    await inspector.close();
    expect(served?.destroyed).toBe(true);
  });

  test('is refused to the seventeenth page', async () => {
    const url = await serve(inspect());
    const streams = [];
    for (let page = 0; page < 16; page++) streams.push(await fetchSigned(`${url}/events`));
    expect(await statusOf(`${url}/events`)).toBe(503);
    for (const { body } of streams) await body?.cancel();
  });
});

describe('the inspector shows its data', () => {
  test('only to the generated token, by default', async () => {
    const url = await serve(inspect());
    expect(await statusOf(`${url}/events`)).toBe(200);
    expect(await statusOf(`${url}/events`, { authorization: '' })).toBe(401);
    expect(() => inspect({ access: 'loopback' })).toThrow('npx coxswain token');
  });

  test('to everybody with the token, and the others hear nothing', async () => {
    const url = await serve(inspect({ access: { token: TOKEN } }));
    const answers = await Promise.all([
      ask(`${url}/events`),
      ask(`${url}/events`, { authorization: `Bearer ${TOKEN}x` }),
      ask(`${url}/events?token=${TOKEN}`),
      ask(`${url}/events`, { authorization: `Bearer ${TOKEN}` }),
    ]);
    expect(answers.map(({ statusCode }) => statusCode)).toEqual([401, 401, 401, 200]);
    expect(answers[0]?.headers['content-type']).toBeUndefined();
  });

  test('to requests that a function allows, and to none when it throws', async () => {
    const access = async ({ headers }: IncomingMessage) => {
      if (headers.cookie === undefined) throw new Error('no session');
      return headers.cookie === 'session=anna';
    };
    const url = await serve(inspect({ access }));
    const cookies = ['session=anna', 'session=other'];
    const all = cookies.map((cookie) => statusOf(`${url}/events`, { cookie }));
    expect(await Promise.all([...all, statusOf(`${url}/events`)])).toEqual([200, 401, 500]);
    expect(await statusOf(`${url}/`)).toBe(500);
  });

  test('to the pages of the other members, and to no other site', async () => {
    const members = { b: 'https://b.example.org/inspector/', c: '/c/inspector/' };
    const url = await serve(inspect({ members }));
    const allowed = async (origin: string) => {
      const { headers } = await ask(`${url}/events`, { origin }, 'OPTIONS');
      return headers['access-control-allow-origin'];
    };
    expect(await allowed('https://b.example.org')).toBe('https://b.example.org');
    expect(await allowed('https://evil.example')).toBeUndefined();
    const { headers } = await ask(`${url}/events`);
    expect(headers['content-security-policy']).toContain(
      "connect-src 'self' https://b.example.org;",
    );
  });
});

describe('the buttons of the inspector', () => {
  const pressed: string[] = [];
  const run = async (member: string) => void pressed.push(member);
  const act = '/act?action=Restart&member=b';

  test('work for its own page only, and never by GET', async () => {
    const url = await serve(inspect({ actions: [{ name: 'Restart', run }] }));
    expect(await statusOf(url + act)).toBe(405);
    expect(await statusOf(url + act, {}, 'POST')).toBe(403);
    expect(await statusOf(url + act, { origin: 'null' }, 'POST')).toBe(403);
    expect(await statusOf(url + act, { origin: 'https://evil.example' }, 'POST')).toBe(403);
    expect(pressed).toEqual([]);
    expect(await statusOf(url + act, { origin: url }, 'POST')).toBe(204);
    expect(pressed).toEqual(['b']);
  });

  test('do not exist unless the host has named them', async () => {
    const url = await serve(inspect());
    expect(await statusOf(url + act, { origin: url }, 'POST')).toBe(404);
  });
});

describe('the inspector can be mounted', () => {
  test('in node:http at any path', async () => {
    const url = await serve(inspect());
    expect(await statusOf(`${url}/tools/inspector/events`)).toBe(200);
    const { headers, statusCode } = await ask(`${url}/tools/inspector?x=1`);
    expect([statusCode, headers.location]).toEqual([308, './inspector/']);
    expect(await statusOf(`${url}/favicon.ico`)).toBe(404);
  });

  test('in Express, where it leaves other paths alone', async () => {
    const app = express();
    app.use('/inspector', inspect());
    app.use((_request, response) => void response.status(418).end());
    const url = await serve(app);
    expect(await statusOf(`${url}/inspector/events`)).toBe(200);
    const { headers, statusCode } = await ask(`${url}/inspector`);
    expect([statusCode, headers.location]).toEqual([308, './inspector/']);
    expect(await statusOf(`${url}/inspector/other/events`)).toBe(418);
  });

  test('in Fastify', async () => {
    const inspector = inspect();
    const app = fastify({ forceCloseConnections: true });
    for (const path of ['/inspector', '/inspector/*']) {
      app.all(path, (incoming, reply) => {
        reply.hijack();
        inspector(incoming.raw, reply.raw);
      });
    }
    ends.unshift(() => app.close());
    const url = await app.listen({ port: 0, host: '127.0.0.1' });
    expect(await statusOf(`${url}/inspector/events`)).toBe(200);
    expect(await statusOf(`${url}/inspector`)).toBe(308);
  });
});

test.each([
  [{ nodes: [] }, /^nodes is \[\]/],
  [{ nodes: [{}] }, /^nodes\[0\]/],
  [{ tokens: 'secret-of-this-test' }, /^there is no option 'tokens'; accepted: [\w, ]+$/],
  [{ access: { token: 'short' } }, /^access\.token is '\(not shown\)'; accepted: a random string/],
  [{ access: 'everybody' }, /^access is/],
  [{ members: { b: 'javascript:alert(1)' } }, /^members\.b is/],
  [{ members: { b: '//evil.example/' } }, /^members\.b is/],
  [{ actions: [{ name: 'Stop' }] }, /^actions\[0\] is/],
  [{ edit: '//other.example/v1/' }, /^edit is/],
  [{ edit: '/\\other.example/v1/' }, /^edit is/],
  [{ edit: 'https://other.example/v1/' }, /^edit is/],
  [{ edit: 'false' }, /^edit is/],
  [{ clock: Date }, /^clock is/],
  [{ sync: {} }, /^sync is {}; accepted: an object with the methods streams/],
  [{ alerts: [] }, /^alerts is \[\]; accepted: an object with the methods active/],
  [{ conflicts: [{ get: 1 }] }, /^conflicts is { get: 1 }; accepted: .* list/],
])('the options %o are refused', (options, message) => {
  const all = { nodes: members(), ...options } as unknown as InspectorOptions;
  expect(() => createInspector(all)).toThrow(message);
});

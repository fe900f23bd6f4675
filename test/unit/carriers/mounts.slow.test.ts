// HttpCarrier in the servers that hosts have. Each of them hands requests on in another state.
import { randomBytes } from 'node:crypto';
import { createServer } from 'node:http';
import express from 'express';
import fastify from 'fastify';
import { expect, test } from 'vitest';
import { askUs, curl, listen, openCarrier, serve } from '../../support/carriers/sites.ts';

const MIB = 1024 * 1024;
const mirror = async (_from, message) => message;
const json = (body) => ({ method: 'POST', body, headers: { 'content-type': 'application/json' } });

/** Sends every kind of request: long and short bytes, JSON in either direction, and a GET. */
async function expectAnswers(address, path = '/sync') {
  const eu = await openCarrier('eu');
  const mounted = address + path;
  // A request that starts with a brace is sent as JSON, which body parsers limit to 100 kB.
  const long = randomBytes(3 * MIB).fill(1, 0, 1);
  const [signal, timeoutMs] = [new AbortController().signal, 50_000];
  expect(long.equals(await eu.ask('us', mounted, long, { signal, timeoutMs }))).toBe(true);
  for (const message of ['\u0001short', '\u0001packed'.repeat(1000), '{"type":"meet"}']) {
    expect(await askUs(eu, mounted, message)).toBe(message);
  }
  const packed = `{"type":"${'long'.repeat(1000)}"}`;
  expect(await askUs(eu, mounted, packed)).toBe(packed);
  expect((await curl(`${mounted}/push`, json('{"type":"push"}'))).body).toBe('{"type":"push"}');
  const pulled = await curl(`${mounted}/pull?after=3`);
  expect(JSON.parse(pulled.body)).toEqual({ type: 'pull', after: 3, limit: 1000, wait: 0 });
  expect(JSON.parse((await curl(mounted)).body)).toEqual({ type: 'meet' });
}

test('node:http alone handles requests, and 404 at other paths', async () => {
  const us = await openCarrier('us', mirror);
  const address = await serve(us.handler);
  await expectAnswers(address);
  for (const path of ['/', '/synced', '/sync/other', '/api/sync', '/sync/pull/x']) {
    const { body, headers, status } = await curl(address + path);
    expect([path, status]).toEqual([path, 404]);
    expect(JSON.parse(body).error.message).toContain('/sync/pull');
    expect(headers['x-content-type-options']).toBe('nosniff');
  }
});

test('node:http beside other routes leaves other paths to them', async () => {
  const us = await openCarrier('us', mirror, { path: '/api/sync' });
  const address = await serve((request, response) => {
    us.handler(request, response, () => response.end(`other ${request.url}`));
  });
  await expectAnswers(address, '/api/sync');
  for (const path of ['/', '/sync', '/api/sync/other', '/api/synced']) {
    expect((await curl(address + path)).body).toBe(`other ${path}`);
  }
});

const parsers = {
  'without a body parser': [],
  'after express.json()': [express.json()],
  'after parsers for everything': [
    express.json(),
    express.urlencoded({ extended: true }),
    express.raw({ type: '*/*', limit: '8mb' }),
  ],
  'after express.text()': [express.text({ type: '*/json' })],
};
const mounts = {
  "app.use('/sync', handler)": ['/sync', (app, handler) => app.use('/sync', handler)],
  'app.use(handler)': ['/sync', (app, handler) => app.use(handler)],
  'a router at /api': [
    '/api/sync',
    (app, handler) => app.use('/api', express.Router().use('/sync', handler)),
  ],
};

for (const [parsed, before] of Object.entries(parsers)) {
  for (const [mount, [path, use]] of Object.entries(mounts)) {
    test(`Express handles requests with ${mount}, ${parsed}`, async () => {
      const us = await openCarrier('us', mirror);
      const app = express();
      for (const parser of before) app.use(parser);
      use(app, us.handler);
      app.use((request, response) => void response.send(`other ${request.originalUrl}`));
      const address = await listen(createServer(app));
      await expectAnswers(address, path);
      for (const other of ['/', '/pull', '/api', '/api/pull', `${path}/other`]) {
        expect((await curl(address + other)).body).toBe(`other ${other}`);
      }
    });
  }
}

test('a body that something has read and thrown away is reported, not waited for', async () => {
  const us = await openCarrier('us', mirror);
  const address = await serve((request, response) => {
    request.resume().once('end', () => us.handler(request, response));
  });
  const { body, status } = await curl(`${address}/sync`, json('{"type":"meet"}'));
  expect(status).toBe(500);
  expect(JSON.parse(body).error.message).toContain('mount HttpCarrier before it');
});

test('a body parser with a higher limit does not raise the one of the carrier', async () => {
  const us = await openCarrier('us', mirror);
  const app = express().use(express.raw({ type: '*/*', limit: '20mb' }), us.handler);
  const sent = { method: 'POST', body: Buffer.alloc(8 * MIB + 1) };
  expect((await curl(`${await serve(app)}/sync`, sent)).status).toBe(413);
});

test('a response that middleware has broken ends the request, and not the process', async () => {
  const us = await openCarrier('us', mirror);
  const address = await serve((request, response) => {
    response.writeHead = () => {
      throw new Error('broken');
    };
    us.handler(request, response);
  });
  await expect(curl(`${address}/sync`)).rejects.toThrow('hang up');
});

test('Fastify handles requests from a scope in which it leaves bodies alone', async () => {
  const us = await openCarrier('us', mirror);
  const app = fastify({ forceCloseConnections: true });
  app.register((scope, _options, done) => {
    scope.removeAllContentTypeParsers();
    scope.addContentTypeParser('*', (_request, _body, parsed) => parsed(null));
    for (const path of ['/sync', '/sync/*']) {
      scope.all(path, (request, reply) => {
        reply.hijack();
        us.handler(request.raw, reply.raw);
      });
    }
    done();
  });
  app.post('/other', async (request) => request.body);
  await app.ready();
  const address = await listen(app.server);
  await expectAnswers(address);
  expect((await curl(`${address}/other`, json('{"a":1}'))).body).toBe('{"a":1}');
});

test('a fetch handler handles requests, and 404 at other paths', async () => {
  const us = await openCarrier('us', mirror);
  const direct = (url, init) => us.fetch(new Request(url, init));
  const eu = await openCarrier('eu', undefined, { fetch: direct });
  for (const message of ['\u0001short', '\u0001packed'.repeat(1000), '{"type":"meet"}']) {
    expect(await askUs(eu, 'https://us.example.org', message)).toBe(message);
  }
  expect((await us.fetch(new Request('https://us.example.org/other'))).status).toBe(404);
  const used = new Request('https://us.example.org/sync', { method: 'POST', body: 'x' });
  await used.text();
  expect((await us.fetch(used)).status).toBe(401);
});

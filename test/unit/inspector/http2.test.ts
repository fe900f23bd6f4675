// The inspector in a server of `node:http2`.
import { once } from 'node:events';
import { connect, createServer, type OutgoingHttpHeaders } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { createInspector, type InspectorOptions } from 'coxswain/inspector';
import { afterEach, expect, test, vi } from 'vitest';
import { SIGNED } from '../../support/http/own-token.ts';

const ends: (() => unknown)[] = [];
afterEach(async () => {
  for (const end of ends.splice(0)) await end();
});

async function serve(options: Partial<InspectorOptions> = {}) {
  const inspector = createInspector({ nodes: () => [], ...options });
  const server = createServer(inspector).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const session = connect(origin);
  ends.push(
    inspector.close,
    () => session.destroy(),
    () => server.close(),
  );
  const ask = (headers: OutgoingHttpHeaders) => session.request(headers).end();
  const statusOf = async (headers) => (await once(ask(headers), 'response'))[0][':status'];
  return { ask, inspector, origin, statusOf };
}

test('by HTTP/2 the stream needs the token', async () => {
  const { ask, inspector, statusOf } = await serve();
  const stream = ask({ ':path': '/events', ...SIGNED });
  expect(String((await once(stream, 'data'))[0])).toMatch(/^event: hello/);
  expect(await statusOf({ ':path': '/events' })).toBe(401);
  await Promise.all([once(stream, 'end'), inspector.close()]);
});

test('by HTTP/2 only the page itself can press a button', async () => {
  const run = vi.fn();
  const { origin, statusOf } = await serve({
    access: () => true,
    actions: [{ name: 'stop', run }],
  });
  const press = { ':method': 'POST', ':path': '/act?action=stop&member=a' };
  expect(await statusOf({ ...press, origin: 'http://other.test' })).toBe(403);
  expect(await statusOf({ ...press, origin })).toBe(204);
  expect(run.mock.calls).toEqual([['a']]);
});

test('by HTTP/2 visitors that leave during the access check occupy no stream', async () => {
  let asked: (closed: unknown) => void = () => undefined;
  const access = async (request) => {
    if (request.headers.leaves === undefined) return true;
    const closed = once(request.stream, 'close');
    asked({ closed });
    return closed.then(() => true);
  };
  const { ask, statusOf } = await serve({ access });
  for (let visitor = 0; visitor < 16; visitor++) {
    const stream = ask({ ':path': '/events', leaves: 'yes' });
    const { closed } = await new Promise((resolve) => {
      asked = resolve;
    });
    stream.destroy();
    await closed;
  }
  expect(await statusOf({ ':path': '/events' })).toBe(200);
});

// The limit counts the connections of the whole process.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { limitConnections } from '../../src/cluster/member/connection-limit.ts';

test('at the limit, unused connections are closed first, and then new ones', async () => {
  const server = createServer((_, response) => response.end());
  const logger = { warn: vi.fn() };
  limitConnections(server, { clock: { now: () => 0 }, logger }, 4);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const use = (socket) => socket.write('GET / HTTP/1.1\r\nhost: a\r\n\r\n') && once(socket, 'data');
  const add = async () => {
    const socket = connect(server.address().port, '127.0.0.1').resume();
    const closed = once(socket, 'close');
    await once(server, 'connection');
    return Object.assign(socket, { whenClosed: closed });
  };
  const [used, older, newer] = [await add(), await add(), await add()];
  await use(used);
  const fourth = await add();
  await older.whenClosed;
  await Promise.all([use(newer), use(fourth)]);
  await (await add()).whenClosed;
  await Promise.all([used, newer, fourth].map(use));
  expect(logger.warn).toHaveBeenCalledTimes(1);
});

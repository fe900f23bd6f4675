import { once } from 'node:events';
import { connect } from 'node:net';
import { systemClock } from 'coxswain';
import { expect, onTestFinished, test } from 'vitest';
import { HttpsServer } from '../../src/cluster/member/https-server.ts';

test('handshakes that arrive together begin a few in each turn of the event loop', async () => {
  const server = new HttpsServer(
    () => ({}),
    () => undefined,
    { clock: systemClock, logger: console },
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const sockets = [];
  while (sockets.length < 100) {
    sockets.push(connect(server.address().port, '127.0.0.1').on('error', () => undefined));
    await once(server, 'connection');
  }
  // These bytes are no handshake, so each fails as soon as it begins.
  const turns = [0];
  server.on('tlsClientError', () => turns[turns.length - 1]++);
  const closed = sockets.map((socket) => new Promise((resolve) => socket.on('close', resolve)));
  for (const socket of sockets.slice(1)) socket.resume().write('GET / HTTP/1.1\r\n\r\n');
  sockets[0].resume().end();
  while (turns.reduce((sum, count) => sum + count) < 99) {
    await new Promise(setImmediate);
    turns.push(0);
  }
  expect(Math.max(...turns)).toBeLessThanOrEqual(16);
  await Promise.all(closed);
});

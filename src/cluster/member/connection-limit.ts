// Keeps the callers of an HTTP port from taking the file descriptors that the log and the members'
// connections need. At the limit, the oldest connection that has never sent a request is closed.
// If all others have sent one, that is the new connection.
import { readFileSync } from 'node:fs';
import type { IncomingMessage, Server } from 'node:http';
import type { Socket } from 'node:net';
import type { Clock, Logger } from '../../contracts/index.ts';
import { limitOf } from '../../host/index.ts';

const RESERVED_SHARE = 0.25;
const MAX_RESERVED = 1024;
const WARNING_EVERY_MS = 60_000;
const SOFT_LIMIT = /^Max open files\s+(\d+)/m;

/** The connections of all ports, since the limit on files is one for the whole process. */
const connections = new Set<Socket>();
/** Those without a request, by their ends. With TLS, a request has another socket object. */
const unused = new Map<string, Socket>();

/** Only Linux tells its limit on files cheaply. Elsewhere, a shortage stalls the store. */
export function limitConnections(
  server: Server,
  { clock, logger }: { readonly clock: Pick<Clock, 'now'>; readonly logger: Logger },
  files: number = limitOf(() =>
    Number(SOFT_LIMIT.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1]),
  ),
): void {
  const max = files - Math.min(MAX_RESERVED, Math.ceil(files * RESERVED_SHARE));
  const used = new WeakSet<Socket>();
  let warnedMs = Number.NEGATIVE_INFINITY;
  const onRequest = ({ socket }: IncomingMessage) => {
    if (!used.has(socket)) unused.delete(endsOf(socket));
    used.add(socket);
  };
  server.prependListener('request', onRequest).prependListener('upgrade', onRequest);
  server.on('connection', (socket: Socket) => {
    const ends = endsOf(socket);
    // A connection that was reset before it was accepted has no address.
    if (socket.remotePort === undefined) return void socket.destroy();
    connections.add(socket.once('close', () => forget(ends, socket)));
    unused.set(ends, socket);
    if (connections.size <= max) return;
    const [[oldestEnds, oldest] = [ends, socket]] = unused;
    forget(oldestEnds, oldest.destroy());
    if (clock.now() - warnedMs < WARNING_EVERY_MS) return;
    warnedMs = clock.now();
    logger.warn(
      { connections: max, files },
      'HTTP connections are closed, because too few file descriptors would be left. ' +
        'Raise the limit on open files (ulimit -n)',
    );
  });
}

function forget(ends: string, socket: Socket): void {
  connections.delete(socket);
  if (unused.get(ends) === socket) unused.delete(ends);
}

function endsOf({ localPort, remoteAddress, remotePort }: Socket): string {
  return `${localPort} ${remoteAddress} ${remotePort}`;
}

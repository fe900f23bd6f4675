// A line to a database server that a test can cut, so that the database seems to be down.
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { server } from './pair.ts';

export interface Line {
  readonly port: number;
  /** Ends all connections, and every new one at once. */
  cut(): void;
  mend(): void;
  /**
   * From now on, nothing arrives on the present connections, and nobody is told. Resolves
   * when the first bytes have been lost.
   */
  freeze(): Promise<void>;
  close(): void;
}

/** Default: to the PostgreSQL server. */
export async function openLine(
  address:
    | { readonly host?: string | undefined; readonly port?: number | undefined }
    | undefined = server,
): Promise<Line> {
  const sockets = new Set<Socket>();
  let isCut = false;
  const listener = createServer((socket) => {
    if (isCut || address?.port === undefined) {
      socket.destroy();
      return;
    }
    const onward = connect(address.port, address.host);
    for (const [one, other] of [
      [socket, onward],
      [onward, socket],
    ] as const) {
      sockets.add(one);
      one.pipe(other);
      one.on('error', () => other.destroy());
      one.on('close', () => {
        sockets.delete(one);
        other.destroy();
      });
    }
  }).listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const own = listener.address();
  const cut = () => {
    isCut = true;
    for (const socket of sockets) socket.destroy();
  };
  return {
    port: typeof own === 'object' ? (own?.port ?? 0) : 0,
    cut,
    mend: () => {
      isCut = false;
    },
    freeze: () =>
      new Promise((resolve) => {
        for (const socket of sockets)
          socket
            .unpipe()
            .on('data', () => resolve())
            .resume();
      }),
    close: () => {
      cut();
      listener.close();
    },
  };
}

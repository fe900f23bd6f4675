// What the servers that tests start have in common.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';

export interface ServerProcess {
  readonly port: number;
  stop(): Promise<void>;
}

export function isListening(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1');
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}

/**
 * Starts a server whose data nobody needs afterwards. Resolves, once it has printed `ready`, with
 * the function that ends it. It also ends when this process exits.
 */
export function launch(
  program: string,
  options: readonly string[],
  ready: string,
): Promise<() => Promise<void>> {
  const server = spawn(program, options, { stdio: ['ignore', 'pipe', 'pipe'] });
  const ended = once(server, 'exit');
  const kill = () => void server.kill('SIGKILL');
  process.once('exit', kill);
  const stop = async () => {
    process.off('exit', kill);
    kill();
    await ended;
  };
  return new Promise((resolve, reject) => {
    let log = '';
    const read = (chunk: Buffer) => {
      log = log.slice(-4000) + chunk;
      if (log.includes(ready)) resolve(stop);
    };
    for (const output of [server.stdout, server.stderr]) output.on('data', read);
    ended.then(() => reject(new Error(`${program} has ended: ${log}`)), reject);
  });
}

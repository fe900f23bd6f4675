// Runs a Redis server that belongs to a test, on a free port of this machine. It stores nothing.
import { tmpdir } from 'node:os';
import { freePort } from '../../../tools/sim/free-ports.ts';
import { launch, type ServerProcess } from './server-process.ts';

/** Rejects if `redis-server` is not on PATH. */
export async function startRedis(): Promise<ServerProcess> {
  const port = await freePort();
  const options = ['--port', String(port), '--bind', '127.0.0.1', '--save', '', '--dir', tmpdir()];
  return { port, stop: await launch('redis-server', options, 'Ready to accept connections') };
}

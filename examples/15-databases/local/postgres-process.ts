// Runs PostgreSQL servers for the example or for a test, on free ports of this host.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { freePort } from '../../08-three-processes/processes.ts';

const run = promisify(execFile);
/** PostgreSQL refuses to run as root. */
const NOBODY = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : {};

export interface PostgresProcess {
  readonly port: number;
  /** Undefined if it could not be started. */
  readonly pid: number | undefined;
  stop(): Promise<void>;
}

/** Creates the folder of a new server. `programs` is the folder that has `initdb`. */
export async function createData(
  programs: string,
): Promise<{ readonly folder: string; remove(): void }> {
  const folder = mkdtempSync(join(tmpdir(), 'coxswain-postgres-'));
  if (NOBODY.uid !== undefined) chownSync(folder, NOBODY.uid, NOBODY.gid);
  const initial = ['-D', folder, '-U', 'postgres', '--auth=trust', '--no-sync', '--locale=C.UTF-8'];
  await run(join(programs, 'initdb'), initial, { ...NOBODY, cwd: folder });
  return { folder, remove: () => rmSync(folder, { recursive: true, force: true }) };
}

/** Copies the folder of a server that is not running. The copy is made by the same user. */
export async function copyData(folder: string, suffix: string): Promise<string> {
  const copy = folder + suffix;
  await run('cp', ['-a', folder, copy]);
  return copy;
}

export async function startPostgres(
  programs: string,
  folder: string,
  settings: readonly string[],
  port?: number,
): Promise<PostgresProcess> {
  const used = port ?? (await freePort());
  const all = ['listen_addresses=127.0.0.1', 'fsync=off', ...settings];
  const options = ['-D', folder, '-p', String(used), '-k', ''];
  const server = spawn(
    join(programs, 'postgres'),
    [...options, ...all.flatMap((setting) => ['-c', setting])],
    { ...NOBODY, cwd: folder, stdio: ['ignore', 'ignore', 'pipe'] },
  );
  const ended = once(server, 'exit');
  await isReady(createInterface(server.stderr), ended);
  // A server whose log nobody reads would block once the pipe is full.
  server.stderr.resume();
  const stop = async () => {
    server.kill('SIGINT');
    await ended;
  };
  return { port: used, pid: server.pid, stop };
}

/** Starts an empty server. `stop` removes its folder. */
export async function startNewPostgres(programs: string): Promise<PostgresProcess> {
  const { folder, remove } = await createData(programs);
  const server = await startPostgres(programs, folder, ['max_connections=200']);
  return { ...server, stop: () => server.stop().then(remove) };
}

async function isReady(lines: AsyncIterable<string>, ended: Promise<unknown>): Promise<void> {
  const said: string[] = [];
  const ready = (async () => {
    for await (const line of lines) {
      said.push(line);
      if (/ready to accept (read-only )?connections/.test(line)) return;
    }
  })();
  const failed = ended.then(() => Promise.reject(new Error(`it has ended: ${said.join('\n')}`)));
  failed.catch(() => undefined);
  await Promise.race([ready, failed]);
}

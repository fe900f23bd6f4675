// Runs the programs of the deployment on loopback. Each writes its output to NAME.log.
import { type ChildProcess, execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { get as httpGet } from 'node:http';
import { get as httpsGet } from 'node:https';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { findCommand } from '../08-three-processes/processes.ts';
import { choosePorts, type Id, type Ports, writeLocalFiles } from './local-files.ts';

type Name = Id | 'nginx' | 'prometheus';

/** Debian has nginx in /usr/sbin, which is on the PATH only for root. */
const PATH = `${process.env['PATH']}:/usr/sbin`;
const START_MS = 60_000;
const LOOK_MS = 50;

/** Says how to install those of the programs that are missing. Undefined if none is. */
export function adviceFor(
  ...programs: readonly ('nginx' | 'openssl' | 'prometheus')[]
): string | undefined {
  const missing = programs.filter((name) => spawnSync(name, ['-h'], { env: { PATH } }).error);
  if (missing.length === 0) return undefined;
  return `Not installed: ${missing.join(', ')}. On Debian, run: apt install ${missing.join(' ')}`;
}

export class LocalDeployment {
  readonly folder: string;
  readonly ports: Ports;
  readonly #running = new Map<Name, ChildProcess>();

  static async create(folder: string): Promise<LocalDeployment> {
    const ports = await choosePorts();
    await writeLocalFiles(folder, ports);
    return new LocalDeployment(folder, ports);
  }

  private constructor(folder: string, ports: Ports) {
    this.folder = folder;
    this.ports = ports;
    process.prependOnceListener('exit', () => {
      for (const child of this.#running.values()) child.kill('SIGKILL');
    });
  }

  urlOf(name: Name): string {
    if (name === 'prometheus') return `http://127.0.0.1:${this.ports.prometheus}`;
    return `https://127.0.0.1:${name === 'nginx' ? this.ports.nginx : this.ports.https[name]}`;
  }

  read(file: string): string {
    return readFileSync(join(this.folder, file), 'utf8');
  }

  /** What an operator exports to use the commands. */
  get variables(): Readonly<Record<string, string>> {
    return {
      COXSWAIN_URLS: this.urlOf('nginx'),
      COXSWAIN_CA_FILE: join(this.folder, 'ca.pem'),
      COXSWAIN_TOKEN_FILE: join(this.folder, 'operator.token'),
    };
  }

  /** Runs `npx coxswain` through the one address, and resolves with its output. */
  async command(args: readonly string[], more: NodeJS.ProcessEnv = {}): Promise<string> {
    const options = { env: { ...this.variables, ...more } };
    const run = promisify(execFile)(process.execPath, [findCommand(), ...args], options);
    return (await run).stdout.trimEnd();
  }

  /** Resolves when the program is ready. A member is ready only once a majority runs. */
  async start(name: Name, more: NodeJS.ProcessEnv = {}): Promise<void> {
    const [program, ...args] = this.#commandLineOf(name);
    const env = { PATH, NODE: process.execPath, COMMAND: findCommand(), ...more };
    const log = openSync(join(this.folder, `${name}.log`), 'a');
    const child = spawn(program, args, { cwd: this.folder, env, stdio: ['ignore', log, log] });
    closeSync(log);
    this.#running.set(name, child);
    child.once('exit', () => this.#running.delete(name));
    await this.ready(name);
  }

  async ready(name: Name): Promise<void> {
    const endMs = performance.now() + START_MS;
    while (!(await this.#isReady(name))) {
      if (!this.#running.has(name) || performance.now() > endMs) {
        throw new Error(`${name} has not become ready:\n${this.read(`${name}.log`)}`);
      }
      await setTimeout(LOOK_MS);
    }
  }

  signal(name: Name, signal: NodeJS.Signals): void {
    this.#running.get(name)?.kill(signal);
  }

  async stop(name: Name, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    const child = this.#running.get(name);
    if (child?.kill(signal)) await once(child, 'exit');
  }

  async close(): Promise<void> {
    await Promise.all([...this.#running.keys()].map((name) => this.stop(name, 'SIGKILL')));
  }

  #commandLineOf(name: Name): readonly [string, ...string[]] {
    if (name === 'nginx') return [name, '-p', this.folder, '-c', 'nginx.conf', '-e', 'stderr'];
    if (name !== 'prometheus') return ['sh', `${name}.sh`, name];
    const listen = `--web.listen-address=127.0.0.1:${this.ports.prometheus}`;
    return [name, '--config.file=prometheus.yml', '--storage.tsdb.path=metrics', listen];
  }

  #isReady(name: Name): Promise<boolean> {
    const [get, path] = name === 'prometheus' ? [httpGet, '/-/ready'] : [httpsGet, '/ready'];
    const options = { ca: this.read('ca.pem'), agent: false, signal: AbortSignal.timeout(2000) };
    return new Promise((resolve) => {
      get(this.urlOf(name) + path, options)
        .on('response', (response) => resolve(response.resume().statusCode === 200))
        .on('error', () => resolve(false));
    });
  }
}

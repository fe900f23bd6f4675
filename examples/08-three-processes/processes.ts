// Starts and kills the members. Each is `npx coxswain serve`, with its own folder and ports.
import { type ChildProcess, execFileSync, fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import type { NodeStatus } from 'coxswain';

const IDS = ['a', 'b', 'c'];
const LOOK_MS = 20;
const FIRST_PORT = 30_000;
const FIRST_ASSIGNED_PORT = 32_768;

export class Processes {
  readonly urls: ReadonlyMap<string, string>;
  readonly #environments: ReadonlyMap<string, NodeJS.ProcessEnv>;
  /** Members without a token accept the one that `npx coxswain token` prints. */
  readonly #token = String(execFileSync(process.execPath, [findCommand(), 'token'])).trim();
  readonly #running = new Map<string, ChildProcess>();

  /** `root`: the folder for all that they keep. */
  static async choose(root: string): Promise<Processes> {
    const ports = await Promise.all([...IDS, ...IDS].map(freePort));
    const members = IDS.map((id, at) => `${id}=127.0.0.1:${ports[at]}`).join();
    const secret = randomBytes(24).toString('hex');
    const environments = IDS.map((id, at) => {
      const http = `127.0.0.1:${ports[IDS.length + at]}`;
      const own = { COXSWAIN_ID: id, COXSWAIN_DATA: join(root, id), COXSWAIN_HTTP: http };
      const common = { COXSWAIN_MEMBERS: members, COXSWAIN_SECRET: secret };
      return [id, { ...process.env, ...own, ...common }] as const;
    });
    return new Processes(new Map(environments));
  }

  private constructor(environments: ReadonlyMap<string, NodeJS.ProcessEnv>) {
    this.#environments = environments;
    this.urls = new Map(
      [...environments].map(([id, env]) => [id, `http://${env['COXSWAIN_HTTP']}`]),
    );
  }

  get ids(): readonly string[] {
    return IDS;
  }

  /** Resolves when it can take commands. */
  async start(id: string): Promise<void> {
    const env = this.#environments.get(id) ?? {};
    const child = fork(findCommand(), ['serve'], {
      env,
      execArgv: [],
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    this.#running.set(id, child);
    while (!(await this.#isReady(id))) {
      if (child.exitCode !== null) throw new Error(`${id} has ended with ${child.exitCode}`);
      await setTimeout(LOOK_MS);
    }
  }

  /** As a power cut does to the process: it can do nothing any more. */
  async kill(id: string): Promise<void> {
    await this.#end(id, 'SIGKILL');
  }

  /** All of them, one by one, as when a machine is shut down; the codes they end with. */
  async stopAll(): Promise<readonly (number | null)[]> {
    const codes: (number | null)[] = [];
    for (const id of this.#running.keys()) codes.push(await this.#end(id, 'SIGTERM'));
    return codes;
  }

  /** Who leads, by what any of the others says. */
  async leader(): Promise<string> {
    for (;;) {
      for (const id of this.#running.keys()) {
        const status = await this.#status(id).catch(() => undefined);
        if (status?.role === 'leader') return id;
      }
      await setTimeout(LOOK_MS);
    }
  }

  async #status(id: string): Promise<NodeStatus> {
    const headers = { authorization: `Bearer ${this.#token}` };
    const response = await fetch(`${this.urls.get(id)}/v1/status`, { headers });
    return (await response.json()) as NodeStatus;
  }

  async #isReady(id: string): Promise<boolean> {
    const response = await fetch(`${this.urls.get(id)}/ready`).catch(() => undefined);
    await response?.text();
    return response?.ok ?? false;
  }

  async #end(id: string, signal: NodeJS.Signals): Promise<number | null> {
    const child = this.#running.get(id);
    if (child === undefined) return null;
    this.#running.delete(id);
    const ended = once(child, 'exit');
    child.kill(signal);
    const [code] = await ended;
    return code as number | null;
  }
}

/** The file behind `npx coxswain`. Without npx in between, signals reach the member itself. */
export function findCommand(): string {
  const require = createRequire(import.meta.url);
  const manifest = require.resolve('coxswain/package.json');
  return join(dirname(manifest), require(manifest).bin.coxswain);
}

/**
 * A port for a server that starts later, or starts again. A port that the system assigns would not
 * do: while the server is down, any outgoing connection may take it.
 */
export async function freePort(): Promise<number> {
  for (let port = FIRST_PORT; port < FIRST_ASSIGNED_PORT; port++) {
    // The UDP port of the same number stays bound, so that no other example chooses it.
    const claim = createSocket('udp4').unref().bind(port, '127.0.0.1');
    try {
      await once(claim, 'listening');
      const server = createServer().listen(port, '127.0.0.1');
      await once(server, 'listening');
      await once(server.close(), 'close');
      return port;
    } catch {
      claim.close();
    }
  }
  throw new Error('no port is free');
}

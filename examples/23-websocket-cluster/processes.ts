// Starts and kills the processes of the members.
import { type ChildProcess, fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePort } from '../08-three-processes/processes.ts';

const PROGRAM = fileURLToPath(new URL('member.ts', import.meta.url));

interface Setup {
  readonly root: string;
  readonly ports: ReadonlyMap<string, number>;
  readonly postgres: string | undefined;
}

export class Processes {
  readonly token = randomUUID();
  readonly #setup: Setup;
  readonly #secret = randomUUID();
  readonly #running = new Map<string, ChildProcess>();

  constructor(setup: Setup) {
    this.#setup = setup;
  }

  urlOf(id: string): string {
    return `http://127.0.0.1:${this.#setup.ports.get(id)}`;
  }

  addressOf(id: string): string {
    return `ws://127.0.0.1:${this.#setup.ports.get(id)}/raft`;
  }

  /** Resolves when the member is ready. */
  async start(name: string, id: string, ids: readonly string[]): Promise<void> {
    const { ports, postgres, root } = this.#setup;
    const env = {
      ...process.env,
      COXSWAIN_NAME: name,
      COXSWAIN_ID: id,
      COXSWAIN_TOKEN: this.token,
      COXSWAIN_DATA: join(root, name, id),
      COXSWAIN_MEMBERS: ids.map((each) => `${each}=${this.addressOf(each)}`).join(),
      COXSWAIN_BACKUP_FOLDER: join(root, name, 'backups'),
      COXSWAIN_BACKUP_EVERY_MS: '3600000',
      COXSWAIN_BACKUP_LOG_EVERY_MS: '1000',
      COXSWAIN_BACKUP_KEEP: '2',
      PORT: String(ports.get(id)),
      // The members of one cluster may have different storages.
      POSTGRES_URL: id === 'a' || id === 'c' ? postgres : undefined,
      RAFT_SECRET: this.#secret,
    };
    const child = fork(PROGRAM, { env });
    this.#running.set(id, child);
    child.once('exit', () => this.#running.delete(id));
    await until(`${id} is ready`, async () => {
      if (!this.#running.has(id)) throw new Error(`the member ${id} has ended`);
      const response = await fetch(`${this.urlOf(id)}/ready`).catch(() => undefined);
      await response?.body?.cancel();
      return response?.ok === true;
    });
  }

  async stop(ids: readonly string[], signal: NodeJS.Signals): Promise<void> {
    const children = ids.flatMap((id) => this.#running.get(id) ?? []);
    await Promise.all(children.map((child) => child.kill(signal) && once(child, 'exit')));
  }
}

export async function until(what: string, look: () => boolean | Promise<boolean>): Promise<void> {
  const patience = AbortSignal.timeout(120_000);
  while (!(await look())) {
    if (patience.aborted) throw new Error(`gave up waiting until ${what}`);
    await setTimeout(200);
  }
}

export async function freePorts(ids: readonly string[]): Promise<ReadonlyMap<string, number>> {
  return new Map(await Promise.all(ids.map(async (id) => [id, await freePort()] as const)));
}

// Starts, asks and kills the three processes of one site.
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../23-websocket-cluster/processes.ts';
import type { Actions } from './member.ts';

const PROGRAM = fileURLToPath(new URL('member.ts', import.meta.url));
const IDS = ['a', 'b', 'c'];

export class Site {
  readonly #name: string;
  readonly #ports: ReadonlyMap<string, number>;
  readonly #running = new Map<string, ChildProcess>();

  static async create(name: string): Promise<Site> {
    return new Site(name, await freePorts(IDS.flatMap((id) => [id, `${id} http`])));
  }

  private constructor(name: string, ports: ReadonlyMap<string, number>) {
    this.#name = name;
    this.#ports = ports;
  }

  get urls(): string {
    return IDS.map((id) => `http://${this.#addressOf(`${id} http`)}`).join();
  }

  /** Resolves when all members are ready. */
  async start(root: string, secret: string, peers: string): Promise<void> {
    const started = IDS.map((id) => {
      const env = {
        ...process.env,
        COXSWAIN_NAME: this.#name,
        COXSWAIN_ID: id,
        COXSWAIN_DATA: join(root, this.#name, id),
        COXSWAIN_MEMBERS: IDS.map((each) => `${each}=${this.#addressOf(each)}`).join(),
        COXSWAIN_HTTP: this.#addressOf(`${id} http`),
        COXSWAIN_SECRET: `members-${secret}`,
        COXSWAIN_TOKEN: `token-${secret}`,
        COXSWAIN_SITE: this.#name,
        COXSWAIN_PEERS: peers,
        COXSWAIN_PEER_SECRET: secret,
        COXSWAIN_REPLICATE: 'sales',
      };
      const child = fork(PROGRAM, { env });
      this.#running.set(id, child);
      child.once('exit', () => this.#running.delete(id));
      return replyOf(child);
    });
    await Promise.all(started);
  }

  /** Runs an action in the first process that is running. */
  ask<A extends keyof Actions>(action: A, ...args: Parameters<Actions[A]>): ReturnType<Actions[A]> {
    const [child] = this.#running.values();
    if (child === undefined) throw new Error(`no member of ${this.#name} is running`);
    child.send([action, ...args]);
    return replyOf(child) as ReturnType<Actions[A]>;
  }

  async kill(ids: readonly string[] = IDS): Promise<void> {
    const children = ids.flatMap((id) => this.#running.get(id) ?? []);
    await Promise.all(children.map((child) => child.kill('SIGKILL') && once(child, 'exit')));
  }

  #addressOf(name: string): string {
    return `127.0.0.1:${this.#ports.get(name)}`;
  }
}

function replyOf(child: ChildProcess): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const fail = () => reject(new Error('a member has ended'));
    child.once('exit', fail).once('message', ({ result }: { result?: unknown }) => {
      child.off('exit', fail);
      resolve(result);
    });
  });
}

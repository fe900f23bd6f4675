// Starts and kills the process of a site, and talks to it as a client does.
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { ShownConflict } from './api.ts';

const program = fileURLToPath(new URL('site.ts', import.meta.url));

export class SiteProcess {
  readonly name: string;
  readonly #settings: NodeJS.ProcessEnv;
  #child: ChildProcess | undefined;
  #port = 0;

  constructor(name: string, settings: NodeJS.ProcessEnv) {
    this.name = name;
    this.#settings = { ...settings, SITE: name };
  }

  get url(): string {
    return `http://127.0.0.1:${this.#port}`;
  }

  /**
   * Resolves when it answers. `peer` is the address of the other site, if this one is to call it.
   * Each start takes a free port.
   */
  async start(peer?: string): Promise<void> {
    const settings = { ...this.#settings, PEER_ADDRESS: peer, PORT: '0' };
    const env = { ...process.env, ...settings };
    const child = fork(program, { env, stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
    this.#child = child;
    const ended = once(child, 'exit').then(([code]) => {
      throw new Error(`${this.name} has ended with ${code}`);
    });
    const [port] = await Promise.race([once(child, 'message'), ended]);
    this.#port = port as number;
  }

  /** SIGKILL ends it as a power cut does: it cannot finish anything. Returns its exit code. */
  async end(signal: 'SIGKILL' | 'SIGTERM'): Promise<number | null> {
    const child = this.#child;
    this.#child = undefined;
    if (child === undefined) return null;
    if (child.exitCode !== null || child.signalCode !== null) return child.exitCode;
    const ended = once(child, 'exit');
    child.kill(signal);
    const [code] = await ended;
    return code as number | null;
  }

  write(key: string, value: unknown): Promise<unknown> {
    return this.#ask('PUT', `/shop/${encodeURIComponent(key)}`, value);
  }

  keys(): Promise<Readonly<Record<string, unknown>>> {
    return this.#ask('GET', '/shop');
  }

  conflicts(): Promise<readonly ShownConflict[]> {
    return this.#ask('GET', '/conflicts');
  }

  pause(): Promise<unknown> {
    return this.#ask('POST', '/pause');
  }

  resume(): Promise<unknown> {
    return this.#ask('POST', '/resume');
  }

  async #ask<T>(method: string, path: string, value?: unknown): Promise<T> {
    const body = value === undefined ? {} : { body: JSON.stringify(value) };
    const response = await fetch(this.url + path, { method, ...body });
    const text = await response.text();
    if (!response.ok) throw new Error(`${this.name} refuses ${method} ${path}: ${text}`);
    return JSON.parse(text) as T;
  }
}

// A member or a worker, as its parent sees it.
import { type ChildProcess, fork } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { join } from 'node:path';
import type { Reply } from './answer-parent.ts';

export interface Named {
  /** No other process of the run has this name. */
  readonly name: string;
  /** The folder for its journal and its log. */
  readonly journals: string;
}

/** A process that takes longer to open, answer or end is killed, which fails the run. */
const PATIENCE_MS = 90_000;

export class ServiceProcess<Settings extends Named, Request extends { readonly type: string }> {
  readonly settings: Settings;
  readonly #child: ChildProcess;
  readonly #opened: Promise<void>;
  /** Resolves with the code of its fault, or else its signal or exit code. */
  readonly #ended: Promise<string>;
  readonly #waiting = new Map<number, (reply: Reply & { type: 'reply' }) => void>();
  #lastId = 0;

  constructor(program: string, settings: Settings, execArgv: string[] = [], env = process.env) {
    this.settings = settings;
    const output = openSync(join(settings.journals, `${settings.name}.log`), 'a');
    const variables = Object.entries(env).filter(([name]) => !name.startsWith('COXSWAIN_'));
    const child = fork(program, [JSON.stringify(settings)], {
      env: Object.fromEntries(variables),
      execArgv,
      stdio: ['ignore', output, output, 'ipc'],
    });
    closeSync(output);
    this.#child = child;
    let fault: string | undefined;
    this.#opened = new Promise((resolve) => {
      child.on('message', (reply: Reply) => {
        if (reply.type === 'open') resolve();
        else if (reply.type === 'fault') fault ??= reply.code;
        else this.#waiting.get(reply.id)?.(reply);
      });
    });
    this.#ended = new Promise((resolve) => {
      child.once('close', (code, signal) => resolve(fault ?? signal ?? `exit code ${code}`));
    });
  }

  /** Rejects if the request fails, and with a `ProcessEnded` if the process ends first. */
  async ask<T = void>(request: Request): Promise<T> {
    const id = ++this.#lastId;
    const replied = this.#opened.then(() => {
      return new Promise<Reply & { type: 'reply' }>((resolve) => {
        this.#waiting.set(id, resolve);
        this.#child.send({ ...request, id }, () => undefined);
      });
    });
    const reply = await this.#patiently(Promise.race([replied, this.#ended]));
    this.#waiting.delete(id);
    const { name } = this.settings;
    if (typeof reply === 'string') throw new ProcessEnded(`${name} has ended with ${reply}`);
    if (reply.error !== undefined) throw new Error(`${request.type} at ${name}: ${reply.error}`);
    return reply.value as T;
  }

  /** Waits until it ends by itself, and returns the reason. */
  ending(): Promise<string> {
    return this.#patiently(this.#ended);
  }

  /** Rejects unless it closes cleanly. */
  async stop(): Promise<void> {
    this.#child.kill('SIGTERM');
    const reason = await this.ending();
    if (reason !== 'exit code 0') throw new Error(`${this.settings.name} has ended with ${reason}`);
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#ended;
  }

  signal(signal: 'SIGCONT' | 'SIGSTOP'): void {
    this.#child.kill(signal);
  }

  #patiently<T>(waiting: Promise<T>): Promise<T> {
    const timer = setTimeout(() => this.#child.kill('SIGKILL'), PATIENCE_MS);
    return waiting.finally(() => clearTimeout(timer));
  }
}

export class ProcessEnded extends Error {}

// The process of one member. It is restarted whenever it should run and does not.
import { type ChildProcess, fork, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { Calls } from './calls.ts';
import type { Said, Setup } from './messages.ts';

const AGAIN_AFTER_MS = 300;

export interface MemberHooks {
  readonly said: (said: Said) => void;
  /**
   * The process has ended, although nobody had asked it to. `isSound`: nothing had happened that
   * could be a reason for it.
   */
  readonly failed: (reason: string, isSound: boolean) => void;
}

export interface MemberFiles {
  readonly program: string;
  /** The file for its output. */
  readonly log: string;
  /** The command that starts Node.js in the member's network namespace, if it has one. */
  readonly launcher: readonly string[];
}

export class MemberProcess {
  readonly calls = new Calls();
  readonly #hooks: MemberHooks;
  readonly #setup: Setup;
  readonly #files: MemberFiles;
  #child: ChildProcess | undefined;
  #isWanted = false;
  #isKilled = false;
  /** The environment of the next process only. */
  #environment: NodeJS.ProcessEnv = {};
  /** The port on which it listens for other members; undefined while it does not. */
  port: number | undefined;
  /** The same for clients. */
  clientPort: number | undefined;

  constructor(setup: Setup, files: MemberFiles, hooks: MemberHooks) {
    this.#setup = setup;
    this.#files = files;
    this.#hooks = hooks;
  }

  get id(): string {
    return this.#setup.id;
  }

  /** Undefined while no process runs. */
  get pid(): number | undefined {
    return this.#child?.pid;
  }

  get folder(): string {
    return this.#setup.folder;
  }

  start(): void {
    this.#isWanted = true;
    if (this.#child === undefined) this.#fork();
  }

  kill(): void {
    this.#isWanted = false;
    this.#isKilled = true;
    this.#child?.kill('SIGKILL');
  }

  /**
   * Restarts the member in an environment that may stop it. The process after that has the normal
   * environment.
   */
  restartIn(environment: NodeJS.ProcessEnv): void {
    this.kill();
    this.#environment = environment;
    this.start();
  }

  /** Asks the process to close its store and end. Returns false when it does not end in time. */
  async close(withinMs: number): Promise<boolean> {
    this.#isWanted = false;
    this.#isKilled = true;
    const child = this.#child;
    if (child === undefined) return true;
    child.send('close');
    try {
      await once(child, 'exit', { signal: AbortSignal.timeout(withinMs) });
      return true;
    } catch {
      return false;
    }
  }

  /**
   * A separate process resumes the member, so that it continues even when this process is killed
   * meanwhile.
   */
  async pause(forMs: number): Promise<void> {
    const { pid } = this.#child ?? {};
    if (pid === undefined) return;
    const script = 'kill -STOP "$0"; sleep "$1"; kill -CONT "$0"';
    const args = ['-c', script, `${pid}`, `${forMs / 1000}`];
    await once(spawn('sh', args, { detached: true, stdio: 'ignore' }), 'exit');
  }

  #fork(): void {
    const log = openSync(this.#files.log, 'a');
    const environment = this.#environment;
    this.#environment = {};
    const [execPath, ...args] = [...this.#files.launcher, process.execPath];
    const child = fork(this.#files.program, [JSON.stringify(this.#setup)], {
      env: { ...process.env, ...environment },
      execPath,
      execArgv: [...args, '--enable-source-maps'],
      stdio: ['ignore', log, log, 'ipc'],
    });
    closeSync(log);
    this.#child = child;
    this.#isKilled = false;
    let last: Said | undefined;
    child.on('message', (message) => {
      last = message as Said;
      this.#hear(last);
    });
    child.once('exit', (code, signal) => {
      this.#child = undefined;
      this.#forget();
      const reason = last?.type === 'stopped' ? `${last.code}: ${last.text}` : `${code ?? signal}`;
      const isSound = Object.keys(environment).length === 0;
      if (!this.#isKilled) this.#hooks.failed(reason, isSound);
      if (this.#isKilled && this.#isWanted) this.#fork();
      else setTimeout(() => this.#isWanted && this.start(), AGAIN_AFTER_MS);
    });
  }

  #hear(said: Said): void {
    if (said.type === 'listens') this.port = said.port;
    if (said.type === 'ready') this.clientPort = said.clientPort;
    if (said.type === 'ready' && !this.#setup.isHttp) this.calls.connect(said.clientPort);
    this.#hooks.said(said);
  }

  #forget(): void {
    this.port = undefined;
    this.clientPort = undefined;
    this.calls.close();
  }
}

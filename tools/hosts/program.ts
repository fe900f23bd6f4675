// A shell command in a process group of its own, so that nothing which it starts can outlive it.
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { systemClock, withDeadline } from '../../src/host/index.ts';

export type Variables = Readonly<Record<string, string | undefined>>;

/** Enough for an install, or for a build by Next.js on a busy machine. */
const RUN_MS = 600_000;
const STOP_MS = 30_000;

export class Program {
  output = '';
  hasEnded = false;
  readonly #command: string;
  readonly #child: ChildProcessWithoutNullStreams;
  /** Resolves with the exit code, or the signal. */
  readonly #ended: Promise<number | string | null>;

  constructor(command: string, cwd: string, env: Variables) {
    this.#command = command;
    this.#child = spawn('sh', ['-c', `exec env ${command}`], { cwd, env, detached: true });
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream.setEncoding('utf8').on('data', (text) => {
        this.output += text;
      });
    }
    this.#ended = new Promise((resolve) => {
      this.#child.once('error', ({ message }) => resolve(message));
      this.#child.once('close', (code, signal) => resolve(code ?? signal));
    });
    void this.#ended.then(() => {
      this.hasEnded = true;
    });
  }

  async succeeded(): Promise<string> {
    const end = await this.#end(RUN_MS);
    if (end !== 0) throw new Error(`${this.#command} ended with ${end}`);
    return this.output;
  }

  /** Resolves once the program has written `text` to stdout. */
  printed(text: string): Promise<void> {
    const late = () => new Error(`${this.#command} has not printed '${text}'`);
    return withDeadline({ clock: systemClock, ms: STOP_MS, late }, async () => {
      while (!this.output.includes(text)) await once(this.#child.stdout, 'data');
    });
  }

  /** Sends SIGTERM, and resolves with the exit code or the signal. */
  stop(): Promise<number | string | null> {
    this.#child.kill('SIGTERM');
    return this.#end(STOP_MS);
  }

  kill(): void {
    const { pid } = this.#child;
    if (pid === undefined || this.hasEnded) return;
    try {
      process.kill(-pid, 'SIGKILL');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
  }

  describe(): string {
    return `$ ${this.#command}\n${this.output.slice(-6000)}`;
  }

  #end(ms: number): Promise<number | string | null> {
    const late = () => new Error(`${this.#command} has not ended after ${ms} ms`);
    return withDeadline({ clock: systemClock, ms, late }, () => this.#ended);
  }
}

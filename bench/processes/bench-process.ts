// A process that the bench has started. It answers with lines of JSON, and never outlives the
// bench.
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { ProcessLoad, ProcessMessage, ProcessResult, Readiness } from './messages.ts';

/** How many characters of its log are kept, in case it fails. */
const MAX_KEPT = 2000;

/**
 * Runs a program, and ends it when its input ends, which is when the bench is gone. The program has
 * the process id of the shell.
 */
const GUARD = 'exec 3<&0; { cat <&3; kill -9 $$; } >/dev/null 2>&1 & exec "$@" 3<&-';

export class BenchProcess {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #command: string;
  readonly #lines: AsyncIterator<string>;
  /** Resolves when the process has ended and all of its output was read. */
  readonly #closed: Promise<unknown>;
  #log = '';

  constructor(command: string, args: readonly string[]) {
    this.#command = command;
    this.#child = spawn(command, args);
    this.#closed = new Promise((resolve) => this.#child.once('close', resolve));
    this.#child.once('error', (error) => this.#keep(String(error)));
    this.#child.stdin.on('error', () => undefined);
    this.#child.stderr.setEncoding('utf8').on('data', (text: string) => this.#keep(text));
    this.#lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
  }

  static guarded(command: string, args: readonly string[]): BenchProcess {
    return new BenchProcess('sh', ['-c', GUARD, 'sh', command, ...args]);
  }

  get pid(): number {
    return this.#child.pid ?? Number.NaN;
  }

  get hasEnded(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null;
  }

  /** The end of what it has written to stderr. */
  get log(): string {
    return this.#log.trim();
  }

  async ready(): Promise<Readiness> {
    const message = await this.#next();
    if (message.type !== 'ready') throw new Error(`${this.#command} said ${message.type}`);
    return message;
  }

  async measure(load: ProcessLoad): Promise<ProcessResult> {
    this.#child.stdin.write(`${JSON.stringify(load)}\n`);
    const message = await this.#next();
    if (message.type !== 'measured') throw new Error(`${this.#command} said ${message.type}`);
    return message.result;
  }

  async end(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#closed;
  }

  async #next(): Promise<ProcessMessage> {
    const { done, value } = await this.#lines.next();
    if (done) {
      await this.#closed;
      throw new Error(`${this.#command} has ended: ${this.log}`);
    }
    return JSON.parse(value);
  }

  #keep(text: string): void {
    this.#log = (this.#log + text).slice(-MAX_KEPT);
  }
}

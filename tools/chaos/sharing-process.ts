// A process on a shared folder, as its parent sees it: calls go in, and signals strike it.
import { type ChildProcess, fork } from 'node:child_process';
import { decodeError } from '../../src/http/protocol/index.ts';
import { CoxswainError } from '../../src/index.ts';
import type { SharedCall, SharedMessage } from './shared-worker.ts';

export interface SharingParts {
  readonly program: string;
  readonly args: readonly string[];
  readonly variables: Readonly<Record<string, string>>;
  /** The descriptor of the file for its log. */
  readonly output: number;
  readonly find: (finding: string) => void;
  readonly tookOver: () => void;
}

type Unnumbered<C> = C extends SharedCall ? Omit<C, 'id'> : never;

export class SharingProcess {
  /** Resolves when it has opened the cluster, or has ended. */
  readonly opened: Promise<void>;
  readonly ended: Promise<void>;
  isHolder = false;
  /** True from `opened` until it is told to end. */
  isServing = false;
  readonly #child: ChildProcess;
  readonly #calls = new Map<number, (message: SharedMessage | undefined) => void>();
  #lastId = 0;
  #signal: NodeJS.Signals | undefined;

  constructor({ args, find, output, program, tookOver, variables }: SharingParts) {
    const child = fork(program, args, {
      env: { ...process.env, ...variables },
      execArgv: ['--enable-source-maps'],
      serialization: 'advanced',
      stdio: ['ignore', output, output, 'ipc'],
    });
    this.#child = child;
    this.ended = new Promise((resolve) => {
      child.once('close', (code, signal) => {
        const isExpected = this.#signal === 'SIGKILL' || (this.#signal && code === 0);
        if (!isExpected) find(`the process ${child.pid} has ended with ${code ?? signal}`);
        [this.isServing, this.isHolder] = [false, false];
        for (const settle of this.#calls.values()) settle(undefined);
        resolve();
      });
    });
    this.opened = new Promise((resolve) => {
      void this.ended.then(resolve);
      child.on('message', (message: SharedMessage) => {
        if ('id' in message) return this.#calls.get(message.id)?.(message);
        if (message.type === 'holding') {
          this.isHolder = true;
          return tookOver();
        }
        this.isServing = this.#signal === undefined;
        resolve();
      });
    });
  }

  /** Call it only while `isServing`. If the process ends first, the outcome is unknown. */
  async call(call: Unnumbered<SharedCall>): Promise<unknown> {
    const id = ++this.#lastId;
    const message = await new Promise<SharedMessage | undefined>((resolve) => {
      this.#calls.set(id, resolve);
      this.#child.send({ ...call, id }, () => undefined);
    });
    this.#calls.delete(id);
    if (message?.type === 'returned') return message.value;
    const error = message?.type === 'failed' ? decodeError(message.error) : undefined;
    // A call may reach a process that is closing.
    if (error !== undefined && this.#signal === undefined) throw error;
    const details = { outcome: error?.outcome ?? 'unknown', retryable: true } as const;
    throw new CoxswainError('ERR_TRANSPORT', 'the process has ended', details);
  }

  end(signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    [this.#signal, this.isServing] = [signal, false];
    this.#child.kill(signal);
    return this.ended;
  }

  signal(signal: 'SIGCONT' | 'SIGSTOP'): void {
    this.#child.kill(signal);
  }
}

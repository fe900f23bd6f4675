// Runs a till in a process of its own.
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { TillAction } from './till.ts';

const PROGRAM = fileURLToPath(new URL('till.ts', import.meta.url));
const PATIENCE_MS = 60_000;

export class TillProcess {
  readonly #orders: string;
  readonly #variables: Readonly<Record<string, string>>;
  #child: ChildProcess | undefined;
  /** Resolves with the till's log output when its process has ended. */
  #ended: Promise<string> = Promise.resolve('');

  constructor(orders: string, variables: Readonly<Record<string, string>>) {
    this.#orders = orders;
    this.#variables = variables;
  }

  async start(): Promise<void> {
    const env = { ...process.env, ...this.#variables };
    const child = fork(PROGRAM, [this.#orders], { env, silent: true });
    const output: string[] = [];
    child.stderr?.on('data', (chunk) => output.push(String(chunk)));
    this.#child = child;
    this.#ended = once(child, 'close').then(() => output.join(''));
    await this.#answer();
  }

  ask(action: TillAction, product = ''): Promise<unknown> {
    this.#child?.send([action, product]);
    return this.#answer();
  }

  /** Asks again until the answer matches. */
  async until(action: TillAction, wanted: RegExp): Promise<string> {
    const untilMs = Date.now() + PATIENCE_MS;
    for (;;) {
      const answer = String(await this.ask(action));
      if (wanted.test(answer)) return answer;
      if (Date.now() > untilMs) throw new Error(`the till still answers '${answer}'`);
      await sleep(20);
    }
  }

  async kill(): Promise<void> {
    this.#child?.kill('SIGKILL');
    await this.#ended;
  }

  async #answer(): Promise<unknown> {
    const first = await Promise.race([once(this.#child as ChildProcess, 'message'), this.#ended]);
    if (typeof first === 'string') throw new Error(`a till has ended: ${first}`);
    return first[0].answer;
  }
}

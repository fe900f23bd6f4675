// A process of the service, as the main process sees it.
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { News, Order } from './member.ts';

const program = fileURLToPath(new URL('member.ts', import.meta.url));

export class Worker {
  readonly id: string;
  readonly #child: ChildProcess;
  readonly #news: News[] = [];
  #isStopped = false;

  constructor(id: string, env: NodeJS.ProcessEnv) {
    this.id = id;
    const own = { ...process.env, ...env, COXSWAIN_ID: id };
    this.#child = fork(program, { env: own, stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
    this.#child.on('message', (news: News) => void this.#news.push(news));
  }

  order(order: Order): void {
    this.#child.send(order);
  }

  /** The next news of this type. */
  async told<T extends News['type']>(type: T): Promise<News & { readonly type: T }> {
    for (;;) {
      const at = this.#news.findIndex((news) => news.type === type);
      if (at !== -1) return this.#news.splice(at, 1)[0] as News & { readonly type: T };
      if (this.#child.exitCode !== null) throw new Error(`${this.id} has ended`);
      await Promise.race([once(this.#child, 'message'), once(this.#child, 'exit')]);
    }
  }

  /** The process stands still, as if its machine had been suspended. It does not notice. */
  pause(): void {
    this.#isStopped = this.#child.kill('SIGSTOP');
  }

  goOn(): void {
    this.#isStopped = false;
    this.#child.kill('SIGCONT');
  }

  async end(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    if (this.#isStopped) this.goOn();
    const ended = once(this.#child, 'exit');
    this.#child.kill('SIGTERM');
    await ended;
  }
}

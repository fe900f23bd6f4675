// Runs each row in a new process, so that no row inherits the heap, the optimised code or the
// garbage of another. A smoke run uses one process for all rows, since starting them would take
// longer than the rows.
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { LEADER_CHANGED, type RowReply, type RowResults, type RowSpec } from './row-types.ts';

const MAX_TRIES = 3;

export class RowRunner {
  readonly #shared: boolean;
  readonly #checkout: string | undefined;
  #child: ChildProcess | undefined;

  /** With `checkout`, the rows run on the build in that folder. */
  constructor(shared: boolean, checkout?: string) {
    this.#checkout = checkout;
    this.#shared = shared;
  }

  /** A leader that loses its leadership on a busy machine is measured again. */
  async measure<S extends RowSpec>(spec: S): Promise<RowResults[S['kind']]> {
    for (let left = MAX_TRIES; ; left--) {
      const reply = await this.#ask(spec);
      if ('result' in reply) return reply.result as RowResults[S['kind']];
      const why = `${JSON.stringify(spec)}: ${reply.error}`;
      if (left === 1 || !reply.error.includes(LEADER_CHANGED)) throw new Error(why);
      console.error(`measured again: ${why}`);
    }
  }

  close(): void {
    if (this.#child?.connected === true) this.#child.disconnect();
  }

  async #ask(spec: RowSpec): Promise<RowReply> {
    const child = this.#child ?? startChild(this.#checkout);
    this.#child = this.#shared ? child : undefined;
    child.send(spec);
    const reply = await nextReply(child);
    if (!this.#shared) child.disconnect();
    return reply;
  }
}

async function nextReply(child: ChildProcess): Promise<RowReply> {
  const over = new AbortController();
  const { signal } = over;
  try {
    return await Promise.race([
      once(child, 'message', { signal }).then(([reply]) => reply as RowReply),
      once(child, 'exit', { signal }).then(([code]) => ({ error: `it ended with ${code}` })),
    ]);
  } finally {
    over.abort();
  }
}

/** Starts a process with the same flags as this one, which include those that load TypeScript. */
function startChild(checkout?: string): ChildProcess {
  const flags = ['--expose-gc'];
  if (checkout !== undefined) flags.push('--import', hookFor(checkout));
  return fork(new URL('./row-process.ts', import.meta.url), {
    execArgv: [...process.execArgv, ...flags],
  });
}

/** A module that makes `coxswain` and its entry points resolve to the build in a checkout. */
export function hookFor(checkout: string): string {
  const hooks = JSON.stringify(new URL('./checkout-hooks.js', import.meta.url).href);
  const data = JSON.stringify(pathToFileURL(join(checkout, 'package.json')).href);
  const source = `import { register } from 'node:module'; register(${hooks}, { data: ${data} });`;
  return `data:text/javascript,${encodeURIComponent(source)}`;
}

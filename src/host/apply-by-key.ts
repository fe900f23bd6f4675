// Applies the commands of a batch concurrently, and in log order for each key.
//
// A command waits for the previous command of each of its keys. Those are always earlier in the
// log, so commands with several keys cannot deadlock, and a slow key holds up only its own.
import type { ApplyContext, Committed } from '../contracts/index.ts';
import {
  checkArgument,
  checkOptions,
  FUNCTION,
  type Rule,
  wholeNumber,
} from '../lib/check-arguments.ts';
import { Deque } from '../lib/deque.ts';

/**
 * A key for `applyByKey`. Keys are compared as text, so `1` and `'1'` are the same.
 *
 * @category State machines
 */
export type ApplyKey = string | number | bigint;

/**
 * The options of `applyByKey`.
 *
 * @category State machines
 */
export interface ApplyByKeyOptions<C> {
  /**
   * Returns every key that the command reads or writes. With undefined, or a list that contains
   * it, the command runs alone. With an empty list, it waits only for commands that run alone.
   */
  readonly keysOf: (command: C) => ApplyKey | readonly (ApplyKey | undefined)[] | undefined;
  /** How many commands may run at once. Default 16. */
  readonly concurrency?: number | undefined;
}

interface Task {
  readonly at: number;
  /** The number of commands that it still waits for. */
  blockers: number;
  readonly successors: Task[];
}

const RULES = { keysOf: FUNCTION, concurrency: wholeNumber(1) };
const LIST: Rule = { accepted: 'the list that applyBatch was given', accepts: Array.isArray };
const KEY: Rule = {
  accepted: 'a string, a number or a bigint',
  accepts: (key) => typeof key === 'string' || typeof key === 'number' || typeof key === 'bigint',
};

/**
 * Implements `StateMachine.applyBatch` for a machine whose commands wait, for example for a
 * database. Commands that share a key run one after the other, and the others concurrently. The
 * results are in the order of the entries.
 *
 * The order in which unrelated commands finish differs between members, so it must leave no trace
 * in the state. After a command has thrown, none is started. The call then rejects with the error
 * of the earliest such command, once all that were running have ended.
 *
 * ```ts
 * import { type ApplyContext, applyByKey, type Committed } from 'coxswain';
 *
 * type Transfer = { from: string; to: string; amount: number };
 * declare function apply(command: Transfer, context: ApplyContext): Promise<boolean>;
 *
 * export const applyBatch = (entries: readonly Committed<Transfer>[]) =>
 *   applyByKey(entries, { keysOf: ({ from, to }) => [from, to] }, apply);
 * ```
 *
 * @category State machines
 */
export async function applyByKey<C, R>(
  entries: readonly Committed<C>[],
  options: ApplyByKeyOptions<C>,
  apply: (command: C, context: ApplyContext) => R | PromiseLike<R>,
): Promise<R[]> {
  checkArgument('applyByKey: entries', entries, LIST);
  checkOptions('applyByKey', options, RULES);
  checkArgument('applyByKey: keysOf', options.keysOf, FUNCTION);
  checkArgument('applyByKey: apply', apply, FUNCTION);
  const keys = entries.map(({ command }) => keysIn(options.keysOf(command)));
  const results: R[] = [];
  await runTasks(planTasks(keys), options.concurrency ?? 16, (at) => {
    const { command, context } = entries[at] as Committed<C>;
    return Promise.resolve(apply(command, context)).then((result) => {
      results[at] = result;
    });
  });
  return results;
}

/** Returns undefined for a command that runs alone. */
function keysIn(given: unknown): readonly string[] | undefined {
  const keys: readonly unknown[] = Array.isArray(given) ? given : [given];
  if (keys.some((key) => key === undefined || key === null)) return undefined;
  for (const key of keys) checkArgument('applyByKey: a key from keysOf', key, KEY);
  return keys.map(String);
}

function planTasks(keysOfAll: readonly (readonly string[] | undefined)[]): readonly Task[] {
  const latest = new Map<string, Task>();
  /** The last command that runs alone, and those after it. */
  let sinceBarrier: Task[] = [];
  let barrier: Task | undefined;
  return keysOfAll.map((keys, at) => {
    const task: Task = { at, blockers: 0, successors: [] };
    const before = new Set(keys?.map((key) => latest.get(key)).concat(barrier) ?? sinceBarrier);
    for (const earlier of before) {
      if (earlier === undefined) continue;
      earlier.successors.push(task);
      task.blockers++;
    }
    if (keys === undefined) {
      barrier = task;
      sinceBarrier = [];
    }
    sinceBarrier.push(task);
    for (const key of keys ?? []) latest.set(key, task);
    return task;
  });
}

function runTasks(
  tasks: readonly Task[],
  concurrency: number,
  run: (at: number) => Promise<void>,
): Promise<void> {
  const ready = new Deque<Task>();
  for (const task of tasks) if (task.blockers === 0) ready.push(task);
  let running = 0;
  let failure: { readonly at: number; readonly error: unknown } | undefined;
  return new Promise((resolve, reject) => {
    const start = async ({ at, successors }: Task) => {
      try {
        await run(at);
        for (const next of successors) if (--next.blockers === 0) ready.push(next);
      } catch (error) {
        if (failure === undefined || at < failure.at) failure = { at, error };
      }
      running--;
      fill();
    };
    const fill = () => {
      while (failure === undefined && running < concurrency && ready.length > 0) {
        running++;
        void start(ready.shift() as Task);
      }
      if (running > 0) return;
      if (failure === undefined) resolve();
      else reject(failure.error);
    };
    fill();
  });
}

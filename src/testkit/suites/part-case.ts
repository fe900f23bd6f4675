// The cases for stores and transports. A failure names the duty, the call, and what was found.
import { inspect } from 'node:util';
import { isThenable } from '../../host/index.ts';
import { messageOf } from '../../lib/error-helpers.ts';
import type { Case } from './suite.ts';

/** Returns the same part, and notes which of its methods throws or rejects. */
export type WatchPart = <P extends object>(part: P) => P;

interface StoreFixture<S> {
  readonly store: S;
  reopen(): Promise<S>;
  dispose(): Promise<void>;
}

export function partCase(duty: string, body: (watch: WatchPart) => Promise<void>): Case {
  const run = async () => {
    const calls = new Map<unknown, string>();
    try {
      await body((part) => watched(part, calls));
    } catch (cause) {
      throw new Error(`${describe(cause, calls.get(cause))}\nThe duty: ${duty}.`, { cause });
    }
  };
  return { name: duty, run };
}

export function storeCase<S extends object>(
  duty: string,
  make: () => Promise<StoreFixture<S>>,
  body: (under: StoreFixture<S>) => Promise<void>,
): Case {
  return partCase(duty, async (watch) => {
    const under = await make();
    const reopen = async () => watch(await under.reopen());
    try {
      await body({ ...under, store: watch(under.store), reopen });
    } finally {
      await under.dispose();
    }
  });
}

function watched<P extends object>(part: P, calls: Map<unknown, string>): P {
  const get = (_: P, name: string | symbol): unknown => {
    const member: unknown = Reflect.get(part, name);
    if (typeof member !== 'function') return member;
    return (...args: unknown[]): unknown => {
      const note = (error: unknown) => {
        const call = `${String(name)}(${args.map((each) => shown(each, 0)).join(', ')})`;
        if (!calls.has(error)) calls.set(error, call);
      };
      try {
        const result: unknown = member.apply(part, args);
        if (isThenable(result)) result.then(undefined, note);
        return result;
      } catch (error) {
        note(error);
        throw error;
      }
    };
  };
  // The proxy of a frozen part could not return other functions.
  return new Proxy({} as P, { get });
}

function describe(error: unknown, call: string | undefined): string {
  const { actual, expected, operator } = Object(error);
  const message = messageOf(error);
  if (operator !== 'deepStrictEqual') return call ? `${call} has failed: ${message}` : message;
  // Node.js appends a diff.
  return `${message.split('\n', 1)[0]}: expected ${shown(expected, 3)}, got ${shown(actual, 3)}`;
}

function shown(value: unknown, depth: number): string {
  return inspect(value, { depth, compact: true, breakLength: Infinity, maxArrayLength: 20 });
}

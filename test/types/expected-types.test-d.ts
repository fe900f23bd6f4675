// A definition compiles wherever a type that it fits is expected.
import {
  type AnyDefinedMachine,
  type CommandHandlers,
  type DefinedMachine,
  defineMachine,
  type GivenContext,
  type MessageDone,
  partsOf,
} from 'coxswain';
import { z } from 'zod';

const state = () => ({ total: 0 });
const Counter = defineMachine({ state, commands: { add: (it, by: number) => (it.total += by) } });
type Counter = typeof Counter;
declare function deploy(machine: Counter): void;
declare function compare<M>(one: M, other: M): void;

export const Next: Counter = defineMachine({
  previous: Counter,
  state,
  commands: { add: (it, by: number) => (it.total += 2 * by) },
});
deploy(defineMachine({ state, commands: { add: (it, by: number) => it.total + by } }));
compare(Counter, defineMachine({ state, commands: { add: (it, by: number) => it.total + by } }));
defineMachine({ state, commands: { add: (it, by: number) => it.total + by } }) satisfies Counter;
export const load = async (): Promise<{ all: (Counter | undefined)[] }> => ({
  all: [defineMachine({ state, commands: { add: (it, by: number) => it.total + by } })],
});
export const Reused: Counter = defineMachine({ ...partsOf(Counter), previous: Counter });
export const WithMethod: Counter = defineMachine({
  state() {
    return { total: 0 };
  },
  commands: { add: (it, by: number) => it.total + by },
});
export const Any: AnyDefinedMachine = defineMachine({
  state,
  commands: { add: (it, by: number) => it.total + by },
});
// @ts-expect-error The input has another type.
deploy(defineMachine({ state, commands: { add: (it, by: string) => it.total + by.length } }));

export const Names: DefinedMachine<
  { add: (state: never, name: string) => number },
  unknown,
  { names: string[] }
> = defineMachine({
  state: () => ({ names: [] as string[] }),
  commands: { add: ({ names }, name: string) => names.push(name) },
});

// The expected type still narrows the literals in a state.
const Door = defineMachine({
  state: (): { is: 'open' | 'shut' } => ({ is: 'open' }),
  commands: {},
});
export const NextDoor: typeof Door = defineMachine({ state: () => ({ is: 'shut' }), commands: {} });

const Shop = defineMachine({
  state,
  commands: { buy: (it, cents: number) => (it.total += cents) },
  queries: { total: (it) => it.total },
  timers: { refund: (it, cents: number) => (it.total -= cents) },
  outbox: { charge: { done: (it, { input }: MessageDone<number, string>) => it.total + input } },
});
export const NextShop: typeof Shop = defineMachine({
  previous: Shop,
  state,
  commands: {
    buy(it, cents: number, { after, enqueue }) {
      after(1000, 'refund', cents);
      enqueue('charge', cents);
      return it.total;
    },
  },
  queries: { total: (it) => it.total },
  timers: { refund: (it, cents: number) => (it.total -= cents) },
  outbox: { charge: { done: (it, { input }: MessageDone<number, string>) => it.total + input } },
});

const Checked = defineMachine({
  state,
  commands: { add: { input: z.number(), run: (it, by) => it.total + by } },
});
export const NextChecked: typeof Checked = defineMachine({
  state,
  commands: { add: { input: z.number().min(1), run: (it, by) => it.total + by } },
});

export function listsOf<T>() {
  const First = defineMachine({
    state: (): T[] => [],
    commands: { add: (all, one: T) => all.push(one) },
  });
  const Second: typeof First = defineMachine({
    state: (): T[] => [],
    commands: { add: (all, one: T) => all.unshift(one) },
  });
  return Second;
}

export const Written: DefinedMachine<
  { add: (it: { total: number }, by: number) => number },
  unknown,
  { total: number }
> = defineMachine({ state, commands: { add: (it, by: number) => it.total + by } });
export const Unannotated: typeof Written = defineMachine({
  state,
  commands: { add: (it, by) => it.total + by },
});
export const Texts: DefinedMachine<
  { add: (it: string[], text: string) => number },
  { at: (it: string[], at: number) => string },
  string[]
> = defineMachine({
  state: () => [],
  commands: { add: (it, text) => it.push(text.trim()) },
  queries: { at: (_, at) => at.toFixed() },
});
export const WrittenChecked: typeof Written = defineMachine({
  state,
  commands: { add: { input: z.number(), run: (it, by: number) => it.total + by } },
});
export const WrittenSince: typeof Written = defineMachine({
  state,
  commands: { add: { since: 1, run: (it, by: number) => it.total + by } },
});
export const WrittenTimers: typeof Written = defineMachine({
  state,
  commands: { add: (_: object, by: number, { after }: GivenContext) => after(by, 'reset') },
  timers: { reset: (it) => (it.total = 0) },
  queries: { get: (it) => it.total },
});
export const Loose: DefinedMachine<unknown, unknown> = defineMachine({
  state,
  commands: { add: { input: z.number(), run: (it, by) => it.total + by } },
});
export const Pair: DefinedMachine<{ get: (it: { total: number }) => [number, 'cents'] }, unknown> =
  defineMachine({ state, commands: { get: (it) => [it.total, 'cents'] } });
export const stackOf = <T>(): DefinedMachine<
  { push: (all: T[], one: T) => number },
  unknown,
  T[]
> => defineMachine({ state: (): T[] => [], commands: { push: (all, one: T) => all.push(one) } });
export const Wide: DefinedMachine<CommandHandlers<{ total: number }>, unknown> = defineMachine({
  state,
  commands: { add: (it, by: number) => it.total + by },
});
// biome-ignore lint/suspicious/noExplicitAny: applications write this type
export const Untyped: DefinedMachine<any, any, any> = defineMachine({
  state,
  commands: {
    add: { input: z.number(), run: (it, by) => it.total + by },
    cut: (it, by: number) => it.total - by,
  },
});

// The mistakes in a definition that do not compile, and the correct definitions that resemble them.
import {
  type AnyDefinedMachine,
  type CommandHandlers,
  type DefinedMachine,
  defineMachine,
  type Enqueue,
  type GivenContext,
  type InputCheck,
  LargeMap,
  type MachineDefinition,
  type PreviousMachine,
  type QueryHandlers,
  type SchemaCheck,
} from 'coxswain';
import * as v from 'valibot';
import { describe, expectTypeOf, test } from 'vitest';
import { z } from 'zod';

const stateOf = <Account>() => ({ accounts: new LargeMap<Account>() });
const First = defineMachine({ state: stateOf<{ cents: number }>, commands: {} });
const state = () => ({ ...stateOf<{ cents: number }>(), total: 0 });
const commands = {};
type State = ReturnType<typeof state>;

describe('a definition with previous', () => {
  test('needs migrate if the earlier state does not fit the new one', () => {
    // @ts-expect-error the state has a new field
    defineMachine({ previous: First, state, commands });
    // @ts-expect-error the entries have a new field
    defineMachine({ previous: First, state: stateOf<{ cents: number; bonus: number }>, commands });
    // @ts-expect-error a field has another type
    defineMachine({ previous: First, state: stateOf<{ cents: bigint }>, commands });
    // @ts-expect-error undefined is no migration
    defineMachine({ previous: First, state, migrate: undefined, commands });
  });

  test('needs no migrate if the earlier state fits, or has no known type', () => {
    defineMachine({ previous: First, state: stateOf<{ cents: number; bonus?: number }>, commands });
    defineMachine({ previous: First, state: stateOf<{ cents: number | null }>, commands });
    defineMachine({ previous: First as AnyDefinedMachine, state, commands });
    defineMachine({ previous: First as PreviousMachine, state, commands });
    // @ts-expect-error: a definition runs only its own version
    defineMachine({ previous: 'self', version: 2, state, commands });
  });

  test('may add a field in place', () => {
    const migrate = (changed: State) => void Object.assign(changed, { total: 0 });
    defineMachine({ previous: First, state, migrate, commands });
  });
});

describe('a run with a schema', () => {
  test('must accept the output of the schema', () => {
    const run = (_: State, { cents }: { cents: number }) => cents;
    const text = z.object({ cents: z.string() });
    const optional = z.object({ cents: z.number().optional() });
    const transformed = v.object({ cents: v.pipe(v.number(), v.transform(String)) });
    // @ts-expect-error cents are a string
    defineMachine({ state, commands: { pay: { input: text, run } } });
    // @ts-expect-error cents are a string
    defineMachine({ state, commands, queries: { price: { input: text, run } } });
    // @ts-expect-error cents may be missing
    defineMachine({ state, commands: { pay: { input: optional, run } } });
    // @ts-expect-error the schema has no cents
    defineMachine({ state, commands: { pay: { input: z.object({}), whenFull: true, run } } });
    // @ts-expect-error the schema takes a number, but returns a string
    defineMachine({ state, commands: { pay: { input: transformed, run } } });
  });

  test('may describe the output in a way that contradicts nothing', () => {
    defineMachine({
      state,
      commands: {
        wider: { input: z.enum(['a', 'b']), run: (_, name: string) => name },
        fewer: { input: z.object({ a: z.date(), b: z.date() }), run: (_, { a }: { a: Date }) => a },
        open: { input: z.object({ a: z.unknown() }), run: (_, { a }: { a: string }) => a },
        list: { input: z.array(z.string()).readonly(), run: (_, names: string[]) => names },
        exact: {
          input: z.array(z.object({ note: z.string().optional() })),
          run: (_, items: { note?: string }[]) => items,
        },
        recursive: { input: z.json(), run: (_, json) => void json },
      },
    });
  });
});

test('a generic function may define a machine, although its types cannot be compared', () => {
  const tableOf = <Row extends z.ZodType>(input: Row) =>
    defineMachine({
      state: (): unknown[] => [],
      commands: { add: { input, run: (rows, row: z.output<Row>) => rows.push(row) } },
    });
  const after = <S extends object>(previous: DefinedMachine<unknown, unknown, S>, next: () => S) =>
    defineMachine({ previous, state: next, commands });
  const define = <S extends object, C extends CommandHandlers<S>, Q extends QueryHandlers<S>>(
    definition: MachineDefinition<S, C, Q>,
  ) => [defineMachine(definition), defineMachine<S, C, Q>({ ...definition, version: 2 })];
  expectTypeOf([tableOf, after, define]).toBeArray();
});

test('the error for a common mistake says what to change', () => {
  const pay = (_: State, to: string, cents: number) => to + cents;
  // @ts-expect-error a command has one input
  defineMachine({ state, commands: { pay } });
  expectTypeOf<InputCheck<{ pay: typeof pay }>['pay']>().toExtend<`${string}one input${string}`>();
  type Mismatch = { input: z.ZodString; run: (state: State, cents: number) => void };
  expectTypeOf<SchemaCheck<{ pay: Mismatch }>['pay']>().toExtend<`${string}the schema`>();
  expectTypeOf<Parameters<Enqueue<never>>[0]>().toExtend<`${string}outbox${string}`>();
  defineMachine({
    state,
    commands: {
      order(_, __, { after, enqueue }) {
        // @ts-expect-error the machine has no outbox
        enqueue('mail');
        // @ts-expect-error the machine has no timers
        after(1, 'ring');
      },
      apart: (_, __: undefined, context: GivenContext) => context.wallMs,
    },
  });
});

// The rows of constraints and invariants are inferred from the state.
import { defineMachine, LargeMap, type RowUpdate } from 'coxswain';
import { expectTypeOf, test } from 'vitest';
import { z } from 'zod';

type Account = { cents: number; owner: string };

const state = () => ({
  accounts: new LargeMap<Account>(),
  cards: new Map<number, string>(),
  tags: new Set<string>(),
  queue: [1n],
  isOpen: true,
});
const base = { state, commands: {} };

test('each rule gets the rows and keys of its field, and the calls keep their types', () => {
  defineMachine({
    transactional: true,
    state,
    constraints: {
      accounts: [z.object({ cents: z.int() }), (row, { old }) => row.owner === old?.owner],
      cards(row, { key, state: { accounts } }) {
        expectTypeOf(key).toEqualTypeOf<number>();
        return accounts.has(row);
      },
      tags: (tag) => expectTypeOf(tag).toEqualTypeOf<string>(),
      queue: (item) => expectTypeOf(item).toEqualTypeOf<bigint>(),
      isOpen: z.boolean(),
    },
    invariants: {
      typed: ({ accounts }) =>
        expectTypeOf(accounts).toEqualTypeOf<readonly RowUpdate<string, Account>[]>(),
    },
    commands: {
      open: {
        input: z.string(),
        run: (_, name) => void expectTypeOf(name).toEqualTypeOf<string>(),
      },
    },
  });
  defineMachine({
    ...base,
    state: () => new Map<string, Account>(),
    constraints: ({ cents }) => cents >= 0,
    invariants: { kept: (rows) => rows.every(({ value }) => value?.owner !== undefined) },
  });
});

test('a rule that does not fit the state does not compile', () => {
  // @ts-expect-error: the state has no such field
  defineMachine({ ...base, constraints: { tags: () => true, acounts: () => true } });
  // @ts-expect-error: cents is a number
  defineMachine({ ...base, constraints: { accounts: z.object({ cents: z.string() }) } });
  // @ts-expect-error: a rule is synchronous
  defineMachine({ ...base, constraints: { tags: async () => true } });
  // @ts-expect-error: the state has no such field
  defineMachine({ ...base, invariants: { none: ({ acounts }) => acounts.length === 0 } });
});

import { defineMachine } from 'coxswain';
import { openCluster } from 'coxswain/cluster';
import { KeyIndex } from 'coxswain/kv';
import * as v from 'valibot';
import { expectTypeOf, test } from 'vitest';
import { z } from 'zod';

const Seats = defineMachine({
  state: () => new Map<string, string>(),
  commands: { hold: (held, seat: string) => void held.set(seat, 'ann') },
  queries: {
    count: (held) => held.size,
    holder: (held, seat: string) => held.get(seat),
    row: { input: z.number().transform(String), run: (held, row) => held.has(row.trim()) },
  },
});
const cluster = await openCluster({ machines: { seats: Seats } });
const { seats } = cluster.machines;

test('a watch has the input and the result of its query', async () => {
  for await (const count of seats.count.watch()) expectTypeOf(count).toEqualTypeOf<number>();
  for await (const holder of seats.holder.watch('1A', { signal: cluster.signal })) {
    expectTypeOf(holder).toEqualTypeOf<string | undefined>();
  }
  seats.row.watch(7);
  // @ts-expect-error: the schema takes a number
  seats.row.watch('7');
  // @ts-expect-error: a seat is a string
  seats.holder.watch(7);
  // @ts-expect-error: the input is missing
  seats.holder.watch();
  // @ts-expect-error: the options come second
  seats.count.watch({ signal: cluster.signal });
  // @ts-expect-error: a watch has one consistency
  seats.count.watch(undefined, { consistency: 'local' });
});

test('a command has no watch', () => {
  expectTypeOf(seats.hold).not.toHaveProperty('watch');
});

test('a schema gives keys and live their types', async () => {
  const schema = z.object({ max: z.number().default(1), since: z.string().transform(Number) });
  type Limit = { max: number; since: number };
  const limits = cluster.keys('limits', { schema });
  await limits.set('free', { since: '7' });
  // @ts-expect-error: a write takes the input of the schema
  await limits.set('free', { since: 7 });
  expectTypeOf((await limits.get('free'))?.content).toEqualTypeOf<Limit | undefined>();
  const live = await cluster.live('limits', { schema, defaults: { free: { since: '1' } } });
  expectTypeOf(live.get('free')).toEqualTypeOf<Limit | undefined>();
  const flags = await cluster.live('flags', { schema: v.boolean() });
  expectTypeOf(flags.get('beta')).toEqualTypeOf<boolean | undefined>();
  // @ts-expect-error: a default is an input of the schema
  await cluster.live('flags', { schema: v.boolean(), defaults: { beta: 'yes' } });
});

test('an index takes a client whose schema has defaults', async () => {
  const users = cluster.keys('users', { schema: z.object({ team: z.string().default('none') }) });
  await KeyIndex.open(users, { terms: ({ team }) => team.trim() });
  const sizes = cluster.keys('sizes', { schema: z.string().transform(Number) });
  await KeyIndex.open(sizes, { terms: (size) => size.toFixed() });
});

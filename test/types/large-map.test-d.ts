/// <reference lib="es2025.iterator" />
import {
  defineMachine,
  type IndexName,
  type IndexValue,
  LargeMap,
  type RangeOptions,
} from 'coxswain';
import { type Cluster, type OwnMachines, openCluster } from 'coxswain/cluster';
import { expectTypeOf, test } from 'vitest';

interface Booking {
  email: string;
  show: number;
  seat: string;
  paidAt?: Date | null;
  extras: string[];
}

test('an index is named after a field, unless the type lists the names', () => {
  const indexes = { email: 'email', seat: { fields: ['show', 'seat'], unique: true } } as const;
  const bookings = new LargeMap<Booking>([], { sorted: true, indexes });
  const found = [...bookings.range({ index: 'seat', equals: [1, 'A1'] })];
  expectTypeOf(found).toEqualTypeOf<[string, Booking][]>();
  expectTypeOf(bookings.range().cursor).toEqualTypeOf<string | undefined>();
  // @ts-expect-error: no field has this name
  bookings.range({ index: 'emial' });
  // @ts-expect-error: no field has this name
  new LargeMap<Booking>([], { indexes: { byMail: 'email' } });

  const named = new LargeMap<Booking, 'byMail' | 'paid'>([], { indexes: { byMail: 'email' } });
  named.addIndex('paid', 'paidAt');
  named.range({ index: 'byMail', prefix: 'a' });
  // @ts-expect-error: the type does not list it
  named.range({ index: 'email' });
  // @ts-expect-error: the type does not list it
  named.addIndex('other', 'email');
});

test('an index has only fields that exist and can be ordered', () => {
  // @ts-expect-error: the field does not exist
  new LargeMap<Booking>([], { indexes: { email: 'mail' } });
  // @ts-expect-error: the field does not exist
  new LargeMap<Booking>([], { indexes: { seat: { fields: ['show', 'sate'] } } });
  // @ts-expect-error: a list has no order
  new LargeMap<Booking>().addIndex('email', 'extras');
  // @ts-expect-error: a number has no fields
  new LargeMap<number>().addIndex('toFixed', 'toFixed');
  // @ts-expect-error: an object cannot be looked up
  new LargeMap<Booking>().range({ index: 'email', equals: {} });
  new LargeMap<{ kind: 'a'; x: number } | { kind: 'b' }>().addIndex('x', 'x');
  new LargeMap<unknown>().addIndex('any', 'field');
});

test('a LargeMap with one type argument is inferred and assigned as before', () => {
  expectTypeOf(new LargeMap([['a', 1]])).toEqualTypeOf<LargeMap<number>>();
  const copy = <T>(map: LargeMap<T>): LargeMap<T> => new LargeMap(map);
  const bookings: LargeMap<Booking> = copy(new LargeMap<Booking>());
  const inferred: LargeMap<Booking> = new LargeMap();
  const wider: [LargeMap<unknown>, LargeMap<{ email: string }>, LargeMap<object>] = [
    bookings,
    inferred,
    bookings,
  ];
  expectTypeOf(wider[0].get('a')).toBeUnknown();
  expectTypeOf<typeof bookings extends LargeMap<infer V> ? V : never>().toEqualTypeOf<Booking>();
  expectTypeOf(copy(new LargeMap<Booking, 'byMail'>()).get('a')?.show).toEqualTypeOf<
    number | undefined
  >();
});

test('a scan is typed by its machine and its field', async () => {
  const Shop = defineMachine({
    state: () => ({
      bookings: new LargeMap<Booking, 'byMail'>(),
      prices: new LargeMap<bigint>(),
      plain: new Map<string, number>(),
    }),
    commands: {},
  });
  const cluster = await openCluster({ machines: { shop: Shop } });
  for await (const entry of cluster.scan('shop', 'bookings', { signal: cluster.signal })) {
    expectTypeOf(entry).toEqualTypeOf<[string, Booking]>();
  }
  for await (const [, price] of cluster.scan('shop', 'prices')) expectTypeOf(price).toBeBigInt();
  // @ts-expect-error: there is no such machine
  cluster.scan('shops', 'bookings');
  // @ts-expect-error: there is no such field
  cluster.scan('shop', 'booking');
  // @ts-expect-error: a Map cannot be scanned
  cluster.scan('shop', 'plain');
  const withoutMachines: Cluster = cluster;
  const other = await openCluster({ machines: { shop: Shop, more: Shop } });
  const withFewer: Cluster<{ shop: typeof Shop }> = other;
  const withAny: Cluster<OwnMachines> = cluster;
  expectTypeOf([withoutMachines, withFewer, withAny]).toBeArray();
});

interface Session {
  user: { name: string; address?: { city: string; tags: string[] } | null };
  role: 'admin' | 'guest';
  endsAt: Date;
  visits?: number;
}

test('an index may be a list of fields, and a field may be nested', () => {
  const sessions = new LargeMap<Session>([], { indexes: { role: ['role', 'endsAt'] } });
  sessions.addIndex('role', [['user', 'address', 'city'], 'endsAt']);
  sessions.addIndex('role', { fields: [['user', 'name']], unique: true });
  new LargeMap<unknown>().addIndex('any', [['a', 'b', 'c', 'd'], 'e']);
  // @ts-expect-error: this list has two fields, and is no path
  sessions.addIndex('role', ['user', 'name']);
  // @ts-expect-error: the nested field does not exist
  sessions.addIndex('role', [['user', 'address', 'town']]);
  // @ts-expect-error: a list has no order
  sessions.addIndex('role', [['user', 'address', 'tags']]);
  // @ts-expect-error: no top-level field has this name
  sessions.addIndex('role', 'user.name');
});

test('with the declarations as a type argument, a bound has the type of its field', async () => {
  const indexes = {
    byEnd: 'endsAt',
    byRole: ['role', 'visits'],
    byCity: { fields: [['user', 'address', 'city'], 'endsAt'] },
  } as const;
  const sessions = new LargeMap<Session, typeof indexes>([], { sorted: true, indexes });
  // @ts-expect-error: an undefined bound would exclude nothing
  sessions.range({ index: 'byEnd', gte: new Date(), lt: undefined });
  sessions.range({ index: 'byEnd', equals: new Date(), gt: 'key' });
  sessions.range({ index: 'byRole', gte: 'b' });
  sessions.range({ index: 'byRole', equals: 'guest', gt: 3 });
  sessions.range({ index: 'byCity', equals: ['Bern'], lte: new Date() });
  sessions.range({ index: 'byCity', equals: ['Bern', new Date()], lte: 'key' });
  // @ts-expect-error: the field is a Date
  sessions.range({ index: 'byEnd', lt: '2030-01-01' });
  // @ts-expect-error: the field is a Date
  sessions.range({ index: 'byEnd', equals: Date.now() });
  // @ts-expect-error: the second field is a number
  sessions.range({ index: 'byRole', equals: 'guest', gt: '3' });
  // @ts-expect-error: the second field is a Date
  sessions.range({ index: 'byCity', equals: ['Bern', 5] });
  // @ts-expect-error: the nested field is a string
  sessions.range({ index: 'byCity', gte: 5 });
  // @ts-expect-error: no index has this name
  sessions.range({ index: 'endsAt' });
  // @ts-expect-error: there is no such option
  sessions.range({ index: 'byEnd', before: new Date() });

  const Logins = defineMachine({ state: () => ({ sessions }), commands: {} });
  const cluster = await openCluster({ machines: { logins: Logins } });
  for await (const entry of cluster.scan('logins', 'sessions')) {
    expectTypeOf(entry).toEqualTypeOf<[string, Session]>();
  }
  const wider: [LargeMap<unknown>, LargeMap<Session, string>] = [sessions, sessions];
  expectTypeOf(wider).toBeArray();
});

test('without the declarations, a bound has the type of some field, or of the key', () => {
  const sessions = new LargeMap<{ endsAt: Date; visits: number }>();
  sessions.range({ index: 'endsAt', lt: new Date() });
  // The index with this name may begin with another field.
  sessions.range({ index: 'endsAt', lt: 5 });
  sessions.range({ index: 'endsAt', equals: new Date(), lt: 'key' });
  // @ts-expect-error: no field is a string
  sessions.range({ index: 'endsAt', lt: '2030-01-01' });
  // @ts-expect-error: no field is a bigint
  sessions.range({ index: 'visits', equals: 5n });
  // @ts-expect-error: a key is a string
  sessions.range({ gte: 5 });
});

test('a bound that may be right is accepted', () => {
  const sessions = new LargeMap<{ endsAt: Date }>();
  const some = (value: IndexValue, options: RangeOptions<'endsAt'>, either: Date | string) => [
    sessions.range(options),
    sessions.range({ ...options, limit: 5 }),
    sessions.range({ index: 'endsAt', gt: value, lt: either, equals: [value].slice() }),
    sessions.range({ index: JSON.parse(''), gt: JSON.parse(''), lt: new Date() }),
    sessions.range({ index: 'endsAt', equals: JSON.parse(''), lt: 'key' }),
    sessions.range(JSON.parse('')),
    sessions.range(either ? { index: 'endsAt', lt: new Date() } : { gt: 'key' }),
    sessions.range<{ endsAt: Date }>({ index: 'endsAt', lt: new Date() }),
    sessions.range({ ...(either && { index: 'endsAt' as const }), lt: 'key' }),
    new LargeMap<unknown>().range({ index: 'any', lt: 5n }),
    new LargeMap<Record<string, unknown>>().range({ index: 'any', lt: 5n }),
  ];
  const generic = <V, I extends string, B extends IndexValue>(
    map: LargeMap<V, I>,
    index: IndexName<V, I>,
    options: RangeOptions<IndexName<V, I>>,
    bound: B,
  ) => [
    map.range({ index, lt: bound, gt: 5, equals: bound }),
    map.range(options),
    map.range({ gt: 'a' }),
  ];
  const forwarded = <O extends RangeOptions<'endsAt'>>(options: O) => sessions.range(options);
  const extended = (page: RangeOptions<'endsAt'> & { label?: string }) => sessions.range(page);
  expectTypeOf([some, generic, forwarded, extended]).toBeArray();
});

test('the iterators of a LargeMap have their helpers', () => {
  const bookings = new LargeMap<Booking>([], { sorted: true });
  expectTypeOf(bookings.keys().toArray()).toEqualTypeOf<string[]>();
  expectTypeOf(bookings.values().find(({ show }) => show > 1)).toEqualTypeOf<Booking | undefined>();
  expectTypeOf(bookings.entries().toArray()).toEqualTypeOf<[string, Booking][]>();
  expectTypeOf(bookings.range().take(1).toArray()).toEqualTypeOf<[string, Booking][]>();
  expectTypeOf(bookings).toExtend<ReadonlyMap<string, Booking>>();
});

import { defineMachine, LargeMap } from 'coxswain';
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

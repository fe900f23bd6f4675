// The main machine of the simulation, in all its builds. Such a machine need not be
// deterministic, so it stores the true time of each step, which the checks read at the end.
import {
  type AnyDefinedMachine,
  defineMachine,
  type GivenContext,
  LargeMap,
  type MessageDone,
  type ReadOptions,
} from '../../../../src/index.ts';

export interface Build {
  readonly version: number;
  /** Changes the code without a new version. */
  readonly edit: number;
  /** Adds the message `email` without a new version. */
  readonly hasEmail: boolean;
  /** How the build declares the machine that comes and goes. Default: not at all. */
  readonly guest?: 'defined' | 'null' | undefined;
}

export interface NewOrder {
  readonly id: string;
  /** Sets a timer. */
  readonly delayMs?: number | undefined;
  readonly message?: 'charge' | 'email' | undefined;
  /** The command throws after it has made all its changes. */
  readonly isRefused?: boolean;
}

export interface Order extends NewOrder {
  /** The number of orders up to and including this one. */
  readonly place: number;
  readonly group: number;
  readonly index: number;
  readonly atMs: number;
  readonly firedAtMs: readonly number[];
  readonly doneCount: number;
}

export interface ShopContents {
  readonly version: number;
  readonly count: number;
  /** Sorted by place. */
  readonly orders: readonly Order[];
  /** The IDs that the index has for group 0. Undefined without an index. */
  readonly indexed: readonly string[] | undefined;
  /** The places in `recent`, by the index of the active version. */
  readonly recent?: readonly number[] | undefined;
}

export interface ShopCalls {
  /** Resolves with `context.index`. */
  order(order: NewOrder): Promise<number>;
  keep(secret: string): Promise<void>;
  erase(secret: string): Promise<void>;
  place(id: string, options: ReadOptions): Promise<number | undefined>;
  contents(): Promise<ShopContents>;
  readonly count: { watch(): AsyncIterable<number> };
}

export interface ShopParts {
  readonly build: Build;
  readonly hasIndex: boolean;
  /** Adds the table `recent`. */
  readonly hasReleases: boolean;
  readonly trueMs: () => number;
  /** These let the code take time. */
  readonly onStep: () => void;
  readonly onMigration: () => void;
}

interface Shop {
  count: number;
  readonly orders: LargeMap<Order>;
  /** Each order changes the one row, whose old and new values the history must list. */
  readonly totals: LargeMap<number>;
  readonly secrets: Set<string>;
  /** The places of the latest orders. Each version keeps this table, and replaces its index. */
  readonly recent?: LargeMap<{ place: number }, string>;
}

export const RECENT_ROWS = 256;
export const REFUSAL = 'the shop refuses this order';

export function defineShop(parts: ShopParts): AnyDefinedMachine {
  const definition = { ...stepsOf(parts), ...dataOf(parts, 1) } as const;
  const migrate = ({ count, recent }: Shop, from: number) => {
    recent?.dropIndex(`v${from}`);
    recent?.addIndex(`v${from + 1}`, 'place');
    if (count > 0) parts.onMigration();
  };
  return defineVersions(definition, parts.build, migrate, (version) => dataOf(parts, version));
}

/** Defines each version up to that of the build, with the same code apart from `changesIn`. */
export function defineVersions<S>(
  definition: object,
  build: Build,
  migrate: (state: S, from: number) => void,
  changesIn?: (version: number) => object,
): AnyDefinedMachine {
  // The types of `defineMachine` describe a fixed chain of versions, and this one has any length.
  const define = defineMachine as (definition: object) => AnyDefinedMachine;
  let previous = define(definition);
  for (let version = 2; version <= build.version; version++) {
    previous = define({ ...definition, ...changesIn?.(version), previous, migrate });
  }
  return previous;
}

function dataOf({ hasIndex, hasReleases }: ShopParts, version: number): object {
  const index = `v${version}`;
  const rows = Array.from({ length: RECENT_ROWS }, (_, at) => [`${at}`, { place: 0 }] as const);
  const state = (): Shop => ({
    count: 0,
    orders: new LargeMap<Order>([], hasIndex ? { sorted: true, indexes: { group: 'group' } } : {}),
    totals: new LargeMap([['orders', 0]]),
    secrets: new Set(),
    ...(hasReleases && {
      recent: new LargeMap<{ place: number }, string>(rows, { indexes: { [index]: 'place' } }),
    }),
  });
  const contents = (
    { count, orders, recent }: Shop,
    _: unknown,
    context: GivenContext,
  ): ShopContents => ({
    version: context.machineVersion,
    count,
    orders: [...orders.values()].sort((one, other) => one.place - other.place),
    indexed: hasIndex
      ? [...orders.range({ index: 'group', equals: 0 })].map(([id]) => id)
      : undefined,
    recent: recent && Array.from(recent.range({ index, gt: 0 }), ([, { place }]) => place),
  });
  const place = ({ orders }: Shop, id: string) => orders.get(id)?.place;
  return { state, queries: { contents, place, count: ({ count }: Shop) => count } };
}

function stepsOf({ build, onStep, trueMs }: ShopParts): object {
  const order = (shop: Shop, input: NewOrder, context: GivenContext) => {
    onStep();
    const { delayMs, id, isRefused, message } = input;
    const { index } = context;
    const place = ++shop.count;
    shop.totals.set('orders', place);
    shop.recent?.set(`${place % RECENT_ROWS}`, { place });
    const placed = { place, group: place % 3, index, atMs: trueMs() };
    shop.orders.set(id, { ...input, ...placed, firedAtMs: [], doneCount: 0 });
    if (delayMs !== undefined) context.after(delayMs, 'remind', id);
    const key = place % 4 === 0 ? `k${place % 13}` : undefined;
    if (message !== undefined) context.enqueue(build.hasEmail ? message : 'charge', id, { key });
    if (isRefused) throw new Error(`${REFUSAL}, in edit ${build.edit}`);
    return index;
  };
  const change = ({ orders }: Shop, id: string, fieldsOf: (order: Order) => Partial<Order>) => {
    onStep();
    const found = orders.get(id) as Order;
    orders.set(id, { ...found, ...fieldsOf(found) });
  };
  const remind = (shop: Shop, id: string) =>
    change(shop, id, ({ firedAtMs }) => ({ firedAtMs: [...firedAtMs, trueMs()] }));
  const done = (shop: Shop, { input }: MessageDone<string, unknown>) =>
    change(shop, input, ({ doneCount }) => ({ doneCount: doneCount + 1 }));
  return {
    commands: {
      order,
      keep: ({ secrets }: Shop, secret: string) => void secrets.add(secret),
      erase: ({ secrets }: Shop, secret: string) => void secrets.delete(secret),
    },
    timers: { remind },
    outbox: { charge: { done }, ...(build.hasEmail && { email: { done } }) },
  };
}

// Commands and queries that walk a table, on a sole member in memory. Each result is checked
// against the same function on plain objects.
import { defineMachine } from 'coxswain';
import { openCluster } from 'coxswain/cluster';
import { type Cases, ERRORS_ONLY, readSettings, serveCases, timeCalls } from './serve-cases.ts';

type User = ReturnType<typeof userOf>;
type Tables = ReturnType<typeof createTables>;
type Walk = (tables: Tables) => number;
type Calls = Record<string, (input?: unknown) => Promise<unknown>>;

const PORTION = 1000;
const ROWS = readSettings().smoke ? PORTION : 20_000;
const CALLS = 6;

const userOf = (n: number) => ({
  id: `u${n}`,
  name: `User ${n}`,
  age: n % 90,
  active: n % 3 === 0,
  visits: 0,
});
const orderOf = (n: number) => ({
  id: `o${n}`,
  status: n % 50 === 0 ? 'open' : 'paid',
  address: { city: `City ${n % 100}`, zip: 10_000 + n },
  items: [1, 2, 3].map((count) => ({ sku: `s${(n + count) % 500}`, count, cents: n % 900 })),
});
const createTables = () => ({
  users: new Map<string, User>(),
  list: [] as User[],
  orders: new Map<string, ReturnType<typeof orderOf>>(),
  runs: 0,
});

function fill({ list, orders, users }: Tables, from: number): void {
  for (let n = from; n < from + PORTION; n++) {
    users.set(`u${n}`, userOf(n));
    list.push(userOf(n));
    orders.set(`o${n}`, orderOf(n));
  }
}

const LAST_ID = `u${ROWS - 1}`;
const READS: Record<string, Walk> = {
  'for-of over a Map'({ users }) {
    let sum = 0;
    for (const [, user] of users) sum += user.age;
    return sum;
  },
  'spread and filter': ({ users }) => [...users.values()].filter(({ age }) => age > 80).length,
  'find in an array': ({ list }) => list.find(({ id }) => id === LAST_ID)?.age ?? -1,
  'nested sum'({ orders }) {
    let sum = 0;
    for (const { items } of orders.values()) {
      for (const { cents, count } of items) sum += count * cents;
    }
    return sum;
  },
};

function changeSome({ users }: Tables): number {
  let [at, changed] = [0, 0];
  for (const user of users.values()) {
    if (at++ % 100 === 0 && ++user.visits > 0) changed++;
  }
  return changed;
}

/** A real command writes something, and only then does the recorder do all of its work. */
const withWrite =
  (walk: Walk): Walk =>
  (tables) => {
    tables.runs++;
    return walk(tables);
  };

const WALKS = [
  ...Object.entries({ ...READS, 'change 1 %': changeSome }).map(
    ([name, walk]) => ['command', name, withWrite(walk)] as const,
  ),
  ...Object.entries(READS).map(([name, walk]) => ['query', name, walk] as const),
];
const functionsOf = (wanted: string) =>
  Object.fromEntries(
    WALKS.flatMap(([kind, , walk], at) => (kind === wanted ? [[`walk${at}`, walk]] : [])),
  );

const machine = defineMachine({
  // The build to compare with may be 0.8.0, which has other modes.
  strict: true,
  state: createTables,
  commands: { fill, ...functionsOf('command') },
  queries: functionsOf('query'),
});
const cluster = await openCluster({ data: ':memory:', machines: { machine }, logger: ERRORS_ONLY });
const calls = cluster.machines.machine as unknown as Calls;
const plain = createTables();
for (let from = 0; from < ROWS; from += PORTION) {
  fill(plain, from);
  await calls['fill']?.(from);
}

const cases: Cases = {};
for (const [at, [kind, name, walk]] of WALKS.entries()) {
  const expected = walk(plain);
  const call = async () => {
    const result = await calls[`walk${at}`]?.();
    if (result !== expected) throw new Error(`${name} has given ${result}, not ${expected}`);
  };
  cases[`${kind}: ${name}`] = () => timeCalls(call, CALLS);
}
await serveCases(cases);

// Timers, messages and a LargeMap, on a sole member with a disk.
import { defineMachine, LargeMap } from 'coxswain';
import { openCluster } from 'coxswain/cluster';
import { findAddresses } from '../processes/addresses.ts';
import { ERRORS_ONLY, readSettings, serveCases, timeCalls } from './serve-cases.ts';

interface Row {
  readonly group: number;
  readonly name: string;
  readonly cents: number;
}

const { folder, smoke } = readSettings();
const PORTION = smoke ? 10 : 1000;
const ROWS = 100 * PORTION;

const app = defineMachine({
  // The build to compare with may be 0.8.0, which has other modes.
  strict: true,
  state: () => ({
    fired: 0,
    handled: 0,
    rows: new LargeMap<Row>([], { sorted: true, indexes: { group: 'group' } }),
  }),
  commands: {
    arm: (_state, _input: undefined, { after }) => void after(1, 'ring', undefined),
    send(_state, _input: undefined, { enqueue }) {
      for (let n = 0; n < PORTION; n++) enqueue('mail', n);
    },
    clear: ({ rows }) => rows.clear(),
    insert({ rows }) {
      for (let n = rows.size, end = n + 2 * PORTION; n < end; n++) {
        rows.set(`r${n}`, { group: n % 1000, name: `Row ${n}`, cents: 1 });
      }
    },
  },
  timers: { ring: (state) => void state.fired++ },
  outbox: { mail: { done: (state) => void state.handled++ } },
  queries: {
    fired: ({ fired }) => fired,
    handled: ({ handled }) => handled,
    sum({ rows }) {
      let sum = 0;
      for (const { cents } of rows.values()) sum += cents;
      return sum;
    },
  },
});
const members = `a=${await findAddresses(1)}`;
const cluster = await openCluster({
  data: folder,
  members,
  machines: { app },
  logger: ERRORS_ONLY,
});
const calls = cluster.machines.app;
cluster.consume('app', 'mail', async () => undefined);
const expected = { fired: 0, handled: 0 };

async function untilMore(counter: keyof typeof expected, more: number): Promise<void> {
  expected[counter] += more;
  for await (const count of calls[counter].watch()) if (count >= expected[counter]) return;
}

async function fireTimers(): Promise<void> {
  for (let left = 20; left > 0; left--) {
    await calls.arm(undefined);
    await untilMore('fired', 1);
  }
}

async function sendMessages(): Promise<void> {
  for (let left = 5; left > 0; left--) await calls.send(undefined);
  await untilMore('handled', 5 * PORTION);
}

async function insertRows(): Promise<void> {
  await calls.clear();
  for (let size = 0; size < ROWS; size += 2 * PORTION) await calls.insert();
}

async function sumRows(): Promise<void> {
  const sum = await calls.sum();
  if (sum !== ROWS) throw new Error(`the sum is ${sum}, and not ${ROWS}`);
}

await serveCases({
  '20 timers of 1 ms, in turn': () => timeCalls(fireTimers),
  '5,000 messages, with the default concurrency': () => timeCalls(sendMessages),
  'insert 100,000 indexed rows into a LargeMap': () => timeCalls(insertRows),
  'sum those rows': () => timeCalls(sumRows, 3),
});

// Runs a query over one table: queries-process.ts CONTAINER flat|nested ROWS
import { defineMachine, LargeMap } from 'coxswain';
import { serveMeasurements } from '../processes/serve-loads.ts';
import { median } from '../report/statistics.ts';

const QUERIES = 5;
const [container, shape, count] = process.argv.slice(2);

function createTable() {
  const entries = Array.from({ length: Number(count) }, (_, at) => {
    const name = `owner ${at}`;
    return [`account-${at}`, { owner: shape === 'flat' ? name : { name }, cents: 1 }] as const;
  });
  if (container === 'array') return entries.map(([, row]) => row);
  return container === 'Map' ? new Map(entries) : new LargeMap(entries);
}

const machine = defineMachine({
  // The build to compare with may be 0.8.0, which has other modes.
  strict: true,
  state: () => ({ accounts: createTable() }),
  commands: { nothing: () => undefined },
  queries: {
    sum({ accounts }) {
      let sum = 0;
      for (const { cents } of accounts.values()) sum += cents;
      return sum;
    },
  },
}).create();

function timeQuery(): number {
  const startMs = performance.now();
  const [, sum] = machine.query(['sum', 0, undefined]);
  if (sum !== Number(count)) throw new Error(`the sum is ${sum}, and not ${count}`);
  return performance.now() - startMs;
}

await serveMeasurements(Promise.resolve({}), async () => {
  const times = Array.from({ length: QUERIES }, timeQuery);
  const [p50Ms, maxMs] = [median(times), Math.max(...times)];
  return { perSecond: 1000 / p50Ms, p50Ms, p99Ms: maxMs, maxMs, answered: QUERIES };
});

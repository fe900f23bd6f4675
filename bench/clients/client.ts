// The client of one store in a process of its own. The calls are the same for every store:
// client.ts KIND PACKAGE-FOLDER ADDRESS …
import { setTimeout as sleep } from 'node:timers/promises';
import { asciiKeyName, keyNumber, keyValue, type ValueBytes } from '../keys/workload.ts';
import type { ProcessLoad, ProcessResult } from '../processes/messages.ts';
import { measureLoad, serveMeasurements } from '../processes/serve-loads.ts';
import { percentile } from '../report/statistics.ts';
import { LOAD_CLIENT, type StoreClient, type StoreKind } from './store-clients.ts';

export interface ClientLoad extends ProcessLoad {
  /**
   * `connect` finds the leader and writes one key. `fill` writes every key once. `paced set` makes
   * five sets a second.
   */
  readonly operation: 'connect' | 'fill' | 'paced set' | 'set' | 'get';
  readonly keys: number;
  readonly valueBytes: ValueBytes;
}

const CONNECT_TIMEOUT_MS = 60_000;
const CONNECT_PAUSE_MS = 50;
const PACE_MS = 200;

const [kind, folder = '', ...addresses] = process.argv.slice(2);
const connect = await LOAD_CLIENT[kind as StoreKind](folder);
let connected: StoreClient | undefined;
let calls = 0;

async function measure(load: ClientLoad): Promise<ProcessResult> {
  const { clients, keys, operation, valueBytes } = load;
  if (operation === 'connect') return resultOf([await timed(reconnect)]);
  const store = connected;
  if (store === undefined) throw new Error('the first load must be connect');
  const set = () => {
    const n = keyNumber(calls++, keys);
    return store.set(asciiKeyName(n), keyValue(n, valueBytes));
  };
  const get = async () => {
    const n = keyNumber(calls++, keys);
    const value = (await store.get(asciiKeyName(n))) as { readonly id: number } | undefined;
    if (value?.id !== n) throw new Error(`${asciiKeyName(n)} is missing or has a wrong value`);
  };
  if (operation === 'paced set') return resultOf(await paced(set, load));
  if (operation !== 'fill') return measureLoad(operation === 'set' ? set : get, load);
  const end = calls + keys;
  const fill = async () => {
    while (calls < end) await set();
  };
  return resultOf([await timed(() => Promise.all(Array.from({ length: clients }, fill)))]);
}

async function reconnect(): Promise<void> {
  const endMs = performance.now() + CONNECT_TIMEOUT_MS;
  for (;;) {
    await connected?.close();
    connected = undefined;
    try {
      connected = await connect(addresses);
      await connected.set(asciiKeyName(0), keyValue(0, 100));
      return;
    } catch (error) {
      if (performance.now() > endMs) throw error;
      await sleep(CONNECT_PAUSE_MS);
    }
  }
}

/** Returns the latencies. */
async function paced(call: () => Promise<unknown>, { windowMs }: ClientLoad): Promise<number[]> {
  const startMs = performance.now();
  const times: number[] = [];
  while (times.length * PACE_MS < windowMs) {
    times.push(await timed(call));
    await sleep(Math.max(0, startMs + times.length * PACE_MS - performance.now()));
  }
  return times;
}

async function timed(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return performance.now() - startMs;
}

function resultOf(times: readonly number[]): ProcessResult {
  const [p50Ms, p99Ms] = [percentile(times, 0.5), percentile(times, 0.99)];
  return { perSecond: 0, p50Ms, p99Ms, maxMs: Math.max(...times), answered: times.length };
}

await serveMeasurements(Promise.resolve({}), measure);
